// RP-3xx: which images run.
#include <fmt/format.h>

#include "operator/rules/table.h"

namespace rempart::rules {
namespace {

// Everywhere that a pod names an image.
const std::vector<Subject>& Images() {
  static const std::vector<Subject> all = {{{"spec", "containers", "*", "image"}},
                                           {{"spec", "initContainers", "*", "image"}},
                                           {{"spec", "ephemeralContainers", "*", "image"}},
                                           {{"spec", "volumes", "*", "image", "reference"}, true}};
  return all;
}

// What names a registry before the first slash (distribution/reference, splitDockerDomain): a dot, a port, localhost,
// or an upper-case letter. All else is a path on Docker Hub.
Bool NamesARegistry(const Text& image) { return Matches(image, "^([^/]*[.:A-Z][^/]*|localhost)/"); }

Text Registry(const Text& image) {
  return If(NamesARegistry(image) && !StartsWith(image, Literal("index.docker.io/")), Before(image, "/"),
            Literal("docker.io"));
}

// Without the registry; "library/" stands before the short names of Docker Hub.
Text Repository(const Text& image) {
  const Text path = If(NamesARegistry(image), After(image, "/"), image);
  return If(Registry(image) == "docker.io" && !Contains(path, Literal("/")), Literal("library/") + path, path);
}

// A repository that is one of `allowed`, or below it: "registry.example/team". The image's own is worked out once.
Bool IsBelowOneOf(const Text& image, const std::vector<std::string>& allowed) {
  return Any(ListOf({Registry(image) + Literal("/") + Repository(image)}), [&](const Item& repository) {
    const Text whole = repository.AsText();
    return Any(Literal(allowed), [&](const Item& one) {
      const Text path = one.AsText();
      return whole == path || StartsWith(whole, path + Literal("/")) || StartsWith(whole, path + Literal(":")) ||
             StartsWith(whole, path + Literal("@"));
    });
  });
}

// Whether all that begins with "<allowed>/" is of that registry, or below that repository, as it stands.
bool IsWrittenInFull(const std::string& allowed) {
  const std::string host = allowed.substr(0, allowed.find('/'));
  return host != "index.docker.io" && (host.find_first_of(".:") != std::string::npos || host == "localhost");
}

Rule ImageRule(std::string id, const Bool& holds, Sentence wrong, Sentence fix, std::string clauses) {
  const Text it = It().AsText();
  return {.id = std::move(id),
          .gate = Gate::kPods,
          .subjects = Images(),
          .holds = it == "" || holds,  // a volume that is no image; the API server refuses a container without one
          .shown = it,
          .wrong = std::move(wrong),
          .fix = std::move(fix),
          .clauses = std::move(clauses)};
}

Item RestrictionOfImage() { return Params()["spec"]["restricted"][After(It().AsText(), "@")]; }

// Whether this map of api::ReleaseAdmission links the request's namespace to the image.
Bool NamespaceIsLinked(std::string_view map) {
  // An image has few links, and a namespace may have many: the inner lookup is repeated.
  return Any(RestrictionOfImage().AsList(), [&](const Item& link) {
    return In(link.AsText(), Params()["spec"][map][Request()["namespace"].AsText()].AsList());
  });
}

// An update that adds no use of the image: a workload can still be scaled, restarted and repaired.
Bool KeepsImage() {
  const Item spec = OldObject()["spec"];
  const auto has_it = [](const Item& container) { return container["image"].AsText() == It().AsText(); };
  return Request()["operation"].AsText() == "UPDATE" &&
         (Any(spec["containers"].AsList() + spec["initContainers"].AsList() + spec["ephemeralContainers"].AsList(),
              has_it) ||
          Any(spec["volumes"].AsList(),
              [](const Item& volume) { return volume["image"]["reference"].AsText() == It().AsText(); }));
}

// A tenant can write an owner reference, and can act as any service account of its own namespace.
Bool ControllerCreatesPod() {
  const Text user = Request()["userInfo"]["username"].AsText(), account = Literal("system:serviceaccount:");
  return IsControllerManager() || IsClusterController() ||
         (!IsEmpty(Object()["metadata"]["ownerReferences"].AsList()) && StartsWith(user, account) &&
          !StartsWith(user, account + Request()["namespace"].AsText() + Literal(":")));
}

Sentence ReleaseAdvice(const RuleContext& context) {
  if (context.tenants_release)
    return {
        "use a digest from kubectl rempart release list, or ask for this image with kubectl rempart images copy FILE "
        "--release NAME, and wait for its approval",
        "utilisez un condensat de kubectl rempart release list, ou demandez cette image avec kubectl rempart images "
        "copy FICHIER --release NOM, et attendez son approbation"};
  return {
      "use a digest from kubectl rempart release list, or ask an admin to release this image",
      "utilisez un condensat de kubectl rempart release list, ou demandez à un administrateur d'admettre cette image"};
}

Rule ReleaseWaveRule(const RuleContext& context, const Bool& exception) {
  const Sentence advice = ReleaseAdvice(context);
  Rule rule = ImageRule(
      "RP-304", !RestrictionOfImage().Present() || NamespaceIsLinked("waves") || KeepsImage() || exception,
      {"belongs to a release whose wave has not started in this namespace, that is for other namespaces, or that was "
       "aborted or rolled back",
       "appartient à une version dont la vague n'a pas commencé dans cet espace de noms, qui est destinée à d'autres, "
       "ou qui a été interrompue ou "
       "annulée"},
      {"wait for the wave, or " + advice.en, "attendez la vague, ou " + advice.fr}, "SecNumCloud 3.2: 12.10.c, 14.2.b");
  rule.needs_request = true;
  return rule;
}

}  // namespace

// ReplicaSets and Jobs that Kubernetes creates come from a template that was checked, and their pods are checked again.
Rule ReleaseTemplateRule(const RuleContext& context) {
  return ReleaseWaveRule(context, IsControllerManager() || IsClusterController());
}

Bool ImageIsRestricted() { return RestrictionOfImage().Present(); }

List ListOfChannel(std::string_view map, const Text& channel) {
  const Item lists = Params()["spec"][map];
  return lists[channel].AsList() + lists[Request()["namespace"].AsText() + Literal("/") + channel].AsList();
}

Bool OperatorReplacesImage(const Item& workload) {
  const Item labels = workload["metadata"]["labels"];
  const Text channel = labels[api::kChannelLabel].AsText(), image = It().AsText();
  const Item channels = Params()["spec"]["channels"];
  const Bool is_known =
      channels[channel].Present() || channels[Request()["namespace"].AsText() + Literal("/") + channel].Present();
  const Text repository = Before(Before(If(NamesARegistry(image), After(image, "/"), image), "@"), ":");
  // A workload may be created before its channel's first release, also if another airlock has a channel of that name.
  const Bool may_be_early =
      Request()["operation"].AsText() == "CREATE" && (!is_known || labels[api::kAirlockLabel].AsText() != "");
  return channel != "" && labels[api::kImageWriterLabel].AsText() != "owner" &&
         Request()["kind"]["kind"].AsText() != "Job" &&
         (may_be_early || In(repository, ListOfChannel("channels", channel)));
}

void AddImageRules(const api::SovereignRegion& region, const RuleContext& context, Table& table) {
  if (!region.rules.images) return;
  const auto& images = *region.rules.images;
  const Text it = It().AsText();
  if (!images.registries.empty()) {
    std::vector<std::string> paths;
    // Where they are few, what most images are allowed by comes first: a comparison instead of a reading of the name.
    const bool are_few = images.registries.size() <= 8;
    const Map hosts = Params()["spec"]["registries"].AsMap();
    Bool allowed = Truth(false);
    for (const std::string& registry : images.registries) {
      if (registry.contains('/')) paths.push_back(registry);
      if (!are_few || !IsWrittenInFull(registry)) continue;
      allowed = allowed || StartsWith(it, Literal(registry + "/"));
    }
    allowed = allowed || In(Registry(it), hosts);
    if (!paths.empty()) allowed = allowed || IsBelowOneOf(it, paths);
    const std::string list = ListOfNames(images.registries);
    table.push_back(ImageRule(
        "RP-301", allowed,
        {"comes from a registry that the region does not allow", "provient d'un registre que la région n'autorise pas"},
        {"use one of: " + list +
             "; to copy the image there, run kubectl rempart images copy FILE, and then kubectl rempart fix FILE",
         "utilisez l'un de ces registres : " + list +
             " ; pour y copier l'image, lancez kubectl rempart images copy FICHIER, puis kubectl rempart fix FICHIER"},
        "SecNumCloud 3.2: 12.10.c"));
  }
  if (images.require_digest) {
    Rule digest = ImageRule("RP-302", Matches(it, "@sha256:[0-9a-f]{64}$"),
                            {"is not pinned by digest", "n'est pas épinglée par condensat"},
                            {"write <image>@sha256:<digest>; kubectl rempart fix FILE does that",
                             "écrivez <image>@sha256:<condensat> ; kubectl rempart fix FICHIER le fait"},
                            "SecNumCloud 3.2: 12.10.c");
    digest.implied_by = "RP-303";  // what is released is a digest
    table.push_back(std::move(digest));
  }
  if (images.require_release) {
    table.push_back(ImageRule("RP-303", In(After(it, "@"), Params()["spec"]["released"].AsMap()),
                              {"has not been released to the region", "n'a pas été admise dans la région"},
                              ReleaseAdvice(context), "SecNumCloud 3.2: 12.10.c, 14.2.b"));
    // The operator's pods are dry runs that ask whether a controller's would be admitted.
    if (context.staged_releases)
      table.push_back(ReleaseWaveRule(
          context, NamespaceIsLinked("running") && (ControllerCreatesPod() || IsUser(context.operator_user))));
  }
}

}  // namespace rempart::rules
