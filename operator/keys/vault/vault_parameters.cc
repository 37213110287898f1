#include "operator/keys/vault/vault_parameters.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>

#include "src/base/text.h"

namespace rempart::keys {
namespace {

constexpr std::size_t kMaxShownName = 64;

template <class... Call>
constexpr unsigned Calls(Call... calls) {
  return ((1U << static_cast<unsigned>(calls)) | ...);
}

enum class Treatment {
  kRequest,    // works, for the whole request
  kItem,       // works for one item: at the top level without batch_input, else in its items
  kBoth,       // works in an item, and at the top level as the default of all items
  kBatchItem,  // a string, only in the items of batch_input
  kKeyName,    // repeats the name in the path
  kRefused,    // does not work here, but for the values in `accepted`
  kClients,    // a setting of the client library, which it copies into the body
};

struct Parameter {
  std::string_view name;
  unsigned calls = 0;
  Treatment treatment = Treatment::kRequest;
  std::string_view advice = {};                   // for kRefused
  std::array<std::string_view, 3> accepted = {};  // for kRefused: clients' defaults, and values that change nothing
};

constexpr auto kParameters = [] {
  using enum VaultCall;
  using enum Treatment;
  constexpr unsigned kCiphers = Calls(kEncrypt, kDecrypt, kRewrap);
  constexpr unsigned kSigners = Calls(kSign, kVerify);
  constexpr unsigned kKeyed = kCiphers | kSigners | Calls(kHmac, kDataKey, kCreateKey, kRotate);
  constexpr std::string_view kRandomNonce = "every encryption uses a random nonce; remove it";
  constexpr std::string_view kInHsm = "keys never leave the HSM; remove it";
  constexpr std::string_view kOnePage = "all keys are listed at once; remove it";
  return std::to_array<Parameter>({
      {"plaintext", Calls(kEncrypt), kItem},
      {"ciphertext", Calls(kDecrypt, kRewrap), kItem},
      {"context", kCiphers | Calls(kDataKey), kItem},
      {"associated_data", kCiphers | Calls(kDataKey), kItem},
      {"key_version", kCiphers | Calls(kDataKey), kItem},
      {"key_version", kSigners | Calls(kHmac), kBoth},
      {"input", kSigners | Calls(kHmac, kHash), kItem},
      {"signature", Calls(kVerify), kItem},
      {"hmac", Calls(kVerify), kItem},
      {"batch_input", kCiphers | kSigners | Calls(kHmac), kRequest},
      {"reference", kCiphers | kSigners | Calls(kHmac), kBatchItem},
      {"partial_failure_response_code", Calls(kEncrypt, kDecrypt), kRequest},
      {"prehashed", kSigners, kRequest},
      {"hash_algorithm", kSigners, kRequest},
      {"algorithm", kSigners | Calls(kHmac, kHash), kRequest},
      {"marshaling_algorithm", kSigners, kRequest},
      {"signature_algorithm", kSigners, kRequest},
      {"salt_length", kSigners, kRequest},
      {"bits", Calls(kDataKey), kRequest},
      {"bytes", Calls(kRandom), kRequest},
      {"format", Calls(kRandom, kHash), kRequest},
      {"type", Calls(kCreateKey), kRequest},
      {"jwt", Calls(kLogin), kRequest},
      {"role", Calls(kLogin), kRequest},
      {"token", Calls(kToken, kRenew), kRequest},
      {"increment", Calls(kRenew), kRequest},
      {"name", kKeyed, kKeyName},                            // hvac, node-vault
      {"requestOptions", kKeyed | Calls(kToken), kClients},  // node-vault

      {"nonce", kCiphers | Calls(kDataKey), kRefused, kRandomNonce},
      {"convergent_encryption", Calls(kEncrypt, kCreateKey), kRefused, kRandomNonce},
      {"type", Calls(kEncrypt), kRefused, "keys that encrypt are aes256-gcm96; remove it", {"aes256-gcm96"}},
      {"context", kSigners, kRefused, "signing keys are not derived; remove it"},
      {"key_size", Calls(kCreateKey), kRefused, "HMAC keys have 64 bytes; remove it", {"64"}},
      {"source", Calls(kRandom), kRefused, "it must be platform, seal or all", {"platform", "seal", "all"}},
      {"derived", Calls(kCreateKey), kRefused, "context works with every key, and is never required; remove it"},
      {"exportable", Calls(kCreateKey), kRefused, kInHsm},
      {"allow_plaintext_backup", Calls(kCreateKey), kRefused, kInHsm},
      {"auto_rotate_period",
       Calls(kCreateKey),
       kRefused,
       "set spec.rotation.every in the TenantKey",
       {"0s", "0m", "0h"}},
      {"after", Calls(kListKeys), kRefused, kOnePage},
      {"limit", Calls(kListKeys), kRefused, kOnePage},
  });
}();

const Parameter* FindParameter(VaultCall call, std::string_view name) {
  const auto* const found = std::ranges::find_if(
      kParameters, [&](const Parameter& one) { return (one.calls & Calls(call)) != 0 && one.name == name; });
  return found == kParameters.end() ? nullptr : found;
}

bool IsUnset(std::string_view text) { return text.empty() || text == "false" || text == "0"; }

std::string UnknownAdvice(VaultCall call) {
  std::string names;
  for (const Parameter& one : kParameters) {
    const bool works = one.treatment != Treatment::kRefused && one.treatment != Treatment::kClients &&
                       one.treatment != Treatment::kKeyName;
    if (works && (one.calls & Calls(call)) != 0) names.append(names.empty() ? "" : ", ").append(one.name);
  }
  return "is not supported: this path accepts " + (names.empty() ? "no parameters" : names);
}

enum class Place { kAlone, kBesideBatch, kInItem };

// Returns a member's problem, worded to follow its name; "" if there is none.
std::string ObjectionTo(VaultCall call, const VaultFields::Member& member, Place place, std::string_view key) {
  if (member.kind != VaultFields::Kind::kOther && IsUnset(member.text)) return "";
  const Parameter* const parameter = FindParameter(call, member.name);
  if (parameter == nullptr) return UnknownAdvice(call);
  switch (parameter->treatment) {
    case Treatment::kRequest:
      return place == Place::kInItem ? "applies to the whole batch: move it to the top level" : "";
    case Treatment::kItem:
      return place == Place::kBesideBatch ? "does not apply to batch_input: move it into each item" : "";
    case Treatment::kBatchItem:
      if (place != Place::kInItem) return "only works in the items of batch_input: move or remove it";
      return member.kind == VaultFields::Kind::kText ? "" : "must be a string";
    case Treatment::kKeyName:
      return member.text == key ? "" : "differs from the key's name in the path: remove it";
    case Treatment::kRefused:
      if (!member.text.empty() && std::ranges::contains(parameter->accepted, member.text)) return "";
      return "is not supported: " + std::string(parameter->advice);
    case Treatment::kBoth:
    case Treatment::kClients:
      break;
  }
  return "";
}

Status CheckQuery(VaultCall call, const VaultRoute& route) {
  for (const auto& [name, value] : route.query) {
    // Proxies and tracing add names of their own.
    const Parameter* const parameter = FindParameter(call, name);
    if (parameter == nullptr || IsUnset(value)) continue;
    const std::string_view advice =
        parameter->advice.empty() ? "send it in the JSON body of a POST" : parameter->advice;
    return Fail(Error::Invalid(fmt::format("{} is not supported in the query string: {}", name, advice)));
  }
  return {};
}

}  // namespace

Status CheckVaultParameters(VaultCall call, const VaultRoute& route, const VaultBody& body, std::string_view key) {
  if (body.batch && FindParameter(call, "batch_input") == nullptr)
    return Fail(Error::Invalid("batch_input " + UnknownAdvice(call)));
  for (const VaultFields::Member& member : body.fields.members()) {
    const std::string objection = ObjectionTo(call, member, body.batch ? Place::kBesideBatch : Place::kAlone, key);
    if (!objection.empty())
      return Fail(Error::Invalid(fmt::format("{} {}", CleanText(member.name, kMaxShownName), objection)));
  }
  for (std::size_t i = 0; i < body.items.size(); ++i) {
    for (const VaultFields::Member& member : body.items[i].members()) {
      const std::string objection = ObjectionTo(call, member, Place::kInItem, key);
      if (objection.empty()) continue;
      return Fail(
          Error::Invalid(fmt::format("batch_input[{}].{} {}", i, CleanText(member.name, kMaxShownName), objection)));
    }
  }
  return CheckQuery(call, route);
}

}  // namespace rempart::keys
