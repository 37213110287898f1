// Decides which of an Airlock's signers made one signature, of an image or of an attestation.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "operator/api/signer.h"
#include "src/oci/image_graph.h"
#include "src/sigstore/verify.h"

namespace rempart::airlock {

// Returns nullopt for a signature that is not keyless. `bundle`: null in cosign's older format.
std::optional<Result<sigstore::Material>> ReadKeylessMaterial(const Json& bundle,
                                                              const oci::KeylessAnnotations& annotations);

// Pure. Owned by the caller, for one thread. The bytes that `content` views must outlive it.
class SignatureCheck {
 public:
  SignatureCheck(sigstore::SignedContent content, std::optional<Result<sigstore::Material>> material)
      : content_(content), material_(std::move(material)) {}

  // All keyless signers that are passed must have the same trusted root, as those of one Airlock do.
  bool IsBy(const api::SignerIdentity& signer);

  // Returns the names of those who signed. `Signer` has a name and an identity.
  template <class Signer>
  std::vector<std::string> SignersAmong(const std::vector<Signer>& signers) {
    std::vector<std::string> names;
    for (const Signer& signer : signers)
      if (IsBy(signer.identity)) names.push_back(signer.name);
    return names;
  }

  bool is_keyless() const { return material_.has_value(); }
  // Says what kind of signature this is, after it matched no signer: "a keyless signature of …, which …". Printable.
  std::string Describe() const;

 private:
  const sigstore::SignedContent content_;
  const std::optional<Result<sigstore::Material>> material_;
  std::optional<Result<sigstore::Identity>> identity_;  // set when the first keyless signer is tried
};

}  // namespace rempart::airlock
