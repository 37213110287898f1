// A token that a child process has open. A process can load a module only once, and SoftHSM cannot open two copies of
// one token, so each further token needs a process. Keys stay in the token: only calls and their results cross over.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "src/pkcs11/token.h"

namespace rempart::pkcs11 {

// Runs `command`, which must call ServeToken, and returns once its token works. The result is thread-safe, and uses and
// destroys keys, but creates none. After a call has missed `deadline`, all calls fail: open the token again. The child
// ends with the result, or with this process.
Result<std::shared_ptr<Token>> OpenTokenProcess(std::vector<std::string> command, std::chrono::milliseconds deadline);

// For the child's main: answers calls until the parent has gone. An error is the answer to every call.
void ServeToken(const Result<std::unique_ptr<Token>>& token);

}  // namespace rempart::pkcs11
