// SPDX 2.2 and 2.3, and CycloneDX 1.4 and later, in JSON.
#include <algorithm>
#include <utility>

#include "operator/airlock/evidence/predicates.h"
#include "operator/airlock/evidence/purl.h"

namespace rempart::evidence {
namespace {

void AddPackage(kube::View name, kube::View version, std::string_view url, Content& content) {
  Package package{NameAt(name), NameAt(version), Printable(ParsePurl(url).value_or(Purl()).type, 32)};
  // The image itself is listed too, and is none of its packages.
  if (!package.name.empty() && package.type != "oci" && content.packages.size() <= kMaxEntries)
    content.packages.push_back(std::move(package));
}

// NOLINTNEXTLINE(misc-no-recursion): the JSON parser bounds the depth
void AddComponents(kube::View components, Content& content) {
  components.ForEachElement([&](kube::View component) {
    // SPDX documents list neither as a package.
    if (const auto type = component["type"].Str(); type != "file" && type != "operating-system")
      AddPackage(component["name"], component["version"], component["purl"].Str(), content);
    AddComponents(component["components"], content);
  });
}

Status FinishSbom(Content& content) {
  if (content.packages.empty()) return Fail(Error::Invalid("it lists no package"));
  if (content.packages.size() > kMaxEntries) return {};  // which the caller refuses
  std::ranges::sort(content.packages);
  content.packages.erase(std::ranges::unique(content.packages).begin(), content.packages.end());
  return {};
}

}  // namespace

Status ParseSpdx(kube::View predicate, Statement& statement, Content& content) {
  if (predicate.AsString()) return Fail(Error::Invalid("it is SPDX as text: attest the JSON with --type spdxjson"));
  statement.format = NameAt(predicate["spdxVersion"]);
  if (!statement.format.starts_with("SPDX-2.")) return Fail(Error::Invalid("its spdxVersion is not SPDX-2.x"));
  // BuildKit names the image's SBOM "sbom", and those of build stages and of the context "sbom-STAGE".
  statement.of_build_stage = predicate["name"].Str().starts_with("sbom-");
  predicate["packages"].ForEachElement([&](kube::View package) {
    std::string_view url;
    package["externalRefs"].ForEachElement([&](kube::View reference) {
      if (reference["referenceType"].Str() == "purl") url = reference["referenceLocator"].Str();
    });
    if (package["primaryPackagePurpose"].Str() != "CONTAINER" &&
        !package["SPDXID"].Str().starts_with("SPDXRef-DocumentRoot-"))
      AddPackage(package["name"], package["versionInfo"], url, content);
  });
  return FinishSbom(content);
}

Status ParseCycloneDx(kube::View predicate, Statement& statement, Content& content) {
  if (predicate["bomFormat"].Str() != "CycloneDX") return Fail(Error::Invalid("its bomFormat is not CycloneDX"));
  statement.format = "CycloneDX " + NameAt(predicate["specVersion"]);
  AddComponents(predicate["components"], content);
  return FinishSbom(content);
}

}  // namespace rempart::evidence
