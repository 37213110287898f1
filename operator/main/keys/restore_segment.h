// `rempart-keys restore-segment`: puts a copy of a ledger segment on the volume. Admins run it with `kubectl exec`,
// because `kubectl cp` needs a tar that the image lacks.
#pragma once

namespace rempart {

// Returns the exit code: 0 restored, 1 refused or failed, 2 misuse.
int RunRestoreSegment(int argc, const char* const* argv);

}  // namespace rempart
