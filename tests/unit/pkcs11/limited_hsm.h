// A fixture with SoftHSM behind the limits of tests/support/faulty_hsm_limits.h, and a clock that a test moves ahead.
#pragma once

#include <gmock/gmock.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>

#include "src/pkcs11/token.h"
#include "tests/support/soft_hsm.h"

namespace rempart::pkcs11::test {

class ForwardClock final : public Clock {
 public:
  WallTime Now() const override { return real_.Now(); }
  MonoTime Mono() const override { return real_.Mono() + forward.load(); }
  void WaitUntil(std::condition_variable_any& cv, std::unique_lock<std::mutex>& lock, MonoTime deadline) override {
    real_.WaitUntil(cv, lock, deadline);
  }
  void Advance(Duration more) { forward = forward.load() + more; }
  std::atomic<Duration> forward{Duration::zero()};

 private:
  SystemClock real_;
};

// Prints the error of a Status or Result.
template <class T>
testing::AssertionResult Works(const Result<T>& result) {
  return result ? testing::AssertionSuccess() : testing::AssertionFailure() << result.error().ToString();
}

class LimitedHsm : public testing::Test {
 protected:
  LimitedHsm() : options_(hsm_.faulty_options()) { options_.deadline = std::chrono::seconds(60); }
  void TearDown() override {
    hsm_.Fail("");
    token_.reset();
    EXPECT_THAT(hsm_.calls(), testing::Not(testing::Contains(testing::StartsWith("misuse"))));
  }

  void Limit(const std::string& lines) const { hsm_.Fail(lines + "\nhardware"); }
  // As after a restart.
  Status Open() {
    token_.reset();
    auto opened = OpenToken(options_, SoftHsm::pin(), clock_);
    if (!opened) return Fail(opened.error());
    token_ = *std::move(opened);
    return {};
  }
  long Calls(const std::string& line) const { return std::ranges::count(hsm_.calls(), line); }
  void AwaitCalls(const std::string& line, long n) const {
    while (Calls(line) < n) std::this_thread::yield();
  }
  std::filesystem::path TokenFolder() const {
    return std::filesystem::directory_iterator(hsm_.folder() + "/tokens")->path();
  }
  // Counts the token's objects by their files.
  long Objects() const {
    return std::ranges::count_if(std::filesystem::directory_iterator(TokenFolder()), [](const auto& file) {
      return file.path().extension() == ".object" && file.path().filename() != "token.object";
    });
  }

  SoftHsm hsm_;
  ForwardClock clock_;
  TokenOptions options_;
  std::unique_ptr<Token> token_;
};

}  // namespace rempart::pkcs11::test
