#include <gtest/gtest.h>

#include "operator/main/keys/former_stores.h"

namespace rempart {
namespace {

TEST(StoreUri, OnlyAProvidersOwnHostHasACountry) {
  const auto country = [](const std::string& url) { return MakeRoot(url + "?credentials-dir=/c", "").value().country; };
  const std::string ovh = "/api/d/v1/servicekey/k", scaleway = "/key-manager/v1alpha1/regions/fr-par/keys/k";
  EXPECT_EQ(country("https://eu-west-rbx.okms.ovh.net" + ovh), "FR");
  EXPECT_EQ(country("https://eu-west-eri.okms.ovh.net" + ovh), "GB");
  EXPECT_EQ(country("https://eu-west-rbx.okms.ovh.net.example" + ovh), "unknown");
  EXPECT_EQ(country("https://api.scaleway.com" + scaleway), "FR");
  EXPECT_EQ(country("https://proxy.example" + scaleway), "unknown");
}

TEST(StoreUri, ReadsPkcs11UrisStrictly) {
  const TokenAddress address =
      ParseTokenUri("pkcs11:token=a%20b&c;object=k?module-path=/m;1&pin-source=file:/p").value();
  EXPECT_EQ(address.options.label, "a b&c");
  EXPECT_EQ(address.options.module, "/m;1");
  EXPECT_EQ(address.pin_files.front(), "/p");
  for (const char* uri :
       {"", "pkcs11:", "pkcs11:token", "pkcs11:token=a%2?module-path=m&pin-source=p",
        "pkcs11:token=a?module-path=m&pin-value=1234", "pkcs11:token=a?module-path=m&pin-source=p&x-iv=no"}) {
    const auto refused = ParseTokenUri(uri);
    ASSERT_FALSE(refused) << uri;
    EXPECT_FALSE(refused.error().message.contains("1234"));
  }
}

}  // namespace
}  // namespace rempart
