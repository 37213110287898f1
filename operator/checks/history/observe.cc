#include "operator/checks/history/observe.h"

#include <fmt/format.h>

#include <map>
#include <utility>
#include <vector>

#include "src/base/printable.h"

namespace rempart::history {
namespace {

constexpr std::size_t kMaxBytes = 400;

// Keys are compared with those that were read back, so their text must be as the reader leaves it.
std::string Stored(std::string_view text) { return Printable(Printable(text, kMaxBytes), 2 * kMaxBytes); }

// Names the findings that fit into a stored message, and counts the others.
std::string JoinFindings(const checks::Context& in, const std::vector<std::string_view>& texts) {
  constexpr std::size_t kMaxNamedBytes = kMaxBytes - 30;
  std::string message = Printable(texts.front(), texts.size() == 1 ? kMaxBytes : kMaxNamedBytes);
  std::size_t named = 1;
  for (; named < texts.size() && message.size() + texts[named].size() + 2 <= kMaxNamedBytes; ++named)
    message.append(message.ends_with('.') ? " " : "; ").append(texts[named]);
  return named == texts.size() ? message
                               : in.Say("{} (and {} more)", "{} (et {} de plus)", message, texts.size() - named);
}

// Records the findings of each namespace, then evaluates the check without those namespaces, until none is left.
void AddCheck(const checks::Context& in, const checks::CheckVerdict& one, Observation& observation) {
  const std::string id(one.check->id);
  const auto note = [&](const checks::Verdict& verdict, const std::string& message) {
    return SpanNote{Stored(message), std::string(verdict.cause() == id ? "" : verdict.cause())};
  };
  checks::Context others = in;
  checks::Verdict verdict = one.verdict;
  while (!verdict.findings().empty()) {
    const std::size_t ignored = others.ignored.size();
    std::map<SpanKey, std::vector<std::string_view>> texts;
    for (const checks::TenantFinding& finding : verdict.findings()) {
      // A tenant can invent any number of objects, so their names are not part of the key.
      const SpanKey key{observation.region,
                        kCheckSpan,
                        id,
                        std::string(NameOf(verdict.result())),
                        Stored(finding.ns),
                        id == "rules" ? finding.rule : ""};
      texts[key].push_back(finding.text);
      others.ignored.insert(finding.ns);
    }
    for (const auto& [key, found] : texts) observation.spans.try_emplace(key, note(verdict, JoinFindings(in, found)));
    if (others.ignored.size() == ignored) break;
    verdict = one.check->evaluate(others);
  }
  observation.spans.try_emplace({observation.region, kCheckSpan, id, std::string(NameOf(verdict.result()))},
                                note(verdict, verdict.holds() ? "" : verdict.message()));
}

}  // namespace

Observation Observe(const checks::Context& in, const checks::Verdicts& verdicts) {
  const api::SovereignRegion& spec = in.region.spec;
  const std::string& region = spec.meta.key.name;
  Observation observation{region, in.now, in.now};
  auto& spans = observation.spans;
  spans[{region, kRegionSpan, spec.meta.uid}];
  spans[{region, kModeSpan, "spec.enforcement", in.status.enforcement}];
  if (const auto& identity = in.rules.access.identity)
    spans[{region, kModeSpan, "spec.access.identity.enforcement", std::string(NameOf(identity->enforcement))}];
  if (spec.pause) spans[{region, kPauseSpan, "", FormatTime(spec.pause->until)}] = {Stored(spec.pause->reason)};
  for (const api::RuleException& one : api::ActiveExceptions(spec.exceptions, in.now))
    spans[{region, kExceptionSpan, one.name,
           Stored(fmt::format("{}, {}, {}", one.rule, one.Scope(), FormatTime(one.until))), one.ns}] = {
        Stored(one.reason)};
  for (const api::AcceptedFinding& one : spec.accepted) {
    if (one.until <= in.now) continue;
    const std::string ns = one.binding.contains('/') ? one.binding.substr(0, one.binding.find('/')) : "";
    const std::string what =
        fmt::format("{}, {} in {}, {}", fmt::join(one.checks, ","), one.subject, one.binding, FormatTime(one.until));
    spans[{region, kExceptionSpan, one.name, Stored(what), Stored(ns)}] = {Stored(one.reason)};
  }
  for (const api::Namespace& ns : in.facts.namespaces)
    if (in.region.governed.contains(ns.meta.key.name))
      spans[{region, kNamespaceSpan, "", FormatTime(ns.meta.created), ns.meta.key.name}];
  for (const checks::CheckVerdict& one : verdicts) AddCheck(in, one, observation);
  return observation;
}

}  // namespace rempart::history
