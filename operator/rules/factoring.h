// Writes what several conditions share only once. The API server's time to compile an expression grows with the square
// of its length: cel-go's type checker copies all its type variables at each call. Pure; any thread.
#pragma once

#include <vector>

#include "operator/rules/expr.h"

namespace rempart::rules {

// Returns a, b and c for `a || b || c`, and any other condition as the only element.
std::vector<Bool> AlternativesOf(const Bool& condition);

// Returns `a && b` with their common alternatives outside: (x || p || y) && (x || q || y) is x || (p && q) || y.
// The result is the same for every request, also where a part ends in an error.
Bool FactoredAnd(const Bool& a, const Bool& b);

}  // namespace rempart::rules
