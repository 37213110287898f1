#include "operator/airlock/release/signature_check.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "src/base/printable.h"

namespace rempart::airlock {

std::optional<Result<sigstore::Material>> ReadKeylessMaterial(const Json& bundle,
                                                              const oci::KeylessAnnotations& annotations) {
  if (sigstore::IsKeylessBundle(bundle)) return sigstore::ReadBundleMaterial(bundle);
  if (annotations.certificate.empty()) return std::nullopt;
  return sigstore::ReadAnnotationMaterial(annotations.certificate, annotations.log_entry, annotations.timestamp);
}

bool SignatureCheck::IsBy(const api::SignerIdentity& signer) {
  if (const crypto::VendorKey* key = signer.key()) return key->Verify(content_.message, content_.signature);
  const api::KeylessIdentity* keyless = signer.keyless();
  if (keyless == nullptr || !material_ || !*material_) return false;
  if (!identity_) identity_ = sigstore::Verify(**material_, content_, keyless->root);
  return *identity_ && keyless->Matches(**identity_);
}

std::string SignatureCheck::Describe() const {
  const auto shown = [](const std::string& text) { return Printable(text, 256); };
  if (!material_) return "a signature by another key";
  if (!*material_) return "a keyless signature that cannot be read: " + shown(material_->error().message);
  if (identity_ && *identity_) {
    const sigstore::Identity& who = **identity_;
    return fmt::format("a keyless signature by another identity: subject {}, issuer {}{}", shown(who.subject),
                       shown(who.issuer),
                       who.source_repository.empty() ? "" : ", sourceRepository " + shown(who.source_repository));
  }
  return fmt::format("a keyless signature that claims to be by {}, but {}",
                     shown(sigstore::ClaimedSubject(**material_)),
                     identity_ ? identity_->error().message : "the airlock has no keyless signer for this image");
}

}  // namespace rempart::airlock
