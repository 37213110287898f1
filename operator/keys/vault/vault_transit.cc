#include "operator/keys/vault/vault_transit.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <utility>

#include "operator/keys/vault/vault_hash.h"
#include "operator/keys/vault/vault_items.h"
#include "operator/keys/vault/vault_reply.h"
#include "operator/keys/vault/vault_text.h"
#include "src/base/text.h"
#include "src/crypto/secret.h"

namespace rempart::keys {
namespace {

using Verb = VaultRoute::Verb;

constexpr std::int64_t kMaxRandomBytes = 128 * 1024;

http::ServiceReply WrongMethod() { return VaultFailure(405, "unsupported operation: wrong method for this path"); }

// Names of objects in Kubernetes have no others; what has is found nowhere, and written down nowhere.
bool MayBeName(std::string_view name) {
  const auto fits = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_';
  };
  return !name.empty() && name.size() <= 253 && std::ranges::all_of(name, fits);
}

// What is not done here, and what to do instead.
struct Elsewhere {
  std::string_view operation;
  std::string_view instead;
};
constexpr std::string_view kStays = "keys never leave the HSM: nothing is exported, imported, backed up or restored";
constexpr std::array<Elsewhere, 13> kElsewhere = {{
    {"hmac", "HMAC is not offered: sign and verify with a TenantKey of algorithm ecdsa-p256"},
    {"export", kStays},
    {"byok-export", kStays},
    {"backup", kStays},
    {"restore", kStays},
    {"wrapping_key", kStays},
    {"import", kStays},
    {"import_version", kStays},
    {"config", "what a key may do stands in its TenantKey: change it there, with kubectl apply"},
    {"trim", "versions are kept as long as their TenantKey: there is nothing to trim"},
    {"csr", "certificates are not made here: sign with the key, and make them where you need them"},
    {"set-certificate", "certificates are not kept here"},
    {"cache-config", "there is no cache to configure"},
}};

const Elsewhere* FindElsewhere(std::string_view operation) {
  const auto* const found = std::ranges::find(kElsewhere, operation, &Elsewhere::operation);
  return found == kElsewhere.end() ? nullptr : found;
}

bool May(const KeyDescription& key, std::string_view operation) {
  return std::ranges::find(key.operations, operation) != key.operations.end();
}

void WriteKey(VaultObject& data, const KeyDescription& key) {
  const bool symmetric = key.algorithm == "aes256-gcm";
  const std::int64_t first = key.versions.empty() ? 1 : key.versions.front().version;
  data.Text("name", key.name);
  data.Text("type", symmetric ? "aes256-gcm96" : key.algorithm);
  data.Number("latest_version", key.latest_version);
  data.Number("min_available_version", 0);
  data.Number("min_decryption_version", first);
  data.Number("min_encryption_version", 0);
  for (const char* never : {"deletion_allowed", "derived", "exportable", "allow_plaintext_backup", "imported_key"})
    data.Flag(never, false);
  data.Number("auto_rotate_period", 0);
  data.Flag("supports_encryption", symmetric && May(key, "encrypt"));
  data.Flag("supports_decryption", symmetric && May(key, "decrypt"));
  data.Flag("supports_derivation", symmetric);  // a context is bound to what is encrypted
  data.Flag("supports_signing", !symmetric && May(key, "sign"));
  VaultObject versions(data.Member("keys"));
  for (const KeyVersion& version : key.versions) {
    const std::string number = std::to_string(version.version);
    if (symmetric) {
      versions.Number(number, std::chrono::floor<std::chrono::seconds>(version.created).time_since_epoch().count());
      continue;
    }
    VaultObject written(versions.Member(number));
    written.Text("name", key.algorithm == "ecdsa-p256" ? "P-256" : key.algorithm);
    written.Text("creation_time", FormatTime(version.created));
    written.Text("public_key", version.public_key);
  }
}

http::ServiceReply Describe(const Result<KeyDescription>& key, const std::string& name, const Caller& caller) {
  if (key)
    return VaultAnswer(
        caller.request, [&](VaultObject& data) { WriteKey(data, *key); }, 200, 1024);
  return VaultFailure(key.error().kind == ErrorKind::kNotFound ? NoVaultKey(name) : key.error());
}

}  // namespace

Error NoVaultKey(const std::string& name) {
  return Error::NotFound("encryption key not found: there is no TenantKey \"" + CleanText(name, 253) +
                         "\" in your namespace. Keys are made by Kubernetes, not here: kubectl apply one");
}

http::ServiceReply VaultTransit::Answer(const VaultRoute& route, const VaultBody& body, const Caller& caller) const {
  const std::string operation(route.Part(0));
  const std::size_t parts = route.parts.size();
  if (operation == "keys") return Keys(route, caller);
  if (const Elsewhere* elsewhere = FindElsewhere(operation)) return VaultFailure(400, elsewhere->instead);

  const bool known = operation == "encrypt" || operation == "decrypt" || operation == "rewrap" ||
                     operation == "datakey" || operation == "sign" || operation == "verify" || operation == "random" ||
                     operation == "hash";
  if (!known) return VaultFailure(404, "unsupported path");
  if (route.verb != Verb::kWrite) return WrongMethod();
  if (operation == "datakey") return MakeDataKey(route, body.fields, caller);
  if (operation == "random") return Random(route, body.fields, caller);
  if (operation == "hash") return Hash(route, body.fields, caller);

  const bool signing = operation == "sign" || operation == "verify";
  if (parts < 2 || parts > (signing ? 3 : 2)) return VaultFailure(404, "unsupported path");
  const std::string& key = route.parts[1];
  if (!MayBeName(key)) return VaultFailure(NoVaultKey(key));
  const VaultItemsCall call{operations_, caller, key, body};
  if (operation == "encrypt") return VaultEncrypt(call);
  if (operation == "decrypt") return VaultDecrypt(call);
  if (operation == "rewrap") return VaultRewrap(call);
  return operation == "sign" ? VaultSign(call, route.Part(2)) : VaultVerify(call, route.Part(2));
}

http::ServiceReply VaultTransit::Keys(const VaultRoute& route, const Caller& caller) const {
  if (route.parts.size() == 1) return route.verb == Verb::kList ? List(caller) : WrongMethod();
  const std::string& name = route.parts[1];
  const std::string_view what = route.Part(2);
  if (what == "rotate" && route.parts.size() == 3) {
    if (route.verb != Verb::kWrite) return WrongMethod();
    return MayBeName(name) ? Describe(operations_.Rotate(caller, name), name, caller) : VaultFailure(NoVaultKey(name));
  }
  if (const Elsewhere* elsewhere = FindElsewhere(what)) return VaultFailure(400, elsewhere->instead);
  if (!what.empty()) return VaultFailure(404, "unsupported path");
  if (route.verb == Verb::kDelete)
    return VaultFailure(400, "keys are not deleted here: kubectl delete its TenantKey, which takes the key out of use");
  if (route.verb != Verb::kRead && route.verb != Verb::kWrite) return WrongMethod();
  const Result<KeyDescription> key =
      MayBeName(name) ? operations_.Describe(caller, name) : Fail(Error::NotFound("no such name"));
  // Who reads wants to know whether it is there. Who writes wants to have it: where it is, that is done.
  if (!key && key.error().kind == ErrorKind::kNotFound && route.verb == Verb::kRead) return VaultFailure(404, "");
  return Describe(key, name, caller);
}

http::ServiceReply VaultTransit::List(const Caller& caller) const {
  const auto names = operations_.List(caller);
  if (!names) return VaultFailure(names.error());
  if (names->empty()) return VaultFailure(404, "");
  return VaultAnswer(caller.request, [&](VaultObject& data) {
    std::string& out = data.Member("keys");
    for (std::size_t i = 0; i < names->size(); ++i) {
      out += i == 0 ? '[' : ',';
      WriteJsonText(out, (*names)[i]);
    }
    out += ']';
  });
}

http::ServiceReply VaultTransit::MakeDataKey(const VaultRoute& route, const VaultFields& fields,
                                             const Caller& caller) const {
  const std::string_view form = route.Part(1);
  if (route.parts.size() != 3 || (form != "plaintext" && form != "wrapped"))
    return VaultFailure(400, "the path must be datakey/plaintext/KEY or datakey/wrapped/KEY");
  const std::string& name = route.parts[2];
  if (!MayBeName(name)) return VaultFailure(NoVaultKey(name));
  const auto bits = fields.Number("bits", 256);
  if (!bits) return VaultFailure(bits.error());
  if (*bits != 128 && *bits != 256 && *bits != 512) return VaultFailure(400, "bits must be 128, 256 or 512");
  const auto encoded = fields.Text("context");
  if (!encoded) return VaultFailure(encoded.error());
  const auto context = DecodeVaultBase64(*encoded, "context");
  if (!context) return VaultFailure(context.error());
  if (const auto version = fields.Number("key_version"); !version || *version != 0)
    return VaultFailure(400, "key_version is not taken for data keys: they are wrapped with the latest version");
  auto key = operations_.MakeDataKey(caller, name, static_cast<std::size_t>(*bits / 8), *context, form == "plaintext");
  if (!key) return VaultFailure(key.error().kind == ErrorKind::kNotFound ? NoVaultKey(name) : key.error());
  auto reply = VaultAnswer(caller.request, [&](VaultObject& data) {
    data.Text("ciphertext", WriteVaultText({key->wrapped.bytes, key->wrapped.version}));
    data.Number("key_version", key->wrapped.version);
    if (form == "plaintext") data.Base64("plaintext", key->plaintext);
  });
  crypto::WipeBytes(key->plaintext);
  return reply;
}

// "random", "random/32", and "random/platform/32", whose source is ours in any case.
http::ServiceReply VaultTransit::Random(const VaultRoute& route, const VaultFields& fields,
                                        const Caller& caller) const {
  auto count = fields.Number("bytes", 32);
  const std::string_view last = route.parts.size() > 1 ? std::string_view(route.parts.back()) : "";
  if (!last.empty() && last != "platform" && last != "seal" && last != "all") {
    const char* const end = last.data() + last.size();
    std::int64_t named = 0;
    const auto [stopped, bad] = std::from_chars(last.data(), end, named);
    if (bad != std::errc{} || stopped != end) return VaultFailure(400, "the path must be random/BYTES");
    count = named;
  }
  const auto format = fields.Text("format", "base64");
  if (!count) return VaultFailure(count.error());
  if (!format) return VaultFailure(format.error());
  if (*count < 1 || *count > kMaxRandomBytes)
    return VaultFailure(400, "bytes must be from 1 to " + std::to_string(kMaxRandomBytes));
  if (*format != "hex" && *format != "base64") return VaultFailure(400, "format must be hex or base64");
  auto bytes = operations_.RandomBytes(caller, static_cast<std::size_t>(*count));
  if (!bytes) return VaultFailure(bytes.error());
  auto reply = VaultAnswer(
      caller.request,
      [&](VaultObject& data) {
        *format == "hex" ? data.Hex("random_bytes", *bytes) : data.Base64("random_bytes", *bytes);
      },
      200, 2 * bytes->size());
  crypto::WipeBytes(*bytes);
  return reply;
}

// Needs no key, but somebody who is known.
http::ServiceReply VaultTransit::Hash(const VaultRoute& route, const VaultFields& fields, const Caller& caller) const {
  const auto named = fields.Text("algorithm", "sha2-256");
  const auto format = fields.Text("format", "hex");
  const auto input = fields.Text("input");
  for (const auto* text : {&named, &format, &input}) {
    if (!*text) return VaultFailure(text->error());
  }
  if (*format != "hex" && *format != "base64") return VaultFailure(400, "format must be hex or base64");
  const auto hash = FindVaultHash(route.parts.size() > 1 ? route.Part(1) : *named);
  if (!hash) return VaultFailure(hash.error());
  auto bytes = DecodeVaultBase64(*input, "input");
  if (!bytes) return VaultFailure(bytes.error());
  if (const auto session = operations_.LookUp(caller); !session) return VaultFailure(session.error());
  const std::string sum = crypto::Digest(*hash, *bytes);
  crypto::WipeBytes(*bytes);
  return VaultAnswer(caller.request,
                     [&](VaultObject& data) { *format == "hex" ? data.Hex("sum", sum) : data.Base64("sum", sum); });
}

}  // namespace rempart::keys
