// The flags for former key stores and PINs, and the child processes that open those stores. For `serve` and `kms`.
// Any thread.
#pragma once

#include <string>
#include <vector>
#include "operator/keys/hsm/key_stores.h"
#include "operator/keys/wrapped/root_key.h"

namespace CLI {
class App;
}

namespace rempart {

inline constexpr char kServeTokenMode[] = "serve-token";  // not meant for people

struct TokenAddress {
  pkcs11::TokenOptions options;
  std::vector<std::string> pin_files;  // only SoftHSM is tried with more than the first
  std::string folder;                  // of a SoftHSM token; "" to use SOFTHSM2_CONF
  bool set_first_pin = false;          // if another of `pin_files` opens it
  std::string object;                  // the label of a key
};

struct FormerFlags {
  std::vector<std::string> pin_files, uris;
};
void AddFormerFlags(CLI::App& app, FormerFlags& flags);

// Reads a PKCS#11 URI (RFC 7512) with token, module-path and pin-source. Errors: kInvalid.
Result<TokenAddress> ParseTokenUri(std::string_view uri);

// A PIN that a vendor's HSM refuses is noted in `state_dir`, and is not sent again.
Result<keys::TokenPtr> OpenInChild(const TokenAddress& address, const std::string& state_dir);

// `uri` is for CloudRoot, or a PKCS#11 URI with `object`. Calls nothing yet. Errors: kInvalid.
Result<keys::Root> MakeRoot(const std::string& uri, const std::string& state_dir, int pin_retry = 0);

// Adds the stores of --former-hsm, except one that is the `current` token.
void AddFormerHsms(const FormerFlags& flags, const pkcs11::TokenOptions& current, const std::string& state_dir,
                   keys::KeyStores& stores);

// Gives a SoftHSM token the PIN in `pin_file`, if a former PIN opens it. Call it before the token is opened. Returns
// whether the PIN was changed, and logs errors.
bool AdoptPin(const pkcs11::TokenOptions& token, const std::string& pin_file,
              std::span<const std::string> former_files);

// The child's main. `argv` begins with kServeTokenMode.
int RunServeToken(int argc, const char* const* argv);

}  // namespace rempart
