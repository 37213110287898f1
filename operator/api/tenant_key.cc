#include "operator/api/tenant_key.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "operator/api/decoded_text.h"
#include "operator/api/spec_reader.h"

namespace rempart::api {

namespace {

using Need = SpecReader::Need;

constexpr std::size_t kMaxAllowed = 100;
constexpr std::int64_t kMaxKeyRate = 1'000'000;

constexpr std::array<std::pair<std::string_view, KeyOperation>, 5> kOperations{{
    {"encrypt", KeyOperation::kEncrypt},
    {"decrypt", KeyOperation::kDecrypt},
    {"sign", KeyOperation::kSign},
    {"verify", KeyOperation::kVerify},
    {"rotate", KeyOperation::kRotate},
}};

bool IsOperation(std::string_view text) {
  return std::ranges::any_of(kOperations, [&](const auto& known) { return known.first == text; });
}
// Both functions ask the rules of spec_reader.cc when they are called, not when the program starts.
bool IsWorkloadName(std::string_view text) { return kRegionNameRule.holds(text); }
bool IsObjectName(std::string_view text) { return kNodeNameRule.holds(text); }

constexpr TextRule kOperationRule{IsOperation, "one of encrypt, decrypt, sign, verify and rotate"};
constexpr TextRule kWorkloadRule{
    IsWorkloadName,
    "a TenantWorkload's name: 1 to 63 lower-case letters, digits, '-' or '.', with a letter or digit at both ends"};
constexpr TextRule kAccountRule{
    IsObjectName,
    "a ServiceAccount's name: 1 to 253 lower-case letters, digits, '-' or '.', with a letter or digit at both ends"};

bool Fits(KeyAlgorithm algorithm, KeyOperation operation) {
  switch (operation) {
    case KeyOperation::kEncrypt:
    case KeyOperation::kDecrypt:
      return algorithm == KeyAlgorithm::kAes256Gcm;
    case KeyOperation::kSign:
    case KeyOperation::kVerify:
      return algorithm == KeyAlgorithm::kEcdsaP256;
    case KeyOperation::kRotate:
      return true;
  }
  return false;
}

void ReadOperations(const Field& at, SpecReader& reader, TenantKey& key) {
  for (const std::string& name : reader.Texts(at, 1, kOperations.size(), kOperationRule)) {
    const auto* const known =
        std::ranges::find(kOperations, std::string_view(name), [](const auto& k) { return k.first; });
    key.operations.push_back(known->second);
    if (Fits(key.algorithm, known->second)) continue;
    const bool encrypts = key.algorithm == KeyAlgorithm::kAes256Gcm;
    reader.Refuse(at, fmt::format("{} is nothing that an {} key can do: give {} and rotate, or make another TenantKey "
                                  "with algorithm {}",
                                  name, ToString(key.algorithm), encrypts ? "encrypt, decrypt" : "sign, verify",
                                  ToString(encrypts ? KeyAlgorithm::kEcdsaP256 : KeyAlgorithm::kAes256Gcm)));
  }
}

void ReadAllowed(const Field& at, SpecReader& reader, TenantKey& key) {
  if (!reader.Object(at, Need::kRequired)) return;
  TenantKey::Allowed allowed{reader.Text(at["workload"], kWorkloadRule, Need::kOptional),
                             reader.Text(at["serviceAccount"], kAccountRule, Need::kOptional)};
  if (at.value["workload"].exists() == at.value["serviceAccount"].exists()) {
    reader.Refuse(at, "give exactly one of workload and serviceAccount; for both, give two entries");
    return;
  }
  key.allow.push_back(std::move(allowed));
}

void ReadSpec(const Field& spec, SpecReader& reader, TenantKey& key) {
  if (!reader.Object(spec, Need::kRequired)) return;
  key.region = reader.Text(spec["region"], kRegionNameRule, Need::kOptional);
  key.algorithm = reader.OneOf<KeyAlgorithm>(
      spec["algorithm"], {{"aes256-gcm", KeyAlgorithm::kAes256Gcm}, {"ecdsa-p256", KeyAlgorithm::kEcdsaP256}},
      key.algorithm);
  ReadOperations(spec["operations"], reader, key);
  reader.List(spec["allow"], 0, kMaxAllowed, "an object with workload or serviceAccount",
              [&](const Field& at) { ReadAllowed(at, reader, key); });
  key.allow.shrink_to_fit();
  if (const Field limit = spec["rateLimit"]; reader.Object(limit, Need::kOptional)) {
    key.uses_per_second = reader.Int(limit["usesPerSecond"], 1, kMaxKeyRate, 0);
    key.burst = reader.Int(limit["burst"], 1, kMaxKeyRate, 0);
  }
}

bool IsReady(kube::View status) {
  bool ready = false;
  status["conditions"].ForEachElement([&](kube::View condition) {
    if (condition["type"].Str() == "Ready") ready = condition["status"].Str() == "True";
  });
  return ready;
}

}  // namespace

std::string_view ToString(KeyAlgorithm algorithm) {
  return algorithm == KeyAlgorithm::kAes256Gcm ? "aes256-gcm" : "ecdsa-p256";
}

std::string_view ToString(KeyOperation operation) {
  const auto* const known = std::ranges::find(kOperations, operation, [](const auto& k) { return k.second; });
  return known == kOperations.end() ? std::string_view() : known->first;
}

bool TenantKey::IsFor(KeyOperation operation) const {
  return std::ranges::find(operations, operation) != operations.end();
}

bool TenantKey::AllowsWorkload(std::string_view workload) const {
  return !workload.empty() && std::ranges::any_of(allow, [&](const Allowed& a) { return a.workload == workload; });
}

bool TenantKey::AllowsAccount(std::string_view service_account) const {
  return !service_account.empty() &&
         std::ranges::any_of(allow, [&](const Allowed& a) { return a.service_account == service_account; });
}

Result<TenantKey> DecodeTenantKey(kube::View object) {
  auto meta = kube::DecodeMeta(object);
  if (!meta) return Fail(std::move(meta).error().While("decode TenantKey"));
  TenantKey key;
  key.meta = std::move(*meta);
  SpecReader reader;
  ReadSpec({object["spec"], "spec"}, reader, key);
  if (key.meta.key.name.size() > kMaxTenantKeyName) {
    reader.Refuse({{}, "metadata.name"},
                  fmt::format("has {} characters, a TenantKey's name has at most {}: create it under a shorter name",
                              key.meta.key.name.size(), kMaxTenantKeyName));
  }
  key.invalid = std::move(reader).TakeProblem();
  key.status_json = StatusText(object["status"]);
  key.ready = IsReady(object["status"]);
  return key;
}

}  // namespace rempart::api
