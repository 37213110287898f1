#include "operator/cli/check/check_command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>

#include "tests/support/temp_dir.h"

namespace rempart::cli::check_command_test {
namespace {

using kube::test::TempDir;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

CheckArguments Parse(std::vector<const char*> words) {
  CLI::App app("test", "kubectl rempart");
  app.fallthrough();
  CheckArguments arguments;
  const auto* check = AddCheckCommand(app, arguments);
  words.insert(words.begin(), "kubectl-rempart");
  app.parse(static_cast<int>(words.size()), words.data());
  EXPECT_TRUE(check->parsed());
  return arguments;
}

TEST(CheckCommand, Arguments) {
  const CheckArguments defaults = Parse({"check"});
  EXPECT_THAT(defaults.paths, IsEmpty());
  EXPECT_EQ(defaults.format, "table");
  EXPECT_EQ(defaults.ns, "");
  const CheckArguments all =
      Parse({"check", "-f", "a", "b", "-", "-f", "c", "-o", "sarif", "--region", "r.yaml", "-n", "acme"});
  EXPECT_THAT(all.files, ElementsAre("a", "c"));
  EXPECT_THAT(all.paths, ElementsAre("b", "-"));
  EXPECT_EQ(all.format, "sarif");
  EXPECT_EQ(all.region_file, "r.yaml");
  EXPECT_EQ(all.ns, "acme");
  EXPECT_THAT(Parse({"check", "-f", "-"}).files, ElementsAre("-"));
  EXPECT_THROW(Parse({"check", "-o", "xml"}), CLI::ParseError);
  EXPECT_THROW(Parse({"check", "--filenames", "a"}), CLI::ParseError);
}

class CheckCommandRun : public ::testing::Test {
 protected:
  CheckCommandRun() {
    deps_.sources.read_stdin = []() -> Result<std::string> {
      return "apiVersion: v1\nkind: Pod\nspec: {nodeName: n}\n";
    };
    deps_.cluster = []() -> Result<ClusterView> { return Fail(Error::Transient("no cluster here")); };
    deps_.make_judge = [](const api::SovereignRegion& region, const JudgeSettings& settings) -> Result<Judge> {
      return Judge([name = region.meta.key.name + (settings.mutates ? "+" : "")](const Json& object) {
        return std::vector<Violation>{
            {"RP-1", "spec.nodeName", name + " and " + object["metadata"]["namespace"].get<std::string>()}};
      });
    };
    arguments_.paths = {"-"};
    arguments_.region_file = dir_.Write(
        "region.yaml",
        "apiVersion: rempart.dev/v1alpha1\nkind: SovereignRegion\nmetadata: {name: france}\nspec:\n  country: FR\n"
        "  hosting: {locations: [{region: fr-par, zones: [fr-par-1], country: FR}]}\n");
  }

  TempDir dir_;
  CheckArguments arguments_;
  CheckDeps deps_;
};

TEST_F(CheckCommandRun, JudgesByTheRegionOfTheFile) {
  arguments_.ns = "acme";
  const auto result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.output, HasSubstr("stdin:3"));
  EXPECT_THAT(result.output, HasSubstr("france and acme"));
  EXPECT_EQ(result.error, "");
}

TEST_F(CheckCommandRun, WhatIsExemptIsNotJudged) {
  arguments_.region_file = dir_.Write(
      "exempt.yaml",
      "apiVersion: rempart.dev/v1alpha1\nkind: SovereignRegion\nmetadata: {name: france}\nspec:\n  country: FR\n"
      "  exemptNamespaces: [monitoring]\n"
      "  hosting: {locations: [{region: fr-par, zones: [fr-par-1], country: FR}]}\n");
  deps_.context = rules::PolicyContext::Of("system:serviceaccount:rempart-system:rempart");
  for (const char* ns : {"kube-system", "monitoring", "rempart-system"}) {
    arguments_.ns = ns;
    const auto result = Check(arguments_, deps_);
    EXPECT_EQ(result.exit_code, 0) << ns;
    EXPECT_THAT(result.output, HasSubstr("1 in no region or exempt, and not evaluated")) << ns;
  }
  arguments_.ns = "acme";
  EXPECT_EQ(Check(arguments_, deps_).exit_code, 1);
}

TEST_F(CheckCommandRun, TellsTheJudgeOfTheNodesOfItsRegion) {
  arguments_.region_file.clear();
  deps_.cluster = []() -> Result<ClusterView> {
    api::SovereignRegion germany;
    germany.meta.key.name = "germany";
    return ClusterView{
        .regions = {germany}, .namespaces = std::nullopt, .nodes = {{"france", {"f"}}, {"germany", {"a", "b"}}}};
  };
  std::vector<std::string> nodes, described;
  deps_.make_judge = [&](const api::SovereignRegion&, const JudgeSettings& settings) -> Result<Judge> {
    nodes = settings.nodes;
    return Judge([](const Json&) { return std::vector<Violation>(); });
  };
  deps_.rules = [&](const std::vector<api::SovereignRegion>& regions, const RegionPlaces&) {
    for (const auto& region : regions) described.push_back(region.meta.key.name);
    return std::vector<RuleText>{{"RP-1", "of germany", ""}};
  };
  arguments_.format = "sarif";
  EXPECT_THAT(Check(arguments_, deps_).output, HasSubstr("of germany"));
  EXPECT_THAT(nodes, ElementsAre("a", "b"));
  EXPECT_THAT(described, ElementsAre("germany"));
}

// Checks a manifest against a region that governs acme, but not shop, and has released one digest.
class CheckWithParameters : public CheckCommandRun {
 protected:
  std::string Output(const std::string& manifest, const std::string& ns) {
    deps_.cluster = []() -> Result<ClusterView> {
      ClusterView view;
      api::SovereignRegion& france = view.regions.emplace_back();
      france.meta.key.name = "france";
      france.rules.images.emplace(api::RegionRules::Images());
      france.rules.images->require_release = true;
      france.rules.network.emplace(api::RegionRules::Network());
      france.rules.network->egress.emplace();
      view.namespaces = std::vector<api::Namespace>(2);
      view.namespaces->front().meta.key.name = "acme";
      view.namespaces->front().labels["rempart.dev/region"] = "france";
      view.namespaces->back().meta.key.name = "shop";
      view.released["france"].push_back("sha256:" + std::string(64, '1'));
      view.governed["france"].emplace_back("acme");
      return view;
    };
    deps_.make_judge = JudgeBy;
    deps_.sources.read_stdin = [manifest]() -> Result<std::string> { return manifest; };
    arguments_.region_file.clear();
    arguments_.ns = ns;
    arguments_.format = "wide";
    const CommandResult result = Check(arguments_, deps_);
    EXPECT_NE(result.exit_code, 2) << result.output << result.error;
    return result.output;
  }
};

TEST_F(CheckWithParameters, AReleasedDigestPasses) {
  const auto pod = [](char digit) {
    return "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: a, image: 'web@sha256:" +
           std::string(64, digit) + "'}]}\n";
  };
  EXPECT_THAT(Output(pod('1'), "acme"), ::testing::Not(HasSubstr("RP-303")));
  EXPECT_THAT(Output(pod('2'), "acme"), HasSubstr("RP-303"));
}

TEST_F(CheckWithParameters, AClusterPolicyMayOpenEgressForOtherNamespaces) {
  const auto policy_for = [](const std::string& ns) {
    return "apiVersion: policy.networking.k8s.io/v1alpha1\nkind: AdminNetworkPolicy\nmetadata: {name: open}\nspec:\n"
           "  egress: [{action: Allow, to: [{networks: ['0.0.0.0/0']}]}]\n"
           "  subject: {namespaces: {matchLabels: {kubernetes.io/metadata.name: " +
           ns + "}}}\n";
  };
  EXPECT_THAT(Output(policy_for("shop"), "acme"), ::testing::Not(HasSubstr("RP-529")));
  EXPECT_THAT(Output(policy_for("acme"), "acme"), HasSubstr("RP-529"));
  EXPECT_THAT(Output(policy_for("new"), "new"), HasSubstr("RP-529")) << "it may be created in the region";
}

api::SovereignRegion Region(const std::string& name) {
  api::SovereignRegion region;
  region.meta.key.name = name;
  return region;
}

TEST_F(CheckCommandRun, JudgesByTheClustersRegion) {
  arguments_.region_file.clear();
  auto result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 2);
  EXPECT_EQ(result.error, "error: no cluster here\n");
  EXPECT_EQ(result.output, "");
  deps_.cluster = []() -> Result<ClusterView> {
    return ClusterView{{Region("germany")}, std::nullopt, "of-the-context"};
  };
  result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.output, HasSubstr("germany and of-the-context"));
  arguments_.ns = "acme";
  EXPECT_THAT(Check(arguments_, deps_).output, HasSubstr("germany and acme"));
}

TEST_F(CheckCommandRun, JudgesEachNamespaceByItsRegion) {
  arguments_.region_file.clear();
  deps_.cluster = []() -> Result<ClusterView> {
    api::Namespace acme, other;
    acme.meta.key.name = "acme";
    acme.labels = {{"rempart.dev/region", "france"}, {"kubernetes.io/metadata.name", "acme"}};
    other.meta.key.name = "other";
    return ClusterView{{Region("germany"), Region("france")}, {{acme, other}}};
  };
  arguments_.ns = "acme";
  auto result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.output, HasSubstr("france and acme"));
  EXPECT_THAT(result.output, HasSubstr("1 violation in"));
  arguments_.ns = "other";
  result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 2) << "nothing judged is not clean";
  EXPECT_THAT(result.output, HasSubstr("in no region or exempt, and not evaluated"));
  arguments_.ns = "to-come";
  result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 2) << "neither clean nor not";
  EXPECT_THAT(result.output, HasSubstr("namespace to-come: its region is unknown"));
  deps_.sources.read_stdin = []() -> Result<std::string> {
    return "apiVersion: v1\nkind: Pod\nspec: {nodeName: n}\n---\n"
           "apiVersion: v1\nkind: Namespace\nmetadata: {name: to-come, labels: {rempart.dev/region: germany}}\n";
  };
  deps_.make_judge = [](const api::SovereignRegion& region, const JudgeSettings&) -> Result<Judge> {
    return Judge([name = region.meta.key.name](const Json& object) -> std::optional<std::vector<Violation>> {
      if (object["kind"] != "Pod") return std::nullopt;
      return std::vector<Violation>{{"RP-1", "spec.nodeName", "by " + name}};
    });
  };
  result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 1) << "its Namespace stands behind the pod, and says which region";
  EXPECT_THAT(result.output, HasSubstr("by germany"));
  EXPECT_THAT(result.output, HasSubstr("1 violation in"));
}

constexpr char kOfAProfile[] =
    "apiVersion: rempart.dev/v1alpha1\nkind: SovereignRegion\nmetadata: {name: france}\nspec:\n  country: FR\n"
    "  hosting: {profile: cloud}\n  storage: {classes: [local]}\n";
constexpr char kProfile[] =
    "---\napiVersion: rempart.dev/v1alpha1\nkind: HostingProfile\nmetadata: {name: cloud}\nspec:\n  system: Cloud\n"
    "  provider: Cloud SAS\n  state: Live\n"
    "  locations: [{region: eu-west, zones: [eu-west-a], country: FR, source: its site}]\n";

TEST_F(CheckCommandRun, KnowsThePlacesOfTheProfileThatIsInTheFileToo) {
  std::optional<rules::RuleContext::Places> places;
  deps_.make_judge = [&](const api::SovereignRegion&, const JudgeSettings& settings) -> Result<Judge> {
    places = settings.context.rules.places;
    return Judge([](const Json&) { return std::vector<Violation>(); });
  };
  arguments_.region_file = dir_.Write("alone.yaml", kOfAProfile);
  EXPECT_THAT(Check(arguments_, deps_).error,
              HasSubstr("warning: region france: HostingProfile cloud is missing or cannot be used: storage "
                        "topologies are not checked"));
  EXPECT_FALSE(places.has_value());
  arguments_.region_file = dir_.Write("both.yaml", std::string(kOfAProfile) + kProfile);
  EXPECT_EQ(Check(arguments_, deps_).error, "");
  ASSERT_TRUE(places.has_value());
  EXPECT_THAT(places->regions, ElementsAre("eu-west"));
  EXPECT_THAT(places->zones, ElementsAre("eu-west-a"));

  arguments_.region_file = dir_.Write("typo.yaml", std::string(kOfAProfile) + kProfile + "  refus: []\n");
  const auto typo = Check(arguments_, deps_);
  EXPECT_EQ(typo.exit_code, 2);
  EXPECT_THAT(typo.error, HasSubstr("HostingProfile: spec.refus is not a known field: did you mean refuse?"));
}

TEST_F(CheckCommandRun, KnowsThePlacesOfTheClustersProfiles) {
  arguments_.region_file.clear();
  std::vector<std::string> zones, described;
  deps_.make_judge = [&](const api::SovereignRegion&, const JudgeSettings& settings) -> Result<Judge> {
    if (settings.context.rules.places) zones = settings.context.rules.places->zones;
    return Judge([](const Json&) { return std::vector<Violation>(); });
  };
  deps_.rules = [&](const std::vector<api::SovereignRegion>&, const RegionPlaces& places) {
    for (const auto& [region, its] : places) described.push_back(region);
    return std::vector<RuleText>();
  };
  bool readable = true;
  deps_.cluster = [&]() -> Result<ClusterView> {
    auto region = Region("france");
    region.country = "FR";
    region.profile = "cloud";
    region.rules.storage.emplace(api::RegionRules::Storage());
    api::HostingProfile profile;
    profile.meta.key.name = "cloud";
    profile.locations = {{.region = "eu-west", .zones = {"eu-west-a"}, .country = "FR"}};
    ClusterView view{.regions = {region}, .namespaces = std::nullopt};
    if (readable) view.profiles = {profile};
    return view;
  };
  EXPECT_EQ(Check(arguments_, deps_).error, "");
  EXPECT_THAT(zones, ElementsAre("eu-west-a"));
  EXPECT_THAT(described, ElementsAre("france"));
  readable = false;
  EXPECT_THAT(Check(arguments_, deps_).error, HasSubstr("HostingProfile cloud is missing"));
}

TEST_F(CheckCommandRun, ForTheServerThatIsMeant) {
  EXPECT_THAT(Check(arguments_, deps_).output, HasSubstr("france and default"));
  for (const char* old : {"1.35", "v1.9.3"}) {
    arguments_.kube_version = old;
    EXPECT_THAT(Check(arguments_, deps_).output, HasSubstr("france and default")) << old;
  }
  for (const char* recent : {"1.36", "v1.36.2", "1.40.0-rc.1", "v1.37.1+k3s1"}) {
    arguments_.kube_version = recent;
    EXPECT_THAT(Check(arguments_, deps_).output, HasSubstr("france+ and default")) << recent;
  }
  for (const char* none : {"36", "2.0", "1.36x", "latest", "1.99999999999"}) {
    arguments_.kube_version = none;
    const auto result = Check(arguments_, deps_);
    EXPECT_EQ(result.exit_code, 2) << none;
    EXPECT_THAT(result.error, HasSubstr("expected a Kubernetes version")) << none;
  }
  arguments_.region_file.clear();
  arguments_.kube_version = "1.36";
  EXPECT_THAT(Check(arguments_, deps_).error, HasSubstr("requires --region"));
  arguments_.kube_version.clear();
  deps_.cluster = []() -> Result<ClusterView> {
    return ClusterView{.regions = {Region("germany")}, .namespaces = std::nullopt, .mutates = true};
  };
  EXPECT_THAT(Check(arguments_, deps_).output, HasSubstr("germany+ and default"));
}

TEST_F(CheckCommandRun, SaysWhatIsMissing) {
  auto arguments = arguments_;
  arguments.paths.clear();
  EXPECT_THAT(Check(arguments, deps_).error, HasSubstr("nothing to check"));
  arguments = arguments_;
  arguments.region_file = dir_ / "absent.yaml";
  EXPECT_THAT(Check(arguments, deps_).error, HasSubstr("absent.yaml"));
  arguments = arguments_;
  arguments.paths = {dir_ / "absent.yaml"};
  EXPECT_EQ(Check(arguments, deps_).exit_code, 2);
  deps_.make_judge = [](const api::SovereignRegion&, const JudgeSettings&) -> Result<Judge> {
    return Fail(Error::Internal("no rules"));
  };
  const auto result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 2);
  EXPECT_EQ(result.error, "error: no rules\n");
}

TEST_F(CheckCommandRun, WhoMayNotReadRegionsIsToldWhatHelps) {
  arguments_.region_file.clear();
  deps_.cluster = []() -> Result<ClusterView> { return Fail(Error::Denied("sovereignregions is forbidden")); };
  const auto result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 2);
  EXPECT_THAT(result.error, HasSubstr("--region FILE"));
}

// A region that a person wrote leaves the level to the server; one that a server printed has it.
TEST_F(CheckCommandRun, PodSecurityCountsWhereTheFileSaysIt) {
  deps_.make_judge = JudgeBy;
  deps_.rules = RuleTexts;
  deps_.sources.read_stdin = []() -> Result<std::string> {
    return "apiVersion: v1\nkind: Pod\nspec: {nodeSelector: {rempart.node-restriction.kubernetes.io/region: france}, "
           "containers: [{name: a}]}\n";
  };
  auto result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 0) << result.output;
  EXPECT_THAT(result.error, HasSubstr("Pod Security will deny pods of 1 of these objects"));
  arguments_.region_file = dir_.Write(
      "stated.yaml",
      "apiVersion: rempart.dev/v1alpha1\nkind: SovereignRegion\nmetadata: {name: france}\nspec:\n  country: FR\n"
      "  podSecurity: Restricted\n  hosting: {locations: [{region: fr-par, zones: [fr-par-1], country: FR}]}\n");
  result = Check(arguments_, deps_);
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.output, HasSubstr("RP-706"));
}

// Thirteen images of one registry are one thing to change.
TEST_F(CheckCommandRun, FindingsOfOneCauseStandTogether) {
  deps_.make_judge = [](const api::SovereignRegion& region, const JudgeSettings& settings) {
    return JudgeBy(region, {settings.mutates, {}, settings.context});
  };
  deps_.rules = RuleTexts;
  std::string pods;
  for (int i = 0; i < 13; ++i)
    pods += "---\n# Source: web/templates/a.yaml\napiVersion: v1\nkind: Pod\nmetadata: {name: p" + std::to_string(i) +
            "}\nspec: {nodeSelector: {rempart.node-restriction.kubernetes.io/region: france}, containers: [{name: a, "
            "image: 'nginx:" +
            std::to_string(i) + "'}]}\n";
  deps_.sources.read_stdin = [&]() -> Result<std::string> { return pods; };
  arguments_.region_file = dir_.Write(
      "images.yaml",
      "apiVersion: rempart.dev/v1alpha1\nkind: SovereignRegion\nmetadata: {name: france}\nspec:\n  country: FR\n"
      "  images: {registries: [registry.example], requireDigest: false}\n"
      "  hosting: {locations: [{region: fr-par, zones: [fr-par-1], country: FR}]}\n");
  const std::string grouped = Check(arguments_, deps_).output;
  EXPECT_THAT(grouped,
              HasSubstr("RP-301  13 images from docker.io: comes from a registry that the region does not allow"));
  EXPECT_THAT(grouped, HasSubstr("change  use one of: registry.example"));
  EXPECT_THAT(grouped, HasSubstr("web/templates/a.yaml"));
  EXPECT_THAT(grouped, HasSubstr("and 8 more"));
  arguments_.format = "wide";
  const std::string wide = Check(arguments_, deps_).output;
  EXPECT_EQ(std::ranges::count(wide, '\n'), 16) << wide;
  for (const std::size_t width : {40U, 60U, 100U}) {
    for (const char* format : {"table", "wide"}) {
      arguments_.format = format;
      deps_.page = {width, false};
      std::istringstream lines(Check(arguments_, deps_).output);
      for (std::string line; std::getline(lines, line);) EXPECT_LE(line.size(), width) << line;
    }
  }
}

}  // namespace
}  // namespace rempart::cli::check_command_test
