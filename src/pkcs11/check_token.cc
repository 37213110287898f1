#include "src/pkcs11/check_token.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "src/pkcs11/key_trial.h"
#include "src/pkcs11/short_labels.h"

namespace rempart::pkcs11 {
namespace {

constexpr std::chrono::milliseconds kCheckDeadline{60'000};  // a slow HSM is measured, not cut off
constexpr std::chrono::seconds kLongestHsmDeadline{30};
constexpr std::size_t kLongestLabel = 263;  // a tenant's key with the longest names
constexpr std::size_t kLargeText = 1024 * 1024;
constexpr int kParallelCalls = 4;  // few, since a running service may need the HSM's other sessions
constexpr int kAdvisedSessions = 4;

constexpr std::array<std::pair<IvSource, std::string_view>, 3> kIvFlags{{
    {IvSource::kOurs, "--hsm-iv=ours"},
    {IvSource::kTheirsInPlace, "--hsm-iv=theirs-in-place"},
    {IvSource::kTheirsAtEnd, "--hsm-iv=theirs-at-end"},
}};

std::string NameOfType(KeyType type) {
  if (type == KeyType::kAes256) return "aes256-gcm";
  if (type == KeyType::kEcP256) return "ecdsa-p256";
  return type == KeyType::kHmac ? "hmac" : fmt::format("rsa-{}", RsaBits(type));
}

// The labels are the same in each run, so that the next one finds all that an interrupted run left.
std::string TrialLabel(std::string_view name) { return std::string(kCheckPrefix) + std::string(name); }
std::string PaddedTrialLabel(std::size_t size, std::string_view tail) {
  std::string label(kCheckPrefix);
  label.resize(size - tail.size(), 'x');
  return label + std::string(tail);
}
std::string LongTrialLabel(int number) { return PaddedTrialLabel(kLongestLabel, fmt::format("/a/b/{}", number)); }

class TokenCheck {
 public:
  TokenCheck(const TokenOptions& options, Clock& clock, const std::function<void(const Finding&)>& report)
      : options_(options), clock_(clock), report_(report) {}

  bool Run(const crypto::Secret& pin, const std::vector<KeyType>& optional_types) {
    if (!LogIn(pin)) return false;
    if (const Status clean = CleanUp(); !clean) {
      Report("clean-up", clean, "");
      return false;
    }
    CheckKeys(KeyType::kAes256, true);
    CheckKeys(KeyType::kEcP256, true);
    for (const KeyType type : optional_types) CheckKeys(type, false);
    CheckLabels();
    CheckLoad();
    CheckSpeed();
    const std::string warning = token_->Warning();
    Report({"warnings", warning.empty() ? Verdict::kWorks : Verdict::kFails, warning.empty() ? "none" : warning});
    Report("clean-up", CleanUp(), "no key of this check is left");
    return passed_;
  }

 private:
  void Report(const Finding& finding) {
    passed_ = passed_ && finding.verdict != Verdict::kFails;
    report_(finding);
  }
  void Report(const std::string& subject, const Status& status, const std::string& if_ok) {
    Report({subject, status ? Verdict::kWorks : Verdict::kFails, status ? if_ok : status.error().message});
  }

  // For calls that the service gives --hsm-deadline.
  template <class F>
  auto Timed(F call) {
    const MonoTime start = clock_.Mono();
    auto result = call();
    slowest_ = std::max(slowest_, clock_.Mono() - start);
    return result;
  }

  Status Open(const crypto::Secret& pin, IvSource iv) {
    TokenOptions options = options_;
    options.iv = iv;
    options.deadline = kCheckDeadline;
    options.spare_last_pin_try = true;
    token_.reset();
    auto opened = OpenToken(options, crypto::Secret(pin.view()), clock_);
    if (!opened) return Fail(opened.error());
    token_ = *std::move(opened);
    return token_->Probe();
  }

  // Only a failed self-test is tried with other IV sources: the PIN was right then.
  bool LogIn(const crypto::Secret& pin) {
    const Status opened = Open(pin, options_.iv);
    const bool wrong_iv_possible = !opened && opened.error().reason == kSelfTestFailed;
    for (const auto& [iv, flag] : kIvFlags) {
      if (!wrong_iv_possible || iv == options_.iv) continue;
      const Status other = Open(pin, iv);
      if (other) {
        Report({"login", Verdict::kFails, "GCM works only with another source of IVs", std::string(flag)});
        return true;
      }
      if (other.error().reason != kSelfTestFailed) break;
    }
    Report("login", opened, "the PIN is accepted, and the self-test passes");
    return opened.has_value();
  }

  Status Destroy(const std::string& label) {
    Status gone = token_->Destroy(label);
    const bool absent = !gone && (gone.error().kind == ErrorKind::kNotFound || gone.error().reason == kLabelRefused);
    return absent ? Status() : gone;
  }

  // List does not show half a pair, or the parts of a long label that has no key.
  Status CleanUp() {
    auto labels = token_->List(std::string(kCheckPrefix));
    if (!labels) return Fail(labels.error());
    labels->insert(labels->end(), {TrialLabel("staged"), TrialLabel("key"), PaddedTrialLabel(kShortLabelBytes, ""),
                                   LongTrialLabel(1), LongTrialLabel(2)});
    Status clean;
    for (const std::string& label : *labels)
      if (Status gone = Destroy(label); !gone) clean = std::move(gone);
    if (clean) clean = ExpectAfterReconnect({});
    if (!clean) clean.error().message += fmt::format("; keys whose labels begin with {} may be left", kCheckPrefix);
    return clean;
  }

  // A new login shows what a restarted service, or another replica, would see.
  Status ExpectAfterReconnect(const std::vector<std::string>& expected) {
    if (Status again = token_->Reconnect(); !again) return again;
    const auto labels = token_->List(std::string(kCheckPrefix));
    if (!labels) return Fail(labels.error());
    if (*labels == expected) return {};
    return Fail(Error::Invalid(expected.empty() ? "a destroyed key reappeared after a new login"
                                                : "the key is not listed under its label after a new login"));
  }

  // Takes one key through all that happens to the service's keys. It gets each of the labels in turn.
  Status LifeCycle(KeyType type, const std::vector<std::string>& labels) {
    std::string label = TrialLabel("staged"), proof;
    const auto stage = [&] { return token_->Stage(label, type); };
    if (Status made = RsaBits(type) == 0 ? Timed(stage) : stage(); !made)
      return Fail(std::move(made).error().While("create a key"));
    for (const std::string& next : labels) {
      if (Status renamed = Timed([&] { return token_->Rename(label, next); }); !renamed)
        return Fail(std::move(renamed).error().While("rename a key"));
      label = next;
      if (Status used = TryOutKey(*token_, label, type, proof); !used) return used;
    }
    if (Status kept = ExpectAfterReconnect({label}); !kept) return kept;
    if (Status used = TryOutKey(*token_, label, type, proof); !used) return used;
    if (Status gone = token_->Destroy(label); !gone) return Fail(std::move(gone).error().While("destroy a key"));
    return ExpectAfterReconnect({});
  }

  void CheckKeys(KeyType type, bool required) {
    const Status works = LifeCycle(type, {TrialLabel("key")});
    if (!works) (void)CleanUp();  // the last one reports what is left
    if (!works && !required && works.error().reason == kUnsupported)
      return Report({NameOfType(type), Verdict::kLimited, works.error().message});
    Report(NameOfType(type), works, "created, renamed, used, still present after a new login, destroyed");
  }

  void CheckLabels() {
    const Status works =
        LifeCycle(KeyType::kAes256, {PaddedTrialLabel(kShortLabelBytes, ""), LongTrialLabel(1), LongTrialLabel(2)});
    if (!works) (void)CleanUp();
    Report("labels", works,
           token_->Limits().short_labels
               ? "long ones are stored in short form, which takes up to 3 more objects per key"
               : "the longest ones fit");
  }

  Status EncryptInParallel(const std::string& label) {
    std::array<Status, kParallelCalls> results;
    std::vector<std::jthread> callers;
    callers.reserve(results.size());
    for (Status& result : results) {
      callers.emplace_back([&] {
        std::string proof;
        result = TryOutKey(*token_, label, KeyType::kAes256, proof);
      });
    }
    callers.clear();  // joins
    const auto* const failed = std::ranges::find(results, false, &Status::has_value);
    return failed == results.end() ? Status() : *failed;
  }

  void CheckLoad() {
    const std::string label = TrialLabel("staged");
    Status works = token_->Stage(label, KeyType::kAes256);
    if (works) works = EncryptInParallel(label);
    if (!works) return Report("sessions", works, "");
    const int sessions = token_->Limits().sessions;
    if (sessions == 0) {
      Report("sessions", works, "parallel calls work; the HSM token reports no session limit");
    } else {
      Report({"sessions", sessions < kAdvisedSessions ? Verdict::kLimited : Verdict::kWorks,
              fmt::format("the token allows {}{}; if replicas share them, divide them with --hsm-sessions", sessions,
                          sessions < kAdvisedSessions ? ", so one slow call delays all others" : "")});
    }
    const auto small = Timed([&] { return token_->Encrypt(label, std::string(1024, 't'), ""); });
    if (!small) return Report("large texts", Fail(small.error()), "");
    const std::string text(kLargeText, 't');
    const auto sealed = token_->Encrypt(label, text, "");
    const auto opened = sealed ? token_->Decrypt(label, *sealed, "") : sealed;
    if (!opened) return Report({"large texts", Verdict::kLimited, "1 MiB fails: " + opened.error().message});
    Report("large texts",
           *opened == text ? Status() : Fail(Error::Invalid("1 MiB does not decrypt to the original plaintext")),
           "1 MiB is encrypted in one call");
  }

  void CheckSpeed() {
    const auto took = std::chrono::ceil<std::chrono::milliseconds>(slowest_);
    const std::string detail = "the slowest call took " + FormatDuration(took);
    if (took <= options_.deadline) return Report({"speed", Verdict::kWorks, detail});
    const auto advised = std::min(std::chrono::ceil<std::chrono::seconds>(2 * took), kLongestHsmDeadline);
    Report({"speed", Verdict::kFails, detail + ", longer than --hsm-deadline",
            took < advised ? fmt::format("--hsm-deadline={}s", advised.count()) : ""});
  }

  const TokenOptions& options_;
  Clock& clock_;
  const std::function<void(const Finding&)>& report_;
  std::unique_ptr<Token> token_;
  Duration slowest_{0};
  bool passed_ = true;
};

}  // namespace

bool CheckToken(const TokenOptions& options, const crypto::Secret& pin, const std::vector<KeyType>& optional_types,
                Clock& clock, const std::function<void(const Finding&)>& report) {
  return TokenCheck(options, clock, report).Run(pin, optional_types);
}

}  // namespace rempart::pkcs11
