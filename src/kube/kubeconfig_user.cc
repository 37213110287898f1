#include "src/kube/kubeconfig_user.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "src/base/json.h"
#include "src/base/parse_number.h"
#include "src/base/text.h"
#include "src/http/origin.h"
#include "src/kube/exec_plugin.h"
#include "src/kube/kubeconfig_parse.h"

namespace rempart::kube {
namespace {

constexpr std::chrono::minutes kForAPerson{10};
constexpr std::string_view kBlanks = " \t";

std::string FirstSet(const Getenv& getenv, std::initializer_list<const char*> names) {
  for (const char* name : names)
    if (auto value = getenv(name); value && !value->empty()) return *std::move(value);
  return {};
}

struct Address {
  bool is_v4;
  std::array<unsigned char, 16> bytes;  // an IPv4 address uses the last four
  bool operator==(const Address&) const = default;
};

std::optional<Address> AddressIn(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  const std::string copy(text);
  Address address{true, {}};
  if (::inet_pton(AF_INET, copy.c_str(), address.bytes.data() + 12) == 1) return address;
  address.is_v4 = false;
  if (::inet_pton(AF_INET6, copy.c_str(), address.bytes.data()) == 1) return address;
  return std::nullopt;
}

// Whether a CIDR range such as "10.0.0.0/8" contains the address.
bool IsWithin(const Address& address, std::string_view range) {
  const auto slash = range.find('/');
  const auto first = AddressIn(range.substr(0, slash));
  const std::string_view digits = slash == range.npos ? std::string_view() : range.substr(slash + 1);
  int bits = ParseNumber<int>(digits).value_or(-1);
  if (!first || first->is_v4 != address.is_v4 || bits < 0 || bits > (address.is_v4 ? 32 : 128)) return false;
  if (address.is_v4) bits += 96;
  const auto &a = address.bytes, &b = first->bytes;
  for (int bit = 0; bit < bits; ++bit) {
    const auto byte = static_cast<std::size_t>(bit) / 8;
    if (((a[byte] ^ b[byte]) >> (7 - bit % 8) & 1) != 0) return false;
  }
  return true;
}

// One entry of NO_PROXY, as golang.org/x/net/http/httpproxy reads it.
bool IsMeantBy(std::string_view entry, const http::Origin& server) {
  if (entry == "*") return true;
  if (const auto colon = entry.rfind(':');
      colon != entry.npos && !AddressIn(entry) && (entry.find(':') == colon || entry[colon - 1] == ']')) {
    if (entry.substr(colon + 1) != std::to_string(server.port)) return false;
    entry = entry.substr(0, colon);
  }
  if (server.is_address) {
    const auto address = AddressIn(server.host), named = AddressIn(entry);
    return address && (named ? *named == *address : IsWithin(*address, entry));
  }
  if (entry.starts_with("*.")) entry.remove_prefix(1);
  if (entry.empty()) return false;
  if (entry.starts_with('.')) return server.host.ends_with(entry);
  return server.host == entry || server.host.ends_with("." + std::string(entry));
}

// Adds the same headers to each request.
class ClientWithHeaders final : public http::Client {
 public:
  ClientWithHeaders(std::unique_ptr<http::Client> client, http::Headers headers)
      : client_(std::move(client)), headers_(std::move(headers)) {}
  Result<http::Response> Send(const http::Request& request, std::stop_token stop) override {
    return client_->Send(With(request), std::move(stop));
  }
  Result<http::Response> Stream(const http::Request& request, const Sink& sink, std::stop_token stop) override {
    return client_->Stream(With(request), sink, std::move(stop));
  }

 private:
  http::Request With(http::Request request) const {
    request.headers.append_range(headers_);
    return request;
  }
  const std::unique_ptr<http::Client> client_;
  const http::Headers headers_;
};

// Returns the kubeconfig files that kubectl would read, if any.
Result<std::vector<KubeconfigFile>> FilesOfUser(const LoadOptions& options, const Getenv& getenv) {
  std::vector<KubeconfigFile> files;
  if (!options.kubeconfig.empty()) {
    auto file = ReadKubeconfig(options.kubeconfig);
    if (!file) return Fail(std::move(file.error()));
    files.push_back(*std::move(file));
    return files;
  }
  const std::string list = FirstSet(getenv, {"KUBECONFIG"}), home = FirstSet(getenv, {"HOME"});
  if (list.empty() && home.empty()) return files;
  auto read = ReadKubeconfigs(list.empty() ? home + "/.kube/config" : list);
  if (!read && read.error().kind == ErrorKind::kNotFound) return files;
  return read;
}

// Before any request, kubectl refreshes an ID token that has expired, and stores it under the kubeconfig's lock. A
// refresh token may work only once, so nothing else may use it. If kubectl fails, the API server decides on the stored
// token.
void RefreshThroughKubectl(const LoadOptions& options, const Getenv& getenv, UserConfig& user) {
  ExecPlugin& kubectl =
      user.config.exec.emplace(ExecPlugin{.api_version = "client.authentication.k8s.io/v1",
                                          .command = "kubectl",
                                          .args = {"get", "--raw=/version", "--request-timeout=15s"}});
  if (!options.kubeconfig.empty()) kubectl.args.push_back("--kubeconfig=" + options.kubeconfig);
  if (!options.context.empty()) kubectl.args.push_back("--context=" + options.context);
  user.run_plugin = [options, getenv](const ExecPlugin& plugin, const std::string& info) -> Result<std::string> {
    const auto refreshed = RunExecPluginWithin(plugin, info, {.person = true, .name = "kubectl"});
    const auto files = FilesOfUser(options, getenv);
    const auto stored = files ? ResolveKubeconfig(*files, options.context) : Fail(files.error());
    if (!stored) return Fail(stored.error());
    const std::string token = stored->id_token.value_or("");
    if (token.empty())
      return Fail(Error::Denied("auth-provider oidc has no id-token: log in again" +
                                (refreshed ? "" : "; " + refreshed.error().message)));
    return Json{{"apiVersion", plugin.api_version}, {"kind", "ExecCredential"}, {"status", {{"token", token}}}}.dump();
  };
}

}  // namespace

std::string ProxyFromEnvironment(const std::string& server, const Getenv& getenv) {
  std::string proxy = FirstSet(getenv, {"HTTPS_PROXY", "https_proxy"});
  const auto origin = http::ParseOrigin(server);
  if (proxy.empty() || !origin || !origin->tls || origin->is_loopback) return {};
  const std::string entries = LowerAscii(FirstSet(getenv, {"NO_PROXY", "no_proxy"}));
  std::string_view rest = entries;
  while (!rest.empty()) {
    const auto comma = std::min(rest.find(','), rest.size());
    std::string_view entry = rest.substr(0, comma);
    rest.remove_prefix(std::min(comma + 1, rest.size()));
    const auto first = entry.find_first_not_of(kBlanks);
    if (first == entry.npos) continue;
    entry = entry.substr(first, entry.find_last_not_of(kBlanks) - first + 1);
    if (IsMeantBy(entry, *origin)) return {};
  }
  return proxy;
}

Result<UserConfig> LoadUserConfig(const LoadOptions& options, const Getenv& getenv) {
  const auto files = FilesOfUser(options, getenv);
  if (!files) return Fail(Error(files.error()));
  Result<UserConfig> loaded;
  if (options.kubeconfig.empty() && NamesNothing(*files)) {
    auto in_cluster = LoadInCluster(options, getenv);
    if (!in_cluster) {
      return Fail(
          Error::NotFound("no cluster configuration found: pass --kubeconfig, set KUBECONFIG to an existing file, or "
                          "put one at ~/.kube/config"));
    }
    if (!*in_cluster) return Fail(std::move(in_cluster->error()));
    loaded->config = **std::move(in_cluster);
  } else {
    loaded = ResolveKubeconfig(*files, options.context);
  }
  if (loaded && loaded->id_token) RefreshThroughKubectl(options, getenv, *loaded);
  if (loaded && loaded->route.proxy.empty()) loaded->route.proxy = ProxyFromEnvironment(loaded->config.server, getenv);
  return loaded;
}

MakeHttpClient ClientsFor(const UserConfig& config) {
  http::Headers added = config.impersonation;
  if (!config.basic_login.empty()) added.emplace_back("Authorization", config.basic_login);
  return [route = config.route, headers = std::move(added)](
             const std::string& origin, http::TlsOptions tls) -> Result<std::unique_ptr<http::Client>> {
    auto client = http::MakeRoutedClient(origin, std::move(tls), route);
    if (!client || headers.empty()) return client;
    return std::make_unique<ClientWithHeaders>(*std::move(client), headers);
  };
}

RunPlugin PluginsFor(const UserConfig& config, bool person) {
  if (config.run_plugin) return config.run_plugin;
  if (!person) return RunExecPlugin;
  return [mode = config.interactive_mode](const ExecPlugin& plugin,
                                          const std::string& exec_info_json) -> Result<std::string> {
    const bool can_ask = isatty(STDIN_FILENO) == 1;
    if (mode == "Always" && !can_ask) {
      return Fail(Error::Invalid("credential plugin " + plugin.command +
                                 " needs a terminal (interactiveMode: Always), but standard input is not one"));
    }
    ExecLimits limits{.time = kForAPerson, .person = true, .asks = can_ask && mode != "Never"};
    auto info = ParseJson(exec_info_json);
    if (!info) return Fail(std::move(info.error()));
    (*info)["spec"]["interactive"] = limits.asks;
    return RunExecPluginWithin(plugin, info->dump(-1, ' ', false, Json::error_handler_t::replace), limits);
  };
}

}  // namespace rempart::kube
