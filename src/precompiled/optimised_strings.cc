// Optimised copies of std::string's functions, for Clang's unoptimised builds. The linker keeps the first copy of a
// template, and gets this object first. With the optimised json_templates.cc, that halves the simulations' time.
#include <string>
#include <string_view>
#include <vector>

template class std::basic_string<char>;
// NOLINTBEGIN(bugprone-std-namespace-modification): these add nothing to std, and only say where its code is compiled
template class std::basic_string_view<char>;
template class std::vector<std::string>;
template class std::vector<char>;
// NOLINTEND(bugprone-std-namespace-modification)

namespace rempart::precompiled {

// Nothing calls this. What it calls is not inlined, so the compiler keeps a copy.
bool UseOperators(const std::string& a, const std::string& b, std::string_view v, std::string_view w, const char* p) {
  [[clang::noinline]] return a == b || a == p || a == v || v == a || v == w || v == p || a < b || a < p || a < v ||
      v < w || std::string(p).empty() || std::string(v).empty() || (p + a + b + p).empty() || (a + b).empty();
}

}  // namespace rempart::precompiled
