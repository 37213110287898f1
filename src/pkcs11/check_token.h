// Tries on an HSM all that the key service and the KMS plugin need: `rempart-keys check-hsm`.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "src/base/clock.h"
#include "src/crypto/secret.h"
#include "src/pkcs11/token.h"

namespace rempart::pkcs11 {

enum class Verdict {
  kWorks,
  kLimited,  // Rempart works, without what the detail names
  kFails,
};

struct Finding {
  std::string subject;
  Verdict verdict = Verdict::kWorks;
  std::string detail;
  std::string setting;  // a flag that the service needs, or ""
};

// Opens the token, so the process must have no Token of this module. Calls `report` on this thread as each finding is
// known, and returns whether none fails. `optional_types` are tried besides AES and ECDSA.
//
// It changes only keys under kCheckPrefix, and destroys them before and after. So it can run beside a service, but not
// beside another check. A refused PIN is sent once.
bool CheckToken(const TokenOptions& options, const crypto::Secret& pin, const std::vector<KeyType>& optional_types,
                Clock& clock, const std::function<void(const Finding&)>& report);

}  // namespace rempart::pkcs11
