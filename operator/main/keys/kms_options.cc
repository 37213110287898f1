#include "operator/main/keys/kms_options.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cctype>
#include <string_view>
#include <utility>

#include "operator/main/keys/keys_options.h"

namespace rempart {
namespace {

constexpr std::size_t kMaxNodeName = 64;
constexpr int kHsmThreads = 8;
constexpr std::chrono::seconds kListDeadline{10};  // the token has a few keys for each node and version

struct Verb {
  std::string_view name, about;
};
constexpr std::array kVerbs{
    Verb{"serve", "Serve kube-apiserver on a unix socket (the default). Never creates an encryption key"},
    Verb{"init", "Create the cluster's first key in an empty HSM token. Run it on one node only"},
    Verb{"list", "List the key's versions, and when this node last used each"},
    Verb{"rotate", "Create a new version, which all plugins on this HSM then encrypt with. Run it on one node only"},
    Verb{"retire", "Stop decrypting with an old version. The key stays in the HSM"},
    Verb{"unretire", "Decrypt with a retired version again"},
    Verb{"recover", "Accept an older or empty HSM token when the correct one is permanently lost"},
};

std::string KmsUsage() {
  std::string text =
      "Usage: rempart-keys kms [COMMAND] [OPTIONS]\n\n"
      "A KMS v2 plugin: kube-apiserver encrypts Secrets in etcd under a key that stays in an HSM.\n"
      "Commands are sent to the plugin that runs with the same --state-dir. If none does, they use the HSM "
      "themselves.\n\nSubcommands:\n";
  for (const Verb& verb : kVerbs) text += fmt::format("  {:<10}{}\n", verb.name, verb.about);
  return text + "\nFor the options, see rempart-keys kms COMMAND --help.\n";
}

Parsed<KmsOptions> EndKms(std::string text, int code) { return {.text = std::move(text), .exit_code = code}; }

bool IsNodeName(const std::string& name) {
  return !name.empty() && name.size() <= kMaxNodeName && std::ranges::all_of(name, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
  });
}

void AddState(CLI::App& app, KmsOptions& options) {
  app.add_option("--state-dir", options.state_dir, "Folder for the ledger (audit log) and the list of known keys")
      ->envname("REMPART_STATE_DIR")
      ->capture_default_str();
  app.add_option("--node", options.node, "Name of this node's ledger, unique on the HSM; default: the host name")
      ->envname("REMPART_NODE");
  app.add_flag("--require-ledger", options.require_ledger,
               "Refuse to encrypt and decrypt while the ledger cannot be written, instead of recording later")
      ->envname("REMPART_REQUIRE_LEDGER");
  app.add_option_function<std::string>(
         "--expect-key", [&options](const std::string& id) { options.expected_key = keys::kms::ParseKeyId(id); },
         "The key ID that init printed, the same on all nodes. An HSM token without this key is refused, even by init")
      ->envname("REMPART_KMS_EXPECT_KEY")
      ->check([](const std::string& id) -> std::string {
        return keys::kms::ParseKeyId(id) ? "" : "expected a key ID, like rempart-v1-9f86d081884c7d65";
      });
  AddLedgerFlags(app, options.ledger);
}

void AddArguments(CLI::App& app, KmsOptions& options, keys::kms::Command& command, std::string& version) {
  if (command.verb == "retire" || command.verb == "unretire")
    app.add_option("VERSION", version, "The version's number, or its key ID")->required();
  if (command.verb == "recover") {
    app.add_option("KEY_ID", command.arguments, "The lost keys; without them, the error lists them")
        ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  }
  if (command.verb == "retire") app.add_flag("--force", command.force, "Retire it even if Secrets may still need it");
  if (command.verb == "rotate" || command.verb == "recover")
    app.add_flag("--force", command.force, "Create a key even if this HSM token is a copy, or lacks a key");
  app.add_option("-o,--output", options.output, "text or json")->check(CLI::IsMember({"text", "json"}));
}

}  // namespace

Parsed<KmsOptions> ParseKmsOptions(int argc, const char* const* argv, const std::string& hostname) {
  const std::string_view first = argc > 1 ? argv[1] : "-";
  if (first == "-h" || first == "--help" || first == "help") return EndKms(KmsUsage(), 0);
  const bool named = !first.starts_with('-');
  const auto* const verb = std::ranges::find(kVerbs, named ? first : "serve", &Verb::name);
  if (verb == kVerbs.end()) return EndKms(fmt::format("unknown command {}\n\n{}", first, KmsUsage()), 2);

  KmsOptions options;
  options.node = hostname;
  options.hsm = {
      .module = kSoftHsmModule, .label = "rempart-kms", .list_deadline = kListDeadline, .threads = kHsmThreads};
  // It runs on the host's network, beside other programs that like the ports 8080 and 8081.
  options.metrics_addr = "127.0.0.1:8210";
  options.health_addr = "127.0.0.1:8211";
  std::string deadline = "2s", version;
  keys::kms::Command command{.verb = std::string(verb->name)};
  CLI::App app(std::string(verb->about) + ".\n", "rempart-keys kms " + command.verb);
  PrepareCommandLine(app);
  if (command.verb == "serve") {
    app.add_option("--socket", options.socket, "Path of the socket for kube-apiserver; ignored if systemd passes one")
        ->envname("REMPART_KMS_SOCKET")
        ->capture_default_str();
    AddListeningOptions(app, options);
    AddLogOptions(app, options);
  } else {
    AddArguments(app, options, command, version);
  }
  AddState(app, options);
  AddHsmFlags(app, options.hsm, options.pin_file, deadline);
  AddFormerFlags(app, options.former);
  const int skipped = named ? 1 : 0;
  if (auto end = ParseCommandLine(app, argc - skipped, argv + skipped))
    return EndKms(std::move(end->text), end->exit_code);

  if (const Status set = SetHsmDeadline(deadline, options.hsm); !set)
    return EndKms(set.error().message + "\nSee --help.\n", 2);
  if (!IsNodeName(options.node))
    return EndKms("--node: give 1 to 64 letters, digits, '-', '.' or '_'\nSee --help.\n", 2);
  if (options.socket.empty() || options.socket.starts_with("unix:") || options.socket.starts_with('@'))
    return EndKms("--socket: give the path of a file, like /run/rempart/kms.sock\nSee --help.\n", 2);
  if (!version.empty()) command.arguments = {version};
  if (command.verb != "serve") {
    options.command = std::move(command);
    options.log_level = log::Level::kError;
    options.log_format = log::Format::kConsole;
  }
  return {.options = std::move(options)};
}

}  // namespace rempart
