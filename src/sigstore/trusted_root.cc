#include "src/sigstore/trusted_root.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <utility>

#include "src/base/json_members.h"
#include "src/crypto/base64.h"
#include "src/crypto/digest.h"
#include "src/sigstore/authorities.h"

namespace rempart::sigstore {
namespace {

constexpr std::size_t kMaxRootEntries = 100, kMaxAuthorityChain = 10;

std::string RawBytesOf(const Json& object) { return crypto::DecodeBase64(MemberText(object, "rawBytes")).value_or(""); }

Result<Validity> ReadValidity(const Json& owner) {
  const Json& range = ValueAt(owner, {"validFor"});
  const auto start = ParseTime(MemberText(range, "start"));
  if (!start) return Fail(Error::Invalid("validFor.start is missing, or is not a time"));
  if (ValueAt(range, {"end"}).is_null()) return Validity{*start, std::nullopt};
  const auto end = ParseTime(MemberText(range, "end"));
  if (!end) return Fail(Error::Invalid("validFor.end is not a time"));
  return Validity{*start, *end};
}

Result<Authority> ReadAuthority(const Json& json) {
  const auto valid = ReadValidity(json);
  if (!valid) return Fail(valid.error());
  const Json& chain = ValueAt(json, {"certChain", "certificates"});
  if (!chain.is_array() || chain.empty() || chain.size() > kMaxAuthorityChain)
    return Fail(Error::Invalid(fmt::format("certChain must have 1 to {} certificates", kMaxAuthorityChain)));
  Authority authority{{}, *valid};
  for (const Json& one : chain) {
    const CertificatePtr& certificate = authority.chain.emplace_back(ParseCertificate(RawBytesOf(one)));
    if (!certificate) return Fail(Error::Invalid("certChain has a certificate that cannot be read"));
    X509_check_purpose(certificate.get(), -1, 0);  // fills OpenSSL's cache now, so that threads only read it
  }
  return authority;
}

Result<Log> ReadLog(const Json& json) {
  const Json& key = ValueAt(json, {"publicKey"});
  const auto valid = ReadValidity(key);
  if (!valid) return Fail(Error(valid.error()).While("publicKey"));
  auto id = crypto::DecodeBase64(TextView(ValueAt(json, {"logId", "keyId"})));
  if (!id || id->size() < 4) return Fail(Error::Invalid("logId.keyId is missing, or is not base64"));
  const std::string der = RawBytesOf(key);
  if (der.empty()) return Fail(Error::Invalid("publicKey.rawBytes is missing, or is not base64"));
  // A retired log with a key in another encoding must not make the whole root unusable.
  const unsigned char* bytes = crypto::Bytes(der.data());
  return Log{*std::move(id), crypto::KeyPtr(d2i_PUBKEY(nullptr, &bytes, static_cast<long>(der.size()))), *valid};
}

template <class T>
Status ReadRootList(const Json& root, const char* name, bool required, Result<T> (*read)(const Json&),
                    std::vector<T>& into) {
  const Json& list = ValueAt(root, {name});
  if (list.is_null() && !required) return {};
  if (!list.is_array() || list.size() > kMaxRootEntries || (required && list.empty()))
    return Fail(Error::Invalid(fmt::format("{} must list 1 to {} entries", name, kMaxRootEntries)));
  for (const Json& entry : list) {
    auto one = read(entry);
    if (!one) return Fail(std::move(one).error().While(fmt::format("{}[{}]", name, into.size())));
    into.push_back(*std::move(one));
  }
  return {};
}

}  // namespace

Result<TrustedRoot> TrustedRoot::FromJson(std::string_view json) {
  const auto parsed = ParseJson(json, {.max_bytes = kMaxTrustedRootBytes, .max_depth = 20, .unique_keys = true});
  if (!parsed) return Fail(parsed.error());
  if (!MemberText(*parsed, "mediaType").starts_with("application/vnd.dev.sigstore.trustedroot"))
    return Fail(Error::Invalid("its mediaType is not that of a trusted_root.json"));
  auto content = std::make_shared<Content>();
  Status read = ReadRootList(*parsed, "certificateAuthorities", true, ReadAuthority, content->certificate_authorities);
  if (read) read = ReadRootList(*parsed, "tlogs", true, ReadLog, content->transparency_logs);
  if (read) read = ReadRootList(*parsed, "ctlogs", true, ReadLog, content->certificate_logs);
  if (read) read = ReadRootList(*parsed, "timestampAuthorities", false, ReadAuthority, content->timestamp_authorities);
  ERR_clear_error();
  if (!read) return Fail(std::move(read).error());
  TrustedRoot root;
  root.content_ = std::move(content);
  root.id_ = crypto::Sha256Hex(json);
  return root;
}

}  // namespace rempart::sigstore
