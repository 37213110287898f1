#include "operator/airlock/evidence/vex_match.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/airlock/evidence/purl.h"
#include "src/oci/docker_hub.h"

namespace rempart::evidence {
namespace {

using MatchLevel = VexMatch::Level;

VexMatch Certain() { return {MatchLevel::kCertain}; }
VexMatch Weaker(const VexMatch& a, const VexMatch& b) { return b.level < a.level ? b : a; }
VexMatch Stronger(const VexMatch& a, const VexMatch& b) { return b.level > a.level ? b : a; }

VexMatch OtherQualifier(const std::string& key, const std::string& value, const std::string& actual, bool decides) {
  if (actual.empty()) return {MatchLevel::kPossible, fmt::format("its {}={} cannot be confirmed", key, value)};
  return {decides ? MatchLevel::kOtherBuild : MatchLevel::kPossible,
          fmt::format("it is for {}={}, not {}", key, value, actual)};
}

// Docker Hub has three host names.
std::string CanonicalLocation(std::string_view location) {
  for (const std::string_view prefix : {"https://", "http://"})
    if (location.starts_with(prefix)) location.remove_prefix(prefix.size());
  if (const std::size_t slash = location.find('/');
      slash != std::string_view::npos && oci::IsDockerHub(location.substr(0, slash)))
    return fmt::format("{}{}", oci::kDockerHub, location.substr(slash));
  return std::string(location);
}

bool IsLocationOf(const std::string& location, const VexSubject& subject) {
  if (subject.registry.empty()) return ("/" + location).ends_with("/" + subject.repository);
  return CanonicalLocation(location) == CanonicalLocation(subject.registry + "/" + subject.repository);
}

// The same image may be published in several places, so another place does not rule it out.
VexMatch OtherLocation(const std::string& location, const VexSubject& subject) {
  return {MatchLevel::kPossible, fmt::format("it is for {}, not {}{}{}", location, subject.registry,
                                             subject.registry.empty() ? "" : "/", subject.repository)};
}

VexMatch MatchImageQualifier(const Purl& purl, const std::string& key, const std::string& value,
                             const VexSubject& subject) {
  // Grype writes the repository's URL without the image's name.
  if (key == "repository_url")
    return IsLocationOf(value, subject) || IsLocationOf(value + "/" + purl.name, subject)
               ? Certain()
               : OtherLocation(value, subject);
  const std::size_t slash = subject.platform.find('/');
  std::string actual;
  if (key == "tag") actual = subject.tag;
  if (key == "os") actual = subject.platform.substr(0, slash);
  if (key == "arch" && slash != std::string::npos)
    actual = subject.platform.substr(slash + 1, subject.platform.find('/', slash + 1) - slash - 1);
  if (actual == value) return Certain();
  // A tag like 2.4 or latest may be on this image too, and so may any tag if the digest is this image's.
  const bool may_float =
      key == "tag" && (!purl.version.empty() || actual.starts_with(value) || value.starts_with(actual) ||
                       value.find_first_of("0123456789") == std::string::npos);
  return OtherQualifier(key, value, actual, !may_float);
}

VexMatch MatchImagePurl(const Purl& purl, const VexSubject& subject) {
  const bool has_digest = std::ranges::count(subject.digests, purl.version) > 0;
  const bool has_name = purl.type == "oci" ? purl.name == subject.repository.substr(subject.repository.rfind('/') + 1)
                                           : ("/" + subject.repository).ends_with("/" + purl.name);
  if (!has_digest && !has_name) return {};
  // The version of pkg:docker may be a tag.
  if (!purl.version.empty() && !has_digest && purl.version != subject.tag)
    return {MatchLevel::kOtherBuild, "it is for another image, " + purl.version};
  if (purl.type != "oci" || !has_name || !purl.subpath.empty() || (!purl.version.empty() && !has_digest))
    return {MatchLevel::kPossible, "it does not name the image as pkg:oci/NAME or pkg:oci/NAME@DIGEST"};
  VexMatch match = Certain();
  for (const auto& [key, value] : purl.qualifiers)
    match = Weaker(match, MatchImageQualifier(purl, key, value, subject));
  return match;
}

// `id`: a package URL, or an image reference with a digest.
VexMatch MatchImage(const std::string& id, const VexSubject& subject) {
  if (const auto purl = ParsePurl(id))
    return purl->type == "oci" || purl->type == "docker" ? MatchImagePurl(*purl, subject) : VexMatch();
  const std::size_t at = id.find('@');
  if (std::ranges::count(subject.digests, id.substr(at + 1)) > 0)
    return at != std::string::npos && IsLocationOf(id.substr(0, at), subject) ? Certain() : OtherLocation(id, subject);
  if (id.ends_with("/" + subject.repository + ":" + subject.tag))
    return {MatchLevel::kPossible, "it does not name the image as pkg:oci/NAME or pkg:oci/NAME@DIGEST"};
  return {};
}

// A package URL without a version or a qualifier stands for all of them.
VexMatch MatchPackage(const std::string& id, const std::string& package) {
  const auto named = ParsePurl(id), found = ParsePurl(package);
  if (!named || !found || named->type != found->type || named->name != found->name) return {};
  if (!named->version.empty() && named->version != found->version)
    return OtherQualifier("version", named->version, found->version, true);
  VexMatch match = Certain();
  if (!named->subpath.empty() && named->subpath != found->subpath)
    match = {MatchLevel::kPossible, "it is only for the part " + named->subpath};
  for (const auto& [key, value] : named->qualifiers) {
    const auto it = found->qualifiers.find(key);
    const std::string actual = it == found->qualifiers.end() ? "" : it->second;
    // Scanners spell the other qualifiers differently: distro=debian-12 and distro=debian-12.5.
    if (actual != value) match = Weaker(match, OtherQualifier(key, value, actual, key == "arch"));
  }
  return match;
}

VexMatch MatchSubcomponents(const VexProduct& product, const Finding& finding) {
  if (product.subcomponents.empty()) return Certain();
  VexMatch best{MatchLevel::kOtherBuild, "its subcomponents are other packages"};
  for (const std::string& id : product.subcomponents) {
    const VexMatch one = ParsePurl(id) && ParsePurl(finding.purl)
                             ? MatchPackage(id, finding.purl)
                             : VexMatch{MatchLevel::kPossible, "a subcomponent or the finding has no package URL"};
    if (one.level >= best.level) best = one;
  }
  return best;
}

}  // namespace

VexMatch MatchProduct(const VexProduct& product, const Finding& finding, const VexSubject& subject) {
  const bool has_hash = std::ranges::count(subject.digests, product.hash) > 0;
  VexMatch container = has_hash ? Certain() : VexMatch(), package;
  for (const std::string& id : product.ids) {
    VexMatch image = MatchImage(id, subject);
    if (!product.hash.empty() && !has_hash)
      image = Weaker(image, {MatchLevel::kPossible, "its hash is another image's"});
    container = Stronger(container, Stronger(image, MatchPackage(id, finding.program)));
    VexMatch itself = MatchPackage(id, finding.purl);
    if (ParsePurl(id).value_or(Purl()).version.empty())
      itself = Weaker(itself, {MatchLevel::kPossible, "it names the package without its version"});
    package = Stronger(package, itself);
  }
  const VexMatch parts = MatchSubcomponents(product, finding);
  // The subcomponents of the package itself are not known, so a statement about some of them may be about this finding.
  if (parts.level != MatchLevel::kCertain)
    package = Weaker(package, {MatchLevel::kPossible, "it is only for some subcomponents of the package"});
  VexMatch best = Stronger(Weaker(container, parts), package);
  if (best.level != MatchLevel::kOtherProduct) return best;
  return {MatchLevel::kOtherProduct,
          "it is for another product" + (product.ids.empty() ? "" : ", " + product.ids.front())};
}

}  // namespace rempart::evidence
