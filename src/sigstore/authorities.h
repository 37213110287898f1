// The content of a trusted root as OpenSSL's objects, and the checks of each kind of authority. Private to this folder.
// Any thread. The functions may leave errors in OpenSSL's queue: their public callers empty it.
#pragma once

#include <openssl/x509.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/clock.h"
#include "src/crypto/evp.h"
#include "src/sigstore/trusted_root.h"
#include "src/sigstore/verify.h"

namespace rempart::sigstore {

using CertificatePtr = std::unique_ptr<X509, crypto::FreedBy<X509_free>>;
using StorePtr = std::unique_ptr<X509_STORE, crypto::FreedBy<X509_STORE_free>>;

struct Validity {
  WallTime start{};
  std::optional<WallTime> end;  // inclusive
  bool Contains(WallTime time) const { return time >= start && (!end || time <= *end); }
};

struct Authority {
  std::vector<CertificatePtr> chain;  // not empty; the root is last
  Validity valid;
};

struct Log {
  std::string id;
  crypto::KeyPtr key;  // null for a kind of key that OpenSSL cannot read
  Validity valid;
};

struct TrustedRoot::Content {
  std::vector<Authority> certificate_authorities, timestamp_authorities;
  std::vector<Log> transparency_logs, certificate_logs;
};

// certificates.cc
CertificatePtr ParseCertificate(std::string_view der);  // null unless all of `der` is one certificate
std::string DerOfPem(std::string_view pem);             // "" unless it is one PEM block
bool IsSignedBy(EVP_PKEY* key, std::string_view message, std::string_view signature);
// Trusts only the authority's root, as of `time`. Null if memory runs out.
StorePtr StoreOf(const Authority& authority, WallTime time);
// The authority's certificates as a list that does not own them.
using BorrowedChain = std::unique_ptr<STACK_OF(X509), void (*)(STACK_OF(X509)*)>;
BorrowedChain ChainOf(const Authority& authority);
// Checks the chain at `time`, and the embedded certificate timestamp.
Status VerifyCertificate(X509* leaf, WallTime time, const TrustedRoot::Content& root);
Result<Identity> ReadIdentity(X509* leaf);

// log_entry.cc. Returns the time that the log signed, if it signed one, and the log.
struct VerifiedEntry {
  std::optional<WallTime> time;
  const Log* log = nullptr;
};
Result<VerifiedEntry> VerifyLogEntry(const LogEntry& entry, const Material& material, const SignedContent& content,
                                     const TrustedRoot::Content& root);

// timestamp.cc. `response`: an RFC 3161 TimeStampResp.
Result<WallTime> VerifyTimestamp(std::string_view response, std::string_view signature,
                                 const TrustedRoot::Content& root);

// An error with the reason kUntrusted, which says to update the trusted root.
Error Untrusted(const std::string& what);

}  // namespace rempart::sigstore
