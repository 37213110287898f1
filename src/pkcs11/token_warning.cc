#include "src/pkcs11/token_warning.h"

#include <chrono>
#include <string_view>

#include "src/pkcs11/answer.h"

namespace rempart::pkcs11 {
namespace {

constexpr std::chrono::seconds kAskHsmEvery{10};
constexpr std::chrono::hours kUnmetNeedCounts{1};

bool IsBelowFivePercent(CK_ULONG free, CK_ULONG total) {
  return total != CK_UNAVAILABLE_INFORMATION && free < total / 20;
}

std::string_view PinWarning(CK_FLAGS flags) {
  if ((flags & CKF_USER_PIN_LOCKED) != 0)
    return "the HSM's user is locked, so the next login will fail: have the security officer unlock it";
  if ((flags & CKF_USER_PIN_FINAL_TRY) != 0)
    return "one more wrong PIN will lock the HSM's user: stop the program that sends it, then restart this one";
  if ((flags & CKF_USER_PIN_COUNT_LOW) != 0)
    return "the HSM got a wrong PIN, and more can lock its user: stop the program that sends it, then restart this one";
  if ((flags & CKF_USER_PIN_TO_BE_CHANGED) != 0)
    return "the HSM's PIN must be changed: change it in the HSM and in the PIN file, then restart";
  return "";
}

}  // namespace

void TokenWarning::NoteInfo(const CK_TOKEN_INFO& info) {
  const std::scoped_lock lock(mutex_);
  flags_ = info.flags;
  low_on_memory_ = IsBelowFivePercent(info.ulFreePrivateMemory, info.ulTotalPrivateMemory);
}

void TokenWarning::SetFull(bool full) {
  const std::scoped_lock lock(mutex_);
  full_ = full;
}

bool TokenWarning::full() const {
  const std::scoped_lock lock(mutex_);
  return full_;
}

void TokenWarning::NoteNoRoom(const std::string& need, MonoTime now) {
  const std::scoped_lock lock(mutex_);
  unmet_[need] = now;
}

void TokenWarning::NoteRoom(const std::string& need) {
  const std::scoped_lock lock(mutex_);
  unmet_.erase(need);
}

bool TokenWarning::TakeTurn(MonoTime now) {
  const std::scoped_lock lock(mutex_);
  if (now < next_turn_) return false;
  next_turn_ = now + kAskHsmEvery;
  std::erase_if(unmet_, [&](const auto& need) { return now - need.second >= kUnmetNeedCounts; });
  return true;
}

std::string TokenWarning::Text() const {
  const std::scoped_lock lock(mutex_);
  std::string text(PinWarning(flags_));
  const bool full = full_ || !unmet_.empty();
  if (!full && !low_on_memory_) return text;
  if (!text.empty()) text += "; ";
  text += full ? "the HSM is full, so creating or rotating keys fails: " : "the HSM is over 95% full: ";
  return text + std::string(kHowToFreeRoom);
}

}  // namespace rempart::pkcs11
