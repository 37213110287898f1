// How the releases of one channel roll out, wave by wave. Pure: what runs, what was approved and the time in, which
// workload gets which release out. Any thread.
//
// One release of a channel is on its way at a time. It goes on while newer ones wait, of which the newest is next;
// versions only grow. A wave is done once all of its workloads were ready with the release for the whole soak, without
// a break. Where one of them fails, or stays unready for the wave's failAfter, the release goes back everywhere, to the
// newest one that had rolled out; where there is none, it stops where it is. What went back stays out until its attempt
// is raised.
//
// A wave with gates soaks while they say yes (gates.h). A gate that said no too often breaks the wave as well.
//
// One workload holds up no other, and answers only for what the release did to it. Where it does not take what it is
// given, was not ready before either, or stopped being ready when somebody changed it, it is left out after its wave's
// failAfter, and named.
//
// What a workload runs is read from its child, never from a status: a status that is lost costs a second soak, and
// changes no image.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/airlock/gates.h"
#include "operator/api/language.h"
#include "src/base/clock.h"
#include "src/kube/object.h"

namespace rempart::airlock {

struct WaveRule {
  std::string name;
  Duration soak{0};
  int max_unavailable = 1;
  Duration fail_after = std::chrono::minutes(10);
  std::vector<GateRule> gates{};
};

// A workload that follows the channel and is in a wave.
struct Follower {
  kube::ObjectKey key;
  std::size_t wave = 0;    // place among the rules
  bool made = false;       // it has a child
  std::string runs;        // the release whose images the child has; "" for others' images, or no child
  std::string given;       // what the last plan gave it, as far as this process remembers; "" for nothing
  bool ready = false;      // all of its pods are ready, with what it runs
  WallTime since{};        // since when it has been as `ready` says, and with this release
  bool failed = false;     // the rollout of what it runs has failed
  bool moving = false;     // unready because its pods are moved off a lost node: nobody's fault
  bool updated = true;     // all of its pods have what it runs: a strategy may leave them to somebody
  bool changed = false;    // unready since somebody changed it, and not the release
  WallTime given_since{};  // since when it has been given what it does not run; no time where that is not so
  // For how long it was unready with this release before, and has not been ready for a while since: pods that crash
  // again and again are ready for moments.
  Duration unready_before{0};
};

enum class State {
  kPending,     // not verified and approved yet
  kWaiting,     // behind another release
  kRollingOut,  //
  kPaused,
  kRolledOut,
  kGoingBack,
  kWentBack,    // broke, and nothing runs it any more
  kStopped,     // broke, and there is nothing to go back to
  kAborted,     // taken back by somebody
  kSuperseded,  // a newer one was ready before its turn came
};
std::string_view ToString(State state);  // as status.state has it
std::optional<State> ParseState(std::string_view text);

enum class WaveState { kWaiting, kEmpty, kUpdating, kSoaking, kDone, kBroken };
std::string_view ToString(WaveState state);
std::optional<WaveState> ParseWaveState(std::string_view text);

struct WaveProgress {
  std::string name;
  WaveState state = WaveState::kWaiting;
  std::optional<WallTime> started, soak_until;
  int updated = 0, total = 0;
  std::vector<std::string> excused{};  // workloads that are unready for other reasons, see Follower
  GatedSoak gated{};
  bool operator==(const WaveProgress&) const = default;
};

struct Progress {
  State state = State::kPending;
  int attempt = 0;  // that the state is of; 0: there is no status yet
  std::vector<WaveProgress> waves;
  std::string message;  // what it waits for, or why it is where it is
  bool operator==(const Progress&) const = default;
};

struct Candidate {
  std::string name, version;
  bool admitted = false;  // verified and approved, now
  bool paused = false, aborted = false;
  int attempt = 1;
  Progress before;                    // its status
  std::vector<GateAnswer> answers{};  // those that the status may not have yet
};

// A gate that is to be asked now.
struct Question {
  std::string release, wave, gate;
  std::string channel{}, version{};  // of the release, for the placeholders of the query
  bool operator==(const Question&) const = default;
};

struct ChannelPlan {
  std::map<kube::ObjectKey, std::string>
      give;  // the release that each workload is to run; "" for none: what is there stays
  std::map<std::string, Progress> releases;  // by name
  std::vector<Question> ask;
  std::string back_to;                 // the release to go back to while another is on its way; "" for none
  std::optional<Duration> look_again;  // when time alone changes the plan
};

ChannelPlan PlanChannel(const std::vector<WaveRule>& waves, const std::vector<Candidate>& releases,
                        const std::vector<Follower>& followers, WallTime now,
                        api::Language language = api::Language::kEnglish);

}  // namespace rempart::airlock
