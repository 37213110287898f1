// For tests that qemu-user cannot run. Any thread.
#pragma once

#include <cstdlib>

namespace rempart::test {

// hack/lib.d/with-qemu sets the variable.
inline bool IsEmulated() { return std::getenv("QEMU_LD_PREFIX") != nullptr; }

}  // namespace rempart::test
