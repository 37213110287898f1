#include "src/sigstore/verify.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "src/sigstore/authorities.h"

namespace rempart::sigstore {
namespace {

// Entries and timestamps of authorities that the root lacks are skipped: a signer may use several.
Result<std::vector<WallTime>> SignedTimes(const Material& material, const SignedContent& content,
                                          const TrustedRoot::Content& root) {
  std::vector<WallTime> times;
  std::vector<const Log*> logs;
  Error no_log = Error::Invalid("it has no transparency log entry");
  for (const LogEntry& entry : material.entries) {
    auto verified = VerifyLogEntry(entry, material, content, root);
    if (!verified && verified.error().reason != kUntrusted) return Fail(std::move(verified).error());
    if (!verified) {
      no_log = std::move(verified).error();
      continue;
    }
    logs.push_back(verified->log);
    if (const auto time = verified->time) times.push_back(*time);
  }
  if (logs.empty()) return Fail(std::move(no_log));
  Error no_time = Error::Invalid("it has no signed time, neither from the log nor from a timestamp authority");
  for (const std::string& response : material.timestamps) {
    if (auto time = VerifyTimestamp(response, content.signature, root))
      times.push_back(*time);
    else
      no_time = std::move(time).error();
  }
  if (times.empty()) return Fail(std::move(no_time));
  for (const Log* log : logs)
    if (!std::ranges::all_of(times, [&](WallTime time) { return log->valid.Contains(time); }))
      return Fail(Untrusted("its transparency log was not valid when it was signed"));
  return times;
}

Result<Identity> VerifySteps(const Material& material, const SignedContent& content, const TrustedRoot::Content& root) {
  // Sigstore's bundle format forbids it, because some clients would trust it.
  for (const std::string& der : material.certificates)
    if (const CertificatePtr one = ParseCertificate(der);
        !one || (X509_get_extension_flags(one.get()) & EXFLAG_SS) != 0)
      return Fail(Error::Invalid("it has a certificate that cannot be read, or is self-signed"));
  const CertificatePtr leaf = material.certificates.empty() ? nullptr : ParseCertificate(material.certificates.front());
  if (!leaf || !IsSignedBy(X509_get0_pubkey(leaf.get()), content.message, content.signature))
    return Fail(Error::Invalid("the signature does not match its certificate"));
  const auto times = SignedTimes(material, content, root);
  if (!times) return Fail(times.error());
  for (const WallTime time : *times)
    if (auto verified = VerifyCertificate(leaf.get(), time, root); !verified) return Fail(std::move(verified).error());
  return ReadIdentity(leaf.get());
}

}  // namespace

Error Untrusted(const std::string& what) {
  return {ErrorKind::kInvalid, what + ": update the trusted root", kUntrusted};
}

Result<Identity> Verify(const Material& material, const SignedContent& content, const TrustedRoot& root) {
  auto identity = VerifySteps(material, content, root.content());
  ERR_clear_error();
  return identity;
}

std::string ClaimedSubject(const Material& material) {
  const CertificatePtr leaf = material.certificates.empty() ? nullptr : ParseCertificate(material.certificates.front());
  std::string subject = leaf ? ReadIdentity(leaf.get()).value_or(Identity()).subject : "";
  ERR_clear_error();
  return subject;
}

}  // namespace rempart::sigstore
