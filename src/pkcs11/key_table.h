// Maps labels to the HSM's objects, and caches them: a search can take longer than a thousand uses. For this folder.
#pragma once

#include <p11-kit/pkcs11.h>

#include <atomic>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/clock.h"
#include "src/pkcs11/answer.h"
#include "src/pkcs11/lane.h"
#include "src/pkcs11/short_labels.h"
#include "src/pkcs11/token.h"
#include "src/pkcs11/token_files.h"
#include "src/pkcs11/token_sync.h"

namespace rempart::pkcs11 {

enum class KeyFamily { kAes, kEc, kHmac, kRsa };

struct Key {
  KeyFamily family = KeyFamily::kAes;
  CK_OBJECT_HANDLE on_token = CK_INVALID_HANDLE;
  CK_OBJECT_HANDLE in_use = CK_INVALID_HANDLE;  // its copy in memory, or itself
  std::string id;                               // CKA_ID, which the public key has too
  mutable std::atomic<MonoTime> seen{};         // when it was last seen on the token
};
using KeyPtr = std::shared_ptr<const Key>;

// Thread-safe; each call brings the lane that it may use.
class KeyTable {
 public:
  explicit KeyTable(const Clock& clock) : clock_(clock), sync_(TokenFiles().folder()) {}

  // kNotFound; kConflict where several keys have that label; kInvalid for a key that may not be used: one that can be
  // read out, or is of another kind.
  Answer<KeyPtr> Get(Lane& lane, const std::string& label);
  // See Token. They are in key_changes.cc.
  Answer<void> Make(Lane& lane, const std::string& label, KeyType type);
  Answer<void> Stage(Lane& lane, const std::string& label, KeyType type);
  // Stage for a key that takes seconds. It is not kept if its caller has `given_up` by then.
  Answer<void> StageRsa(Lane& lane, const std::string& label, KeyType type, const std::atomic<bool>& given_up);
  Answer<void> Rename(Lane& lane, const std::string& from, const std::string& to);
  Answer<void> Destroy(Lane& lane, const std::string& label);
  // After Destroy of a long label: destroys the parts of its short form, unless another key has them. May read all
  // labels.
  Answer<void> RemoveUnusedParts(Lane& lane, const std::string& label);
  // Creates a key pair and destroys it again. Returns false if that fails, or if keys are being changed.
  bool HasRoom(Lane& lane);
  bool uses_short_labels() const { return refused_label_bytes_ != kNoneRefused; }
  // Returns all labels, sorted. The keys that it finds need not be searched for again.
  Answer<std::vector<std::string>> List(Lane& lane, const std::string& prefix);
  // DER SubjectPublicKeyInfo of an ECDSA or RSA key.
  Answer<std::string> PublicKey(Lane& lane, const std::string& label);
  KeyPtr Any();  // returns a cached key, or nullptr
  void Clear();  // a new login invalidates all handles

 private:
  static constexpr std::size_t kNoneRefused = std::numeric_limits<std::size_t>::max();
  struct StoredObject {
    CK_OBJECT_HANDLE handle = CK_INVALID_HANDLE;
    CK_OBJECT_CLASS kind = 0;
    std::string label;  // as the HSM has it
  };

  // Returns the token's objects whose stored label has this prefix, or is in short form.
  Answer<std::vector<StoredObject>> ReadObjects(const Session& session, const std::string& prefix);
  Answer<bool> HasKeyWithStem(const Session& session, const std::string& stem);
  bool KnowsKeyWithHead(const std::string& head);

  // All of these are called with changing_ held.
  Answer<KeyPtr> Find(Lane& lane, const std::string& label);
  Answer<KeyPtr> Load(Lane& lane, const std::string& label, const std::vector<CK_OBJECT_HANDLE>& objects);
  Answer<std::vector<CK_OBJECT_HANDLE>> ObjectsWithLabel(const Session& session, const std::string& label);
  Answer<KeyPair> Locate(const Session& session, const std::string& label);
  Answer<void> Create(Lane& lane, const std::string& label, KeyType type);
  Answer<void> Relabel(Lane& lane, const std::string& from, const std::string& to);
  Answer<void> CreateAndRelabel(Lane& lane, const std::string& label, KeyType type);
  Answer<void> DestroyLabel(Lane& lane, const std::string& label, const KeyPair& pair);
  Answer<void> DestroyObjects(Lane& lane, const std::vector<CK_OBJECT_HANDLE>& objects);
  // Returns the objects that have the label in either form. Without `token_only`, also copies in memory.
  static Answer<std::vector<CK_OBJECT_HANDLE>> Search(const Session& session, const std::string& label,
                                                      bool token_only);
  Answer<void> StoreLabel(const Session& session, const KeyPair& pair, const std::string& label);
  Answer<void> SetLabels(const Session& session, const KeyPair& pair, const std::string& before,
                         const std::string& stored);
  Answer<void> CreateParts(const Session& session, const ShortForm& form);
  void Forget(const std::string& label);

  const Clock& clock_;
  // Serializes searching, copying and creating keys. Otherwise a search in SoftHSM could find a half-written key.
  std::mutex changing_;
  TokenSync sync_;                                               // guarded by changing_
  std::atomic<std::size_t> refused_label_bytes_ = kNoneRefused;  // the shortest label that the HSM refused
  // SoftHSM may have dropped an object whose file is still there. Only a new login reads the files again.
  std::atomic<bool> may_hide_files_ = false;
  std::mutex mutex_;  // guards the members below; never held during a call into the module
  std::map<std::string, KeyPtr, std::less<>> keys_;
  std::map<std::string, std::string, std::less<>> public_keys_;
  std::map<std::string, KeyPair, std::less<>> listed_;  // seen by List, or created here: spares a search
};

}  // namespace rempart::pkcs11
