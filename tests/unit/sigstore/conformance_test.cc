// The cases of github.com/sigstore/sigstore-conformance (test/assets/bundle-verify), which are not part of this
// project. SIGSTORE_CONFORMANCE names their folder. It also needs the public instance's root, as
// public_trusted_root.json.
#include <gmock/gmock.h>

#include <cstdlib>
#include <filesystem>
#include <string>

#include "src/base/json_members.h"
#include "src/base/read_file.h"
#include "src/crypto/base64.h"
#include "src/crypto/digest.h"
#include "src/crypto/dsse.h"
#include "src/sigstore/verify.h"
#include "tests/support/checkout.h"

namespace rempart::sigstore::conformance_test {
namespace {

std::string Read(const std::filesystem::path& file, const std::string& fallback = "") {
  return ReadFile(file, kMaxMaterialBytes).value_or(fallback);
}

std::string FirstLine(const std::string& text) { return text.substr(0, text.find('\n')); }

std::string Decoded(const Json& base64) {
  std::string text = TextOrEmpty(base64);
  std::erase(text, '\n');
  return crypto::DecodeBase64(text).value_or("");
}

// The cases sign files and not images, so this function compares the file with what was signed.
Result<Identity> VerifyCase(const std::filesystem::path& folder) {
  const auto root = TrustedRoot::FromJson(
      Read(folder / "trusted_root.json", Read(folder.parent_path() / "public_trusted_root.json")));
  if (!root) return Fail(root.error());
  const Json bundle = ParseJson(Read(folder / "bundle.sigstore.json")).value_or(Json());
  const auto material = ReadBundleMaterial(bundle);
  if (!material) return Fail(material.error());
  const std::string artifact = Read(folder / "artifact", Read(folder.parent_path() / "a.txt"));
  if (const Json* given = FindMember(bundle, "messageSignature")) {
    const std::string digest = Decoded(ValueAt(*given, {"messageDigest", "digest"}));
    if (!digest.empty() && digest != crypto::Sha256(artifact))
      return Fail(Error::Invalid("the file has another digest"));
    return Verify(*material, {artifact, Decoded(ValueAt(*given, {"signature"}))}, *root);
  }
  const Json& envelope = ValueAt(bundle, {"dsseEnvelope"});
  const std::string payload = Decoded(envelope.at("payload"));
  if (!payload.contains(crypto::Sha256Hex(artifact))) return Fail(Error::Invalid("the file is not a subject"));
  return Verify(*material,
                {crypto::PreAuthEncoding(MemberText(envelope, "payloadType"), payload),
                 Decoded(envelope.at("signatures").at(0).at("sig")), payload},
                *root);
}

void ExpectVerdict(const std::filesystem::path& folder) {
  const std::string name = folder.filename();
  const auto identity = VerifyCase(folder);
  if (name.ends_with("_fail")) {
    // No case may be refused for its identity alone: that would hide a missing check.
    EXPECT_FALSE(identity) << name;
    return;
  }
  ASSERT_TRUE(identity) << name << ": " << identity.error().message;
  EXPECT_EQ(identity->issuer, FirstLine(Read(folder / "issuer", "https://token.actions.githubusercontent.com")))
      << name;
  EXPECT_EQ(identity->subject,
            FirstLine(Read(folder / "identity",
                           "https://github.com/sigstore-conformance/extremely-dangerous-public-oidc-beacon/.github/"
                           "workflows/extremely-dangerous-oidc-beacon.yml@refs/heads/main")))
      << name;
}

TEST(Conformance, EveryKeylessCaseGetsItsVerdict) {
  const char* given = std::getenv("SIGSTORE_CONFORMANCE");  // NOLINT(concurrency-mt-unsafe): there is one thread
  const std::filesystem::path cases =
      given != nullptr ? given : SourceDir() + "/../shared/airlock/sigstore-conformance";
  if (!std::filesystem::is_directory(cases))
    GTEST_SKIP() << "the cases of sigstore-conformance are missing: set SIGSTORE_CONFORMANCE to their folder";
  int count = 0;
  for (const auto& entry : std::filesystem::directory_iterator(cases)) {
    if (!entry.is_directory() || entry.path().filename().string().starts_with("managed-key")) continue;
    ExpectVerdict(entry.path());
    ++count;
  }
  EXPECT_GE(count, 66);
}

}  // namespace
}  // namespace rempart::sigstore::conformance_test
