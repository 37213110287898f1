#include "operator/main/keys/prepare_token.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <string>
#include <string_view>

#include "operator/keys/hsm/hsm.h"
#include "src/daemon/command_line.h"
#include "src/pkcs11/prepare_token.h"

namespace rempart {
namespace {

int Complain(const Error& error) {
  std::fprintf(stderr, "rempart-keys prepare-token: %s\n", error.message.c_str());
  return 1;
}

}  // namespace

int RunPrepareToken(int argc, const char* const* argv) {
  std::string module = "/usr/lib/softhsm/libsofthsm2.so", label = "rempart", pin_file = "/etc/rempart-keys/pin";
  CLI::App app(
      "Creates a token in a software HSM, unless one with this label exists. For other HSMs, use the vendor's tools.",
      "rempart-keys prepare-token");
  PrepareCommandLine(app);
  app.add_option("--hsm-module", module, "PKCS#11 module")->envname("REMPART_HSM_MODULE")->capture_default_str();
  app.add_option("--hsm-token", label, "Label of the token")->envname("REMPART_HSM_TOKEN")->capture_default_str();
  app.add_option("--hsm-pin-file", pin_file, "File with the token's PIN, which also becomes the security officer's PIN")
      ->envname("REMPART_HSM_PIN_FILE")
      ->capture_default_str();
  if (const auto end = ParseCommandLine(app, argc, argv)) {
    std::fputs(end->text.c_str(), end->exit_code == 0 ? stdout : stderr);
    return end->exit_code;
  }
  const auto pin = keys::ReadPinFile(pin_file);
  if (!pin) return Complain(pin.error());
  if (pin->view().find_first_of("\r\n") != std::string_view::npos)
    return Complain(Error::Invalid("--hsm-pin-file: has several lines: leave only the PIN in it"));
  const auto made = pkcs11::PrepareToken(module, label, *pin, *pin);
  if (!made) return Complain(made.error());
  std::printf("token %s: %s\n", label.c_str(), *made ? "created" : "already exists");
  return 0;
}

}  // namespace rempart
