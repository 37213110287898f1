// `rempart-airlock export` and `import`.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "operator/airlock/reception/receiver.h"
#include "operator/airlock/rollout/version.h"
#include "operator/crds/object_reader.h"
#include "operator/main/airlock/airlock_app.h"
#include "operator/main/airlock/one_shot.h"
#include "src/base/json_members.h"
#include "src/base/read_file.h"
#include "src/daemon/cluster_client.h"
#include "src/manifest/for_each_object.h"
#include "src/oci/layout/layout_archive.h"

namespace rempart {
namespace {

constexpr std::size_t kMaxAirlockFile = 16 * 1024 * 1024;

Result<api::Airlock> RequireSource(Result<api::Airlock> airlock) {
  if (!airlock) return airlock;
  if (!airlock->Usable()) return Fail(Error::Invalid("the Airlock is invalid: " + airlock->invalid));
  if (airlock->channels.empty()) return Fail(Error::Invalid("the Airlock has no spec.source.channels"));
  if (!airlock->reception) return Fail(Error::Invalid("the Airlock has no spec.quarantine"));
  return airlock;
}

Result<api::Airlock> ReadAirlockFile(const std::string& path) {
  auto content = ReadFile(path, kMaxAirlockFile);
  if (!content) return Fail(std::move(content).error());
  std::vector<manifest::Manifest> airlocks;
  const Status read = manifest::ForEachObject(*std::move(content), path, [&](manifest::Manifest& one) {
    if (MemberText(one.object, "kind") == api::kAirlocks.kind) airlocks.push_back(std::move(one));
    return Status();
  });
  if (!read) return Fail(read.error());
  if (airlocks.size() != 1)
    return Fail(
        Error::Invalid(fmt::format("{}: contains {} Airlocks: give a file with exactly one", path, airlocks.size())));
  airlocks.front().object["metadata"] = {{"name", "file"}};  // only its spec matters
  return RequireSource(crds::ObjectReader(path).ReadManifest(std::move(airlocks.front()), api::DecodeAirlock));
}

// `wanted`: CHANNEL or CHANNEL=VERSION.
Status AddRelease(const std::string& wanted, const api::Airlock& airlock, oci::Source& source,
                  std::vector<oci::ArchivedImage>& archived, const std::stop_token& stop) {
  const auto equals = wanted.find('=');
  const api::SourceChannel* channel = airlock.FindChannel(wanted.substr(0, equals));
  if (channel == nullptr) return Fail(Error::Invalid("--release " + wanted + ": spec.source has no such channel"));
  const auto offer = reception::ListVersions(source, *channel, stop);
  if (!offer) return Fail(offer.error());
  if (offer->versions.empty()) return Fail(Error::NotFound(wanted + ": version not found: " + offer->why_none));
  const auto version = std::ranges::find_if(offer->versions, [&](const reception::OfferedVersion& one) {
    return equals == std::string::npos || airlock::CompareVersions(one.version, wanted.substr(equals + 1)) == 0;
  });
  if (version == offer->versions.end())
    return Fail(Error::NotFound(
        wanted + ": version not found: it must be in the channel's range, and a tag of each of the channel's images"));
  const auto images = reception::ResolveVersion(source, *channel, *version, stop);
  if (!images) return Fail(images.error());
  for (const api::ReleaseImage& image : *images) {
    auto graph = oci::ReadImageGraph(source, image.repository, image.digest, stop,
                                     airlock.SignatureRepositoriesOf(image.repository));
    if (!graph) return Fail(std::move(graph).error());
    archived.push_back({*std::move(graph), image.tag, fmt::format("{}-{}-{}", channel->name, image.name, image.tag)});
    fmt::print("{}  {}\n", archived.back().name, image.ref());
  }
  return {};
}

// Returns what was done.
Result<std::string> ImportVersion(const reception::Receiver& receiver, const reception::OfferedVersion& offered) {
  const std::string& version = offered.version;
  reception::ChannelOutcome outcome;
  for (const api::ReleasePtr& release : receiver.state.releases) {
    if (airlock::CompareVersions(release->version, version) != 0) continue;
    if (auto refreshed = receiver.Refresh(*release, outcome); !refreshed) return Fail(std::move(refreshed).error());
    return fmt::format("the Release {} exists; its evidence is up to date", release->meta.key.name);
  }
  if (const std::string why = reception::WhyNotNew(version, receiver.state); !why.empty()) return "skipped: " + why;
  if (auto received = receiver.ReceiveNew(offered, outcome); !received) return Fail(std::move(received).error());
  return fmt::format("release.rempart.dev/{} created", outcome.created.front());
}

}  // namespace

int ExportReleases(const AirlockOptions& options, Clock& clock, const std::stop_token& stop) {
  const auto airlock = ReadAirlockFile(options.airlock);
  if (!airlock) return Complain(airlock.error());
  const api::Reception reception = airlock->reception.value_or(api::Reception());
  if (!reception.source)
    return Complain(Error::Invalid(options.airlock + ": add spec.source.registry, the registry to export from"));
  const auto source = OpenStore(*reception.source, SettingsOf(options), clock);
  if (!source) return Complain(source.error());
  std::vector<std::string> wanted = options.releases;
  if (wanted.empty())
    for (const api::SourceChannel& channel : airlock->channels) wanted.push_back(channel.name);
  std::vector<oci::ArchivedImage> images;
  for (const std::string& one : wanted)
    if (auto added = AddRelease(one, *airlock, **source, images, stop); !added) return Complain(added.error());
  const auto bytes = oci::WriteLayoutArchive(options.archive, **source, images, stop);
  if (!bytes) return Complain(bytes.error());
  fmt::print("wrote {}: {:.1f} MB\n", options.archive, static_cast<double>(*bytes) / 1e6);
  return 0;
}

int ImportReleases(const AirlockOptions& options, Clock& clock, Random& random, const std::stop_token& stop) {
  const auto source = oci::OpenLayoutArchive(options.archive);
  if (!source) return Complain(source.error());
  Metrics metrics;
  const auto cluster = ConnectToCluster("rempart-airlock", options.kubeconfig, options.context, clock, random, metrics);
  if (!cluster) return Complain(cluster.error());
  const auto reply = cluster->api->Get(api::kAirlocks, {"", options.airlock}, stop);
  const auto view = reply ? kube::ParseOnThread(reply->body) : Fail(reply.error());
  const auto airlock = view ? RequireSource(api::DecodeAirlock(*view)) : Fail(view.error());
  if (!airlock) return Complain(airlock.error());
  const api::Reception reception = airlock->reception.value_or(api::Reception());
  const auto quarantine = OpenStore(reception.quarantine, SettingsOf(options), clock);
  if (!quarantine) return Complain(quarantine.error());
  const auto releases = ListDecoded(*cluster->api, api::kReleases, api::DecodeRelease, stop);
  if (!releases) return Complain(releases.error());
  int code = 0;
  bool found = false;
  for (const api::SourceChannel& channel : airlock->channels) {
    const auto offer = reception::ListVersions(**source, channel, stop);
    if (!offer) return Complain(offer.error());
    const auto state = reception::StateOfChannel(*airlock, channel.name, *releases);
    for (const reception::OfferedVersion& version : offer->versions) {
      found = true;
      auto done = ImportVersion({*airlock, channel, state, **source, **quarantine, *cluster->api, stop}, version);
      if (done)
        fmt::print("{} {}: {}\n", channel.name, version.version, *done);
      else
        code = Complain(std::move(done).error().While(channel.name + " " + version.version));
    }
  }
  return found ? code
               : Complain(Error::NotFound(options.archive + ": has no version of any channel of the airlock " +
                                          options.airlock));
}

}  // namespace rempart
