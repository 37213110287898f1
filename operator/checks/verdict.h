// The result of one check, with its evidence. A value; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/base/clock.h"

namespace rempart::checks {

enum class CheckResult : std::uint8_t { kHolds, kNotConfigured, kUnknown, kViolated };  // best first
inline constexpr std::array<std::string_view, 4> kResultNames = {"Holds", "NotConfigured", "Unknown", "Violated"};
inline std::string_view NameOf(CheckResult result) { return kResultNames.at(static_cast<std::size_t>(result)); }

// Proof that a check's facts were read and are current. Only a Context creates it, and no verdict holds without it.
class Evidence {
  friend class Context;
  friend class Verdict;
  explicit Evidence(WallTime oldest) : oldest_(oldest) {}
  WallTime oldest_;
  std::string exceptions_;  // a sentence on the exceptions to the rules that it is about; "" for none
};

class Verdict {
 public:
  static Verdict Holds(const Evidence& evidence, std::string message) {
    Verdict verdict(CheckResult::kHolds, std::move(message));
    verdict.observed_ = evidence.oldest_;
    if (!evidence.exceptions_.empty()) verdict.LeaveOut(evidence.exceptions_);
    return verdict;
  }
  static Verdict Violated(std::string message) { return {CheckResult::kViolated, std::move(message)}; }
  static Verdict Unknown(std::string message) { return {CheckResult::kUnknown, std::move(message)}; }
  static Verdict NotConfigured(std::string message) { return {CheckResult::kNotConfigured, std::move(message)}; }
  // Unknown because a list failed. Somebody with more RBAC permissions may know.
  static Verdict Unreadable(std::string message) {
    Verdict verdict = Unknown(std::move(message));
    verdict.unreadable_ = true;
    return verdict;
  }

  // Violated because existing objects violate rules. The check `rules` reports all of these too.
  static Verdict RulesViolated(std::string message) {
    Verdict verdict = Violated(std::move(message));
    verdict.of_rules_ = true;
    return verdict;
  }

  // Adds a sentence on something that the verdict does not cover.
  Verdict& LeaveOut(std::string sentence) {
    left_out_.push_back(std::move(sentence));
    return *this;
  }

  CheckResult result() const { return result_; }
  bool holds() const { return result_ == CheckResult::kHolds; }
  bool needs_attention() const { return result_ >= CheckResult::kUnknown; }
  bool unreadable() const { return unreadable_; }
  bool of_rules() const { return of_rules_; }
  const std::string& message() const { return message_; }  // the evidence, or why there is none
  const std::vector<std::string>& left_out() const { return left_out_; }
  std::optional<WallTime> observed() const { return observed_; }  // the time of the oldest fact, if it holds

 private:
  Verdict(CheckResult result, std::string message) : result_(result), message_(std::move(message)) {}

  CheckResult result_;
  bool unreadable_ = false, of_rules_ = false;
  std::string message_;
  std::vector<std::string> left_out_;
  std::optional<WallTime> observed_;
};

}  // namespace rempart::checks
