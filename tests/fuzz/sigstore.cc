// Fuzzes trusted roots, bundles and cosign's annotations. A changed bundle must never verify as another identity.
#include <string>

#include "src/base/json_members.h"
#include "src/base/read_file.h"
#include "src/crypto/dsse.h"
#include "src/sigstore/verify.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/checkout.h"

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rempart;
  using namespace rempart::sigstore;
  static const auto root = TrustedRoot::FromJson(
      ReadFile(SourceDir() + "/tests/fuzz/corpus/sigstore/keyless.root.json", 100'000).value_or(""));
  fuzz::Must(root.has_value(), "the seeds' trusted root can be read");
  const std::string_view text = fuzz::Text(data, size);
  (void)TrustedRoot::FromJson(text);
  const Json json = ParseJson(text).value_or(Json());
  const auto material = json.contains("mediaType")
                            ? ReadBundleMaterial(json)
                            : ReadAnnotationMaterial(MemberText(json, "dev.sigstore.cosign/certificate"),
                                                     MemberText(json, "dev.sigstore.cosign/bundle"),
                                                     MemberText(json, "dev.sigstore.cosign/rfc3161timestamp"));
  if (!material) return 0;
  (void)ClaimedSubject(*material);
  const auto envelope = crypto::DecodeDsse(CompactJson(ValueAt(json, {"dsseEnvelope"})));
  if (!envelope || envelope->signatures.empty()) return 0;
  const std::string message = crypto::PreAuthEncoding(envelope->payload_type, envelope->payload);
  if (const auto identity =
          Verify(*material, {message, envelope->signatures.front().signature, envelope->payload}, *root))
    fuzz::Must(identity->source_repository == "https://github.com/acme/web" &&
                   identity->subject.ends_with("@refs/tags/v1.2.3"),
               "only the certified identity verifies");
  return 0;
}
