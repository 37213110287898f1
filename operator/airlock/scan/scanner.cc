#include "operator/airlock/scan/scanner.h"

#include <fmt/format.h>

#include <map>
#include <utility>
#include <vector>

#include "src/base/json_members.h"
#include "src/base/read_file.h"
#include "src/kube/decode.h"

namespace rempart::scan {
namespace {

constexpr std::size_t kMaxReportBytes = 95 * 1024 * 1024;  // in base64, it must fit evidence::kMaxDocumentBytes
constexpr std::size_t kMaxDatabaseStatus = 1024 * 1024;

// The settings are variables and not flags, because an older version ignores a variable that it does not know.
kube::ExecPlugin CommandOf(const Scanner& scanner, std::vector<std::string> arguments) {
  kube::ExecPlugin command{.command = scanner.program, .args = std::move(arguments)};
  if (scanner.tool == Tool::kGrype) {
    command.env = {{"GRYPE_DB_CACHE_DIR", scanner.database},
                   {"GRYPE_DB_AUTO_UPDATE", "false"},
                   {"GRYPE_CHECK_FOR_APP_UPDATE", "false"},
                   {"GRYPE_EXTERNAL_SOURCES_ENABLE", "false"}};
    return command;
  }
  command.env = {{"TRIVY_CACHE_DIR", scanner.database}, {"TRIVY_CACHE_BACKEND", "memory"}};
  for (const char* name : {"SKIP_DB_UPDATE", "SKIP_JAVA_DB_UPDATE", "SKIP_CHECK_UPDATE", "SKIP_VEX_REPO_UPDATE",
                           "OFFLINE_SCAN", "SKIP_VERSION_CHECK", "DISABLE_TELEMETRY"})
    command.env.emplace_back(std::string("TRIVY_") + name, "true");
  return command;
}

// Counts the packages in Grype's CycloneDX output by type. Its JSON report lists only those with a finding.
Result<Json> CountPackages(const std::string& file) {
  const auto text = ReadFile(file, kMaxReportBytes);
  kube::Document parser(kMaxReportBytes);
  const auto sbom = text ? parser.Parse(*text) : Fail(text.error());
  if (!sbom) return Fail(sbom.error());
  std::map<std::string, int> counts;
  (*sbom)["components"].ForEachElement([&](kube::View component) {
    // Not by its package URL: a package of an unknown system has none.
    component["properties"].ForEachElement([&](kube::View property) {
      if (property["name"].Str() == "syft:package:type") ++counts[std::string(property["value"].Str())];
    });
  });
  return Json(counts);
}

}  // namespace

Result<WallTime> Scanner::DatabaseTime() const {
  const bool is_trivy = tool == Tool::kTrivy;
  const auto text = is_trivy ? ReadFile(database + "/db/metadata.json", kMaxDatabaseStatus)
                             : run(CommandOf(*this, {"db", "status", "-o", "json"}));
  const auto status = text ? ParseJson(*text) : Fail(text.error());
  auto time = status ? ParseTime(MemberText(*status, is_trivy ? "UpdatedAt" : "built")) : Fail(status.error());
  if (time) return time;
  return Fail(std::move(time).error().While(fmt::format("{} has no usable database in {}", format(), database)));
}

Result<std::string> Scanner::Scan(const std::string& work, Clock& clock) const {
  const std::string image = work + "/image", output = work + "/report.json", sbom = work + "/sbom.json";
  const auto built = DatabaseTime();
  if (!built) return Fail(built.error());
  Json metadata = {{"scanStartedOn", FormatTime(clock.Now())}};
  const auto ran =
      run(tool == Tool::kTrivy
              ? CommandOf(*this, {"image", "--quiet", "--timeout", "24h", "--scanners", "vuln", "--list-all-pkgs",
                                  "--format", "json", "--output", output, "--input", image})
              : CommandOf(*this, {"-o", "json=" + output, "-o", "cyclonedx-json=" + sbom, "oci-dir:" + image}));
  const auto report = ran ? ReadFile(output, kMaxReportBytes) : Fail(ran.error());
  if (!report) return Fail(report.error());
  metadata["scanFinishedOn"] = FormatTime(clock.Now());
  if (tool == Tool::kGrype) {
    auto packages = CountPackages(sbom);
    if (!packages) return Fail(std::move(packages).error());
    metadata["packages"] = *std::move(packages);
  }
  return fmt::format(
      R"({{"metadata":{},"scanner":{{"uri":"{}","db":{{"lastUpdate":"{}"}},"result":{}}}}})", CompactJson(metadata),
      tool == Tool::kTrivy ? "pkg:github/aquasecurity/trivy" : "pkg:github/anchore/grype", FormatTime(*built), *report);
}

}  // namespace rempart::scan
