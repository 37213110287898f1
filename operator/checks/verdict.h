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

// What a verdict found in one governed namespace.
struct TenantFinding {
  // In `ns`: the finding is in some namespace, but the region's status does not say which.
  static constexpr std::string_view kSomeNamespace = "*";
  std::string ns;
  std::string rule;  // "" unless objects violate one
  std::string text;  // names nothing of other namespaces, unless this namespace's own objects do
};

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

  // Names the check whose failure explains this verdict. `check` is a literal.
  Verdict& Because(std::string_view check) {
    cause_ = check;
    return *this;
  }
  Verdict& Found(std::vector<TenantFinding> findings) {
    findings_ = std::move(findings);
    return *this;
  }
  void SetSince(std::optional<WallTime> since) { since_ = since; }
  Verdict& Append(std::string_view sentence) {
    message_.append(" ").append(sentence);
    return *this;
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
  std::string_view cause() const { return cause_; }  // "" if the verdict has a cause of its own
  // Empty if all that is wrong concerns the whole region.
  const std::vector<TenantFinding>& findings() const { return findings_; }
  const std::string& message() const { return message_; }  // the evidence, or why there is none
  const std::vector<std::string>& left_out() const { return left_out_; }
  std::optional<WallTime> observed() const { return observed_; }  // the time of the oldest fact, if it holds
  std::optional<WallTime> since() const { return since_; }        // the operator has had the same result from then on

 private:
  Verdict(CheckResult result, std::string message) : result_(result), message_(std::move(message)) {}

  CheckResult result_;
  bool unreadable_ = false;
  std::string_view cause_;
  std::vector<TenantFinding> findings_;
  std::string message_;
  std::vector<std::string> left_out_;
  std::optional<WallTime> observed_, since_;
};

}  // namespace rempart::checks
