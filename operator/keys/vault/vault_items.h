// Operations of Vault's transit engine that take one item or a batch of them: encrypt, decrypt, rewrap, sign, verify.
#pragma once

#include <string>
#include <string_view>

#include "operator/keys/model/operations.h"
#include "operator/keys/vault/vault_body.h"
#include "src/http/service.h"

namespace rempart::keys {

struct VaultItemsCall {
  Operations& operations;
  const Caller& caller;
  const std::string& key;
  const VaultBody& body;
};

http::ServiceReply VaultEncrypt(const VaultItemsCall& call);
http::ServiceReply VaultDecrypt(const VaultItemsCall& call);
http::ServiceReply VaultRewrap(const VaultItemsCall& call);
// `hash`: the algorithm where the path names it, "" for none.
http::ServiceReply VaultSign(const VaultItemsCall& call, std::string_view hash);
http::ServiceReply VaultVerify(const VaultItemsCall& call, std::string_view hash);

}  // namespace rempart::keys
