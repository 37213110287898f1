// The key service's operations. vault_api.h serves them over HTTP, and KeyService implements them with an HSM and the
// ledger.
//
// Every call except Login is authorized against the current state of the session's pod, account and node. Uses and
// denials are recorded in the ledger.
//
// Errors:
//   kDenied     the caller or its node may not use the key, or the session has ended
//   kInvalid    a bad request: an unsupported operation, an unknown version, a wrong ciphertext
//   kNotFound   the session is valid, but its namespace has no such TenantKey
//   kTransient  the HSM, the ledger's disk or the API server is unavailable; with http_status 429, a rate limit
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/crypto/digest.h"
#include "src/crypto/rsa.h"

namespace rempart::keys {

// The most that clients are told of a session's remaining time. Some cannot set a timer for longer than 24 days.
inline constexpr Duration kSessionLease = std::chrono::hours(24);

struct Caller {
  std::string token;    // from Login; "" for none
  std::string peer;     // IP address that the request came from
  std::string request;  // id of the request: random, in its answer and in the ledger
  std::string ns;       // from the header or path; "" for none. kDenied unless it is the session's
  // Call it during long work, or the server answers 503 in the call's place. May be empty.
  std::function<void()> progress = {};
};

struct Session {
  std::string token, accessor;
  std::string ns, service_account, service_account_uid;
  std::string pod, pod_uid, node;  // at login
  std::string role;                // as the caller gave it; it grants nothing
  WallTime created{}, expires{};   // at the latest when the login token ends
  std::string workload = {};       // the pod's TenantWorkload at login; "" for none
};

struct KeyVersion {
  std::int64_t version = 0;
  WallTime created{};
  std::string public_key;  // PEM; "" for symmetric keys
};
struct KeyDescription {
  std::string name;
  std::string algorithm;  // as in the TenantKey: "aes256-gcm", "rsa-2048"
  std::vector<std::string> operations;
  std::int64_t latest_version = 0;
  std::vector<KeyVersion> versions;  // the active ones
  std::int64_t min_version = 1;      // spec.minVersion
  Duration rotate_every{0};          // spec.rotation.every
};

// Raw bytes. `context` and `associated` are bound to the ciphertext: decrypting with other values is kInvalid.
struct Plain {
  std::string bytes, context, associated;
  std::int64_t version = 0;  // of the key; 0 for the latest
};
struct Sealed {
  std::string bytes;
  std::int64_t version = 0;
  std::string context, associated;
};
// A signature or an HMAC.
struct Signature {
  std::string bytes;
  std::int64_t version = 0;
};
// Vault's numbers for a PSS salt's length; a positive one is bytes.
inline constexpr std::int64_t kSaltAuto = 0;     // the longest to sign, any to verify
inline constexpr std::int64_t kSaltOfHash = -1;  // as long as the digest
// Options that the key's algorithm does not have are an error for the whole batch.
struct SignatureOptions {
  std::optional<crypto::Hash> hash = crypto::Hash::kSha256;  // of the digest; nothing if the caller does not say
  crypto::RsaPadding padding = crypto::RsaPadding::kPss;
  std::int64_t salt_length = kSaltAuto;
  bool jws = false;  // an ECDSA signature is r and s instead of DER
};
struct ToSign {
  std::string digest;
  std::int64_t version = 0;
  SignatureOptions options = {};
};
struct ToVerify {
  std::string digest;
  Signature signature;
  SignatureOptions options = {};
};
struct HmacInput {
  std::string message;
  crypto::Hash hash = crypto::Hash::kSha256;
  std::int64_t version = 0;
  std::string expected = {};  // for VerifyHmac
};
struct DataKeyRequest {
  std::size_t bytes = 0;
  std::string context = {}, associated = {};
  std::int64_t version = 0;  // of the key that wraps it; 0 for the latest
  bool with_plaintext = false;
};
struct DataKey {
  std::string plaintext;  // "" where only the wrapped one was asked for
  Sealed wrapped;
};

// Thread-safe; calls block. A batch has one result per item, in order. It fails as a whole if the caller is denied, or
// no item can be processed.
template <class T>
using Batch = Result<std::vector<Result<T>>>;

class Operations {
 public:
  virtual ~Operations() = default;

  virtual Result<Session> Login(const std::string& jwt, const std::string& role, const Caller& caller,
                                std::stop_token stop) = 0;
  // Returns OK if the token belongs to a session. The calls below check that too; this one runs before a body is read.
  // A denial is recorded with `operation`.
  virtual Status Recognize(const Caller& caller, std::string_view operation) = 0;
  virtual Result<Session> LookUp(const Caller& caller) = 0;
  virtual Result<Session> Renew(const Caller& caller, Duration wish) = 0;
  virtual Status Revoke(const Caller& caller) = 0;  // the caller's own session

  virtual Result<KeyDescription> Describe(const Caller& caller, const std::string& key) = 0;
  virtual Result<std::vector<std::string>> List(const Caller& caller) = 0;
  virtual Result<KeyDescription> Rotate(const Caller& caller, const std::string& key) = 0;

  virtual Batch<Sealed> Encrypt(const Caller& caller, const std::string& key, const std::vector<Plain>& items) = 0;
  virtual Batch<std::string> Decrypt(const Caller& caller, const std::string& key,
                                     const std::vector<Sealed>& items) = 0;
  // Re-encrypts each item with the version at its index in `versions`; 0 is the latest.
  virtual Batch<Sealed> Rewrap(const Caller& caller, const std::string& key, const std::vector<Sealed>& items,
                               const std::vector<std::int64_t>& versions) = 0;
  virtual Result<DataKey> MakeDataKey(const Caller& caller, const std::string& key, const DataKeyRequest& request) = 0;
  virtual Batch<Signature> Sign(const Caller& caller, const std::string& key, const std::vector<ToSign>& items) = 0;
  virtual Batch<bool> Verify(const Caller& caller, const std::string& key, const std::vector<ToVerify>& items) = 0;
  virtual Batch<Signature> Hmac(const Caller& caller, const std::string& key, const std::vector<HmacInput>& items) = 0;
  virtual Batch<bool> VerifyHmac(const Caller& caller, const std::string& key, const std::vector<HmacInput>& items) = 0;
  virtual Result<std::string> RandomBytes(const Caller& caller, std::size_t count) = 0;

  // Returns OK if the HSM, the ledger and the API server are available. The error names the one that is not.
  virtual Status Ready() = 0;
};

}  // namespace rempart::keys
