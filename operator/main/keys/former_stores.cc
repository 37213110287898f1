#include "operator/main/keys/former_stores.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <CLI/CLI.hpp>
#include <cstdlib>
#include <filesystem>
#include <ranges>
#include "operator/keys/hsm/hsm.h"
#include "operator/main/keys/keys_options.h"
#include "src/base/json_members.h"
#include "src/base/log.h"
#include "src/base/parse_number.h"
#include "src/base/percent_decode.h"
#include "src/base/write_file.h"
#include "src/daemon/process.h"
#include "src/http/route.h"
#include "src/kube/kubeconfig_user.h"
#include "src/pkcs11/prepare_token.h"
#include "src/pkcs11/token_process.h"

namespace rempart {
namespace {

// The parent times each call. The child must only wait long enough to learn whether a PIN is right.
constexpr std::chrono::seconds kChildDeadline{20};

// The chart mounts these Secrets as optional, so a file may be missing.
std::vector<crypto::Secret> ReadablePins(std::span<const std::string> files) {
  std::vector<crypto::Secret> pins;
  for (const std::string& file : files)
    if (auto pin = keys::ReadPinFile(file)) pins.push_back(*std::move(pin));
  return pins;
}

Result<std::unique_ptr<pkcs11::Token>> OpenHere(const TokenAddress& address, const std::string& state_dir,
                                                Clock& clock) {
  const pkcs11::TokenOptions& options = address.options;
  if (!IsSoftHsm(options.module)) {
    const std::string refused =
        fmt::format("{}/refused-pin-{:.12}", state_dir, DigestOf(options.module + options.label));
    auto hsm = std::make_unique<keys::Hsm>(options, address.pin_files.front(), refused, pkcs11::OpenToken, clock);
    if (Status opened = hsm->Keep(); !opened) return Fail(std::move(opened).error());
    return hsm;
  }
  if (address.set_first_pin) AdoptPin(options, address.pin_files.front(), std::span(address.pin_files).subspan(1));
  for (crypto::Secret& pin : ReadablePins(address.pin_files)) {
    auto token = pkcs11::OpenToken(options, std::move(pin), clock);
    if (token || token.error().reason != pkcs11::kPinRefused) return token;
  }
  return Fail({ErrorKind::kDenied,
               "it does not open with the key service's PIN: put its own PIN into a Secret, and add that to "
               "keys.hsm.formerPinSecretNames (--former-pin-file)",
               pkcs11::kPinRefused});
}

// In memory, so that a full volume does not keep the token closed.
bool ConfigureSoftHsm(const std::filesystem::path& token_folder) {
  const int fd = ::memfd_create("softhsm2.conf", 0);
  return fd >= 0 &&
         WriteAll(fd,
                  fmt::format("directories.tokendir = {}\nlog.level = ERROR\n", token_folder.parent_path().string())) &&
         ::setenv("SOFTHSM2_CONF", fmt::format("/proc/self/fd/{}", fd).c_str(), 1) == 0;
}

Result<std::unique_ptr<http::Client>> MakeProviderClient(const std::string& origin, http::TlsOptions tls) {
  const auto getenv = [](const char* name) {
    const char* value = std::getenv(name);
    return value != nullptr ? std::optional<std::string>(value) : std::nullopt;
  };
  return http::MakeRoutedClient(origin, std::move(tls), {.proxy = kube::ProxyFromEnvironment(origin, getenv)});
}

}  // namespace

Result<TokenAddress> ParseTokenUri(std::string_view uri) {
  const auto invalid = [](const std::string& why) {
    return Fail(
        Error::Invalid(why + ": give a URI like pkcs11:token=LABEL?module-path=/opt/hsm/lib.so&pin-source=/etc/pin"));
  };
  constexpr std::string_view kScheme = "pkcs11:", kFile = "file:";
  if (!uri.starts_with(kScheme) || !HasValidPercentEscapes(uri)) return invalid("this is not a PKCS#11 URI");
  uri.remove_prefix(kScheme.size());
  TokenAddress address;
  std::string pin, iv = "ours";
  const std::map<std::string_view, std::string*> attributes{
      {"token", &address.options.label},         {"object", &address.object},
      {"module-path", &address.options.module},  {"pin-source", &pin},
      {"x-reserved", &address.options.reserved}, {"x-iv", &iv}};
  for (const char* separators = ";?"; !uri.empty();) {
    const std::string_view pair = uri.substr(0, uri.find_first_of(separators)), name = pair.substr(0, pair.find('='));
    const auto known = attributes.find(name);
    if (known == attributes.end() || name == pair)
      return invalid(fmt::format("the attribute {:.40} is not supported", name));
    *known->second = PercentDecode(pair.substr(name.size() + 1));
    uri.remove_prefix(pair.size());
    if (uri.starts_with('?')) separators = "&";
    if (!uri.empty()) uri.remove_prefix(1);
  }
  if (address.options.label.empty() || address.options.module.empty() || pin.empty())
    return invalid("token, module-path and pin-source are required");
  if (!IvSources().contains(iv)) return invalid("x-iv takes the values of --hsm-iv");
  address.options.iv = IvSources().at(iv);
  address.pin_files = {pin.starts_with(kFile) ? pin.substr(kFile.size()) : pin};
  return address;
}

void AddFormerFlags(CLI::App& app, FormerFlags& flags) {
  app.add_option("--former-pin-file", flags.pin_files,
                 "File with an earlier PIN of SoftHSM: changes the PIN to --hsm-pin-file, and opens earlier tokens and "
                 "backups; can be repeated")
      ->envname("REMPART_FORMER_PIN_FILE")
      ->allow_extra_args(false)
      ->take_all();
  app.add_option("--former-hsm", flags.uris,
                 "A former HSM token whose keys stay in use: pkcs11:token=LABEL?module-path=FILE&pin-source=FILE; can "
                 "be repeated")
      ->envname("REMPART_FORMER_HSM")
      ->allow_extra_args(false)
      ->take_all()
      ->check([](const std::string& uri) {
        const auto address = ParseTokenUri(uri);
        return address ? "" : address.error().message;
      });
}

Result<keys::TokenPtr> OpenInChild(const TokenAddress& address, const std::string& state_dir) {
  const pkcs11::TokenOptions& options = address.options;
  std::vector<std::string> command{"/proc/self/exe",
                                   kServeTokenMode,
                                   state_dir,
                                   options.module,
                                   options.label,
                                   options.reserved,
                                   address.folder,
                                   std::to_string(std::to_underlying(options.iv)),
                                   std::to_string(options.pin_retry),
                                   address.set_first_pin ? "set" : ""};
  command.append_range(address.pin_files);
  return pkcs11::OpenTokenProcess(std::move(command), options.deadline);
}

int RunServeToken(int argc, const char* const* argv) {
  constexpr int kFirstPin = 9;
  if (argc <= kFirstPin) {
    std::fputs("rempart-keys serve-token is internal: see rempart-keys serve --help\n", stderr);
    return 2;
  }
  const std::vector<std::string> words(argv, argv + argc);
  const TokenAddress address{.options = {.module = words[2],
                                         .reserved = words[4],
                                         .label = words[3],
                                         .iv = static_cast<pkcs11::IvSource>(ParseNumber<int>(words[6]).value_or(0)),
                                         .deadline = kChildDeadline,
                                         .pin_retry = ParseNumber<int>(words[7]).value_or(0)},
                             .pin_files = {words.begin() + kFirstPin, words.end()},
                             .folder = words[5],
                             .set_first_pin = !words[8].empty()};
  if (!address.folder.empty() && !ConfigureSoftHsm(address.folder)) return 1;
  RunProcess(log::Level::kError, log::Format::kJson, [&](Clock& clock, Random&, const std::stop_token&) {
    pkcs11::ServeToken(OpenHere(address, words[1], clock));
    return 0;
  });
}

Result<keys::Root> MakeRoot(const std::string& uri, const std::string& state_dir, int pin_retry) {
  if (!uri.starts_with("pkcs11:")) return keys::CloudRoot(uri, MakeProviderClient);
  auto address = ParseTokenUri(uri);
  if (!address) return Fail(std::move(address).error());
  if (address->object.empty()) return Fail(Error::Invalid("name the root key, as in pkcs11:token=LABEL;object=KEY?…"));
  address->options.pin_retry = pin_retry;
  return keys::Root{
      fmt::format("pkcs11:token={};object={}", address->options.label, address->object), "",
      keys::HsmRootKey(address->object, [address = *address, state_dir] { return OpenInChild(address, state_dir); })};
}

void AddFormerHsms(const FormerFlags& flags, const pkcs11::TokenOptions& current, const std::string& state_dir,
                   keys::KeyStores& stores) {
  const auto identity = [](const pkcs11::TokenOptions& one) { return std::tie(one.module, one.label, one.reserved); };
  int number = 0;
  for (const std::string& uri : flags.uris) {
    ++number;
    auto address = ParseTokenUri(uri);
    if (!address || identity(address->options) == identity(current)) continue;
    address->options.deadline = current.deadline;
    address->options.pin_retry = current.pin_retry;
    stores.Add({.name = fmt::format("hsm-{}", number),
                .open = [address = *address, state_dir] { return OpenInChild(address, state_dir); }});
  }
}

bool AdoptPin(const pkcs11::TokenOptions& token, const std::string& pin_file,
              std::span<const std::string> former_files) {
  if (former_files.empty() || !IsSoftHsm(token.module)) return false;
  const auto pin = keys::ReadPinFile(pin_file);
  const auto changed =
      pin ? pkcs11::ChangeSoftHsmPin(token.module, token.label, *pin, ReadablePins(former_files)) : Fail(pin.error());
  if (!changed) log::Error("cannot change the token's PIN", {{"error", changed.error()}});
  if (changed.value_or(false)) log::Info("changed the token's PIN", {{"token", token.label}});
  return changed.value_or(false);
}

}  // namespace rempart
