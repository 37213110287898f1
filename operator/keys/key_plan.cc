#include "operator/keys/key_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "operator/api/conditions.h"
#include "operator/api/language.h"
#include "src/kube/status.h"

namespace rempart::keys {

namespace {

using api::Language;
using api::Say;

constexpr std::size_t kMostTold = 100;  // versions in a status

// What a status says: one verdict, from which all its conditions follow.
struct Verdict {
  enum class Kind { kReady, kComing, kStalled } kind = Kind::kStalled;
  std::string state;  // status.state
  std::string reason, message;
  LinePtr line;  // whose versions are told
};

std::int64_t NumberAt(const Json& status, const char* key) {
  const auto at = status.is_object() ? status.find(key) : status.end();
  return at != status.end() && at->is_number_integer() ? std::max<std::int64_t>(at->get<std::int64_t>(), 0) : 0;
}

std::string TextAt(const Json& status, const char* key) {
  const auto at = status.is_object() ? status.find(key) : status.end();
  return at != status.end() && at->is_string() ? at->get<std::string>() : std::string();
}

std::int64_t ToldVersion(const Json& status, const std::string& region) {
  return TextAt(status, "region") == region ? NumberAt(status, "latestVersion") : 0;
}

Verdict UsedBefore(const KeyObservation& observed, Language language) {
  const kube::Meta& meta = observed.key->meta;
  const std::string entry = fmt::format("{{namespace: {}, name: {}, createdUntil: \"{}\", use: FormerKey}}",
                                        meta.key.ns, meta.key.name, FormatTime(meta.created));
  return {
      Verdict::Kind::kStalled, "Waiting", "NameUsedBefore",
      Say(language,
          "the HSM has a key of this name, made for a TenantKey that is gone (last version of {}). An admin of the "
          "region says whether this is the same key, by an entry in spec.tenantKeys.returning of the "
          "SovereignRegion {}: {}, or use: NewKey for another one",
          "le HSM a une clé de ce nom, faite pour une TenantKey disparue (dernière version du {}). Un administrateur "
          "de la région dit si c'est la même clé, par une entrée dans spec.tenantKeys.returning de la "
          "SovereignRegion {} : {}, ou use: NewKey pour une autre",
          FormatTime(observed.lines.back()->latest().created), observed.rules.region, entry),
      nullptr};
}

Verdict Active(const KeyObservation& observed, LinePtr line, Language language) {
  const api::TenantKey& key = *observed.key;
  if (line->algorithm != key.algorithm) {
    return {
        Verdict::Kind::kStalled, "Invalid", "AlgorithmDiffers",
        Say(language, "the key that it goes on with is {}, and spec.algorithm is {}: make the TenantKey anew with {}",
            "la clé reprise est {}, et spec.algorithm est {} : refaites la TenantKey avec {}",
            ToString(line->algorithm), ToString(key.algorithm), ToString(line->algorithm)),
        nullptr};
  }
  std::string message = Say(language, "version {} is used", "la version {} est utilisée", line->latest().version);
  if (!observed.rules.check_addresses) {
    message += Say(language, "; tokens are taken from any address (--check-addresses=false)",
                   " ; les jetons sont acceptés de toute adresse (--check-addresses=false)");
  }
  return {Verdict::Kind::kReady, "Active", "Active", std::move(message), std::move(line)};
}

// Some of the versions are there: they go on being used, and none is made that would take the place of a missing one.
Verdict Behind(const Line& line, std::int64_t told, Language language) {
  return {
      Verdict::Kind::kStalled, "Invalid", "KeyMissing",
      Say(language,
          "the HSM has this key up to version {}, and this status tells of version {}: keys were lost, or this is "
          "another HSM, or an old copy of the token. Give the key service the HSM that has them all; no version is "
          "made meanwhile. Where they are lost for good, make the TenantKey anew, and have the region's admins say "
          "use: FormerKey",
          "le HSM a cette clé jusqu'à la version {}, et ce statut parle de la version {} : des clés sont perdues, ou "
          "c'est un autre HSM, ou une ancienne copie du jeton. Donnez au service de clés le HSM qui les a toutes ; "
          "aucune version n'est faite entre-temps. Si elles sont perdues pour de bon, refaites la TenantKey, et que "
          "les administrateurs de la région disent use: FormerKey",
          line.latest().version, told),
      nullptr};
}

Verdict Unavailable(const std::string& why, Language language) {
  return {Verdict::Kind::kComing, "Pending", "HsmUnavailable",
          Say(language, "the key is made as soon as the HSM can be had: {}",
              "la clé sera faite dès que le HSM répondra : {}", why),
          nullptr};
}

// Nothing where a first version is to be made, or where the status is to stay as it is.
std::optional<Verdict> JudgeKey(const KeyObservation& observed, const Json& before, KeyPlan& plan) {
  const api::TenantKey& key = *observed.key;
  const Language language = observed.region ? observed.region->language : Language::kEnglish;
  if (!key.Usable()) return Verdict{Verdict::Kind::kStalled, "Invalid", "InvalidSpec", key.invalid, nullptr};
  const std::int64_t told = ToldVersion(before, observed.rules.region);
  if (!observed.ring_loaded) {
    if (told > 0) return std::nullopt;  // an HSM that is away for a while is no news about each key
    return Unavailable(Say(language, "it was not reached yet", "il n'a pas encore été joint"), language);
  }
  LineChoice choice = ChooseLine(key, observed.lines, observed.region.get());
  if (choice.answer == LineChoice::Answer::kHas && choice.line->latest().version < told)
    return Behind(*choice.line, told, language);
  if (choice.answer == LineChoice::Answer::kHas) return Active(observed, std::move(choice.line), language);
  if (choice.answer == LineChoice::Answer::kWaits) return UsedBefore(observed, language);
  if (observed.lines.empty() && told > 0) {
    return Verdict{
        Verdict::Kind::kStalled, "Invalid", "KeyMissing",
        Say(language,
            "the HSM does not have the key that this status tells of: give the key service the HSM, or the "
            "token, that has it. No other key is made in its place; for a new one make the TenantKey anew",
            "le HSM n'a pas la clé dont parle ce statut : donnez au service de clés le HSM, ou le jeton, qui "
            "l'a. Aucune autre n'est faite à sa place ; pour une nouvelle clé refaites la TenantKey"),
        nullptr};
  }
  if (observed.not_made) return Unavailable(observed.not_made->message, language);
  plan.make = true;
  return std::nullopt;
}

Json VersionsOf(const Line& line, const std::map<std::string, std::string>& public_keys) {
  Json versions = Json::array();
  for (const StoredVersion& version : line.versions | std::views::reverse | std::views::take(kMostTold)) {
    Json& told = versions.emplace_back(Json::object());
    told["version"] = version.version;
    told["created"] = FormatTime(version.created);
    if (const auto pem = public_keys.find(version.label); pem != public_keys.end()) told["publicKey"] = pem->second;
  }
  return versions;
}

std::vector<api::Condition> ConditionsOf(const Verdict& verdict) {
  using Kind = Verdict::Kind;
  const bool ready = verdict.kind == Kind::kReady, coming = verdict.kind == Kind::kComing,
             stalled = verdict.kind == Kind::kStalled;
  return {
      {"Ready", ready ? "True" : "False", verdict.reason, verdict.message},
      {"Reconciling", coming ? "True" : "False",
       coming    ? verdict.reason
       : stalled ? "Stalled"
                 : "Settled",
       coming ? verdict.message : ""},
      {"Stalled", stalled ? "True" : "False", stalled ? verdict.reason : "NotStalled", stalled ? verdict.message : ""}};
}

void Tell(const KeyObservation& observed, const Verdict& verdict, const std::string& region, const Json& before,
          WallTime now, KeyPlan& plan) {
  const kube::Meta& meta = observed.key->meta;
  const Json conditions_before = api::ConditionsOf(before);
  const auto conditions = ConditionsOf(verdict);
  Json status = {{"observedGeneration", meta.generation},
                 {"state", verdict.state},
                 {"conditions", api::ConditionsJson(conditions, conditions_before, meta.generation, now)}};
  if (!region.empty()) status["region"] = region;
  if (const std::int64_t uses = NumberAt(before, "uses") + observed.uses; uses > 0) status["uses"] = uses;
  if (verdict.line) {
    status["latestVersion"] = verdict.line->latest().version;
    status["versions"] = VersionsOf(*verdict.line, observed.public_keys);
  }
  // What a status told of a key that the HSM does not have stays, since it says which one is missing.
  if (verdict.reason == "KeyMissing") {
    status["latestVersion"] = before["latestVersion"];
    if (before.contains("versions")) status["versions"] = before["versions"];
  }
  plan.status_patch = kube::StatusPatch(before, std::move(status), {"region", "latestVersion", "versions"});
  if (api::SaidBefore(conditions_before, conditions.front())) return;
  kube::Event event;
  event.regarding = {api::kTenantKeys.ApiVersion(), std::string(api::kTenantKeys.kind), meta.key.ns, meta.key.name,
                     meta.uid};
  event.type = verdict.kind == Verdict::Kind::kReady ? kube::Event::Type::kNormal : kube::Event::Type::kWarning;
  event.reason = verdict.reason;
  event.action = "MakeKey";
  event.note = verdict.message;
  plan.events.push_back(std::move(event));
}

}  // namespace

std::int64_t ToldVersion(const api::TenantKey& key, const std::string& region) {
  return ToldVersion(api::StatusBefore(key.status_json), region);
}

KeyPlan PlanKey(const KeyObservation& observed, WallTime now) {
  KeyPlan plan;
  const Json before = api::StatusBefore(observed.key->status_json);
  const Language language = observed.region ? observed.region->language : Language::kEnglish;
  const std::string region = RegionOf(*observed.key, observed.namespace_region);
  if (region.empty()) {
    const std::string message =
        Say(language, "spec.region is not given, and the namespace {} has no label {}: give either",
            "spec.region n'est pas donné, et l'espace de noms {} n'a pas d'étiquette {} : donnez l'un ou l'autre",
            observed.key->meta.key.ns, api::kRegionLabel);
    Tell(observed, {Verdict::Kind::kStalled, "Invalid", "NoRegion", message, nullptr}, "", before, now, plan);
    return plan;
  }
  if (region != observed.rules.region) {
    if (TextAt(before, "region") != observed.rules.region) return plan;
    const std::string message =
        Say(language, "the key is of the region {} now, whose key service has not written yet",
            "la clé est maintenant de la région {}, dont le service de clés n'a pas encore écrit", region);
    Tell(observed, {Verdict::Kind::kComing, "Pending", "OtherRegion", message, nullptr}, "", before, now, plan);
    return plan;
  }
  if (const auto verdict = JudgeKey(observed, before, plan))
    Tell(observed, *verdict, observed.rules.region, before, now, plan);
  return plan;
}

}  // namespace rempart::keys
