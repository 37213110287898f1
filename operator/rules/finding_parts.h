// The parts of a violation's message, so that nobody has to take the sentence apart. A value; any thread.
#pragma once

#include <string>

namespace rempart::rules {

struct FindingParts {
  std::string found;   // "nginx:1"; may be empty
  std::string wrong;   // "is not pinned by digest"
  std::string change;  // the fix, and the clauses that ask for it
};

}  // namespace rempart::rules
