// The folder in which SoftHSM keeps its tokens. SoftHSM writes a token's description anew, in its place, at each login.
// Where the disk is full at that moment, or the process ends, what is left is empty or cut, and SoftHSM no longer shows
// the token, whose keys are all there. So a good copy stands beside each. For this folder.
#pragma once

#include <string>
#include <string_view>

#include "src/base/result.h"

namespace rempart::pkcs11 {

// For one thread at a time, while no other process uses the tokens. Where there is no SoftHSM nothing is found, and
// nothing is done.
class TokenFiles {
 public:
  // That SoftHSM's configuration names, where SoftHSM looks for it.
  TokenFiles();

  // Puts the copy in the place of each description that is cut, where there are keys beside it. How many that were.
  // Errors: those of WriteFile.
  Result<int> Restore() const;
  // To be called when the token of this label has just been used: copies its description. Errors: those of WriteFile.
  Status Keep(std::string_view label) const;
  // The folder of a token that has keys; "" where there is none.
  std::string WithKeys() const;
  const std::string& folder() const { return folder_; }  // of all tokens; "" without SoftHSM

 private:
  std::string folder_;
};

}  // namespace rempart::pkcs11
