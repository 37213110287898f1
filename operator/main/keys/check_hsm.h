// `rempart-keys check-hsm`: tries an HSM before Rempart is installed on it, and prints what works and what to set.
#pragma once

namespace rempart {

// Exits with 0 if the service would work with these flags, and with 1 if not. Returns only for --help and for misuse.
int RunCheckHsm(int argc, const char* const* argv);

}  // namespace rempart
