// Tells a slow login from an outage. A login blocks every call to the HSM, and can take longer than a call may.
// Owned by whoever makes the calls. One thread at a time.
#pragma once

#include <chrono>
#include <optional>

#include "src/base/clock.h"
#include "src/pkcs11/token.h"

namespace rempart::keys::kms {

inline constexpr std::chrono::seconds kLoginGrace{15};

class LoginGrace {
 public:
  LoginGrace(pkcs11::Token& token, Clock& clock) : token_(token), clock_(clock) {}

  // True while the token admits no call, for at most kLoginGrace. Only End starts that time again, so logins that fail
  // one after the other are an outage.
  bool Applies() {
    if (token_.Stuck() == Duration(0)) return false;
    const MonoTime now = clock_.Mono();
    if (!since_) since_ = now;
    return now - *since_ < kLoginGrace;
  }
  bool begun() const { return since_.has_value(); }
  // Call it when the HSM has done what the owner asked.
  void End() { since_.reset(); }

 private:
  pkcs11::Token& token_;
  Clock& clock_;
  std::optional<MonoTime> since_;
};

}  // namespace rempart::keys::kms
