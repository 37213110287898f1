// An AdminApi over folders of its own, and an API server that knows a few tokens and permissions.
#pragma once

#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "operator/keys/admin/admin_api.h"
#include "operator/keys/admin/token_backup.h"
#include "operator/keys/ledger/ledger_folder.h"
#include "operator/keys/ledger/ledger_line.h"
#include "src/base/json_members.h"
#include "src/base/read_file.h"
#include "src/zstd/zstd.h"
#include "tests/support/temp_dir.h"

namespace rempart::keys::admin_test {

// A token is "AUDIENCE|NAMESPACE:ACCOUNT".
inline const std::string kAdmin = "rempart-keys-admin|rempart-system:rempart-keys-admin";
inline const std::string kTenant = "rempart-keys-admin|acme:default";

class FakeReviews : public kube::Api {
 public:
  // "NAMESPACE:ACCOUNT VERB SUBRESOURCE REGION"
  std::set<std::string> permissions{"rempart-system:rempart-keys-admin get backup france",
                                    "rempart-system:rempart-keys-admin create restore france",
                                    "rempart-system:rempart-keys-admin get ledger france"};
  std::optional<Error> error;

  Result<kube::Reply> Do(const Call& call, std::stop_token /*stop*/) override {
    if (error) return Fail(*error);
    const std::string prefix = "system:serviceaccount:";
    const Json spec = Json::parse(call.body).at("spec");
    Json status = Json::object();
    if (call.target == "/apis/authentication.k8s.io/v1/tokenreviews") {
      const std::string token = spec.at("token");
      if (const auto bar = token.find('|'); bar != token.npos) {
        const std::string who = token.substr(bar + 1);
        status = {{"authenticated", true},
                  {"audiences", Json::array({token.substr(0, bar)})},
                  {"user",
                   {{"username", who.contains(':') ? prefix + who : who},
                    {"groups", Json::array({"system:serviceaccounts"})},
                    {"extra", {{"authentication.kubernetes.io/credential-id", Json::array({"JTI=7"})}}}}}};
      }
    } else {
      EXPECT_EQ(call.target, "/apis/authorization.k8s.io/v1/subjectaccessreviews");
      EXPECT_EQ(spec.at("groups"), Json::array({"system:serviceaccounts"}));
      const Json& asked = spec.at("resourceAttributes");
      EXPECT_EQ(MemberText(asked, "resource") + "." + MemberText(asked, "group"), "sovereignregions.rempart.dev");
      status["allowed"] =
          permissions.contains(MemberText(spec, "user").substr(prefix.size()) + " " + MemberText(asked, "verb") + " " +
                               MemberText(asked, "subresource") + " " + MemberText(asked, "name"));
    }
    return kube::Reply{201, Json{{"status", status}}.dump()};
  }
  Status Stream(const std::string& /*target*/, std::chrono::milliseconds /*idle*/, const http::Client::Sink& /*sink*/,
                std::stop_token /*stop*/) override {
    return Fail(Error::Internal("nothing is watched"));
  }
};

// As SoftHSM writes it: the label's length, then the padded label.
inline std::string Description(std::string label = "rempart") {
  label.resize(32, ' ');
  return std::string("\0\0\0\x20", 4) + label + "wrapped master key";
}

inline std::string Content(const std::string& path) { return ReadFile(path, 1U << 30U).value_or("(unreadable)"); }

inline std::string Record(std::uint64_t number, WallTime time, const std::string& ns = "acme",
                          const std::string& key = "payments", const std::string& event = "use") {
  std::string line;
  BeginLine(line, number, FormatMicroTime(time), NoHash(), event);
  AddMembers(line,
             {.operation = "encrypt", .ns = ns, .key = key, .version = 1, .pod = "pod-" + std::to_string(number)});
  EndLine(line);
  return line;
}

struct Replica final : StoreAccess {
  Replica(kube::Api& reviews, Clock& clock, int ordinal = 0, bool embedded = true) {
    std::filesystem::create_directories(state);
    std::filesystem::create_directories(tokens);
    AdminDeps deps{reviews, clock, *this};
    deps.record = [this](LedgerEntry entry) -> Status {
      if (ledger_fails) return Fail(Error::Transient("the disk is full"));
      records.push_back(std::move(entry));
      return {};
    };
    deps.expected_keys = [this] { return expected; };
    deps.namespace_created = [this](const std::string&) { return namespace_created; };
    deps.replicas = [this] { return replicas; };
    deps.restart = [this] { ++restarts; };
    api = std::make_unique<AdminApi>(
        std::move(deps), AdminOptions{"france", "rempart-keys", state, "rempart", tokens, embedded, ordinal});
  }

  void WhileUnchanged(const std::function<void()>& read) override {
    if (before_reading) before_reading();
    read();
  }
  std::vector<StoreContent> Contents() override { return stores; }
  void Freeze(bool wanted) override { frozen = wanted; }
  Result<std::set<std::string>> Open(const TokenBackup& /*backup*/) override { return opened; }
  Status Endorse(const TokenBackup& /*backup*/, bool /*mutual*/) override { return {}; }
  Result<std::vector<TokenBackup>> ExportWrapped() override { return {}; }
  Status ImportWrapped(const TokenBackup& /*backup*/, std::set<std::string> /*labels*/) override { return {}; }

  void WriteToken(const std::string& folder, const TokenContent& files) const {
    for (const auto& [name, content] : files) dir.Write("tokens/" + folder + "/" + name, content);
  }
  void WriteSegment(std::uint64_t first, const std::string& text, const std::string& folder = "ledger") const {
    // Whatever this machine's date is, the file is not older than its records.
    const std::string file = dir.Write("state/" + folder + "/" + SegmentName(first), text);
    std::filesystem::last_write_time(file, std::filesystem::last_write_time(file) + std::chrono::years(20));
  }
  void CompressSegment(std::uint64_t first) const {
    const std::string name = "state/ledger/" + SegmentName(first);
    std::filesystem::last_write_time(dir.Write(name + ".zst", zstd::Compress(Content(dir / name)).value()),
                                     std::filesystem::last_write_time(dir / name));
    dir.Remove(name);
  }
  http::ServiceReply Post(const std::string& route, const std::string& token, const Json& parameters = Json::object(),
                          const std::string& payload = "") const {
    return api->Answer(
        {"POST", "/v1/rempart/" + route, {}, token + "\n" + parameters.dump() + "\n" + payload, "10.0.0.1"}, {});
  }

  kube::test::TempDir dir;
  const std::string state = dir / "state", tokens = dir / "tokens";
  std::vector<LedgerEntry> records;
  bool ledger_fails = false;
  std::vector<StoreContent> stores{StoreContent()};
  bool frozen = false;
  ExpectedKeys expected;
  Result<std::set<std::string>> opened;  // of any backup
  std::optional<WallTime> namespace_created = WallTime();
  std::vector<int> replicas;
  std::function<void()> before_reading;
  int restarts = 0;
  std::unique_ptr<AdminApi> api;
};

}  // namespace rempart::keys::admin_test
