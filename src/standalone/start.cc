// Adapts a statically linked program to the distribution that it runs on, before main(). Nothing else links this.
#include <nss.h>
#include <openssl/crypto.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

namespace rempart {
namespace {

// OpenSSL knows only Debian's path. Go programs, such as kubectl, look in the same places.
constexpr std::array kCaBundles = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch, Alpine
    "/etc/pki/tls/certs/ca-bundle.crt",                   // Fedora, RHEL
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, RHEL
    "/etc/ssl/cert.pem",                                  // Alpine
};

void FindCaCertificates() {
  setenv("SSL_CERT_DIR", "/etc/ssl/certs", /*replace=*/0);
  for (const char* bundle : kCaBundles)
    if (access(bundle, R_OK) == 0) setenv("SSL_CERT_FILE", bundle, /*replace=*/0);
}

[[gnu::constructor]] void AdaptToTheDistribution() {
  // nsswitch.conf and openssl.cnf may name modules that were built for another glibc. Loading one can crash.
  __nss_configure_lookup("hosts", "files dns");
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
  FindCaCertificates();
}

}  // namespace
}  // namespace rempart
