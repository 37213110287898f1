// Creates a token in an HSM that has none yet. For software HSMs; the vendors of others have tools for it.
#pragma once

#include <string>

#include <span>
#include "src/base/result.h"
#include "src/crypto/secret.h"

namespace rempart::pkcs11 {

// Returns true if it created the token, and false if one has that label. `label`: at most 32 bytes. Call it before any
// Token is opened. Errors: kInvalid (the module, or the label), kConflict (SoftHSM's folder has the keys of a token
// already, which may be this one, damaged), kTransient with what the module said.
Result<bool> PrepareToken(const std::string& module, const std::string& label,
                          const crypto::Secret& security_officer_pin, const crypto::Secret& pin);

// If one of `former_pins` opens the token and `pin` does not, sets the user's PIN to `pin`, and the security officer's
// if it was the same. Returns whether it did. Only for SoftHSM: wrong PINs can lock other HSMs. Call it before any
// Token is opened, and again after a crash.
Result<bool> ChangeSoftHsmPin(const std::string& module, const std::string& label, const crypto::Secret& pin,
                              std::span<const crypto::Secret> former_pins);

}  // namespace rempart::pkcs11
