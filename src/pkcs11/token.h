// A token of an HSM, through its vendor's PKCS#11 module: keys are created and used inside, and never leave it. It
// knows keys by their labels, and nothing of whose they are.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/crypto/digest.h"
#include "src/crypto/rsa.h"
#include "src/crypto/secret.h"

namespace rempart::pkcs11 {

enum class KeyType {
  kAes256,   // AES-256-GCM (NIST SP 800-38D): 12 bytes of IV, 16 of tag
  kEcP256,   // ECDSA on P-256 (FIPS 186-5)
  kHmac,     // HMAC (RFC 2104) with a key of kHmacKeyBytes
  kRsa2048,  // RSA signatures (RFC 8017), with the exponent 65537
  kRsa3072,
  kRsa4096,
};

// SoftHSM refuses an HMAC key that is shorter than the digest, and SHA-512's is the longest.
inline constexpr std::size_t kHmacKeyBytes = 64;

// The size of the modulus; 0 for a key that is not RSA.
constexpr std::size_t RsaBits(KeyType type) {
  if (type == KeyType::kRsa2048) return 2048;
  if (type == KeyType::kRsa3072) return 3072;
  return type == KeyType::kRsa4096 ? 4096 : 0;
}

// Who generates GCM's IV. The format of Encrypt's result does not depend on it.
enum class IvSource {
  kOurs,           // random bytes of the token, given with the call
  kTheirsInPlace,  // the module writes it into the parameter (AWS CloudHSM)
  kTheirsAtEnd,    // the module appends it to the ciphertext (Thales Luna in FIPS mode)
};

// Error::reason of a kDenied: the HSM refused the PIN.
inline constexpr char kPinRefused[] = "PinRefused";
// Error::reason of a kInvalid: the HSM lacks a mechanism for HMAC or RSA keys, which its self-test does not require.
inline constexpr char kUnsupported[] = "Unsupported";
// Error::reason of a kTransient: the HSM has no room for another key. Its existing keys still work.
inline constexpr char kHsmFull[] = "HsmFull";
// Error::reason of a kTransient: the HSM seems to take no labels of 127 bytes.
inline constexpr char kLabelRefused[] = "LabelRefused";
// Error::reason: the login worked, but the HSM then failed to encrypt, decrypt or sign.
inline constexpr char kSelfTestFailed[] = "SelfTestFailed";

// The prefix of a key's label until the key is complete. A crash can leave such a key behind; it was never used.
inline constexpr std::string_view kStagedPrefix = "rempart-staged/";
// The prefix of the keys that CheckToken creates and destroys.
inline constexpr std::string_view kCheckPrefix = "rempart-check/";

struct TokenOptions {
  std::string module;    // path of the vendor's library
  std::string reserved;  // text for C_Initialize's pReserved; "" for none
  std::string label;     // of the token: slot numbers change
  IvSource iv = IvSource::kOurs;
  // The longest that a caller waits for any call. A module that hangs keeps its own threads, never the caller's.
  std::chrono::milliseconds deadline{4'000};
  std::chrono::milliseconds list_deadline{60'000};  // likewise for List, which reads each key's label
  std::chrono::milliseconds rsa_deadline{300'000};  // likewise for the generation of an RSA key
  int threads = 32;  // calls inside the module at the same time, each with a session of its own
  // Called once, before any caller gets the error, when the HSM refuses the PIN: to remember it beyond this process, so
  // that no restart tries the same PIN again.
  std::function<void(const Error&)> pin_refused;
  // For whoever remembers that refusal: an admin raises this number to have the same PIN tried once more.
  int pin_retry = 0;
  bool spare_last_pin_try = false;  // do not log in if a wrong PIN would lock the user
  // The most sessions to open, at least 2: one keeps the login. Calls wait in line for the others. The token's own
  // limit applies too. 0: one more than `threads`.
  int sessions = 0;
};

// The limits that a token has shown so far.
struct TokenLimits {
  int sessions = 0;           // as CK_TOKEN_INFO says; 0 if it names no limit
  bool short_labels = false;  // it refused a long label
  std::string protection;     // kSoftware, kHardware or kWrapped; "" before the first login
  bool own_files = false;     // it is a token in this process's SoftHSM folder, through whichever module
};

// How keys are protected. The first two are what the module says of its slot (CKF_HW_SLOT).
inline constexpr char kSoftware[] = "Software", kHardware[] = "Hardware", kWrapped[] = "Wrapped";

// Where a key is, for a Token that combines several.
struct KeyPlace {
  std::string former_store;  // "" for the token that gets new keys
  std::string protection;
};

// Thread-safe. Errors: kTransient (the HSM is unavailable or hangs; later calls try again), kNotFound (no key has that
// label), kInvalid (the ciphertext does not match the key and associated data), kDenied with the reason kPinRefused
// (this Token never retries the PIN, since that can lock an HSM), kConflict (several keys have that label).
// A label has up to 512 bytes, also where the HSM takes only 127.
class Token {
 public:
  virtual ~Token() = default;

  // Stage and Rename in one, after a search: kConflict if the label is taken. After kTransient the key may exist all
  // the same. A search costs time in proportion to the number of keys.
  virtual Status Make(const std::string& label, KeyType type) = 0;
  // Creates a key that cannot be read out, without a search: nobody else may use the label. A crash can leave half a
  // key under it, so give the key its real label by Rename. An RSA key takes seconds, in which all other calls but
  // Reconnect go on; its label here has at most 127 bytes.
  virtual Status Stage(const std::string& label, KeyType type) = 0;
  // The key is on disk when this returns. kNotFound if no key has the label `from`. With SoftHSM, a crash during the
  // call can lose this one key.
  virtual Status Rename(const std::string& from, const std::string& to) = 0;
  // Destroys every object of that label: both halves of a pair, and copies in memory. Returns OK or kNotFound only
  // after a new session has found none, and SoftHSM's files of the key are off the disk.
  virtual Status Destroy(const std::string& label) = 0;
  // Connects to the HSM again, since some modules do not show keys that another process created meanwhile. All other
  // calls wait for it.
  virtual Status Reconnect() = 0;
  virtual Result<bool> Has(const std::string& label) = 0;
  // Returns all labels with this prefix, sorted. Slow in some HSMs: for starts, not for each use.
  virtual Result<std::vector<std::string>> List(const std::string& prefix) = 0;

  // Returns 12 bytes of IV, the ciphertext, 16 bytes of tag.
  virtual Result<std::string> Encrypt(const std::string& label, std::string_view plaintext,
                                      std::string_view associated) = 0;
  virtual Result<std::string> Decrypt(const std::string& label, std::string_view sealed,
                                      std::string_view associated) = 0;
  // Signs a SHA-256 digest (32 bytes). The signature is DER (RFC 3279, section 2.2.3).
  virtual Result<std::string> Sign(const std::string& label, std::string_view digest) = 0;
  // These two take SHA-2 only. A signature is as long as the modulus.
  virtual Result<std::string> SignRsa(const std::string& /*label*/, std::string_view /*digest*/,
                                      const crypto::RsaScheme& /*scheme*/) {
    return Fail(Error::Invalid("this token has no RSA keys"));
  }
  virtual Result<std::string> Hmac(const std::string& /*label*/, crypto::Hash /*hash*/, std::string_view /*message*/) {
    return Fail(Error::Invalid("this token has no HMAC keys"));
  }
  // DER SubjectPublicKeyInfo of an ECDSA or RSA key.
  virtual Result<std::string> PublicKey(const std::string& label) = 0;

  virtual Result<std::string> RandomBytes(std::size_t count) = 0;
  // Uses a key, since a session alone proves nothing. OK when the HSM does its work.
  virtual Status Probe() = 0;

  // Returns how long hanging calls have blocked all access to the module; 0 if they do not. A lost connection can be
  // reopened only after they return, or by a new process.
  virtual Duration Stuck() { return Duration(0); }
  // Returns what will cause an outage later, with its fix, or "": the HSM is full, or its PIN is about to be locked or
  // must be changed. Does not call the HSM. Probe brings it up to date, once in ten seconds.
  virtual std::string Warning() { return ""; }
  // These two do not call the HSM.
  virtual TokenLimits Limits() { return {}; }
  virtual KeyPlace PlaceOf(const std::string& /*label*/) { return {}; }
};

// While it lives, this thread calls the module directly, as long as the module responds quickly. Use it on threads that
// may hang because another thread answers their client after a timeout. All other calls run on the Token's worker
// threads, which is safe but slower.
class MayHang {
 public:
  MayHang();
  ~MayHang();
  MayHang(const MayHang&) = delete;
  MayHang& operator=(const MayHang&) = delete;

 private:
  const bool before_;
};

// Loads the module and logs in. A process has one Token per module, and must not fork after this. An unavailable HSM is
// not an error: the token's calls return kTransient until the HSM is back. Errors: kDenied (the PIN was refused),
// kInvalid (the module cannot be loaded, or the self-test failed), kConflict (the module already has a Token). The
// module's environment (SOFTHSM2_CONF) must be set before the process starts.
//
// Destroying the Token finalizes the module. If a call hangs then, its thread is abandoned after `deadline`: exit with
// std::quick_exit or _exit, and keep `clock` alive until then.
Result<std::unique_ptr<Token>> OpenToken(const TokenOptions& options, crypto::Secret pin, Clock& clock);

}  // namespace rempart::pkcs11
