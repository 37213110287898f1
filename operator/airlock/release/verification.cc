#include "operator/airlock/release/verification.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "operator/airlock/release/image_signature.h"
#include "operator/airlock/rollout/version.h"
#include "src/base/printable.h"
#include "src/base/text.h"
#include "src/oci/helm_chart.h"
#include "src/oci/platforms.h"

namespace rempart::airlock {

using api::Say;

namespace {

constexpr std::size_t kMaxPlatformNotes = 500;

// A missing image is a transient error: it may still be being copied.
Result<oci::Manifest> ReadImageManifest(const api::ReleaseImage& image, oci::Registry& registry, api::Language language,
                                        const std::stop_token& stop) {
  auto manifest = registry.GetManifest(image.repository, image.digest, stop);
  if (manifest || manifest.error().kind != ErrorKind::kNotFound) return manifest;
  std::string message = Say(language, "image {}: {} is not in the registry", "image {} : {} n'est pas dans le registre",
                            image.name, image.ref());
  if (!manifest.error().reason.empty()) message += " (" + manifest.error().message + ")";
  return Fail(Error::Transient(std::move(message)));
}

// kNotFound only if the image is known to be unsigned. That is retried too: a signature may follow its image.
Error ExplainNoSignature(const api::ReleaseImage& image, const GatheredSignatures& signatures,
                         const std::vector<api::Signatory>& signatories, const std::set<std::string>& unusable,
                         api::Language language) {
  if (signatures.unreadable && signatures.unreadable->kind == ErrorKind::kNotFound)
    return Error::Transient(Say(language, "image {}: the registry lists a signature of {} that it does not have",
                                "image {} : le registre annonce une signature de {} qu'il n'a pas", image.name,
                                image.ref()));
  if (signatures.unreadable)
    return Error(*signatures.unreadable)
        .While(Say(language, "image {}: no valid signature was found, and some could not be read",
                   "image {} : aucune signature valide n'a été trouvée, et certaines n'ont pas pu être lues",
                   image.name));
  std::string wanted;
  for (const auto& one : signatories) wanted += (wanted.empty() ? "" : ", ") + one.name;
  return Error::NotFound(Say(language, "image {}: {} is not signed by any of: {}",
                             "image {} : {} n'est signée par aucun de ces signataires : {}", image.name, image.ref(),
                             wanted) +
                         ListUnusable(unusable));
}

// Returns the names of those who signed the image; not empty.
Result<std::vector<std::string>> FindSigners(const api::ReleaseImage& image,
                                             const std::vector<api::Signatory>& signatories, oci::Registry& registry,
                                             api::Language language, const std::stop_token& stop) {
  if (signatories.front().identity.is_unsigned()) return std::vector{signatories.front().name};
  // The image's own repository comes first: the receiver copies signatures there.
  std::vector<std::string> repositories{image.repository};
  for (const api::Signatory& one : signatories)
    if (!one.signature_repository.empty() && std::ranges::count(repositories, one.signature_repository) == 0)
      repositories.push_back(one.signature_repository);
  GatheredSignatures all;
  std::set<std::string> unusable;
  for (const std::string& repository : repositories) {
    const auto signatures = GatherSignatures(registry, repository, image.digest, stop);
    if (!signatures) return Fail(signatures.error());
    auto names = SignatoriesOf(signatures->layers, image.digest, signatories, &unusable);
    if (!names.empty()) return names;
    if (!all.unreadable) all.unreadable = signatures->unreadable;
  }
  return Fail(ExplainNoSignature(image, all, signatories, unusable, language));
}

// A workload's label helm.sh/chart is compared with this version.
Status CheckChart(const api::ReleaseImage& wanted, const oci::Manifest& manifest, oci::Registry& registry,
                  const std::stop_token& stop) {
  const auto chart = oci::ReadHelmChart(registry, wanted.repository, manifest, stop);
  if (!chart) return Fail(Error(chart.error()).While("spec.chart"));
  if (CompareVersions(chart->version, wanted.chart_version) == 0) return {};
  return Fail(Error::Invalid(
      fmt::format("the chart has the version {}, not {}: create the Release with that spec.chart.version",
                  Printable(chart->version, 128), wanted.chart_version)));
}

// Fails if no platform can be pulled. A mirror may hold only the platforms that its cluster runs, so other missing ones
// are returned as a note for the message.
Result<std::string> CheckImagePlatforms(const api::ReleaseImage& image, const oci::Manifest& manifest,
                                        oci::Registry& registry, api::Language language, const std::stop_token& stop) {
  auto platforms = oci::CheckPlatforms(registry, image.repository, manifest.bytes, stop);
  if (!platforms) return Fail(std::move(platforms).error().While("image " + image.name));
  if (platforms->present == 0)
    return Fail(Error::Transient(
        Say(language, "image {}: no platform of the index {} is in the registry: copy it with its manifests",
            "image {} : aucune plateforme de l'index {} n'est dans le registre : copiez-le avec ses manifestes",
            image.name, image.ref())));
  if (platforms->missing.empty()) return "";
  return Say(language, "; image {} is not in the registry for {}", " ; l'image {} n'est pas dans le registre pour {}",
             image.name, fmt::format("{}", fmt::join(platforms->missing, ", ")));
}

}  // namespace

Result<Verification> VerifyRelease(const api::Release& release, const api::Airlock& airlock, oci::Registry& registry,
                                   api::Language language, std::stop_token stop) {
  std::string signers, notes;
  std::vector<VerifyingKey> keys;
  for (const api::ReleaseImage& image : release.Artifacts()) {
    const std::vector<api::Signatory> signatories = airlock.SignatoriesFor(image.repository);
    if (signatories.empty()) {
      return Verification{
          Verification::kRefused,
          Say(language, "image {}: the airlock has no signing key for {}: add the repository to spec.signatures",
              "image {} : le sas n'a pas de clé de signature pour {} : ajoutez le dépôt à spec.signatures", image.name,
              image.repository),
          true};
    }
    const auto manifest = ReadImageManifest(image, registry, language, stop);
    if (!manifest) return Fail(manifest.error());
    const auto names = FindSigners(image, signatories, registry, language, stop);
    if (!names) return Fail(names.error());
    if (const Status chart = image.is_chart() ? CheckChart(image, *manifest, registry, stop) : Status(); !chart) {
      if (chart.error().kind == ErrorKind::kInvalid)
        return Verification{Verification::kRefused, chart.error().message, true};
      return Fail(Error::Transient(chart.error().message));
    }
    const auto note = CheckImagePlatforms(image, *manifest, registry, language, stop);
    if (!note) return Fail(note.error());
    notes += *note;
    for (const std::string& name : *names) {
      if (!std::ranges::contains(keys, name, &VerifyingKey::name)) signers += (signers.empty() ? "" : ", ") + name;
      keys.push_back({image.name, name, std::ranges::find(signatories, name, &api::Signatory::name)->identity.id()});
    }
  }
  return Verification{Verification::kVerified,
                      Say(language, "signed by {}", "signée par {}", signers) + CleanText(notes, kMaxPlatformNotes),
                      true, std::move(keys)};
}

std::string Verifications::Of(const api::Release& release, const api::Airlock& airlock) {
  std::string of = release.meta.uid.ToString() + " " + airlock.registry;
  for (const api::Signatory& one : airlock.signatories) {
    of += " " + one.name + "=" + one.identity.id() + " " + one.signature_repository;
    if (const api::KeylessIdentity* keyless = one.identity.keyless()) of += " " + keyless->root.id();
    for (const std::string& repository : one.repositories) of += "," + repository;
  }
  return of;
}

Verification Verifications::Get(const api::Release& release, const api::Airlock& airlock) const {
  std::scoped_lock lock(mutex_);
  const auto it = known_.find(release.meta.key.name);
  return it != known_.end() && it->second.of == Of(release, airlock) ? it->second.verification : Verification{};
}

Status Verifications::Find(const api::Release& release, const api::Airlock& airlock, api::Language language,
                           std::stop_token stop) {
  if (Get(release, airlock).result == Verification::kVerified) return {};
  const auto registry = RegistryOf(airlock);
  const auto found =
      registry ? VerifyRelease(release, airlock, **registry, language, std::move(stop)) : Fail(Error(registry.error()));
  if (!found && found.error().kind == ErrorKind::kCancelled) return Fail(Error(found.error()));
  std::scoped_lock lock(mutex_);
  Known& known = known_[release.meta.key.name];
  known.of = Of(release, airlock);
  if (found) {
    known.verification = *found;
    return {};
  }
  const bool unsigned_yet = found.error().kind == ErrorKind::kNotFound;
  known.verification = {unsigned_yet ? Verification::kRefused : Verification::kUnknown, found.error().message, true};
  return Fail(Error(found.error()));
}

void Verifications::Forget(const std::string& release) {
  std::scoped_lock lock(mutex_);
  known_.erase(release);
}

Result<std::shared_ptr<oci::Registry>> Verifications::RegistryOf(const api::Airlock& airlock) {
  std::scoped_lock lock(mutex_);
  auto& [rules, registry] = registries_[airlock.meta.key.name];
  if (registry == nullptr || rules != airlock.rules_digest) {
    auto opened = open_(airlock);
    if (!opened) return Fail(std::move(opened).error());
    registry = *std::move(opened);
    rules = airlock.rules_digest;
  }
  return registry;
}

}  // namespace rempart::airlock
