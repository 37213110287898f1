// The process's one login to a token. For this folder.
#pragma once

#include <p11-kit/pkcs11.h>

#include <atomic>
#include <cstdint>
#include <string>

#include "src/crypto/secret.h"
#include "src/pkcs11/answer.h"
#include "src/pkcs11/objects.h"
#include "src/pkcs11/self_test.h"
#include "src/pkcs11/token.h"
#include "src/pkcs11/token_warning.h"

namespace rempart::pkcs11 {

// Open and Close are called by one thread while no other is inside the module; all else from any thread.
class TokenLogin {
 public:
  TokenLogin(const CK_FUNCTION_LIST* module, const TokenOptions& options, crypto::Secret pin);

  // Initializes the module and logs in, which invalidates all earlier sessions and handles. Errors: kDenied (the PIN
  // was refused), kInvalid (the self-test failed: encrypt, decrypt, detect tampering, sign), kTransient (also while the
  // HSM's user is locked).
  Answer<void> Open();
  void Close();

  // Counts the logins. Sessions and handles are valid for one number.
  std::uint64_t number() const { return number_; }
  Answer<Session> NewSession();

  // Returns a copy of the key in the module's memory, valid for this login, because a software token reads and decrypts
  // a key at each use. Returns the key itself if the module cannot copy, or in a hardware HSM, where a copy only takes
  // up space. One call at a time.
  CK_OBJECT_HANDLE Copy(CK_OBJECT_HANDLE key);
  bool is_software() const { return copies_; }
  // The AES key of the self-test. Valid for this login.
  CK_OBJECT_HANDLE own_key() const { return own_key_.pair.secret; }
  bool is_soft_hsm() const { return soft_hsm_; }
  // The token's folder if it is SoftHSM's and this process can see it, or "".
  const std::string& folder() const { return folder_; }
  int max_sessions() const { return max_sessions_; }  // 0 if the token names no limit

  const char* protection() const { return protection_; }  // see TokenLimits
  bool own_files() const { return own_files_; }
  TokenWarning& warning() { return warning_; }
  // Reads CK_TOKEN_INFO, and passes it to the warning.
  Answer<CK_TOKEN_INFO> ReadInfo();

 private:
  Answer<void> Begin();
  Answer<CK_SLOT_ID> FindSlot();
  Answer<void> LogIn(CK_FLAGS flags);
  Answer<void> SelfTest();

  const CK_FUNCTION_LIST* const module_;
  const TokenOptions& options_;
  const crypto::Secret pin_;
  std::uint64_t number_ = 0;
  bool initialized_ = false;
  CK_SLOT_ID slot_ = 0;
  bool copies_ = false, soft_hsm_ = false;
  std::string folder_;
  std::atomic<int> max_sessions_ = 0;
  std::atomic<const char*> protection_ = "";
  std::atomic<bool> own_files_ = false;
  TokenWarning warning_;
  TrialKey own_key_;
  Session keeper_;  // its copies live, and the login lasts, until it is closed
};

}  // namespace rempart::pkcs11
