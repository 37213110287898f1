#include "operator/keys/vault/vault_tokens.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>

#include "operator/keys/vault/vault_parameters.h"
#include "operator/keys/vault/vault_reply.h"
#include "src/crypto/secret.h"

namespace rempart::keys {
namespace {

using std::chrono::seconds;
using Verb = VaultRoute::Verb;

void WriteWho(std::string& out, const Session& session) {
  VaultObject who(out);
  who.Text("role", session.role);
  who.Text("service_account_name", session.service_account);
  who.Text("service_account_namespace", session.ns);
  who.Text("service_account_uid", session.service_account_uid);
  who.Text("service_account_secret_name", "");
}

// A token that was read from a file often ends with a newline.
std::string_view WithoutSpace(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n";
  const std::size_t first = text.find_first_not_of(kSpace);
  return first == text.npos ? std::string_view() : text.substr(first, text.find_last_not_of(kSpace) + 1 - first);
}

// "increment": seconds, or a duration as Go has it.
Result<Duration> ReadIncrement(const VaultFields& fields) {
  if (const auto count = fields.Number("increment")) return seconds(std::clamp<std::int64_t>(*count, 0, 366 * 86'400));
  const auto text = fields.Text("increment");
  auto duration = text ? ParseDuration(*text) : Fail(text.error());
  if (duration) return duration;
  return Fail(Error::Invalid("increment must be a number of seconds, or a duration like 10m"));
}

}  // namespace

std::int64_t VaultTokens::SecondsLeft(const Session& session) const {
  return std::max<std::int64_t>(
      0, std::chrono::floor<seconds>(std::min(session.expires - clock_.Now(), kSessionLease)).count());
}

http::ServiceReply VaultTokens::Answer(const VaultRoute& route, const VaultBody& body, const Caller& caller,
                                       std::stop_token stop) const {
  const std::size_t parts = route.parts.size();
  const std::string_view last = parts == 0 ? std::string_view() : route.parts.back();
  if (route.Part(0) == "token") {
    const bool reads = last == "lookup-self" || last == "lookup";
    const bool writes = last == "renew-self" || last == "renew" || last == "revoke-self" || last == "revoke";
    if (parts != 2 || (!reads && !writes))
      return VaultFailure(400, "tokens are issued only by a login with a service account token");
    if (route.verb != Verb::kWrite && (route.verb != Verb::kRead || !reads))
      return VaultFailure(405, "unsupported operation: wrong method for this path");
    const bool renews = last.starts_with("renew");
    if (const Status taken = CheckVaultParameters(renews ? VaultCall::kRenew : VaultCall::kToken, route, body); !taken)
      return VaultFailure(taken.error());
    const auto token = body.fields.Text("token");
    if (!token) return VaultFailure(token.error());
    if (last.ends_with("-self") && !token->empty() && *token != caller.token)
      return VaultFailure(
          400,
          "token differs from the token that authenticates the request: for another token, use the path without -self");
    Caller whose = caller;
    if (!token->empty()) whose.token = *token;  // whoever has a token may look it up, renew and revoke it
    http::ServiceReply reply;
    if (reads) {
      reply = LookUp(whose);
    } else if (renews) {
      reply = Renew(body.fields, whose);
    } else {
      const Status revoked = operations_.Revoke(whose);
      reply = revoked ? VaultNothing() : VaultFailure(revoked.error());
    }
    crypto::WipeBytes(whose.token);
    return reply;
  }
  if (parts >= 2 && last == "login") {
    if (route.verb != Verb::kWrite) return VaultFailure(405, "unsupported operation: log in with POST or PUT");
    return Login(route, body, caller, std::move(stop));
  }
  return VaultFailure(400, "auth roles are not configured here: grant access in the TenantKey's spec.allow");
}

http::ServiceReply VaultTokens::Login(const VaultRoute& route, const VaultBody& body, const Caller& caller,
                                      std::stop_token stop) const {
  const auto jwt = body.fields.Text("jwt");
  const auto role = body.fields.Text("role");
  if (!jwt) return VaultFailure(jwt.error());
  if (!role) return VaultFailure(role.error());
  if (WithoutSpace(*jwt).empty()) return VaultFailure(400, "missing jwt: send the pod's service account token");
  if (const Status taken = CheckVaultParameters(VaultCall::kLogin, route, body); !taken)
    return VaultFailure(taken.error());
  std::string token(WithoutSpace(*jwt));
  Caller nobody = caller;  // ignore an old token that a CLI sends along
  crypto::WipeBytes(nobody.token);
  nobody.token.clear();
  const auto session = operations_.Login(token, std::string(*role), nobody, std::move(stop));
  crypto::WipeBytes(token);
  return LoggedIn(session, caller);
}

http::ServiceReply VaultTokens::Renew(const VaultFields& fields, const Caller& caller) const {
  const auto wish = ReadIncrement(fields);
  return wish ? LoggedIn(operations_.Renew(caller, *wish), caller) : VaultFailure(wish.error());
}

http::ServiceReply VaultTokens::LoggedIn(const Result<Session>& session, const Caller& caller) const {
  if (!session) return VaultFailure(session.error());
  return VaultLogin(caller.request, [&](VaultObject& auth) {
    auth.Text("client_token", session->token);
    auth.Text("accessor", session->accessor);
    auth.Member("policies").append(R"(["default"])");
    auth.Member("token_policies").append(R"(["default"])");
    WriteWho(auth.Member("metadata"), *session);
    auth.Number("lease_duration", SecondsLeft(*session));
    auth.Flag("renewable", true);
    auth.Text("entity_id", session->service_account_uid);
    auth.Text("token_type", "service");
    auth.Flag("orphan", true);
    auth.Null("mfa_requirement");
    auth.Number("num_uses", 0);
  });
}

http::ServiceReply VaultTokens::LookUp(const Caller& caller) const {
  const auto session = operations_.LookUp(caller);
  if (!session) return VaultFailure(session.error());
  const auto created = std::chrono::floor<seconds>(session->created);
  return VaultAnswer(
      caller.request,
      [&](VaultObject& data) {
        data.Text("accessor", session->accessor);
        data.Number("creation_time", created.time_since_epoch().count());
        data.Number("creation_ttl",
                    std::chrono::round<seconds>(std::min(session->expires - session->created, kSessionLease)).count());
        data.Text("display_name", "kubernetes-" + session->ns + "-" + session->service_account);
        data.Text("entity_id", session->service_account_uid);
        data.Text("expire_time", FormatTime(std::min(session->expires, clock_.Now() + kSessionLease)));
        data.Number("explicit_max_ttl", 0);
        data.Text("id", session->token);
        data.Text("issue_time", FormatTime(session->created));
        WriteWho(data.Member("meta"), *session);
        data.Number("num_uses", 0);
        data.Flag("orphan", true);
        data.Text("path", "auth/kubernetes/login");
        data.Member("policies").append(R"(["default"])");
        data.Flag("renewable", true);
        data.Number("ttl", SecondsLeft(*session));
        data.Text("type", "service");
      },
      200, 1024);
}

}  // namespace rempart::keys
