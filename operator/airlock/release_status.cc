#include "operator/airlock/release_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "operator/api/conditions.h"
#include "src/base/json_members.h"
#include "src/base/text.h"
#include "src/kube/status.h"

namespace rempart::airlock {
namespace {

using api::Condition;
using api::Say;

constexpr std::size_t kMaxMessage = 1000;

std::string TextAt(const Json& object, const char* key) {
  const Json* member = FindMember(object, key);
  return member != nullptr && member->is_string() ? member->get<std::string>() : "";
}
int IntAt(const Json& object, const char* key) {
  const Json* member = FindMember(object, key);
  return member != nullptr && member->is_number_integer() ? member->get<int>() : 0;
}

bool Ended(State state) {
  return state == State::kWentBack || state == State::kStopped || state == State::kAborted ||
         state == State::kSuperseded;
}

Json GatesJson(const std::vector<GateProgress>& gates) {
  Json list = Json::array();
  for (const GateProgress& gate : gates) {
    if (!gate.asked) continue;
    Json one = {{"name", gate.name},
                {"answer", ToString(gate.reply.verdict)},
                {"wanted", gate.wanted},
                {"asked", FormatTime(*gate.asked)}};
    if (!gate.reply.value.empty()) one["value"] = gate.reply.value;
    if (!gate.reply.message.empty()) one["message"] = CleanText(gate.reply.message, kMaxMessage);
    if (gate.failures > 0) one["failures"] = gate.failures;
    list.push_back(std::move(one));
  }
  return list;
}

GatedSoak ReadGatedSoak(const Json& wave) {
  GatedSoak soak;
  if (const auto since = ParseTime(TextAt(wave, "heldSince"))) soak.held_since = *since;
  if (const auto held = ParseDuration(TextAt(wave, "held"))) soak.held = *held;
  const Json* gates = FindMember(wave, "gates");
  if (gates == nullptr || !gates->is_array()) return soak;
  for (const Json& one : *gates) {
    GateProgress gate{.name = TextAt(one, "name"),
                      .wanted = TextAt(one, "wanted"),
                      .reply = {ParseVerdict(TextAt(one, "answer")), TextAt(one, "value"), TextAt(one, "message")}};
    if (const auto asked = ParseTime(TextAt(one, "asked"))) gate.asked = *asked;
    gate.failures = IntAt(one, "failures");
    soak.gates.push_back(std::move(gate));
  }
  return soak;
}

Json NoticesJson(const std::vector<Notice>& notices) {
  Json list = Json::array();
  for (const Notice& notice : notices) {
    Json one = {{"event", notice.event},
                {"to", notice.to},
                {"attempt", notice.attempt},
                {"state", ToString(notice.state)},
                {"since", FormatTime(notice.since)},
                {"tries", notice.tries}};
    if (notice.tried) one["tried"] = FormatTime(*notice.tried);
    if (!notice.message.empty()) one["message"] = CleanText(notice.message, kMaxMessage);
    list.push_back(std::move(one));
  }
  return list;
}

Json WavesJson(const std::vector<WaveProgress>& waves) {
  Json list = Json::array();
  for (const WaveProgress& wave : waves) {
    Json one = {{"name", wave.name}, {"state", ToString(wave.state)}, {"updated", wave.updated}, {"total", wave.total}};
    if (wave.started) one["started"] = FormatTime(*wave.started);
    if (wave.soak_until) one["soakUntil"] = FormatTime(*wave.soak_until);
    if (!wave.excused.empty()) one["excused"] = wave.excused;
    if (Json gates = GatesJson(wave.gated.gates); !gates.empty()) one["gates"] = std::move(gates);
    if (wave.gated.held_since) one["heldSince"] = FormatTime(*wave.gated.held_since);
    if (wave.gated.held > Duration::zero()) one["held"] = FormatDuration(wave.gated.held);
    list.push_back(std::move(one));
  }
  return list;
}

// The status where it was written for this very object: else a copy would bring its images along.
Json OwnStatus(const api::Release& release) {
  Json status = api::StatusBefore(release.status_json);
  return TextAt(status, "uid") == release.meta.uid ? status : Json::object();
}

Condition Verified(const ReleaseFacts& facts, const Json& before) {
  if (!facts.release->Usable()) return {"Verified", "False", "Invalid", facts.release->invalid};
  // After a restart it stays what it was until the registry has answered.
  if (!facts.verification.asked)
    for (const Json& one : before)
      if (TextAt(one, "type") == "Verified")
        return {"Verified", TextAt(one, "status"), TextAt(one, "reason"), TextAt(one, "message")};
  switch (facts.verification.result) {
    case Verification::kVerified:
      return {"Verified", "True", "Signed", facts.verification.message};
    case Verification::kRefused:
      return {"Verified", "False", "NotSigned", facts.verification.message};
    case Verification::kUnknown:
      break;
  }
  return {"Verified", "Unknown", "CannotTell", facts.verification.message};
}

std::vector<Condition> ConditionsOf(const ReleaseFacts& facts, const Json& before) {
  const Progress& progress = facts.progress;
  const std::string state(ToString(progress.state));
  const bool rolled_out = progress.state == State::kRolledOut;
  const bool released = facts.Admitted() || !facts.release->released_into.empty();
  const bool ended = Ended(progress.state);
  std::string message = progress.message;
  if (message.empty() && progress.state == State::kPending)
    message =
        facts.verification.result == Verification::kVerified ? facts.approval.message : facts.verification.message;
  if (facts.release->meta.deleting && !facts.used_by.empty())
    message = Say(facts.language, "is deleted once no workload runs it, as {} does",
                  "supprimée dès qu'aucune charge ne l'utilise, comme {}", facts.used_by);
  return {
      Verified(facts, before),
      {"Approved", facts.approval.enough ? "True" : "False", facts.approval.enough ? "QuorumMet" : "ApprovalsMissing",
       facts.approval.message},
      {"Released", released ? "True" : "False", released ? "LetIn" : "NotLetIn",
       released ? Say(facts.language, "its images may run in the region", "ses images peuvent tourner dans la région")
                : Say(facts.language, "its images may not run in the region yet",
                      "ses images ne peuvent pas encore tourner dans la région")},
      {"RolledOut", rolled_out ? "True" : "False", state, message},
      {"Stalled", ended ? "True" : "False", state, ended ? message : ""},
      {"Ready", rolled_out ? "True" : "False", state, message}};
}

void Tell(const ReleaseFacts& facts, const Json& before, const std::vector<Condition>& conditions,
          std::vector<kube::Event>& events) {
  const kube::Meta& meta = facts.release->meta;
  const kube::ObjectRef self{api::kReleases.ApiVersion(), std::string(api::kReleases.kind), "", meta.key.name,
                             meta.uid};
  for (const Condition& condition : conditions) {
    if (condition.type == "Ready" || condition.type == "Stalled" || api::SaidBefore(before, condition)) continue;
    if (condition.status != "True" && condition.type != "RolledOut" && !api::HasType(before, condition.type)) continue;
    const bool bad = condition.status != "True" && facts.progress.state != State::kRollingOut &&
                     facts.progress.state != State::kWaiting && facts.progress.state != State::kPending;
    events.push_back({self, bad ? kube::Event::Type::kWarning : kube::Event::Type::kNormal, condition.reason,
                      condition.type, condition.message.empty() ? condition.reason : condition.message, std::nullopt});
  }
}

}  // namespace

Progress ReadProgress(const api::Release& release) {
  const Json status = OwnStatus(release);
  Progress progress;
  const auto state = ParseState(TextAt(status, "state"));
  if (!state) return progress;
  progress.state = *state;
  progress.message = TextAt(status, "message");
  progress.attempt = IntAt(status, "attempt");
  const Json* waves = FindMember(status, "waves");
  if (waves == nullptr || !waves->is_array()) return progress;
  for (const Json& one : *waves) {
    const auto wave_state = ParseWaveState(TextAt(one, "state"));
    if (!wave_state) continue;
    WaveProgress wave{.name = TextAt(one, "name"), .state = *wave_state};
    if (const auto started = ParseTime(TextAt(one, "started"))) wave.started = *started;
    wave.updated = IntAt(one, "updated");
    wave.total = IntAt(one, "total");
    wave.gated = ReadGatedSoak(one);
    if (const Json* excused = FindMember(one, "excused"); excused != nullptr && excused->is_array())
      for (const Json& workload : *excused)
        if (workload.is_string()) wave.excused.push_back(workload.get<std::string>());
    progress.waves.push_back(std::move(wave));
  }
  return progress;
}

std::vector<Notice> ReadNotices(const api::Release& release) {
  std::vector<Notice> notices;
  const Json status = OwnStatus(release);
  const Json* list = FindMember(status, "notices");
  if (list == nullptr || !list->is_array()) return notices;
  for (const Json& one : *list) {
    const auto state = ParseDelivery(TextAt(one, "state"));
    const auto since = ParseTime(TextAt(one, "since"));
    if (!state || !since) continue;
    Notice notice{.event = TextAt(one, "event"),
                  .to = TextAt(one, "to"),
                  .attempt = IntAt(one, "attempt"),
                  .state = *state,
                  .since = *since,
                  .tries = IntAt(one, "tries"),
                  .message = TextAt(one, "message")};
    if (const auto tried = ParseTime(TextAt(one, "tried"))) notice.tried = *tried;
    notices.push_back(std::move(notice));
  }
  return notices;
}

Happened HappenedTo(const ReleaseFacts& facts, const Progress& before) {
  const api::Release& release = *facts.release;
  Happened happened{.attempt = release.attempt, .approved = facts.approval.enough};
  const State state = facts.progress.state;
  const auto is_one_of = [](State one, std::initializer_list<State> states) {
    return std::ranges::find(states, one) != states.end();
  };
  const bool may_run = release.Usable() && !release.meta.deleting && !release.aborted && !facts.outdated;
  happened.withdrawn = !may_run;
  if (may_run && facts.verification.result == Verification::kVerified && !facts.approval.enough &&
      is_one_of(state, {State::kPending, State::kRollingOut, State::kPaused}))
    happened.events.insert(api::Happening::kApprovalNeeded);
  if (is_one_of(state, {State::kGoingBack, State::kStopped}) && before.state != state && !release.aborted &&
      std::ranges::find(facts.progress.waves, WaveState::kBroken, &WaveProgress::state) != facts.progress.waves.end())
    happened.events.insert(api::Happening::kWaveBroken);
  if (state == State::kRolledOut && before.state != state) happened.events.insert(api::Happening::kRolledOut);
  return happened;
}

bool HasEnded(const api::Release& release) {
  const Progress progress = ReadProgress(release);
  return !release.released_into.empty() && progress.attempt == release.attempt &&
         (progress.state == State::kRolledOut || Ended(progress.state));
}

ReleaseStatusPlan PlanReleaseStatus(const ReleaseFacts& facts, WallTime now) {
  const api::Release& release = *facts.release;
  ReleaseStatusPlan plan;
  const Json before = api::StatusBefore(release.status_json);
  const Json conditions_before = api::ConditionsOf(OwnStatus(release));
  std::vector<Condition> conditions = ConditionsOf(facts, conditions_before);
  for (Condition& condition : conditions) condition.message = CleanText(condition.message, kMaxMessage);
  Json status = {{"observedGeneration", release.meta.generation},
                 {"state", ToString(facts.progress.state)},
                 {"attempt", facts.progress.attempt},
                 {"uid", release.meta.uid},
                 {"waves", WavesJson(facts.progress.waves)},
                 {"conditions", api::ConditionsJson(conditions, conditions_before, release.meta.generation, now)}};
  const auto ready = std::ranges::find(conditions, "Ready", &Condition::type);
  if (!ready->message.empty()) status["message"] = ready->message;
  if (const std::string region = facts.Admitted() ? facts.region : release.released_into; !region.empty())
    status["region"] = region;
  if (!facts.approval.approvers.empty()) status["approvers"] = facts.approval.approvers;
  if (!facts.notices.empty()) status["notices"] = NoticesJson(facts.notices);
  plan.patch = kube::StatusPatch(before, std::move(status), {"message", "approvers", "region", "notices"});
  Tell(facts, conditions_before, conditions, plan.events);
  const bool wanted = facts.in_use || (facts.Admitted() && !release.meta.deleting);
  if (wanted != release.has_finalizer && (wanted ? !release.meta.deleting : true)) plan.finalizer = wanted;
  return plan;
}

}  // namespace rempart::airlock
