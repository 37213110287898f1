#include "operator/airlock/reception/receiver.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/airlock/reception/chart_values.h"
#include "operator/airlock/release/release_status.h"
#include "operator/airlock/release/terms.h"
#include "operator/airlock/rollout/version.h"
#include "operator/api/images.h"
#include "src/base/hex.h"
#include "src/base/printable.h"
#include "src/oci/helm_chart.h"

namespace rempart::reception {
namespace {

constexpr std::size_t kMaxProblemText = 1000;

// Reads a manifest by digest from the quarantine if it is there, because Docker Hub counts each download as a pull.
class QuarantineFirst final : public oci::Registry {
 public:
  QuarantineFirst(const Receiver& receiver, const std::string& repository)
      : source_(receiver.source), quarantine_(receiver.quarantine), repository_(repository) {}

  Result<oci::Manifest> GetManifest(const std::string& repository, const std::string& reference,
                                    std::stop_token stop) override {
    if (IsSha256Digest(reference)) {
      auto copy = quarantine_.GetManifest(repository_, reference, stop);
      // While the quarantine is unavailable nothing can be copied, so no pull is spent.
      if (copy || copy.error().kind == ErrorKind::kTransient) return copy;
    }
    return source_.GetManifest(repository, reference, stop);
  }
  Result<std::string> GetBlob(const std::string& repository, const std::string& digest, std::size_t max_bytes,
                              std::stop_token stop) override {
    return source_.GetBlob(repository, digest, max_bytes, stop);
  }
  Result<std::vector<std::string>> Referrers(const std::string& repository, const std::string& digest,
                                             std::stop_token stop) override {
    return source_.Referrers(repository, digest, stop);
  }

 private:
  oci::Source& source_;
  oci::Store& quarantine_;
  const std::string& repository_;  // the image's, where its attachments are copied to
};

Status CopyToQuarantine(const Receiver& receiver, const std::vector<api::ReleaseImage>& images, bool is_new,
                        ChannelOutcome& outcome) {
  std::vector<oci::ImageCopy> copies;
  std::size_t bytes = 0;
  for (const api::ReleaseImage& image : images) {
    QuarantineFirst known(receiver, image.repository);
    auto graph =
        oci::ReadImageGraph(is_new ? static_cast<oci::Registry&>(receiver.source) : known, image.repository,
                            image.digest, receiver.stop, receiver.airlock.SignatureRepositoriesOf(image.repository));
    if (!graph) return Fail(std::move(graph).error());
    bytes += graph->manifest_bytes;
    if (bytes > oci::kMaxGraphBytes)
      return Fail(Error::Invalid(fmt::format("the release's manifests exceed {} MiB", oci::kMaxGraphBytes >> 20U)));
    copies.push_back({*std::move(graph), image.repository});
  }
  const auto copied = oci::CopyImages(receiver.source, receiver.quarantine, copies, {.pin = true}, receiver.stop);
  if (!copied) return Fail(copied.error());
  outcome.fetched += copied->fetched;
  return {};
}

// Returns the Release's name. Another airlock, or another spelling of the channel, may have taken the plain one.
Result<std::string> CreateRelease(const Receiver& receiver, const std::string& version,
                                  const std::vector<api::ReleaseImage>& images) {
  const std::string& airlock = receiver.airlock.meta.key.name;
  const std::string plain = ReleaseName(receiver.channel.name, version);
  for (const std::string& name : {plain, plain + "-" + DigestOf(airlock + " " + receiver.channel.name).substr(0, 6)}) {
    const Json manifest = api::ReleaseManifest(name, airlock, receiver.channel.name, version, images);
    const auto created = receiver.api.Create(api::kReleases, "", manifest.dump(), receiver.stop);
    if (created) return name;
    if (created.error().kind != ErrorKind::kConflict) return Fail(created.error());
    const auto existing = receiver.api.Get(api::kReleases, {"", name}, receiver.stop);
    const auto view = existing ? kube::ParseOnThread(existing->body) : Fail(existing.error());
    if (!view) return Fail(view.error());
    const kube::View its = (*view)["spec"];
    if (its["airlock"].Str() == airlock && its["channel"].Str() == receiver.channel.name &&
        its["version"].Str() == version)
      return name;
  }
  return Fail(Error::Invalid("the name " + plain + " is taken by another Release"));
}

Error SourceProblem(const char* reason, std::string message) {
  return {ErrorKind::kConflict, std::move(message), reason};
}

Result<ChartValues> ReadValuesOf(oci::Source& source, const api::SourceChannel& channel, const oci::HelmChart& chart,
                                 const std::stop_token& stop) {
  if (std::ranges::count(channel.images, api::SourceImage::Kind::kImageByValues, &api::SourceImage::kind) == 0)
    return ChartValues{.app_versions = {{{}, chart.app_version}}};
  const auto archive = oci::FetchChartArchive(source, channel.images.front().repository, chart, stop);
  const auto files = archive ? oci::ReadChartDefaults(*archive) : Fail(archive.error());
  auto values = files ? ReadChartValues(*files) : Fail(files.error());
  if (!values) return Fail(std::move(values).error().While("read the chart's values"));
  airlock::MergeValues(values->values, ParseJson(channel.chart.values).value_or(Json::object()));
  return values;
}

// A pinned image is received by its digest, wherever its tag has moved since.
Result<api::ReleaseImage> ResolvePinned(oci::Source& source, const api::SourceImage& image, const TagInValues& wanted,
                                        const std::string& tag, const std::stop_token& stop) {
  api::ReleaseImage pinned{image.name, image.repository, wanted.digest, oci::IsTag(tag) ? tag : ""};
  if (!pinned.tag.empty() && source.ResolveTag(image.repository, tag, stop) == wanted.digest) return pinned;
  const auto manifest = source.GetManifest(image.repository, wanted.digest, stop);
  if (manifest) return pinned;
  if (manifest.error().kind != ErrorKind::kNotFound) return Fail(manifest.error());
  return Fail(
      Error::NotFound(fmt::format("the chart pins {}, which the registry lacks: copy it there with all its platforms, "
                                  "or override the digest in the "
                                  "channel's chart.values",
                                  pinned.ref())));
}

Result<api::ReleaseImage> ResolveByChart(oci::Source& source, const api::SourceImage& image, const ChartValues& chart,
                                         const std::stop_token& stop) {
  const auto wanted = image.kind == api::SourceImage::Kind::kImageByValues
                          ? FindTagInValues(chart, image)
                          : TagInValues{chart.app_versions.at({}), true};
  const auto tags = wanted ? source.ListTags(image.repository, stop) : Fail(wanted.error());
  if (!tags) return Fail(tags.error());
  const auto tag = ChooseTag(image, *wanted, *tags);
  if (!wanted->digest.empty()) return ResolvePinned(source, image, *wanted, tag.value_or(wanted->text), stop);
  if (tag) {
    auto digest = source.ResolveTag(image.repository, *tag, stop);
    if (!digest) return Fail(std::move(digest).error());
    return api::ReleaseImage{image.name, image.repository, *std::move(digest), *tag};
  }
  const bool has_moved = !wanted->name.empty() &&
                         !("/" + image.repository).ends_with("/" + std::string(api::ImageRepository(wanted->name)));
  return Fail(Error::NotFound(
      fmt::format("{} has no tag for the chart's {} \"{}\": {}, or use `kubectl rempart release create`",
                  image.repository, wanted->is_app_version ? "appVersion" : "value", Printable(wanted->text, 128),
                  has_moved ? "the chart names " + Printable(wanted->name, 256) + ", so correct the image's repository"
                            : "check the image's tagFrom")));
}

// Reads the chart from the quarantine, which costs no pull.
Result<bool> IsPinnedByChart(const Receiver& receiver, const api::Release& release, const api::SourceImage& followed,
                             const std::string& digest) {
  if (!release.chart || followed.kind != api::SourceImage::Kind::kImageByValues) return false;
  const std::string& repository = release.chart->repository;
  const auto manifest = receiver.quarantine.GetManifest(repository, release.chart->digest, receiver.stop);
  const auto chart =
      manifest ? oci::ReadHelmChart(receiver.quarantine, repository, *manifest, receiver.stop) : Fail(manifest.error());
  const auto values =
      chart ? ReadValuesOf(receiver.quarantine, receiver.channel, *chart, receiver.stop) : Fail(chart.error());
  if (!values && values.error().kind == ErrorKind::kTransient) return Fail(values.error());
  return values && FindTagInValues(*values, followed).value_or(TagInValues()).digest == digest;
}

// Whether the supplier still offers the image as it was received. Uses HEAD requests only.
Status CheckOffered(const Receiver& receiver, const api::Release& release, const api::ReleaseImage& image) {
  // A Release that records no tag may be written by hand, for images that the supplier never had under its version.
  auto followed = std::ranges::find(receiver.channel.images, image.name, &api::SourceImage::name);
  if (followed == receiver.channel.images.end() || followed->repository != image.repository)
    followed = std::ranges::find(receiver.channel.images, image.repository, &api::SourceImage::repository);
  if (followed == receiver.channel.images.end() ||
      (image.tag.empty() && (!followed->tag_pattern.empty() || followed->kind != api::SourceImage::Kind::kImage)))
    return {};
  const std::string tag = image.tag.empty() ? airlock::TagOfVersion(release.version) : image.tag;
  const auto digest = receiver.source.ResolveTag(image.repository, tag, receiver.stop);
  if (digest == image.digest) return {};
  if (!digest && digest.error().kind != ErrorKind::kNotFound) return Fail(digest.error());
  const auto is_pinned = IsPinnedByChart(receiver, release, *followed, image.digest);
  if (!is_pinned) return Fail(is_pinned.error());
  if (*is_pinned) return {};
  if (digest)
    return Fail(SourceProblem(api::kTagMoved, fmt::format("the tag {}:{} has moved to {} since it was received",
                                                          image.repository, tag, *digest)));
  if (image.tag.empty()) return {};
  return Fail(
      SourceProblem(api::kWithdrawnBySupplier, fmt::format("the supplier no longer has {}:{}", image.repository, tag)));
}

bool WasPromoted(const api::Release& release) {
  return !release.promoted_under.empty() || !release.released_into.empty();
}

// A revision keeps the images of its version that it does not replace, also if their tags have moved since.
bool IsKeptByRevision(const api::Release& release, const api::ReleaseImage& image, const ChannelState& state) {
  return std::ranges::any_of(state.releases, [&](const api::ReleasePtr& other) {
    return airlock::WithoutRevision(other->version) == airlock::WithoutRevision(release.version) &&
           WasPromoted(*other) && std::ranges::count(other->Artifacts(), image.ref(), &api::ReleaseImage::ref) > 0;
  });
}

// Suppliers rebuild a version with fixes under the same tag. Versions only grow, so that build is never received.
void ReportRebuild(const Receiver& receiver, ChannelOutcome& outcome) {
  if (receiver.state.releases.empty() || !WasPromoted(*receiver.state.releases.front())) return;
  const api::Release& newest = *receiver.state.releases.front();
  for (const api::ReleaseImage& image : newest.Artifacts()) {
    const Status offered = CheckOffered(receiver, newest, image);
    if (offered || offered.error().reason != api::kTagMoved) continue;
    outcome.problems.push_back(
        {newest.version, "PromotedTagMoved",
         fmt::format("{}, and the region keeps the promoted image. To get the new one, run `kubectl rempart release "
                     "create {} {} --revise {}{}:{}`",
                     offered.error().message, newest.channel, airlock::WithoutRevision(newest.version),
                     image.is_chart() ? "--chart " : image.name + "=", image.repository,
                     image.tag.empty() ? airlock::TagOfVersion(newest.version) : image.tag)});
    return;
  }
}

void AddProblem(const std::string& version, const Error& error, ChannelOutcome& outcome) {
  outcome.problems.push_back({version, ReasonOf(error), Printable(error.message, kMaxProblemText)});
  if (error.retry_after) outcome.retry_after = std::max<Duration>(outcome.retry_after, *error.retry_after);
}

void ReceiveNewest(const Receiver& receiver, const std::vector<OfferedVersion>& offered, ChannelOutcome& outcome) {
  std::vector<std::string> versions;
  std::ranges::transform(offered, std::back_inserter(versions), &OfferedVersion::version);
  for (const std::string& version : SelectNewVersions(versions, receiver.state)) {
    const Status received =
        receiver.ReceiveNew(*std::ranges::find(offered, version, &OfferedVersion::version), outcome);
    if (!received) AddProblem(version, received.error(), outcome);
    // An older version is no substitute for one that is only delayed.
    if (received || received.error().kind == ErrorKind::kTransient) break;
  }
  if (IsBlockedByUnsigned(versions, receiver.state))
    outcome.problems.push_back({versions.front(), "NotSigned",
                                "the three newest versions are not signed, and no older one is tried: check "
                                "spec.signatures, or exclude them with the channel's `versions`"});
}

}  // namespace

std::string ClassicRepositoryAdvice(const std::string& url, const std::string& repository) {
  const std::size_t slash = repository.rfind('/');
  const std::string name = repository.substr(slash + 1);
  return fmt::format(
      "a chart must be in an OCI registry. To bring it in from a classic chart repository, run `helm pull {0} --repo "
      "{1} "
      "--version VERSION`, `helm push {0}-VERSION.tgz oci://REGISTRY{2}` and `cosign sign --key cosign.key "
      "REGISTRY/{3}@DIGEST`, and add that key to the Airlock's spec.signatures",
      name, url, slash == std::string::npos ? "" : "/" + repository.substr(0, slash), repository);
}

std::string ReasonOf(const Error& error) {
  if (error.kind == ErrorKind::kConflict && api::ReceptionProblem{.reason = error.reason}.BlocksPromotion())
    return error.reason;
  if (error.kind == ErrorKind::kDenied) return "Denied";
  if (error.kind == ErrorKind::kNotFound) return "NotFound";
  return error.kind == ErrorKind::kInvalid ? "Invalid" : "Unavailable";
}

const api::ReceptionProblem* FindSourceProblem(const api::Release& release, const api::Airlock& airlock) {
  const auto report = airlock.reports.find(release.channel);
  if (report == airlock.reports.end()) return nullptr;
  const auto& problems = report->second.problems;
  const auto moved = std::ranges::find_if(problems, [&](const api::ReceptionProblem& one) {
    return one.BlocksPromotion() && one.version == release.version;
  });
  return moved == problems.end() ? nullptr : &*moved;
}

Result<ChannelOffer> ListVersions(oci::Source& source, const api::SourceChannel& channel, const std::stop_token& stop) {
  std::vector<std::vector<std::string>> tags;
  for (const api::SourceImage& image : channel.images) {
    auto listed = source.ListTags(image.repository, stop);
    if (!listed && image.kind == api::SourceImage::Kind::kChart && listed.error().kind != ErrorKind::kTransient &&
        listed.error().kind != ErrorKind::kDenied)
      listed.error().message += "; " + ClassicRepositoryAdvice("URL", image.repository);
    if (!listed) return Fail(std::move(listed).error());
    std::erase_if(*listed, [](const std::string& tag) { return tag.starts_with("sha256-"); });  // cosign's
    tags.push_back(*std::move(listed));
  }
  ChannelOffer offer{CommonVersions(channel, tags), ""};
  if (offer.versions.empty()) offer.why_none = WhyNoVersion(channel, tags);
  return offer;
}

Result<std::vector<api::ReleaseImage>> ResolveVersion(oci::Source& source, const api::SourceChannel& channel,
                                                      const OfferedVersion& version, const std::stop_token& stop) {
  using Kind = api::SourceImage::Kind;
  std::vector<api::ReleaseImage> images;
  ChartValues values;
  for (const api::SourceImage& image : channel.images) {
    if (image.HasTagFromChart()) {
      auto resolved = ResolveByChart(source, image, values, stop);
      if (!resolved) return Fail(std::move(resolved).error());
      images.push_back(*std::move(resolved));
      continue;
    }
    const std::string& tag = version.tags.at(images.size());
    auto digest = source.ResolveTag(image.repository, tag, stop);
    if (!digest) return Fail(std::move(digest).error());
    images.push_back({image.name, image.repository, *digest, tag});
    if (image.kind != Kind::kChart) continue;
    const auto manifest = source.GetManifest(image.repository, *digest, stop);
    const auto chart =
        manifest ? oci::ReadHelmChart(source, image.repository, *manifest, stop) : Fail(manifest.error());
    if (!chart) return Fail(chart.error());
    if (!api::kVersionRule.holds(chart->version) || airlock::CompareVersions(chart->version, version.version) != 0)
      return Fail(Error::Invalid(fmt::format("the version of the chart {}:{} differs from its tag: {}",
                                             image.repository, images.back().tag, Printable(chart->version, 128))));
    images.back().chart_version = chart->version;
    auto read = ReadValuesOf(source, channel, *chart, stop);
    if (!read) return Fail(std::move(read).error());
    values = *std::move(read);
  }
  return images;
}

Status Receiver::ReceiveNew(const OfferedVersion& version, ChannelOutcome& outcome) const {
  const auto images = ResolveVersion(source, channel, version, stop);
  if (!images) return Fail(images.error());
  if (auto copied = CopyToQuarantine(*this, *images, true, outcome); !copied) return copied;
  auto name = CreateRelease(*this, version.version, *images);
  if (!name) return Fail(std::move(name).error());
  outcome.created.push_back(*std::move(name));
  return {};
}

Status Receiver::Refresh(const api::Release& release, ChannelOutcome& outcome) const {
  // A Release that somebody wrote by hand may name other repositories. The receiver's logins are not for those.
  for (const api::ReleaseImage& image : release.Artifacts())
    if (std::ranges::count(channel.images, image.repository, &api::SourceImage::repository) == 0)
      return Fail(
          Error::Invalid(fmt::format("{} is not a repository of this channel in spec.source", image.repository)));
  for (const api::ReleaseImage& image : release.Artifacts()) {
    Status offered = WasPromoted(release) || IsKeptByRevision(release, image, state)
                         ? Status()
                         : CheckOffered(*this, release, image);
    if (offered) continue;
    if (offered.error().reason == api::kTagMoved)
      offered.error().message +=
          fmt::format("; delete the Release {} to receive the new digest", release.meta.key.name);
    if (offered.error().reason == api::kWithdrawnBySupplier)
      offered.error().message += fmt::format("; abort or delete the Release {}", release.meta.key.name);
    return offered;
  }
  return CopyToQuarantine(*this, release.Artifacts(), false, outcome);
}

ChannelOutcome Receiver::Poll() const {
  ChannelOutcome outcome;
  const auto offer = ListVersions(source, channel, stop);
  if (offer)
    ReceiveNewest(*this, offer->versions, outcome);
  else
    AddProblem("", offer.error(), outcome);
  // A repository that was deleted has no tag list, and its releases are withdrawn.
  const bool answers = offer || offer.error().kind == ErrorKind::kNotFound;
  for (const api::ReleasePtr& release : SelectActive(state.releases)) {
    const bool may_ask = answers && outcome.retry_after == Duration::zero();
    const Status refreshed = may_ask ? Refresh(*release, outcome) : Status();
    // Suppliers delete old images, and the region has its own copy.
    const bool is_gone =
        !refreshed && refreshed.error().kind == ErrorKind::kNotFound && !release->released_into.empty();
    if (!refreshed && !is_gone) AddProblem(release->version, refreshed.error(), outcome);
    if (refreshed ? may_ask : !is_gone && outcome.problems.back().BlocksPromotion()) continue;
    // An outage neither moves a tag back nor restores it.
    if (const api::ReceptionProblem* before = FindSourceProblem(*release, airlock)) outcome.problems.push_back(*before);
  }
  if (offer && outcome.created.empty() && outcome.retry_after == Duration::zero()) ReportRebuild(*this, outcome);
  if (offer && offer->versions.empty())
    outcome.problems.push_back({"", "NoVersion", Printable(offer->why_none, kMaxProblemText)});
  return outcome;
}

}  // namespace rempart::reception
