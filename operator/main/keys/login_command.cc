#include "operator/main/keys/login_command.h"

#include <fmt/format.h>
#include <CLI/CLI.hpp>
#include "src/base/json_members.h"
#include "src/base/printable.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"
#include "src/daemon/command_line.h"
#include "src/daemon/process.h"
#include "src/http/client.h"

namespace rempart {
namespace {

constexpr std::string_view kTokenPlaceholder = "@TOKEN@";
constexpr std::size_t kMaxLoginInput = 1024 * 1024;
constexpr int kLoginAttempts = 60;  // a second apart: the kubelet may report the pod's address late

struct LoginOptions {
  std::string address, ca_file, jwt_file, out, text{kTokenPlaceholder};
};

Result<std::string> LogInOnce(const LoginOptions& options, const std::stop_token& stop) {
  const auto ca = ReadFile(options.ca_file, kMaxLoginInput);
  const auto jwt = ca ? ReadFile(options.jwt_file, kMaxLoginInput) : ca;
  const auto client = jwt ? http::MakeClient(options.address, {*ca}) : Fail(jwt.error());
  if (!client) return Fail(client.error());
  const auto response = (*client)->Send({"POST",
                                         "/v1/auth/kubernetes/login",
                                         {{"Content-Type", "application/json"}},
                                         CompactJson({{"role", "any"}, {"jwt", *jwt}}),
                                         std::chrono::seconds(10),
                                         kMaxLoginInput},
                                        stop);
  if (!response) return Fail(response.error());
  std::string token = TextOrEmpty(ValueAt(ParseJson(response->body).value_or(Json()), {"auth", "client_token"}));
  if (response->status == 200 && !token.empty()) return token;
  return Fail({response->status == 429 || response->status >= 500 ? ErrorKind::kTransient : ErrorKind::kDenied,
               fmt::format("the key service answered {}: {}", response->status, Printable(response->body, 1024))});
}

Status LogInAndWrite(const LoginOptions& options, Clock& clock, const std::stop_token& stop) {
  auto token = LogInOnce(options, stop);
  for (int attempt = 1; !token && token.error().kind == ErrorKind::kTransient && attempt < kLoginAttempts &&
                        clock.SleepFor(std::chrono::seconds(1), stop);
       ++attempt) {
    if (attempt == 1) fmt::print(stderr, "rempart-keys login: retrying: {}\n", token.error().message);
    token = LogInOnce(options, stop);
  }
  if (!token) return Fail(token.error());
  std::string text = options.text;
  for (std::size_t at = text.find(kTokenPlaceholder); at != std::string::npos;
       at = text.find(kTokenPlaceholder, at + token->size()))
    text.replace(at, kTokenPlaceholder.size(), *token);
  return ReplaceFile(options.out, text);  // readable by the application's container, which may run as another user
}

}  // namespace

int RunLogin(int argc, const char* const* argv) {
  LoginOptions options;
  CLI::App app("Logs in to the key service as this pod, and writes a session token that lasts as long as the pod.",
               "rempart-keys login");
  PrepareCommandLine(app);
  app.add_option("--out", options.out, "File to write, on a volume that only this pod has")->required();
  app.add_option("--template", options.text, "Write this text instead, with the session token in place of @TOKEN@")
      ->check(
          [](const std::string& text) { return text.contains(kTokenPlaceholder) ? "" : "it must contain @TOKEN@"; });
  app.add_option("--address", options.address, "URL of the key service")->envname("VAULT_ADDR")->required();
  app.add_option("--ca-file", options.ca_file, "Its CA certificate")->envname("VAULT_CACERT")->required();
  app.add_option("--token-file", options.jwt_file, "The pod's service account token")
      ->envname("REMPART_KEYS_TOKEN")
      ->required();
  if (const auto end = ParseCommandLine(app, argc, argv)) {
    std::fputs(end->text.c_str(), end->exit_code == 0 ? stdout : stderr);
    return end->exit_code;
  }
  RunProcess(log::Level::kError, log::Format::kConsole, [&](Clock& clock, Random&, const std::stop_token& stop) {
    const Status written = LogInAndWrite(options, clock, stop);
    if (!written) fmt::print(stderr, "rempart-keys login: {}\n", written.error().message);
    return written ? 0 : 1;
  });
}

}  // namespace rempart
