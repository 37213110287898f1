#include "operator/rules/validations.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <span>
#include <string>
#include <utility>

#include "operator/rules/cel.h"
#include "operator/rules/factoring.h"
#include "operator/rules/message.h"

namespace rempart::rules {
namespace {

// cel-go parses 100,000 code points at most.
constexpr std::size_t kLongestExpression = 90'000;
// The server drops a message of more than 5 KiB (MaxEvaluatedMessageExpressionSizeBytes). Warnings it cuts to 256
// characters each once all those of an answer have over 4,096, and Pod Security has some to say as well.
constexpr int kLongestRefusal = 5000, kLongestWarning = 2800;
// How many characters there are in all for what was found, where the whole is longer: what is wrong with it, and what
// to do, stays whole.
constexpr int kFound = 400;
// And for the beginnings of what each rule says, where that is longer still: of four bytes each they fit into either.
constexpr int kBeginnings = 1200;
// What is asked of each element is written once for each of several lists, up to this.
constexpr std::size_t kLongestRepeated = 4'000;
// A longer part of a message becomes a variable, which the server compiles by itself.
constexpr std::size_t kLongestPart = 2'500;

using Rules = std::vector<const Rule*>;

// --- what a rule is asked of
// The path of a list, up to the "*", or to a value.
std::vector<std::string> ListPath(const Subject& subject) {
  return {subject.path.begin(), std::ranges::find(subject.path, "*")};
}

bool IsOfAList(const Subject& subject) { return ListPath(subject).size() < subject.path.size(); }
bool IsOfOneValue(const Rule& rule) { return rule.subjects.size() == 1 && !IsOfAList(rule.subjects.front()); }
bool IsOfSeveral(const Rule& rule) { return !rule.subjects.empty() && !IsOfOneValue(rule); }

Item Member(Item item, const std::vector<std::string>& path, std::size_t from = 0) {
  for (std::size_t i = from; i < path.size(); ++i) item = item[std::string_view(path[i])];
  return item;
}

Expr As(bool texts, const Item& item) { return texts ? Expr(item.AsText()) : Expr(item); }

Expr ValueAt(const Subject& subject, bool texts) { return As(texts, Member(Object(), subject.path)); }

List ListAt(const Subject& subject) {
  const Item list = Member(Object(), ListPath(subject));
  return subject.nullable ? list.AsNullableList() : list.AsList();
}

// Of one element of that list.
Expr ValueIn(const Item& element, const Subject& subject, bool texts) {
  return As(texts, Member(element, subject.path, ListPath(subject).size() + 1));
}

Bool IsThere(const Item& element, const Subject& subject) {
  return element[std::string_view(subject.path[ListPath(subject).size() + 1])].Present();
}

List ValuesIn(List list, const Subject& subject, bool texts) {
  if (subject.path.back() == "*") return list;
  if (subject.sparse) list = Filter(list, [&](const Item& element) { return IsThere(element, subject); });
  return MapEach(list, [&](const Item& element) { return ValueIn(element, subject, texts); });
}

// Whether one loop, or one literal list, can have the values of both.
bool AreReadAlike(const Subject& a, const Subject& b) {
  return a.sparse == b.sparse && std::ranges::equal(a.path | std::views::drop(ListPath(a).size()),
                                                    b.path | std::views::drop(ListPath(b).size()));
}

List ValuesOfAlike(std::span<const Subject> subjects, bool texts) {
  if (IsOfAList(subjects.front())) {
    List elements = ListAt(subjects.front());
    for (const Subject& subject : subjects.subspan(1)) elements = elements + ListAt(subject);
    return ValuesIn(elements, subjects.front(), texts);
  }
  std::vector<Expr> values;
  for (const Subject& subject : subjects) values.push_back(ValueAt(subject, texts));
  return ListOf(values);
}

List ValuesOf(const Rule& rule) {
  List all;
  for (auto first = rule.subjects.begin(); first != rule.subjects.end();) {
    // The elements of a literal list must have one type.
    const auto end = std::find_if_not(first + 1, rule.subjects.end(), [&](const Subject& one) {
      return AreReadAlike(*first, one) && (rule.texts || IsOfAList(one));
    });
    const List values = ValuesOfAlike({first, end}, rule.texts);
    all = all.node ? all + values : values;
    first = end;
  }
  return all;
}

// --- whether they hold
// `expr` over It() where it stands by itself: with the value in its place, for rules of one value.
std::string WithValue(const Rule& rule, const Expr& expr) {
  return IsOfOneValue(rule) ? ToCel(Replace(expr, "it", ValueAt(rule.subjects.front(), rule.texts))) : ToCel(expr);
}

std::string AllOf(const List& list, const Expr& of_each) {
  return fmt::format("{}.all(it, {})", ToCel(list), ToCel(of_each));
}

std::string Holds(const Rule& rule) {
  return IsOfSeveral(rule) ? AllOf(ValuesOf(rule), rule.holds) : WithValue(rule, rule.holds);
}

// What is asked of the elements of a list, by all rules together.
struct Loop {
  std::vector<std::string> path;
  List list;
  Bool of_each;  // over It(), the element
};

// What a rule asks of the elements of one of its lists.
Bool OfEach(const Rule& rule, const Subject& subject) {
  Bool holds;
  holds.node = Replace(rule.holds, "it", ValueIn(It(), subject, rule.texts)).node;
  return subject.sparse ? Implies(IsThere(It(), subject), holds) : holds;
}

// Each list is gone through once, as it is: a list of what is asked for would have to be made first. Lists of which the
// same is asked are one.
std::vector<Loop> JoinedLoops(std::vector<Loop> loops) {
  std::vector<Loop> joined;
  for (Loop& loop : loops) {
    const auto same =
        std::ranges::find(joined, ToCel(loop.of_each), [](const Loop& one) { return ToCel(one.of_each); });
    if (same == joined.end())
      joined.push_back(std::move(loop));
    else
      same->list = same->list + loop.list;
  }
  return joined;
}

// Whether the rule is about several fields, such as annotations, that are seldom set.
bool IsOfOptionalFields(const Rule& rule) {
  return IsOfSeveral(rule) && std::ranges::none_of(rule.subjects, IsOfAList) &&
         ToCel(AlternativesOf(rule.holds).front()) == ToCel(It().AsText() == "");
}

// The rule is written once, and its loop runs only if a field is set.
std::string UnsetOrHolds(const Rule& rule) {
  Bool unset = Truth(true);
  for (const Subject& subject : rule.subjects) unset = unset && Member(Object(), subject.path).AsText() == "";
  return fmt::format("({} || {})", ToCel(unset), Holds(rule));
}

void AddToLoop(const Rule& rule, const Subject& subject, std::vector<Loop>& loops) {
  const Bool of_each = OfEach(rule, subject);
  const auto same = std::ranges::find(loops, ListPath(subject), &Loop::path);
  if (same == loops.end())
    loops.push_back({ListPath(subject), ListAt(subject), of_each});
  else
    same->of_each = FactoredAnd(same->of_each, of_each);
}

std::string AllHold(const Rules& rules) {
  std::vector<std::string> parts;
  std::vector<Loop> loops;
  for (const Rule* rule : rules) {
    if (std::ranges::find(rules, rule->implied_by, &Rule::id) != rules.end()) continue;
    if (IsOfOptionalFields(*rule)) {
      parts.push_back(UnsetOrHolds(*rule));
      continue;
    }
    // One that is long, by a region's lists, is written once for all its lists.
    if (!IsOfSeveral(*rule) || (rule->subjects.size() > 1 && ToCel(rule->holds).size() > kLongestRepeated)) {
      parts.push_back(Holds(*rule));
      continue;
    }
    for (const Subject& subject : rule->subjects) {
      if (IsOfAList(subject))
        AddToLoop(*rule, subject, loops);
      else
        parts.push_back(ToCel(Replace(rule->holds, "it", ValueAt(subject, rule->texts))));
    }
  }
  for (const Loop& loop : JoinedLoops(std::move(loops))) parts.push_back(AllOf(loop.list, loop.of_each));
  return parts.size() == 1 ? parts.front() : fmt::format("({})", fmt::join(parts, " && "));
}

// An update is asked first whether it is free: a pod that was there before the rules has to end, whatever it would cost
// to judge it. With all else, which is nearly always as it should be, that comes last.
std::string OrFree(const std::string& holds, const Bool& free) {
  if (free.node->op == Op::kLiteralBool) return holds;
  const std::string is_update = ToCel(Request()["operation"].AsText() == "UPDATE");
  std::string before, after;
  for (const Bool& one : AlternativesOf(free)) {
    const bool only_of_updates = one.node->op == Op::kAnd && ToCel({one.node->of.front()}) == is_update;
    before += only_of_updates ? ToCel(one) + " || " : fmt::format("({} && {}) || ", is_update, ToCel(one));
    if (!only_of_updates) after += " || " + ToCel(one);
  }
  return before + holds + after;
}

// A match condition is not told of the namespace.
bool AskOfTheNamespace(const Rules& rules, const Bool& free) {
  const auto asks = [](const Expr& expr) { return Uses(expr, "namespaceObject"); };
  return asks(free) || std::ranges::any_of(rules, [&](const Rule* rule) { return asks(rule->holds); });
}

// --- what is said
// Whether it says the same of every request.
bool IsConstant(const Rule& rule) { return rule.subjects.empty() || !rule.shown.node; }

bool HasNamedElements(const Subject& subject) {
  const std::string list = ListPath(subject).back();
  return IsOfAList(subject) && (list == "containers" || list.ends_with("Containers") || list == "volumes");
}

// Whether each value is shown with its own field, instead of one field before all of them.
bool NamesEachField(const Rule& rule) { return rule.subjects.size() > 1 || HasNamedElements(rule.subjects.front()); }

// CEL for a list of [field, value]. An element is told by its name: Kubernetes 1.31's loops have no index.
std::string FieldsAndValues(const Subject& subject, bool texts) {
  const std::string path = subject.ToString();
  if (!IsOfAList(subject)) return fmt::format("[[dyn({}), dyn({})]]", CelText(path), ToCel(ValueAt(subject, texts)));
  const Item element = Variable("element");
  Text field = Literal(path);
  if (const auto star = path.find('*'); HasNamedElements(subject))
    field = Literal(path.substr(0, star) + "name=") + element["name"].AsText() + Literal(path.substr(star + 1));
  return fmt::format("{}.map(element, {}[dyn({}), dyn({})])", ToCel(ListAt(subject)),
                     subject.sparse ? ToCel(IsThere(element, subject)) + ", " : "", ToCel(field),
                     ToCel(ValueIn(element, subject, texts)));
}

// The values that are against a rule of a list, as they are shown.
std::string FoundText(const Rule& rule) {
  const std::string shown = ToCel(rule.shown);
  if (NamesEachField(rule)) {
    std::vector<std::string> lists;
    lists.reserve(rule.subjects.size());
    for (const Subject& subject : rule.subjects) lists.push_back(FieldsAndValues(subject, rule.texts));
    return fmt::format("({}).map(at, ![at[1]].all(it, {}), string(at[0]) + \": \" + string({}))",
                       fmt::join(lists, " + "), ToCel(rule.holds),
                       shown == "it" ? "at[1]" : fmt::format("[at[1]].map(it, {})[0]", shown));
  }
  return fmt::format("{}.filter(it, !{}){}", ToCel(ValuesOf(rule)), ToCel(rule.holds),
                     shown == "it" ? "" : fmt::format(".map(it, {})", shown));
}

// What is said of what was found, which is CEL too: what stands before it, it, and what stands behind it.
std::string SaidOf(const Rule& rule, api::RegionRules::Language language, const std::string& found,
                   std::string_view between) {
  auto [before, after] = MessageParts(rule, language, rule.subjects.front().ToString());
  if (NamesEachField(rule)) before = rule.id + " ";
  return fmt::format("{}{}{}{}{}", CelText(before), between, found, between, CelText(after));
}

// Returns the expression, or the name of a new variable that has it.
std::string ApartIfLong(const std::string& expression, Json& variables) {
  if (expression.size() <= kLongestPart) return expression;
  const std::string name = fmt::format("part{}", variables.size() + 1);
  variables.push_back({{"name", name}, {"expression", expression}});
  return "variables." + name;
}

// A list with what the rule says where it is broken, in three parts; else empty. The server wants the elements of a
// list to be of one type, and does not know that of what was found.
std::string WhereBroken(const Rule& rule, api::RegionRules::Language language, Json& variables) {
  if (!IsConstant(rule) && IsOfSeveral(rule))
    return fmt::format("[{}].filter(bad, bad.size() > 0).map(bad, [{}])", FoundText(rule),
                       SaidOf(rule, language, "bad.join(\", \")", ", "));
  const std::string holds = ApartIfLong(Holds(rule), variables);
  if (IsConstant(rule))
    return fmt::format(R"(({} ? [] : [[{}, "", ""]]))", holds, CelText(MessageOf(rule, language, "", "")));
  const std::string found = ApartIfLong(fmt::format("string({})", WithValue(rule, rule.shown)), variables);
  return fmt::format("({} ? [] : [[{}]])", holds, SaidOf(rule, language, found, ", "));
}

// All of it, or all but the rest of what was found, or the beginnings. A header takes no control characters, and the
// server would drop the warning without a word: what has some is not quoted.
std::string MessageOfAll(const Rules& rules, const api::SovereignRegion& region, Json& variables) {
  std::string each;
  for (const Rule* rule : rules) {
    const std::string more = WhereBroken(*rule, region.rules.language, variables);
    each = each.empty() ? more : fmt::format("{} + {}", ApartIfLong(each, variables), more);
  }
  each = ApartIfLong(each, variables);
  const bool enforces = region.rules.enforcement == api::RegionRules::Enforcement::kEnforce;
  const bool french = region.rules.language == api::RegionRules::Language::kFrench;
  const std::string unquotable = french ? "(non affiché : caractères de contrôle)" : "(not shown: control characters)";
  const int longest = enforces ? kLongestRefusal : kLongestWarning;
  const auto cut = [](std::string_view text, int all) {
    return fmt::format("{0}.size() <= {1} / all.size() ? {0} : {0}.substring(0, {1} / all.size()) + \"…\"", text, all);
  };
  return fmt::format(
      "[({}).map(one, [one[0], [one[1].replace(\"\\n\", \" \").replace(\"\\t\", \" \").replace(\"\\r\", \" \")]"
      ".map(found, found.matches(\"\\\\p{{Cc}}\") ? {} : found)[0], one[2]])]"
      ".map(all, [all.map(one, one.join(\"\")).join(\". \")]"
      ".map(text, bytes(text).size() <= {} ? text : [all.map(one, one[0] + ({}) + one[2])]"
      ".map(short, bytes(short.join(\". \")).size() <= {} ? short.join(\". \") : short.map(one, {}).join(\". "
      "\"))[0])[0])[0]",
      each, CelText(unquotable), longest, cut("one[1]", kFound), longest, cut("one", kBeginnings));
}

// What the server says where a message cannot be worked out: it costs too much, or a value cannot be read.
std::string Fallback(const Rules& rules, const api::SovereignRegion& region) {
  if (rules.size() == 1) return MessageOf(*rules.front(), region.rules.language, "", "");
  const std::string& name = region.meta.key.name;
  return region.rules.language == api::RegionRules::Language::kFrench
             ? fmt::format(
                   "refusé par la région {}, à cause d'une valeur impossible à lire ou à afficher : lancez kubectl "
                   "rempart check pour les détails",
                   name)
             : fmt::format(
                   "denied by region {}, because of a value that cannot be read or shown: run kubectl rempart check "
                   "for details",
                   name);
}

Json Validation(const std::string& expression, const std::string& message, const std::string& message_expression) {
  Json validation = {{"expression", expression}, {"message", message}, {"reason", "Forbidden"}};
  if (!message_expression.empty()) validation["messageExpression"] = message_expression;
  return validation;
}

Json ValidationOf(const Rule& rule, const Bool& free, api::RegionRules::Language language) {
  const std::string holds = rule.merged ? Holds(rule) : OrFree(Holds(rule), free);
  const auto found = [&] {
    return IsOfSeveral(rule) ? FoundText(rule) + ".join(\", \")" : WithValue(rule, rule.shown);
  };
  const std::string says = IsConstant(rule) ? "" : SaidOf(rule, language, found(), " + ");
  return Validation(holds, MessageOf(rule, language, "", ""), says);
}

}  // namespace

List SubjectsOf(const Rule& rule) { return ValuesOf(rule); }

Json ValidationsOf(const Rules& rules, const Bool& free, const api::SovereignRegion& region) {
  Rules own, merged;
  for (const Rule* rule : rules) (rule->merged ? merged : own).push_back(rule);
  std::string holds = own.empty() ? "true" : OrFree(AllHold(own), free);
  if (!merged.empty()) holds = fmt::format("{} && ({})", AllHold(merged), holds);
  const bool says_the_same = rules.size() == 1 && IsConstant(*rules.front());
  Json variables = Json::array();
  const std::string says = says_the_same ? "" : MessageOfAll(rules, region, variables);
  std::size_t said = says.size();
  for (const Json& one : variables) said += one["expression"].get_ref<const std::string&>().size();
  if (std::max(holds.size(), said) <= kLongestExpression && !AskOfTheNamespace(rules, free)) {
    Json spec = {
        {"matchConditions", Json::array({{{"name", "broken-rule"}, {"expression", fmt::format("!({})", holds)}}})},
        {"validations", Json::array({Validation("false", Fallback(rules, region), says)})}};
    if (!variables.empty()) spec["variables"] = std::move(variables);
    return spec;
  }
  Json validations = Json::array();
  for (const Rule* rule : rules) validations.push_back(ValidationOf(*rule, free, region.rules.language));
  return {{"validations", std::move(validations)}};
}

}  // namespace rempart::rules
