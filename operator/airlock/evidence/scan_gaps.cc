#include "operator/airlock/evidence/scan_gaps.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "operator/airlock/evidence/predicates.h"

namespace rempart::evidence {
namespace {

// Trivy 0.70 has advisories for these (pkg/detector/ospkg). For others, such as Fedora, it lists the packages and no
// vulnerability, and warns only in its log.
constexpr std::array<std::string_view, 20> kTrivySystems{
    "alma",   "alpine", "amazon",  "azurelinux",          "cbl-mariner", "centos", "chainguard",
    "debian", "echo",   "minimos", "opensuse-leap",       "oracle",      "photon", "redhat",
    "rocky",  "slem",   "sles",    "opensuse-tumbleweed", "ubuntu",      "wolfi"};

// The provider in Grype's database for each system whose name differs from it.
constexpr std::array<std::pair<std::string_view, std::string_view>, 11> kGrypeProviders{{{"redhat", "rhel"},
                                                                                         {"centos", "rhel"},
                                                                                         {"rockylinux", "rhel"},
                                                                                         {"almalinux", "rhel"},
                                                                                         {"scientific", "rhel"},
                                                                                         {"amazonlinux", "amazon"},
                                                                                         {"oraclelinux", "oracle"},
                                                                                         {"azurelinux", "mariner"},
                                                                                         {"archlinux", "arch"},
                                                                                         {"raspbian", "debian"},
                                                                                         {"postmarketos", "alpine"}}};

bool IsSystemPackageType(std::string_view type) {
  return type == "deb" || type == "rpm" || type == "apk" || type == "alpm" || type == "portage";
}

bool GrypeHasAdvisories(kube::View report, std::string_view system) {
  const auto* const renamed = std::ranges::find(kGrypeProviders, system, [](const auto& one) { return one.first; });
  const std::string_view provider = renamed == kGrypeProviders.end() ? system : renamed->second;
  // Databases before schema 6 do not list their providers.
  const kube::View providers = report["descriptor"]["db"]["providers"];
  return !providers.IsObject() || providers[provider].exists();
}

}  // namespace

void FindTrivyGaps(kube::View report, Statement& statement) {
  const kube::View os = report["Metadata"]["OS"];
  const std::string family = NameAt(os["Family"]), system = family + " " + NameAt(os["Name"]);
  bool system_packages = false, system_findings = false, other_packages = false;
  report["Results"].ForEachElement([&](kube::View result) {
    if (result["Class"].Str() != "os-pkgs") {
      other_packages = other_packages || result["Class"].Str() == "lang-pkgs" || result["Vulnerabilities"].Size() > 0;
      return;
    }
    system_findings = system_findings || result["Vulnerabilities"].Size() > 0;
    system_packages = system_packages || system_findings || result["Packages"].Size() > 0;
  });
  std::vector<Finding>& gaps = statement.gaps;
  // The scan of an SBOM repeats the image ID that the SBOM claims.
  if (const std::string type = NameAt(report["ArtifactType"]); !type.empty() && type != "container_image")
    gaps.push_back(Gap(kUnidentifiedImageGap, "Trivy did not scan an image, but an artifact of type " + type));
  if (os["EOSL"].Bool()) gaps.push_back(Gap(kEndOfLifeGap, system + " no longer receives security advisories"));
  // Trivy says "none" if it finds system packages, and cannot tell the system.
  if (family == "none") {
    gaps.push_back(Gap(kUnknownSystemGap, "Trivy found OS packages, but did not recognize the operating system"));
  } else if (!family.empty() && !system_findings && std::ranges::count(kTrivySystems, family) == 0) {
    gaps.push_back(Gap(kUnknownSystemGap, "Trivy has no advisories for " + system));
  } else if (!family.empty() && !system_packages) {
    gaps.push_back(Gap(kNoPackagesGap,
                       "the report lists no package of " + system + "; older versions of Trivy need --list-all-pkgs"));
  } else if (!system_packages && !other_packages) {
    gaps.push_back(Gap(kNoPackagesGap, "Trivy found no package in the image"));
  }
}

void FindGrypeGaps(kube::View report, kube::View packages, Statement& statement) {
  // BusyBox has no package manager. Grype evaluates it as a program.
  const std::string name = report["distro"]["name"].Str() == "busybox" ? "" : NameAt(report["distro"]["name"]);
  const std::string system = name + " " + NameAt(report["distro"]["version"]);
  bool end_of_life = false, system_packages = false, any_packages = false, system_findings = false;
  report["alertsByPackage"].ForEachElement([&](kube::View package) {
    package["alerts"].ForEachElement(
        [&](kube::View alert) { end_of_life = end_of_life || alert["type"].Str() == "distro-eol"; });
  });
  report["matches"].ForEachElement([&](kube::View match) {
    any_packages = true;
    system_packages = system_packages || IsSystemPackageType(match["artifact"]["type"].Str());
    system_findings = system_findings || match["vulnerability"]["namespace"].Str().contains(":distro:");
  });
  packages.ForEachMember([&](std::string_view type, kube::View count) {
    any_packages = any_packages || count.Int() > 0;
    system_packages = system_packages || (count.Int() > 0 && IsSystemPackageType(type));
  });
  const bool saw_packages = name.empty() ? any_packages : system_packages || end_of_life;
  std::vector<Finding>& gaps = statement.gaps;
  if (end_of_life) gaps.push_back(Gap(kEndOfLifeGap, system + " no longer receives security advisories"));
  if (name.empty() && system_packages) {
    gaps.push_back(Gap(kUnknownSystemGap, "Grype found OS packages, but did not recognize the operating system"));
  } else if (!name.empty() && !system_findings && !GrypeHasAdvisories(report, name)) {
    gaps.push_back(Gap(kUnknownSystemGap, "Grype's database has no advisories for " + system));
  } else if (!saw_packages && packages.IsObject()) {
    gaps.push_back(Gap(kNoPackagesGap, "Grype found no package " + (name.empty() ? "in the image" : "of " + system)));
  } else if (!saw_packages) {
    gaps.push_back(Gap(kNoPackagesGap, "Grype's report does not show that it saw a package: add metadata.packages"));
  }
}

}  // namespace rempart::evidence
