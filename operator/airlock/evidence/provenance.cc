#include "operator/airlock/evidence/provenance.h"

#include <re2/re2.h>

#include <algorithm>
#include <initializer_list>

#include "operator/airlock/evidence/predicates.h"

namespace rempart::evidence {
namespace {

std::string RegexOfPattern(std::string_view pattern) {
  std::string regex;
  for (std::size_t star = pattern.find('*'); star != std::string_view::npos; star = pattern.find('*')) {
    const bool is_double = pattern.substr(star).starts_with("**");
    regex += re2::RE2::QuoteMeta({pattern.data(), star}) + (is_double ? ".*" : "[^/]*");
    pattern.remove_prefix(star + (is_double ? 2 : 1));
  }
  return regex + re2::RE2::QuoteMeta({pattern.data(), pattern.size()});
}

// Only the first dependency can be the source. A fork could list the real repository among its others.
kube::View FirstIfGit(kube::View dependencies) {
  kube::View first;
  dependencies.ForEachElement([&](kube::View one) {
    if (!first.exists()) first = one;
  });
  return first["uri"].Str().starts_with("git+") ? first["uri"] : kube::View();
}

// Each build type has its own member: GitHub's workflows, GitLab, BuildKit with a remote context, and with a local one.
std::string ReadSource(kube::View predicate) {
  const kube::View definition = predicate["buildDefinition"], parameters = definition["externalParameters"];
  for (const kube::View uri : {parameters["workflow"]["repository"], parameters["source"], parameters["source"]["uri"],
                               parameters["configSource"]["uri"], predicate["invocation"]["configSource"]["uri"],
                               predicate["runDetails"]["metadata"]["buildkit_metadata"]["vcs"]["source"],
                               predicate["metadata"]["https://mobyproject.org/buildkit@v1#metadata"]["vcs"]["source"],
                               FirstIfGit(definition["resolvedDependencies"]), FirstIfGit(predicate["materials"])})
    if (!uri.Str().empty()) return RepositoryOfSource(UrlAt(uri));
  return {};
}

}  // namespace

bool MatchesAnyPattern(const std::vector<std::string>& patterns, std::string_view text) {
  return !text.empty() && std::ranges::any_of(patterns, [&](const std::string& pattern) {
    if (!pattern.contains('*')) return pattern == text;
    return re2::RE2::FullMatch({text.data(), text.size()}, re2::RE2(RegexOfPattern(pattern), re2::RE2::Quiet));
  });
}

std::string RepositoryOfSource(std::string_view uri) {
  if (uri.starts_with("git+")) uri.remove_prefix(4);
  // An @ before the path ends a user name.
  const std::size_t scheme = uri.find("://"), path = uri.find('/', scheme == std::string_view::npos ? 0 : scheme + 3);
  if (path != std::string_view::npos) uri = uri.substr(0, uri.find_first_of("@#", path));
  if (uri.ends_with('/')) uri.remove_suffix(1);
  if (uri.ends_with(".git")) uri.remove_suffix(4);
  return std::string(uri);
}

Status ParseProvenance(kube::View predicate, Statement& statement, Content& /*content*/) {
  const bool is_v1 = predicate["runDetails"].exists();
  statement.format = is_v1 ? "SLSA v1" : "SLSA v0.2";
  statement.builder = UrlAt((is_v1 ? predicate["runDetails"] : predicate)["builder"]["id"]);
  statement.source_repository = ReadSource(predicate);
  return statement.builder.empty() ? Fail(Error::Invalid("it names no builder")) : Status();
}

}  // namespace rempart::evidence
