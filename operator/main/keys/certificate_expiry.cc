#include "operator/main/keys/certificate_expiry.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <filesystem>
#include <iterator>
#include <nlohmann/json.hpp>
#include <vector>

#include "src/base/json_members.h"
#include "src/base/read_file.h"
#include "src/crypto/base64.h"
#include "src/http/tls_identity.h"

namespace rempart {
namespace {

constexpr std::size_t kMaxPemFile = 256 * 1024;
constexpr int kMaxChainLength = 8;
constexpr std::time_t kYear2200 = 7'258'118'400;  // WallTime cannot hold 9999, which RFC 5280 uses for "never"
constexpr Duration kLongestExpiryWarning = std::chrono::days(30);
// cert-manager renews when a third of the lifetime is left. Warn when half of that has passed too.
constexpr int kExpiryWarningDivisor = 6;

WallTime CertificateTime(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return {};
  return WallTime(std::chrono::seconds(std::clamp<std::time_t>(timegm(&parts), 0, kYear2200)));
}

WallTime ExpiryOf(const X509* certificate) { return CertificateTime(X509_get0_notAfter(certificate)); }

// A bundle may also hold previous CAs, with the same name or even the same key. Returns null if none is the issuer.
X509* FindLatestIssuer(X509* certificate, const std::vector<http::CertificatePtr>& candidates) {
  X509* latest = nullptr;
  for (const http::CertificatePtr& one : candidates) {
    const bool issued = X509_check_issued(one.get(), certificate) == X509_V_OK &&
                        X509_verify(certificate, X509_get0_pubkey(one.get())) == 1;
    if (issued && (latest == nullptr || ExpiryOf(one.get()) > ExpiryOf(latest))) latest = one.get();
  }
  ERR_clear_error();
  return latest;
}

WallTime WarningTime(WallTime begin, WallTime end) {
  return end - std::min((end - begin) / kExpiryWarningDivisor, kLongestExpiryWarning);
}

std::optional<CredentialsExpiry> ExpiryOfToken(std::string_view token) {
  token.remove_prefix(std::min(token.find('.'), token.size() - 1) + 1);
  std::string payload(token.substr(0, token.find('.')));
  payload.append((4 - payload.size() % 4) % 4, '=');
  const Json claims = ParseJson(crypto::DecodeBase64(payload).value_or("")).value_or(Json());
  const auto time = [&](const char* claim) {
    return WallTime(std::chrono::seconds(std::min<std::uint64_t>(MemberCount(claims, claim).value_or(0), kYear2200)));
  };
  if (time("exp") == WallTime()) return std::nullopt;
  return CredentialsExpiry{time("exp"), WarningTime(time("iat"), time("exp"))};
}

}  // namespace

std::optional<CredentialsExpiry> FindCredentialsExpiry(const std::string& folder) {
  if (folder.empty()) return std::nullopt;
  const auto first_word = [&](const char* name) {
    const std::string text = ReadFile(folder + name, kMaxPemFile).value_or("");
    return text.substr(0, text.find_first_of(" \r\n"));
  };
  if (const auto stated = ParseTime(first_word("/expires")))
    return CredentialsExpiry{*stated, WarningTime({}, *stated)};
  api::Heartbeat read;
  CertificateExpiry(folder + "/tls.crt", folder + "/tls.key").Fill(read);
  if (read.certificate_expires && read.certificate_warning)
    return CredentialsExpiry{*read.certificate_expires, *read.certificate_warning};
  const std::string token = first_word("/token");
  return token.empty() ? std::nullopt : ExpiryOfToken(token);
}

void CertificateExpiry::Reload() {
  auto pem = ReadFile(certificate_file_, kMaxPemFile);
  if (!pem || *pem == served_pem_) return;
  auto key = ReadFile(key_file_, kMaxPemFile);
  if (!key) return;
  if (http::ReadTlsIdentity(*pem, *key, "server")) served_pem_ = *std::move(pem);
  OPENSSL_cleanse(key->data(), key->size());
}

void CertificateExpiry::Fill(api::Heartbeat& heartbeat) {
  Reload();
  auto known = http::ReadCertificates(served_pem_, certificate_file_);
  if (!known) return;
  const std::string ca_file = std::filesystem::path(certificate_file_).replace_filename("ca.crt").string();
  if (auto authorities = http::ReadCertificates(ReadFile(ca_file, kMaxPemFile).value_or(""), ca_file))
    std::ranges::move(*authorities, std::back_inserter(*known));

  WallTime expires = WallTime::max(), warning = WallTime::max();
  X509* certificate = known->front().get();
  for (int length = 0; certificate != nullptr && length < kMaxChainLength; ++length) {
    const WallTime end = ExpiryOf(certificate);
    expires = std::min(expires, end);
    warning = std::min(warning, WarningTime(CertificateTime(X509_get0_notBefore(certificate)), end));
    X509* const issuer = FindLatestIssuer(certificate, *known);
    certificate = issuer == certificate ? nullptr : issuer;
  }
  heartbeat.certificate_expires = expires;
  heartbeat.certificate_warning = warning;
}

}  // namespace rempart
