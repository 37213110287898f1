// Which keys the HSM has, read from their labels once, and new ones made. What a TenantKey uses is a line of versions:
// that which was made for it, or a former one that the region's admins gave back to its name.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "operator/api/tenant_key.h"
#include "operator/keys/model/facts.h"
#include "operator/keys/model/key_label.h"
#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/crypto/public_key.h"
#include "src/pkcs11/token.h"

namespace rempart::keys {

struct StoredVersion {
  std::int64_t version = 1;
  WallTime created{};
  std::string label;  // in the HSM
};

// All versions of one key, the latest last. Never empty.
struct Line {
  std::string id;  // uid of the TenantKey that it was made for
  api::KeyAlgorithm algorithm = api::KeyAlgorithm::kAes256Gcm;
  std::vector<StoredVersion> versions;
  const StoredVersion& latest() const { return versions.back(); }
  const StoredVersion* Find(std::int64_t version) const;  // 0: the latest; null where there is none
};
using LinePtr = std::shared_ptr<const Line>;

// Which line a TenantKey uses. Pure. `lines`: those of its name, the oldest first; `region`: its own, or null.
struct LineChoice {
  enum class Answer {
    kHas,    // this line
    kMakes,  // a first version is to be made, with the TenantKey's uid
    kWaits,  // the name was used before: an admin of the region says whether it is the same key
  };
  Answer answer = Answer::kMakes;
  LinePtr line;  // for kHas
};
LineChoice ChooseLine(const api::TenantKey& key, const std::vector<LinePtr>& lines, const Region* region);

// Thread-safe.
class KeyRing {
 public:
  static constexpr std::size_t kMostVersions =
      1000;  // of one line; each is an object in the HSM, of which some hold few

  // `token` and `clock` must outlive it.
  KeyRing(pkcs11::Token& token, std::string region, Clock& clock);

  // Reads all labels; slow in some HSMs. To be called again until it succeeds, and then no more.
  Status Load();
  bool loaded() const;

  std::vector<LinePtr> Lines(const kube::ObjectKey& key) const;  // the oldest first
  // Makes the next version of the line `id`, or its first, and gives the line as it is then. Where the HSM did not say
  // whether it made one, the next call finds out instead of making another. Errors: those of the token; kConflict
  // (another call is making one), kInvalid (too many versions).
  Result<LinePtr> MakeVersion(const kube::ObjectKey& key, const std::string& id, api::KeyAlgorithm algorithm);
  // Of a version of an ecdsa-p256 key; asked of the HSM once.
  Result<std::shared_ptr<const crypto::PublicKey>> PublicKeyOf(const std::string& label);

 private:
  using Lines_ = std::vector<LinePtr>;
  void Put(const KeyLabel& label, const std::string& text);  // under the lock

  pkcs11::Token& token_;
  const std::string region_;
  Clock& clock_;
  mutable std::mutex mutex_;
  bool loaded_ = false;
  std::unordered_map<kube::ObjectKey, Lines_, kube::ObjectKeyHash> lines_;
  std::set<std::string> making_;                  // ids of lines
  std::map<std::string, std::string> uncertain_;  // labels by the line's id: the HSM may have made them, or not
  std::unordered_map<std::string, std::shared_ptr<const crypto::PublicKey>> public_keys_;  // by label
};

}  // namespace rempart::keys
