// Maps hashes and RSA schemes to OpenSSL. Internal to this folder; they are in rsa.cc.
#pragma once

#include "src/crypto/evp.h"
#include "src/crypto/rsa.h"

namespace rempart::crypto {

const EVP_MD* EvpHash(Hash hash);
bool SetScheme(EVP_PKEY_CTX* context, const RsaScheme& scheme);

}  // namespace rempart::crypto
