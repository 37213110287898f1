#include "operator/airlock/waves.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "operator/airlock/version.h"

namespace rempart::airlock {
namespace {

using api::Language;
using api::Say;

template <class E, std::size_t N>
using Names = std::array<std::pair<E, std::string_view>, N>;

constexpr Names<State, 10> kStates{{{State::kPending, "Pending"},
                                    {State::kWaiting, "Waiting"},
                                    {State::kRollingOut, "RollingOut"},
                                    {State::kPaused, "Paused"},
                                    {State::kRolledOut, "RolledOut"},
                                    {State::kGoingBack, "GoingBack"},
                                    {State::kWentBack, "WentBack"},
                                    {State::kStopped, "Stopped"},
                                    {State::kAborted, "Aborted"},
                                    {State::kSuperseded, "Superseded"}}};
constexpr Names<WaveState, 6> kWaveStates{{{WaveState::kWaiting, "Waiting"},
                                           {WaveState::kEmpty, "Empty"},
                                           {WaveState::kUpdating, "Updating"},
                                           {WaveState::kSoaking, "Soaking"},
                                           {WaveState::kDone, "Done"},
                                           {WaveState::kBroken, "Broken"}}};

template <class E, std::size_t N>
std::string_view NameOf(const Names<E, N>& names, E value) {
  return std::ranges::find(names, value, &std::pair<E, std::string_view>::first)->second;
}
template <class E, std::size_t N>
std::optional<E> ValueOf(const Names<E, N>& names, std::string_view text) {
  const auto it = std::ranges::find(names, text, &std::pair<E, std::string_view>::second);
  return it == names.end() ? std::nullopt : std::optional(it->first);
}

// A release as this round sees it.
struct Turn {
  const Candidate* release;
  State was;    // what its status says of this attempt
  int attempt;  // the one before where workloads still go back from that
  Progress now;

  const std::string& name() const { return release->name; }
  bool NewerThan(const Turn* other) const {
    return other == nullptr || CompareVersions(release->version, other->release->version) > 0;
  }
  // Nobody is to run it.
  bool Out() const {
    return release->aborted || was == State::kAborted || was == State::kGoingBack || was == State::kWentBack;
  }
  // Its turn is over for this attempt, or will not come.
  bool Over() const { return Out() || was == State::kStopped || was == State::kSuperseded; }
};

class Round {
 public:
  Round(const std::vector<WaveRule>& waves, const std::vector<Candidate>& releases,
        const std::vector<Follower>& followers, WallTime now, Language language)
      : waves_(waves), followers_(followers), now_(now), language_(language) {
    std::set<std::string, std::less<>> touched;
    for (const Follower& follower : followers_)
      for (const std::string& one : {follower.runs, follower.given}) touched.insert(one);
    for (const Candidate& release : releases) {
      const Progress& before = release.before;
      const bool goes_back = before.state == State::kGoingBack && touched.contains(release.name);
      const bool same = before.attempt == release.attempt || before.state == State::kRolledOut || goes_back;
      turns_.push_back(
          {&release, same ? before.state : State::kPending, goes_back ? before.attempt : release.attempt, {}});
    }
    std::ranges::sort(turns_, [](const Turn& a, const Turn& b) {  // the newest first
      const auto order = CompareVersions(a.release->version, b.release->version);
      return order != 0 ? order > 0 : a.name() < b.name();
    });
    for (const Follower& follower : followers_) {
      if (IsExcused(follower)) excused_.insert(&follower);
      if (Hopeless(follower)) {
        left_out_.insert(&follower);
        continue;
      }
      for (const std::string& one : {follower.runs, follower.given})
        if (!one.empty()) in_use_.insert(one);
    }
  }

  ChannelPlan Plan() {
    FindProven();
    FindCurrent();
    if (current_ != nullptr) Advance(*current_);
    Tell();
    Give();
    for (const Turn& turn : turns_) plan_.releases[turn.name()] = turn.now;
    return std::move(plan_);
  }

 private:
  static bool Changing(const Follower& follower) { return !follower.given.empty() && follower.given != follower.runs; }

  // Whether it is unready for other reasons than the release that it runs. The status remembers it.
  bool IsExcused(const Follower& follower) const {
    if (!follower.made || follower.ready) return false;
    const Turn* runs = Find(follower.runs);
    const WaveProgress* wave = runs != nullptr ? FindWave(runs->release->before, waves_[follower.wave].name) : nullptr;
    return follower.changed ||
           (wave != nullptr && std::ranges::find(wave->excused, follower.key.ToString()) != wave->excused.end());
  }
  static const WaveProgress* FindWave(const Progress& progress, const std::string& name) {
    const auto it = std::ranges::find(progress.waves, name, &WaveProgress::name);
    return it == progress.waves.end() ? nullptr : &*it;
  }

  // For reasons of its own it does not get ready with any release, or does not take the one that it is given.
  bool Hopeless(const Follower& follower) {
    const Duration fail_after = waves_[follower.wave].fail_after;
    if (Changing(follower)) return follower.given_since != WallTime{} && IsOver(follower.given_since + fail_after);
    return excused_.contains(&follower) && !follower.moving && (follower.failed || UnreadyForTooLong(follower));
  }
  bool UnreadyForTooLong(const Follower& follower) {
    return IsOver(follower.since + waves_[follower.wave].fail_after - follower.unready_before);
  }
  bool IsOver(WallTime end) {
    if (end > now_) LookAgainAt(end);
    return end <= now_;
  }

  void FindProven() {
    for (Turn& turn : turns_)
      if (proven_ == nullptr && turn.was == State::kRolledOut && !turn.release->aborted) proven_ = &turn;
  }

  // The release that is on its way already; else the newest that may be, unless one is still on its way back.
  void FindCurrent() {
    const auto newer = [&](const Turn& turn) { return !turn.Over() && &turn != proven_ && turn.NewerThan(proven_); };
    for (Turn& turn : turns_) {
      const bool started =
          (turn.was == State::kRollingOut || turn.was == State::kPaused) && !turn.release->before.waves.empty();
      if (current_ == nullptr && newer(turn) && started) current_ = &turn;
    }
    if (current_ != nullptr || GoesBack()) return;
    for (Turn& turn : turns_)
      if (current_ == nullptr && newer(turn) && turn.release->admitted && !turn.release->paused) current_ = &turn;
  }
  bool GoesBack() const {
    return proven_ != nullptr &&
           std::ranges::any_of(turns_, [&](const Turn& turn) { return turn.Out() && in_use_.contains(turn.name()); });
  }

  // How far it has come; active_ is the wave that is updated or soaks.
  void Advance(Turn& turn) {
    turn.now.state = turn.release->paused ? State::kPaused : State::kRollingOut;
    held_ = turn.release->paused || !turn.release->admitted;
    if (turn.release->paused)
      turn.now.message =
          Say(language_, "is paused: no further workload gets it", "en pause : aucune autre charge ne la reçoit");
    if (!turn.release->admitted)
      turn.now.message = Say(language_, "is not verified and approved now: no further workload gets it",
                             "ni vérifiée ni approuvée à présent : aucune autre charge ne la reçoit");
    bool go_on = true;
    for (std::size_t i = 0; i < waves_.size(); ++i) {
      WaveProgress wave = Look(i, turn, go_on);
      if (wave.state == WaveState::kBroken) broken_ = true;
      if (go_on) active_ = i;
      go_on = go_on && wave.state == WaveState::kDone;
      turn.now.waves.push_back(std::move(wave));
    }
    if (broken_) {
      turn.now.state = proven_ != nullptr ? State::kGoingBack : State::kStopped;
      turn.now.message =
          broken_by_ + (proven_ != nullptr ? Say(language_, "; workloads go back to {}",
                                                 " ; les charges reviennent à {}", proven_->name())
                                           : Say(language_, "; there is no release before it to go back to",
                                                 " ; aucune version antérieure à laquelle revenir"));
    } else if (go_on) {
      turn.now.state = State::kRolledOut;
      turn.now.message.clear();
    }
  }

  WaveProgress Look(std::size_t i, const Turn& turn, bool its_turn) {
    const WaveRule& rule = waves_[i];
    WaveProgress wave{.name = rule.name};
    if (turn.release->before.attempt == turn.release->attempt)
      if (const WaveProgress* before = FindWave(turn.release->before, rule.name)) wave = *before;
    const bool done = wave.state == WaveState::kDone;
    bool breaks = false;
    wave.soak_until.reset();
    wave.updated = wave.total = 0;
    wave.excused.clear();
    if (wave.started) wave.started = std::min(*wave.started, now_);  // the clock was set back
    WallTime whole_since{};
    for (const Follower& follower : followers_) {
      if (follower.wave != i) continue;
      if (follower.runs == turn.name() && excused_.contains(&follower)) Excuse(wave, follower);
      if (left_out_.contains(&follower)) continue;
      ++wave.total;
      if (follower.runs != turn.name()) continue;
      if (follower.ready) {
        if (follower.updated) ++wave.updated;
        whole_since = std::max(whole_since, std::min(follower.since, now_));
      } else if (Fails(follower)) {
        breaks = true;
        if (broken_by_.empty()) broken_by_ = WhyBroken(follower, rule);
      }
    }
    if (breaks) {
      wave.state = WaveState::kBroken;
      return wave;
    }
    if (done || !its_turn) {
      wave.state = done ? WaveState::kDone : WaveState::kWaiting;
      return wave;
    }
    if (!wave.started && wave.total > 0) wave.started = now_;
    if (wave.total == 0 || wave.updated < wave.total) {
      wave.state = wave.total == 0 ? WaveState::kEmpty : WaveState::kUpdating;
      wave.gated.held_since.reset();
      wave.gated.held = {};
    } else {
      // Pods may be older than the wave: where the release brings the same image as the one before.
      Soak(rule, turn, std::max(whole_since, *wave.started), wave);
    }
    return wave;
  }

  void Soak(const WaveRule& rule, const Turn& turn, WallTime begun, WaveProgress& wave) {
    std::vector<GateAnswer> answers;
    for (const GateAnswer& answer : turn.release->answers)
      if (answer.wave == rule.name) answers.push_back(answer);
    const SoakLook look = LookAtSoak(rule.gates, answers, begun, rule.soak, now_, wave.gated);
    wave.soak_until = look.until;
    // A release that is held waits at the end of its soak.
    wave.state = look.over && !held_ ? WaveState::kDone : WaveState::kSoaking;
    if (look.broken_by != nullptr) {
      wave.state = WaveState::kBroken;
      wave.soak_until.reset();
      if (broken_by_.empty())
        broken_by_ =
            Say(language_, "wave {} broke: gate {} said no {} times in a row: {}, and {} is wanted",
                "la vague {} a échoué : le contrôle {} a dit non {} fois de suite : {}, attendu : {}", rule.name,
                look.broken_by->name, look.broken_by->failures, look.broken_by->reply.value, look.broken_by->wanted);
      return;
    }
    if (wave.state == WaveState::kDone) return;
    if (look.held_by != nullptr && held_by_.empty()) held_by_ = WhyHeld(rule.name, *look.held_by);
    if (look.look_again) LookAgainAt(*look.look_again);
    for (const std::string& gate : look.ask) plan_.ask.push_back({turn.name(), rule.name, gate});
  }
  std::string WhyHeld(const std::string& wave, const GateProgress& gate) const {
    if (gate.reply.verdict == Verdict::kNo)
      return Say(language_, "wave {} waits: gate {} says no: {}, and {} is wanted",
                 "la vague {} attend : le contrôle {} dit non : {}, attendu : {}", wave, gate.name, gate.reply.value,
                 gate.wanted);
    if (gate.reply.verdict == Verdict::kUnknown && gate.asked)
      return Say(language_, "wave {} waits: gate {} could not tell: {}",
                 "la vague {} attend : le contrôle {} n'a pas pu se prononcer : {}", wave, gate.name,
                 gate.reply.message);
    return Say(language_, "wave {} waits until gate {} has answered", "la vague {} attend la réponse du contrôle {}",
               wave, gate.name);
  }

  bool Fails(const Follower& follower) {
    if (follower.moving || !follower.made || excused_.contains(&follower)) return false;
    return follower.failed || UnreadyForTooLong(follower);
  }
  static void Excuse(WaveProgress& wave, const Follower& follower) {
    constexpr std::size_t kMaxExcused = 1000;  // as the definition has it
    if (wave.excused.size() < kMaxExcused) wave.excused.push_back(follower.key.ToString());
  }
  std::string WhyBroken(const Follower& follower, const WaveRule& rule) const {
    const std::string why = follower.failed ? Say(language_, "its rollout failed", "son déploiement a échoué")
                                            : Say(language_, "it is not ready for {}", "pas prête depuis {}",
                                                  FormatDuration(rule.fail_after));
    return Say(language_, "wave {} broke: {}: {}", "la vague {} a échoué : {} : {}", rule.name, follower.key.ToString(),
               why);
  }

  // What the others are, and what each waits for.
  void Tell() {
    const Turn* next = nullptr;  // the newest of those that wait
    for (Turn& turn : turns_) {
      const Candidate& release = *turn.release;
      if (&turn != current_) {
        turn.now.waves = release.before.attempt == release.attempt ? release.before.waves : std::vector<WaveProgress>();
        const bool waits = !turn.Over() && turn.was != State::kRolledOut && release.admitted;
        if (turn.Out()) {
          TellBack(turn);
        } else if (turn.was == State::kRolledOut || turn.Over()) {
          turn.now.state = turn.was;
          turn.now.message = release.before.message;
        } else if (!release.admitted) {
          turn.now.state = State::kPending;
        } else if (waits && (!turn.NewerThan(current_) || !turn.NewerThan(proven_) || next != nullptr)) {
          const Turn* newer = next != nullptr ? next : current_ != nullptr ? current_ : proven_;
          turn.now.state = State::kSuperseded;
          turn.now.message = newer->NewerThan(&turn)
                                 ? Say(language_, "{} is newer", "{} est plus récente", newer->name())
                                 : Say(language_, "{} has the same version; what follows a + does not count",
                                       "{} a la même version ; ce qui suit un + ne compte pas", newer->name());
        } else {
          if (!release.paused) next = &turn;
          turn.now.state = release.paused ? State::kPaused : State::kWaiting;
          turn.now.message = release.paused        ? Say(language_, "is paused", "en pause")
                             : current_ != nullptr ? Say(language_, "waits for {}", "attend {}", current_->name())
                                                   : Say(language_, "waits until workloads have gone back",
                                                         "attend que les charges soient revenues à la version d'avant");
        }
      }
      turn.now.attempt = turn.attempt;
      if (turn.now.state == State::kRollingOut) turn.now.message = WaitsFor(turn.now) + WhoIsLeftOut();
    }
  }

  void TellBack(Turn& turn) {
    const bool in_use = in_use_.contains(turn.name());
    const bool aborted = turn.release->aborted || turn.was == State::kAborted;
    turn.now.message = turn.release->before.message;
    if (in_use && proven_ != nullptr) {
      turn.now.state = State::kGoingBack;
      if (aborted)
        turn.now.message = Say(language_, "was aborted; workloads go back to {}",
                               "abandonnée ; les charges reviennent à {}", proven_->name());
    } else {
      turn.now.state = aborted ? State::kAborted : State::kWentBack;
      if (aborted)
        turn.now.message = in_use ? Say(language_, "was aborted; there is no release before it to go back to",
                                        "abandonnée ; aucune version antérieure à laquelle revenir")
                                  : Say(language_, "was aborted", "abandonnée");
    }
  }

  std::string WaitsFor(const Progress& progress) const {
    if (!progress.message.empty()) return progress.message;
    for (const WaveProgress& wave : progress.waves) {
      if (wave.state == WaveState::kEmpty)
        return Say(language_,
                   "wave {} has no workload, and so proves nothing: give one its labels, or take the wave out",
                   "la vague {} n'a aucune charge et ne prouve donc rien : donnez ses étiquettes à une charge, ou "
                   "retirez la vague",
                   wave.name);
      if (wave.state == WaveState::kUpdating)
        return Say(language_, "wave {}: {} of {} workloads are ready with it",
                   "vague {} : {} charges sur {} sont prêtes avec elle", wave.name, wave.updated, wave.total);
      if (wave.state == WaveState::kSoaking && !wave.soak_until) return held_by_;
      if (wave.state == WaveState::kSoaking)
        return Say(language_, "wave {} soaks until {}", "vague {} en observation jusqu'au {}", wave.name,
                   FormatTime(*wave.soak_until));
    }
    return {};
  }
  std::string WhoIsLeftOut() const {
    if (left_out_.empty()) return {};
    constexpr std::size_t kNamed = 3;
    std::vector<std::string> names;
    for (const Follower& follower : followers_)
      if (left_out_.contains(&follower) && names.size() < kNamed) names.push_back(follower.key.ToString());
    if (left_out_.size() > kNamed) names.emplace_back("…");
    return Say(language_, "; left out, see why its condition Ready is not True: {}",
               " ; laissées de côté, voir leur condition Ready : {}", fmt::join(names, ", "));
  }

  void Give() {
    const bool rolled_out = current_ != nullptr && current_->now.state == State::kRolledOut;
    if (rolled_out) proven_ = std::exchange(current_, nullptr);
    if (current_ != nullptr && proven_ != nullptr) plan_.back_to = proven_->name();
    std::vector<int> room;  // how many more of each wave may become unavailable
    room.reserve(waves_.size());
    for (const WaveRule& rule : waves_) room.push_back(rule.max_unavailable);
    std::vector<const Follower*> available;
    for (const Follower& follower : followers_) {
      if (follower.made && follower.ready && !Changing(follower)) {
        available.push_back(&follower);
        continue;
      }
      if (follower.made && !left_out_.contains(&follower)) --room[follower.wave];
      const std::string target = Target(follower);  // which costs nobody's availability
      plan_.give[follower.key] = target;
      // It does not answer for a release that it gets while it is unready.
      if (current_ != nullptr && target == current_->name() && target != follower.runs && follower.made &&
          !follower.ready)
        Excuse(current_->now.waves[follower.wave], follower);
    }
    for (const Follower* follower : available) {
      const std::string target = Target(*follower);
      const bool stays = target == follower->runs || --room[follower->wave] < 0;
      plan_.give[follower->key] = stays ? follower->runs : target;
    }
  }

  const Turn* Find(const std::string& name) const {
    const auto it = std::ranges::find(turns_, name, &Turn::name);
    return it == turns_.end() ? nullptr : &*it;
  }

  std::string Target(const Follower& follower) const {
    const Turn* runs = follower.runs.empty() ? nullptr : Find(follower.runs);
    const bool out = runs != nullptr && (runs->Out() || (runs == current_ && broken_));
    if (out && proven_ != nullptr) return proven_->name();
    if (current_ != nullptr && !broken_) {
      if (runs == current_) return follower.runs;
      if (!held_ && follower.wave <= active_) return current_->name();
    }
    const bool gets_proven = proven_ != nullptr && !proven_->release->paused && proven_->NewerThan(runs);
    return gets_proven ? proven_->name() : follower.runs;
  }

  void LookAgainAt(WallTime time) {
    const Duration wait = std::max<Duration>(time - now_, Duration::zero());
    plan_.look_again = std::min(plan_.look_again.value_or(wait), wait);
  }

  const std::vector<WaveRule>& waves_;
  const std::vector<Follower>& followers_;
  const WallTime now_;
  const Language language_;
  std::vector<Turn> turns_;
  std::set<std::string, std::less<>> in_use_;  // releases that a workload runs, or was given
  std::set<const Follower*> left_out_, excused_;
  Turn* proven_ = nullptr;   // the newest that rolled out
  Turn* current_ = nullptr;  // on its way
  std::size_t active_ = 0;
  bool held_ = false, broken_ = false;
  std::string broken_by_, held_by_;
  ChannelPlan plan_;
};

}  // namespace

std::string_view ToString(State state) { return NameOf(kStates, state); }
std::optional<State> ParseState(std::string_view text) { return ValueOf(kStates, text); }
std::string_view ToString(WaveState state) { return NameOf(kWaveStates, state); }
std::optional<WaveState> ParseWaveState(std::string_view text) { return ValueOf(kWaveStates, text); }

ChannelPlan PlanChannel(const std::vector<WaveRule>& waves, const std::vector<Candidate>& releases,
                        const std::vector<Follower>& followers, WallTime now, Language language) {
  return Round(waves, releases, followers, now, language).Plan();
}

}  // namespace rempart::airlock
