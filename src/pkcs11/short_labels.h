// The short form of a label, for HSMs that refuse long ones. Pure; any thread. Internal to this folder.
//
// A label is split into a head and a tail, which is its last three segments. The key's own label has the head's digest
// in place of the head. The head is stored in the labels of other keys, its parts, since not every HSM has data objects
// or takes a long CKA_ID. Labels with one head share its parts, so renaming among them needs no room in the HSM.
//
//   rempart~DIGEST/TAIL       the key
//   rempart~DIGEST=N/PIECE    part N of the head, from 0
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rempart::pkcs11 {

inline constexpr std::size_t kShortLabelBytes = 127;  // a label up to this size is always stored as it is
inline constexpr std::string_view kShortPrefix = "rempart~";

struct ShortForm {
  std::string head;
  std::string stem;  // "rempart~DIGEST/": the stored labels of all keys with this head begin with it
  std::string label;
  std::vector<std::string> parts;
};
// `label` has at most 512 bytes.
ShortForm Shorten(std::string_view label);

// Turns stored labels back into full ones. One thread at a time.
class LabelExpander {
 public:
  // Call it with every stored label first. It keeps the parts.
  void Add(std::string_view stored);
  static bool IsPart(std::string_view stored);
  // Returns nothing for a part, and for a key whose parts are incomplete.
  std::optional<std::string> Expand(std::string_view stored) const;

 private:
  std::map<std::string, std::map<char, std::string>, std::less<>> pieces_;  // by digest and number
};

}  // namespace rempart::pkcs11
