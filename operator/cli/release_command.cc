#include "operator/cli/release_command.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "operator/airlock/approval.h"
#include "operator/airlock/version.h"
#include "operator/api/names.h"
#include "operator/cli/command_result.h"
#include "operator/cli/signing_key.h"
#include "src/base/printable.h"
#include "src/base/read_file.h"
#include "src/kube/decode.h"
#include "src/manifest/manifests.h"

namespace rempart::cli {
namespace {

constexpr std::size_t kMaxReleaseFile = 16 * 1024 * 1024;
constexpr std::size_t kMaxShown = 200;
constexpr Duration kLongest = std::chrono::hours(24) * 366;

// The text at this pointer, on one line; "" where there is none.
std::string TextAtPointer(const Json& object, const char* pointer) {
  const Json::json_pointer at(pointer);
  if (!object.contains(at)) return {};
  const Json& value = object.at(at);
  if (value.is_string()) return Printable(value.get<std::string>(), kMaxShown);
  return value.is_number_integer() ? std::to_string(value.get<std::int64_t>()) : "";
}

const Json& List(const Json& object, const char* pointer) {
  static const Json kNone = Json::array();
  const Json::json_pointer at(pointer);
  return object.contains(at) && object.at(at).is_array() ? object.at(at) : kNone;
}

std::string WavesOf(const Json& release) {
  std::string text;
  for (const Json& wave : List(release, "/status/waves")) {
    text +=
        fmt::format("{}{} {}", text.empty() ? "" : ", ", TextAtPointer(wave, "/name"), TextAtPointer(wave, "/state"));
    if (TextAtPointer(wave, "/state") == "Updating")
      text += fmt::format(" {}/{}", TextAtPointer(wave, "/updated"), TextAtPointer(wave, "/total"));
  }
  return text;
}

CommandResult ListReleases(const ReleaseArguments& arguments, const ReleaseWorld& world) {
  auto releases = world.list();
  if (!releases) return Unusable(releases.error().message);
  std::ranges::sort(*releases, [](const Json& a, const Json& b) {
    const std::string left = TextAtPointer(a, "/spec/channel"), right = TextAtPointer(b, "/spec/channel");
    return left != right
               ? left < right
               : airlock::CompareVersions(TextAtPointer(a, "/spec/version"), TextAtPointer(b, "/spec/version")) > 0;
  });
  if (arguments.format == "json") return {Json(*releases).dump(2) + "\n", "", 0};
  if (releases->empty()) return {"", "the cluster has no Release\n", 0};
  std::vector<std::array<std::string, 5>> rows = {{"NAME", "CHANNEL", "VERSION", "STATE", "WAVES"}};
  for (const Json& one : *releases)
    rows.push_back({TextAtPointer(one, "/metadata/name"), TextAtPointer(one, "/spec/channel"),
                    TextAtPointer(one, "/spec/version"), TextAtPointer(one, "/status/state"), WavesOf(one)});
  std::array<std::size_t, 5> widths{};
  for (const auto& row : rows)
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  std::string table;
  for (const auto& row : rows) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i) line += fmt::format("{:<{}}   ", row[i], widths[i]);
    table += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
  }
  return {table, "", 0};
}

// "    gate errors: 0.2, wanted below 0.01: No, 2 in a row (asked 2026-01-01T00:00:00Z)"
std::string DescribeGate(const Json& gate) {
  const std::string value = TextAtPointer(gate, "/value"), failures = TextAtPointer(gate, "/failures"),
                    why = TextAtPointer(gate, "/message");
  return fmt::format("    gate {}: {}, wanted {}: {}{}{} (asked {})\n", TextAtPointer(gate, "/name"),
                     value.empty() ? "no value" : value, TextAtPointer(gate, "/wanted"), TextAtPointer(gate, "/answer"),
                     failures.empty() ? "" : fmt::format(", {} in a row", failures), why.empty() ? "" : ", " + why,
                     TextAtPointer(gate, "/asked"));
}

CommandResult Describe(const ReleaseArguments& arguments, const ReleaseWorld& world) {
  const auto found = world.get(arguments.name);
  if (!found) return Unusable(found.error().message);
  const Json& release = *found;
  std::string text = fmt::format("{}: version {} of channel {}, through airlock {}\n",
                                 TextAtPointer(release, "/metadata/name"), TextAtPointer(release, "/spec/version"),
                                 TextAtPointer(release, "/spec/channel"), TextAtPointer(release, "/spec/airlock"));
  text += fmt::format("State:     {}\n", TextAtPointer(release, "/status/state"));
  if (const std::string why = TextAtPointer(release, "/status/message"); !why.empty())
    text += "           " + why + "\n";
  for (const Json& condition : List(release, "/status/conditions")) {
    const std::string type = TextAtPointer(condition, "/type");
    if (type != "Verified" && type != "Approved" && type != "Released") continue;
    text += fmt::format("{:<10} {}: {}\n", type + ":", TextAtPointer(condition, "/status"),
                        TextAtPointer(condition, "/message"));
  }
  text += "Images:\n";
  for (const Json& image : List(release, "/spec/images"))
    text += fmt::format("  {}  {}\n", TextAtPointer(image, "/name"), TextAtPointer(image, "/ref"));
  if (!List(release, "/status/waves").empty()) text += "Waves:\n";
  for (const Json& wave : List(release, "/status/waves")) {
    text += fmt::format("  {}  {}, {} of {} workloads are ready with it", TextAtPointer(wave, "/name"),
                        TextAtPointer(wave, "/state"), TextAtPointer(wave, "/updated"), TextAtPointer(wave, "/total"));
    if (const std::string until = TextAtPointer(wave, "/soakUntil"); !until.empty()) text += ", soaks until " + until;
    text += "\n";
    for (const Json& gate : List(wave, "/gates")) text += DescribeGate(gate);
  }
  for (const Json& notice : List(release, "/status/notices")) {
    text += fmt::format("Told:      {} of {}: {}", TextAtPointer(notice, "/to"), TextAtPointer(notice, "/event"),
                        TextAtPointer(notice, "/state"));
    if (const std::string why = TextAtPointer(notice, "/message"); !why.empty()) text += ", " + why;
    text += "\n";
  }
  return {text, "", 0};
}

CommandResult Approve(const ReleaseArguments& arguments, const ReleaseWorld& world) {
  if (!arguments.from.empty() && !arguments.dry_run)
    return Unusable("--from: nothing can be applied without the cluster: add --dry-run, and apply what is printed");
  const auto valid = ParseDuration(arguments.valid);
  if (!valid || *valid < std::chrono::seconds(1) || *valid > kLongest)
    return Unusable("--valid: give a time of one second to a year, like 720h");
  const auto key = SigningKey(arguments.key, arguments.passphrase_file, world.passphrase);
  if (!key) return Failed(key.error());
  auto subject = [&]() -> Result<ReleaseSubject> {
    if (arguments.from.empty()) return world.subject(arguments.name);
    auto content = ReadFile(arguments.from, kMaxReleaseFile);
    if (!content) return Fail(std::move(content).error());
    return ReadReleaseSubject(*std::move(content), arguments.from, arguments.name);
  }();
  if (!subject) return Failed(subject.error());
  const auto& [release, airlock, cluster] = *subject;
  for (const std::string& invalid : {release.invalid, airlock.invalid})
    if (!invalid.empty()) return Failed(Error::Invalid(invalid));
  const auto approver = std::ranges::find_if(
      airlock.approvers, [&](const api::Approver& one) { return one.key.SameKey(key->public_key()); });
  if (approver == airlock.approvers.end())
    return Failed(Error::Denied(
        fmt::format("--key {}: is the key of no approver of airlock {}", arguments.key, airlock.meta.key.name)));

  const WallTime until = std::chrono::floor<std::chrono::seconds>(world.now + *valid);
  const auto envelope = crypto::SignDsse(std::string(airlock::kApprovalPayloadType),
                                         airlock::ApprovalStatement(release, airlock, cluster, until), *key);
  if (!envelope) return Failed(envelope.error());
  // Whoever approves a second time, for another attempt or a longer time, makes another object.
  const std::string name =
      fmt::format("{}.{}.{:x}", release.meta.key.name.substr(0, 180), approver->name.substr(0, 40),
                  std::chrono::duration_cast<std::chrono::seconds>(until.time_since_epoch()).count());
  std::string lower = name;
  std::ranges::transform(lower, lower.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c == '_' ? '-' : c;
  });
  const Json manifest = {{"apiVersion", api::kReleaseApprovals.ApiVersion()},
                         {"kind", api::kReleaseApprovals.kind},
                         {"metadata", {{"name", lower}}},
                         {"spec", {{"release", release.meta.key.name}, {"envelope", crypto::EncodeDsse(*envelope)}}}};
  std::string said = fmt::format("{} approves {} (version {} of channel {}) until {}:\n", approver->name,
                                 release.meta.key.name, release.version, release.channel, FormatTime(until));
  for (const api::ReleaseImage& image : release.images) said += fmt::format("  {}  {}\n", image.name, image.ref());
  if (arguments.dry_run) return {manifest.dump(2) + "\n", said, 0};
  if (auto created = world.create(manifest); !created) return Failed(created.error());
  return {"", said + fmt::format("releaseapproval.rempart.dev/{} created\n", lower), 0};
}

// These fields have no default, and no manifest in Git has them: what keeps a cluster like Git leaves them alone.
CommandResult Change(const ReleaseArguments& arguments, const ReleaseWorld& world) {
  Json spec;
  std::string said = arguments.name;
  if (arguments.action == "pause") {
    spec = {{"paused", true}};
    said += " is paused: no further workload gets it\n";
  } else if (arguments.action == "abort") {
    spec = {{"aborted", true}};
    said += " is aborted: workloads go back to the release before, if there is one\n";
  } else {
    const auto release = world.get(arguments.name);
    if (!release) return Failed(release.error());
    const std::string state = TextAtPointer(*release, "/status/state");
    spec = {{"paused", nullptr}, {"aborted", nullptr}};
    const bool anew = state == "WentBack" || state == "Aborted" || state == "Stopped" || state == "GoingBack" ||
                      state == "Superseded";
    if (anew) {
      const Json::json_pointer attempt("/status/attempt");
      const int before =
          release->contains(attempt) && release->at(attempt).is_number_integer() ? release->at(attempt).get<int>() : 1;
      spec["attempt"] = before + 1;
      said += fmt::format(" is taken in again, as attempt {}, which needs approvals of its own\n", before + 1);
    } else {
      said += " goes on\n";
    }
  }
  if (auto patched = world.patch(arguments.name, {{"spec", spec}}); !patched) return Failed(patched.error());
  return {said, "", 0};
}

template <class T>
Status Take(const Json& object, Result<T> (*decode)(kube::View), std::optional<T>& into) {
  const auto view = kube::ParseOnThread(object.dump(-1, ' ', false, Json::error_handler_t::replace));
  auto decoded = view ? decode(*view) : Fail(Error(view.error()));
  if (!decoded) return Fail(std::move(decoded).error());
  into = *std::move(decoded);
  return {};
}

}  // namespace

CLI::App* AddReleaseCommand(CLI::App& app, ReleaseArguments& arguments) {
  auto* release = app.add_subcommand("release", "Releases of suppliers: what runs, what waits, and who approves");
  release->require_subcommand(1);
  const auto add = [&](const char* action, const char* description) {
    auto* command = release->add_subcommand(action, description);
    command->callback([&arguments, action] { arguments.action = action; });
    return command;
  };
  auto* list = add("list", "All releases, by channel, the newest first");
  list->add_option("-o,--output", arguments.format, "table or json")
      ->capture_default_str()
      ->check(CLI::IsMember({"table", "json"}));
  auto* approve = add("approve", "Signs that a release may run in this cluster");
  approve->footer(
      "  kubectl rempart release approve web-2.4.1 --key security-office.pem\n"
      "\n"
      "Where the key is on a machine that reaches no cluster, bring the objects there in a file, and what is printed "
      "back:\n"
      "  kubectl get releases.rempart.dev/web-2.4.1 airlock/vendor namespace/kube-system -o yaml > release.yaml\n"
      "  kubectl rempart release approve web-2.4.1 --key security-office.pem --from release.yaml --dry-run > "
      "approval.json");
  approve->add_option("--key", arguments.key, "File with the approver's private key")->required();
  approve->add_option("--passphrase-file", arguments.passphrase_file,
                      "File whose first line is the key's passphrase; else it is asked for where there is one");
  approve->add_option("--valid", arguments.valid, "How long the approval holds from now on")->capture_default_str();
  approve->add_option("--from", arguments.from, "File with the objects, in the place of the cluster");
  approve->add_flag("--dry-run", arguments.dry_run, "Write nothing to the cluster; print what would be applied");
  for (auto* command : {add("describe", "One release: what it waits for, wave by wave"), approve,
                        add("pause", "No further workload gets the release"),
                        add("resume", "It goes on; one that went back or was aborted is taken in again"),
                        add("abort", "Workloads go back to the release before, if there is one")})
    command->add_option("NAME", arguments.name, "The Release")->required();
  return release;
}

Result<ReleaseSubject> ReadReleaseSubject(std::string content, const std::string& file, const std::string& name) {
  manifest::NormalizeText(content);
  std::optional<api::Release> release;
  std::vector<api::Airlock> airlocks;
  std::string cluster;
  for (const manifest::DocumentText& document : manifest::SplitDocuments(content)) {
    manifest::Manifests manifests = manifest::ReadDocument(document);
    if (!manifests.problems.empty()) {
      const auto& problem = manifests.problems.front();
      return Fail(Error::Invalid(fmt::format("{}:{}: {}", file, problem.line, problem.message)));
    }
    for (const manifest::Manifest& manifest : manifests.objects) {
      const Json& object = manifest.object;
      const std::string kind = TextAtPointer(object, "/kind"), own = TextAtPointer(object, "/metadata/name");
      Status taken;
      if (kind == api::kReleases.kind && own == name) taken = Take(object, api::DecodeRelease, release);
      if (kind == api::kAirlocks.kind) {
        std::optional<api::Airlock> airlock;
        taken = Take(object, api::DecodeAirlock, airlock);
        if (airlock) airlocks.push_back(*std::move(airlock));
      }
      if (kind == api::kNamespaces.kind && own == "kube-system") cluster = TextAtPointer(object, "/metadata/uid");
      if (!taken) return Fail(std::move(taken).error().While(fmt::format("{}:{}", file, manifest.LineOf(""))));
    }
  }
  const auto missing = [&](const std::string& what) {
    return Fail(
        Error::Invalid(fmt::format("{}: {} is not in it: kubectl get releases.rempart.dev/{} airlock/AIRLOCK "
                                   "namespace/kube-system -o yaml gives all three",
                                   file, what, name)));
  };
  if (!release) return missing("Release " + name);
  const auto airlock =
      std::ranges::find_if(airlocks, [&](const api::Airlock& one) { return one.meta.key.name == release->airlock; });
  if (airlock == airlocks.end()) return missing("Airlock " + release->airlock);
  if (cluster.empty()) return missing("Namespace kube-system");
  return ReleaseSubject{*std::move(release), std::move(*airlock), std::move(cluster)};
}

CommandResult RunRelease(const ReleaseArguments& arguments, const ReleaseWorld& world) {
  if (arguments.action == "list") return ListReleases(arguments, world);
  if (arguments.action == "describe") return Describe(arguments, world);
  if (arguments.action == "approve") return Approve(arguments, world);
  return Change(arguments, world);
}

}  // namespace rempart::cli
