// Verifies that a release's images are signed as its airlock requires. The registry is queried once for each release
// and set of keys. Until it has answered, the result is unknown, and the release is not admitted.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "operator/api/airlock.h"
#include "operator/api/language.h"
#include "src/base/clock.h"
#include "src/oci/registry.h"

namespace rempart::airlock {

// A signer of the airlock that verified an image of a release, or the entry that declares it unsigned.
struct VerifyingKey {
  std::string image;  // its name in the release
  std::string name;   // in spec.signatures
  std::string id;     // api::SignerIdentity::id()
  bool is_unsigned() const { return id == api::SignerIdentity::kUnsignedId; }
  bool operator==(const VerifyingKey&) const = default;
};

struct Verification {
  enum Result { kUnknown, kVerified, kRefused } result = kUnknown;
  std::string message = "the signatures have not been checked yet";
  bool asked = false;
  std::vector<VerifyingKey> keys{};  // if verified: every key that verified each image
};

// Asks the registry for each image, and for its signatures. Errors: the answer is not known.
Result<Verification> VerifyRelease(const api::Release& release, const api::Airlock& airlock, oci::Registry& registry,
                                   api::Language language, std::stop_token stop);

// Caches each release's verification in memory. Thread-safe.
class Verifications {
 public:
  using OpenRegistry = std::function<Result<std::unique_ptr<oci::Registry>>(const api::Airlock& airlock)>;
  explicit Verifications(OpenRegistry open) : open_(std::move(open)) {}

  // Returns the cached result for the airlock's current keys.
  Verification Get(const api::Release& release, const api::Airlock& airlock) const;
  // Verifies the release, unless the result is cached. Blocks. Errors: as VerifyRelease; Get then says why.
  Status Find(const api::Release& release, const api::Airlock& airlock, api::Language language, std::stop_token stop);
  void Forget(const std::string& release);

 private:
  struct Known {
    std::string of;  // release and keys that it is about
    Verification verification;
  };
  static std::string Of(const api::Release& release, const api::Airlock& airlock);
  Result<std::shared_ptr<oci::Registry>> RegistryOf(const api::Airlock& airlock);

  const OpenRegistry open_;
  mutable std::mutex mutex_;
  // Both maps are guarded by mutex_.
  std::map<std::string, Known> known_;                                                        // by the release's name
  std::map<std::string, std::pair<std::string, std::shared_ptr<oci::Registry>>> registries_;  // by airlock: its rules
};

}  // namespace rempart::airlock
