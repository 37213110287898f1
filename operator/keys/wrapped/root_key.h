// The root key of the wrapped store. It stays in a provider's KMS or in an HSM, and only encrypts and decrypts.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include "src/kube/api.h"
#include "src/pkcs11/token.h"

namespace rempart::keys {

// Error::reason: somebody has disabled or deleted the root key.
inline constexpr char kRootDisabled[] = "RootDisabled";

struct RootPlaintext {
  crypto::Secret bytes;
  bool was_rotated = false;  // the root key has a newer version than the one that encrypted this
};

// Thread-safe; each call takes a minute at most. Errors: kInvalid if the ciphertext is not this key's, else kTransient.
class RootKey {
 public:
  virtual ~RootKey() = default;
  // The ciphertext is printable.
  virtual Result<std::string> Wrap(std::string_view plaintext, const std::string& associated) = 0;
  virtual Result<RootPlaintext> Unwrap(const std::string& ciphertext, const std::string& associated) = 0;
  virtual Status CheckEnabled() = 0;
  virtual void Cancel() {}  // the calls under way, and all later ones
};

struct Root {
  std::string id;       // its URI, without what only this installation needs to reach it
  std::string country;  // of the provider's region, or "unknown"; "" for an HSM
  std::shared_ptr<RootKey> key;
  std::string credentials{};  // their folder; "" for an HSM
};

// The associated data of a region's wrapping key, and the label of its object.
inline std::string WrappingLabel(const std::string& region) { return "rempart-wrapping/" + region; }

// `uri` is the URL of a key in OVHcloud KMS or Scaleway Key Manager, then ?credentials-dir=FOLDER. The folder has
// `token`, or tls.crt and tls.key, and perhaps ca.crt. It is read for each call. Errors: kInvalid.
Result<Root> CloudRoot(const std::string& uri, kube::MakeHttpClient make_client);

// The AES key `label`. `open` is called at the first use, and again after a failure.
std::shared_ptr<RootKey> HsmRootKey(std::string label, std::function<Result<std::shared_ptr<pkcs11::Token>>()> open);

}  // namespace rempart::keys
