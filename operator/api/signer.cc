#include "operator/api/signer.h"

#include <re2/re2.h>

#include <nlohmann/json.hpp>

#include "src/base/json_members.h"
#include "src/crypto/digest.h"

namespace rempart::api {
namespace {

using SignerNeed = SpecReader::Need;

bool IsRepositoryName(std::string_view text) {
  static const re2::RE2 pattern("[a-z0-9]+([._-]+[a-z0-9]+)*(/[a-z0-9]+([._-]+[a-z0-9]+)*)*");
  return text.size() <= 253 && re2::RE2::FullMatch({text.data(), text.size()}, pattern);
}

constexpr TextRule kKeylessTextRule{[](std::string_view text) { return !text.empty() && text.size() <= 512; },
                                    "a URL or an e-mail address, of at most 512 characters"};
constexpr TextRule kSignerKeyRule{[](std::string_view text) { return !text.empty(); }, "a public key in PEM"};

std::optional<SignerIdentity> ReadKeyless(const Field& at, const std::optional<sigstore::TrustedRoot>& root,
                                          SpecReader& reader) {
  if (!reader.Object(at, SignerNeed::kRequired)) return std::nullopt;
  if (!root) {
    reader.Refuse(at, "needs spec.sigstore.trustedRoot: add the content of Sigstore's trusted_root.json");
    return std::nullopt;
  }
  KeylessIdentity keyless{reader.Text(at["issuer"], kKeylessTextRule, SignerNeed::kRequired),
                          reader.Text(at["subject"], kKeylessTextRule, SignerNeed::kOptional), nullptr,
                          reader.Text(at["sourceRepository"], kKeylessTextRule, SignerNeed::kOptional), *root};
  const std::string pattern = reader.Text(at["subjectPattern"], kPatternRule, SignerNeed::kOptional);
  if (keyless.subject.empty() == pattern.empty()) {
    reader.Refuse(at, "needs either subject or subjectPattern");
    return std::nullopt;
  }
  if (keyless.issuer.starts_with("https://token.actions.githubusercontent.com") && keyless.source_repository.empty()) {
    reader.Refuse(at["sourceRepository"],
                  "is missing: set it to https://github.com/OWNER/REPOSITORY, because any repository can call a "
                  "reusable workflow and get its subject");
    return std::nullopt;
  }
  if (!pattern.empty()) keyless.pattern = std::make_shared<const re2::RE2>(pattern, re2::RE2::Quiet);
  return SignerIdentity(std::move(keyless));
}

}  // namespace

const TextRule kRepositoryNameRule{IsRepositoryName, "a repository like acme/web"};

bool KeylessIdentity::Matches(const sigstore::Identity& identity) const {
  return identity.issuer == issuer && (source_repository.empty() || identity.source_repository == source_repository) &&
         (pattern ? re2::RE2::FullMatch(identity.subject, *pattern) : identity.subject == subject);
}

SignerIdentity::SignerIdentity(KeylessIdentity keyless)
    : id_(crypto::Sha256Hex(
          CompactJson(Json::array({keyless.issuer, keyless.subject, keyless.pattern ? keyless.pattern->pattern() : "",
                                   keyless.source_repository})))),
      keyless_(std::move(keyless)) {}

std::optional<sigstore::TrustedRoot> ReadTrustedRoot(const Field& spec, SpecReader& reader) {
  if (!reader.Object(spec["sigstore"], SignerNeed::kOptional)) return std::nullopt;
  const Field at = spec["sigstore"]["trustedRoot"];
  auto root = sigstore::TrustedRoot::FromJson(at.value.Str());
  if (root) return *std::move(root);
  reader.Refuse(at, "is not a usable trusted_root.json: " + root.error().message);
  return std::nullopt;
}

std::optional<SignerIdentity> ReadSignerIdentity(const Field& signer, const std::optional<sigstore::TrustedRoot>& root,
                                                 SpecReader& reader) {
  if (signer["keyless"].value.exists()) {
    if (signer["publicKey"].value.exists()) reader.Refuse(signer, "has both publicKey and keyless: remove one");
    return ReadKeyless(signer["keyless"], root, reader);
  }
  const std::string pem = reader.Text(signer["publicKey"], kSignerKeyRule, SignerNeed::kRequired);
  if (pem.empty()) return std::nullopt;
  auto key = crypto::VendorKey::FromPem(pem);
  if (key) return SignerIdentity(*std::move(key));
  reader.Refuse(signer["publicKey"], key.error().message);
  return std::nullopt;
}

}  // namespace rempart::api
