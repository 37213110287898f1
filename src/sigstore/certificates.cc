// Fulcio's certificates: their chain, their certificate transparency timestamp, and the identity that they name.
#include <openssl/ct.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "src/crypto/base64.h"
#include "src/crypto/digest.h"
#include "src/crypto/pem.h"
#include "src/sigstore/authorities.h"

namespace rempart::sigstore {
namespace {

// From Fulcio's docs/oid-info.md.
constexpr const char *kOldIssuerOid = "1.3.6.1.4.1.57264.1.1", *kIssuerOid = "1.3.6.1.4.1.57264.1.8",
                     *kSourceRepositoryOid = "1.3.6.1.4.1.57264.1.12",
                     *kOldGitHubRepositoryOid = "1.3.6.1.4.1.57264.1.5";

std::string TextOfBytes(const unsigned char* bytes, std::size_t size) {
  return size == 0 ? std::string() : std::string(reinterpret_cast<const char*>(bytes), size);
}

std::string TextOfAsn1(const ASN1_STRING* text) {
  return TextOfBytes(ASN1_STRING_get0_data(text), static_cast<std::size_t>(ASN1_STRING_length(text)));
}

// `encode` is one of OpenSSL's i2d functions.
template <class Encode, class T>
std::string EncodeDer(Encode encode, T* object) {
  unsigned char* der = nullptr;
  const int size = encode(object, &der);
  std::string text = TextOfBytes(der, static_cast<std::size_t>(std::max(size, 0)));
  OPENSSL_free(der);
  return text;
}

std::string BigEndian(std::uint64_t number, unsigned bytes) {
  std::string text;
  while (bytes-- > 0) text += static_cast<char>(number >> (8U * bytes));
  return text;
}

std::string RawExtension(X509* certificate, const char* oid) {
  const std::unique_ptr<ASN1_OBJECT, crypto::FreedBy<ASN1_OBJECT_free>> object(OBJ_txt2obj(oid, 1));
  const int at = object ? X509_get_ext_by_OBJ(certificate, object.get(), -1) : -1;
  return at < 0 ? "" : TextOfAsn1(X509_EXTENSION_get_data(X509_get_ext(certificate, at)));
}

std::string Utf8Extension(X509* certificate, const char* oid) {
  const std::string der = RawExtension(certificate, oid);
  const unsigned char* bytes = crypto::Bytes(der.data());
  const std::unique_ptr<ASN1_UTF8STRING, crypto::FreedBy<ASN1_UTF8STRING_free>> text(
      d2i_ASN1_UTF8STRING(nullptr, &bytes, static_cast<long>(der.size())));
  return text ? TextOfAsn1(text.get()) : "";
}

// Returns the SubjectPublicKeyInfo of the leaf's issuer. Errors: with the reason kUntrusted if it is another
// authority's.
Result<std::string> VerifyChain(X509* leaf, const Authority& authority, WallTime time) {
  const StorePtr store = StoreOf(authority, time);
  const BorrowedChain chain = ChainOf(authority);
  const std::unique_ptr<X509_STORE_CTX, crypto::FreedBy<X509_STORE_CTX_free>> context(X509_STORE_CTX_new());
  if (!store || !context || X509_STORE_CTX_init(context.get(), store.get(), leaf, chain.get()) != 1)
    return Fail(Error::Invalid("OpenSSL is out of memory"));
  if (X509_verify_cert(context.get()) != 1) {
    const int error = X509_STORE_CTX_get_error(context.get());
    if (error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID)
      return Fail(Error::Invalid("its certificate was not valid when it was signed"));
    return Fail(Untrusted("its certificate authority is unknown"));
  }
  STACK_OF(X509)* const verified = X509_STORE_CTX_get0_chain(context.get());
  if (sk_X509_num(verified) < 2) return Fail(Error::Invalid("its certificate belongs to a certificate authority"));
  return EncodeDer(i2d_X509_PUBKEY, X509_get_X509_PUBKEY(sk_X509_value(verified, 1)));
}

// RFC 6962, section 3.2. `entry`: from the entry's type to the end of the TBSCertificate.
bool IsLoggedIn(const Log& log, const SCT* stamp, const std::string& entry) {
  const auto part = [&](auto get) {
    unsigned char* bytes = nullptr;
    const std::size_t size = get(stamp, &bytes);
    return TextOfBytes(bytes, size);
  };
  constexpr std::uint64_t kYear2200 = 7'258'118'400'000;  // later ones would overflow a WallTime
  const std::uint64_t milliseconds = SCT_get_timestamp(stamp);
  if (SCT_get_version(stamp) != SCT_VERSION_V1 || part(SCT_get0_log_id) != log.id || milliseconds > kYear2200 ||
      !log.valid.Contains(WallTime(std::chrono::milliseconds(milliseconds))))
    return false;
  const std::string extensions = part(SCT_get0_extensions);
  return IsSignedBy(log.key.get(),
                    BigEndian(0, 2) + BigEndian(milliseconds, 8) + entry + BigEndian(extensions.size(), 2) + extensions,
                    part(SCT_get0_signature));
}

Status VerifyCertificateTimestamp(X509* leaf, const std::string& issuer_key, const std::vector<Log>& logs) {
  const std::unique_ptr<STACK_OF(SCT), crypto::FreedBy<SCT_LIST_free>> stamps(
      static_cast<STACK_OF(SCT)*>(X509_get_ext_d2i(leaf, NID_ct_precert_scts, nullptr, nullptr)));
  const CertificatePtr before(X509_dup(leaf));
  if (!stamps || !before) return Fail(Error::Invalid("its certificate has no certificate transparency timestamp"));
  X509_EXTENSION_free(X509_delete_ext(before.get(), X509_get_ext_by_NID(before.get(), NID_ct_precert_scts, -1)));
  const std::string certificate = EncodeDer(i2d_re_X509_tbs, before.get());
  const std::string entry =
      BigEndian(1, 2) + crypto::Sha256(issuer_key) + BigEndian(certificate.size(), 3) + certificate;
  for (int i = 0; i < sk_SCT_num(stamps.get()); ++i)
    if (std::ranges::any_of(logs,
                            [&](const Log& log) { return IsLoggedIn(log, sk_SCT_value(stamps.get(), i), entry); }))
      return {};
  return Fail(Untrusted("no known certificate transparency log has signed its certificate"));
}

}  // namespace

CertificatePtr ParseCertificate(std::string_view der) {
  constexpr std::size_t kMaxCertificate = 64 * 1024;
  if (der.empty() || der.size() > kMaxCertificate) return nullptr;
  const unsigned char* bytes = crypto::Bytes(der.data());
  CertificatePtr certificate(d2i_X509(nullptr, &bytes, static_cast<long>(der.size())));
  if (bytes != crypto::Bytes(der.data()) + der.size()) return nullptr;
  return certificate;
}

std::string DerOfPem(std::string_view pem) {
  std::string text(crypto::FindPem(pem).body);
  std::erase_if(text, [](char c) { return c == '\n' || c == '\r' || c == ' ' || c == '\t'; });
  return crypto::DecodeBase64(text).value_or("");
}

bool IsSignedBy(EVP_PKEY* key, std::string_view message, std::string_view signature) {
  if (key == nullptr || signature.empty()) return false;
  const auto verifies = [&](const char* digest) {
    const crypto::DigestContextPtr context(EVP_MD_CTX_new());
    return context && EVP_DigestVerifyInit_ex(context.get(), nullptr, digest, nullptr, nullptr, key, nullptr) == 1 &&
           EVP_DigestVerify(context.get(), crypto::Bytes(signature.data()), signature.size(),
                            crypto::Bytes(message.data()), message.size()) == 1;
  };
  if (EVP_PKEY_is_a(key, "ED25519") == 1) return verifies(nullptr);
  constexpr int kMinSecurityBits = 112;
  // No format names the hash, and signers have paired each curve with more than one.
  return EVP_PKEY_get_security_bits(key) >= kMinSecurityBits && EVP_PKEY_get_bits(key) <= crypto::kMaxRsaBits &&
         std::ranges::any_of(std::array{"SHA256", "SHA384", "SHA512"}, verifies);
}

StorePtr StoreOf(const Authority& authority, WallTime time) {
  StorePtr store(X509_STORE_new());
  if (!store || X509_STORE_add_cert(store.get(), authority.chain.back().get()) != 1) return nullptr;
  X509_VERIFY_PARAM_set_time(X509_STORE_get0_param(store.get()),
                             std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count());
  // A private instance may end its chain at an intermediate of a larger PKI.
  X509_STORE_set_flags(store.get(), X509_V_FLAG_PARTIAL_CHAIN);
  return store;
}

BorrowedChain ChainOf(const Authority& authority) {
  BorrowedChain chain(sk_X509_new_null(), [](STACK_OF(X509) * list) { sk_X509_free(list); });
  for (const CertificatePtr& one : authority.chain)
    if (chain) sk_X509_push(chain.get(), one.get());
  return chain;
}

Status VerifyCertificate(X509* leaf, WallTime time, const TrustedRoot::Content& root) {
  if ((X509_get_extension_flags(leaf) & EXFLAG_XKUSAGE) == 0 ||
      (X509_get_extended_key_usage(leaf) & XKU_CODE_SIGN) == 0)
    return Fail(Error::Invalid("its certificate is not for code signing"));
  Error error = Untrusted("its certificate authority is unknown, or was not valid when it was signed");
  for (const Authority& authority : root.certificate_authorities) {
    if (!authority.valid.Contains(time)) continue;
    auto issuer_key = VerifyChain(leaf, authority, time);
    if (issuer_key) return VerifyCertificateTimestamp(leaf, *issuer_key, root.certificate_logs);
    if (issuer_key.error().reason != kUntrusted) error = std::move(issuer_key).error();
  }
  return Fail(std::move(error));
}

Result<Identity> ReadIdentity(X509* leaf) {
  const std::unique_ptr<GENERAL_NAMES, crypto::FreedBy<GENERAL_NAMES_free>> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(leaf, NID_subject_alt_name, nullptr, nullptr)));
  int type = -1;
  const void* name = names && sk_GENERAL_NAME_num(names.get()) == 1
                         ? GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), 0), &type)
                         : nullptr;
  if (type != GEN_URI && type != GEN_EMAIL)
    return Fail(Error::Invalid("its certificate does not name exactly one URI or e-mail address"));
  Identity identity{Utf8Extension(leaf, kIssuerOid), TextOfAsn1(static_cast<const ASN1_STRING*>(name)),
                    Utf8Extension(leaf, kSourceRepositoryOid)};
  if (identity.issuer.empty()) identity.issuer = RawExtension(leaf, kOldIssuerOid);
  // Older certificates have only "OWNER/NAME", and only for GitHub Actions.
  if (const std::string old = RawExtension(leaf, kOldGitHubRepositoryOid);
      identity.source_repository.empty() && !old.empty() &&
      (identity.issuer + "/").starts_with("https://token.actions.githubusercontent.com/"))
    identity.source_repository = "https://github.com/" + old;
  return identity;
}

}  // namespace rempart::sigstore
