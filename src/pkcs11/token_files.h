// Protects the descriptions (token.object) of SoftHSM's tokens. SoftHSM rewrites one in place at each login. A full
// disk or a crash can truncate it, which hides the token although its keys are intact. So a good copy is kept beside
// each. Internal to this folder.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "src/base/result.h"

namespace rempart::pkcs11 {

// For one thread at a time, while no other process uses the tokens. Where there is no SoftHSM nothing is found, and
// nothing is done.
class TokenFiles {
 public:
  // Uses the token folder from SoftHSM's configuration.
  TokenFiles();

  // Restores each truncated description from its copy, if the token has keys. Returns how many it restored. Errors:
  // those of WriteFile.
  Result<int> Restore() const;
  // To be called when the token of this label has just been used: copies its description. Errors: those of WriteFile.
  Status Keep(std::string_view label) const;
  // The folder of a token that has keys; "" where there is none.
  std::string WithKeys() const;
  // The folder of the token with this serial number; "" if it is not a SoftHSM token of this process.
  std::string FolderOf(std::string_view serial) const;
  const std::string& folder() const { return folder_; }  // of all tokens; "" without SoftHSM

 private:
  std::string folder_;
};

// Returns the names of the object files in a token's folder, sorted; none for the folder "". Errors: kTransient if
// SoftHSM could not remove a key's file, or cannot read a file, which may then hold any key. Any thread.
Result<std::vector<std::string>> RemovableObjectFiles(const std::string& token_folder);

}  // namespace rempart::pkcs11
