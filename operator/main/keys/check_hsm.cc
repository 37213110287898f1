#include "operator/main/keys/check_hsm.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <stop_token>
#include <string>

#include "operator/keys/hsm/hsm.h"
#include "operator/main/keys/keys_options.h"
#include "src/daemon/command_line.h"
#include "src/daemon/process.h"
#include "src/pkcs11/check_token.h"

namespace rempart {
namespace {

constexpr const char* kAboutCheckHsm =
    R"(Tries all that the key service and the KMS plugin need on an HSM, and prints what works and what to set.

It creates keys whose labels begin with rempart-check/, and destroys them, also those of an interrupted run.
It changes no other key, and sends a wrong PIN once. Run one check at a time.
)";

const char* WordFor(pkcs11::Verdict verdict) {
  if (verdict == pkcs11::Verdict::kWorks) return "ok";
  return verdict == pkcs11::Verdict::kLimited ? "limited" : "FAILED";
}

int CheckHsm(const pkcs11::TokenOptions& options, const std::string& pin_file, Clock& clock) {
  using pkcs11::KeyType;
  const auto pin = keys::ReadPinFile(pin_file);
  if (!pin) {
    std::fprintf(stderr, "rempart-keys check-hsm: %s\n", pin.error().message.c_str());
    return 1;
  }
  std::string settings;
  bool limited = false;
  const auto print = [&](const pkcs11::Finding& finding) {
    std::printf("%-8s %-12s %s\n", WordFor(finding.verdict), finding.subject.c_str(), finding.detail.c_str());
    std::fflush(stdout);
    if (!finding.setting.empty()) settings += " " + finding.setting;
    limited = limited || finding.verdict == pkcs11::Verdict::kLimited;
  };
  const bool passed = pkcs11::CheckToken(
      options, *pin, {KeyType::kHmac, KeyType::kRsa2048, KeyType::kRsa3072, KeyType::kRsa4096}, clock, print);
  if (passed) {
    std::printf("\npassed: Rempart works on this HSM with these flags%s\n", limited ? ", within the limits above" : "");
  } else {
    std::printf("\nfailed: Rempart does not work on this HSM with these flags\n");
  }
  if (!settings.empty()) std::printf("Set%s, here and for the service, and check again.\n", settings.c_str());
  std::fflush(stdout);
  return passed ? 0 : 1;
}

}  // namespace

int RunCheckHsm(int argc, const char* const* argv) {
  pkcs11::TokenOptions options{.module = kSoftHsmModule, .label = "rempart"};
  std::string pin_file = "/etc/rempart-keys/pin", deadline = "4s";
  CLI::App app(kAboutCheckHsm, "rempart-keys check-hsm");
  PrepareCommandLine(app);
  AddHsmFlags(app, options, pin_file, deadline);
  if (const auto end = ParseCommandLine(app, argc, argv)) {
    std::fputs(end->text.c_str(), end->exit_code == 0 ? stdout : stderr);
    return end->exit_code;
  }
  if (const Status set = SetHsmDeadline(deadline, options); !set) {
    std::fprintf(stderr, "%s\nSee --help.\n", set.error().message.c_str());
    return 2;
  }
  // After a first Ctrl-C the check goes on for a while, which usually lets it clean up.
  RunProcess(log::Level::kError, log::Format::kConsole,
             [&](Clock& clock, Random&, const std::stop_token&) { return CheckHsm(options, pin_file, clock); });
}

}  // namespace rempart
