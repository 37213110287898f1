#include "src/oci/copy.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "src/base/json_members.h"
#include "src/crypto/digest.h"

namespace rempart::oci {
namespace {

// Registries ignore If-Match on a push, so a tag that others write too is read back after each write.
constexpr int kMaxTagWrites = 4;

class CountingReader final : public Reader {
 public:
  CountingReader(ReaderPtr bytes, std::function<void(std::size_t)> count)
      : bytes_(std::move(bytes)), count_(std::move(count)) {}
  Result<std::size_t> Read(std::span<char> room) override {
    auto size = bytes_->Read(room);
    if (size) count_(*size);
    return size;
  }

 private:
  const ReaderPtr bytes_;
  const std::function<void(std::size_t)> count_;
};

// Quay creates a repository at the first push, and until then denies reads of it. If the login is really wrong, that
// push says so.
bool MayBeAbsent(const Error& error) { return error.kind == ErrorKind::kNotFound || error.kind == ErrorKind::kDenied; }

class BlobCopier {
 public:
  BlobCopier(Source& source, Store& target, const CopyOptions& options)
      : source_(source), target_(target), options_(options) {}

  void Add(const ImageCopy& image, const GraphNode& node, const Blob& blob) {
    if (!added_.emplace(image.repository, blob.digest).second) return;
    jobs_.push_back({&image.graph.RepositoryOf(node), &image.repository, &blob});
    progress_.total += blob.size;
  }

  Result<CopyProgress> Run(const std::stop_token& stop) {
    // The largest first, or it would run alone at the end.
    std::ranges::stable_sort(jobs_, std::greater(), [](const Job& job) { return job.blob->size; });
    const std::stop_callback forward(stop, [this] { stop_.request_stop(); });
    {
      std::vector<std::jthread> helpers;
      for (std::size_t i = 1; i < jobs_.size() && std::cmp_less(i, options_.parallel); ++i)
        helpers.emplace_back([this] { Work(); });
      Work();
    }
    if (error_) return Fail(*error_);
    if (stop.stop_requested()) return Fail(Error::Cancelled("stopping"));
    return progress_;
  }

 private:
  struct Job {
    const std::string *from, *to;  // repositories
    const Blob* blob;
  };

  void Work() {
    for (std::size_t i = next_++; i < jobs_.size() && !stop_.stop_requested(); i = next_++) {
      Status copied = Copy(jobs_[i]);
      if (copied) continue;
      const std::scoped_lock lock(mutex_);
      if (!error_) error_ = std::move(copied).error();
      stop_.request_stop();
    }
  }

  Status Copy(const Job& job) {
    const Blob& blob = *job.blob;
    const std::stop_token stop = stop_.get_token();
    const auto has = target_.HasBlob(*job.to, blob, stop);
    if (!has && !MayBeAbsent(has.error())) return Fail(has.error());
    if (has.value_or(false)) {
      Count(blob.size, 0);
      return {};
    }
    std::uint64_t counted = 0;  // an upload may begin again
    const auto open = [&]() -> Result<ReaderPtr> {
      auto bytes = source_.OpenBlob(*job.from, blob, stop);
      if (!bytes) return bytes;
      return std::make_unique<CountingReader>(*std::move(bytes),
                                              [&, read = std::uint64_t{0}](std::size_t size) mutable {
                                                read += size;
                                                const std::uint64_t more = std::max(read, counted) - counted;
                                                counted += more;
                                                Count(more, size);
                                              });
    };
    return target_.PutBlob(*job.to, blob, open, stop);
  }

  void Count(std::uint64_t done, std::uint64_t fetched) {
    const std::scoped_lock lock(mutex_);
    progress_.done += done;
    progress_.fetched += fetched;
    if (options_.progress) options_.progress(progress_);
  }

  Source& source_;
  Store& target_;
  const CopyOptions& options_;
  std::set<std::pair<std::string, std::string>> added_;
  std::vector<Job> jobs_;
  std::atomic<std::size_t> next_ = 0;
  std::stop_source stop_;
  std::mutex mutex_;
  CopyProgress progress_;       // guarded by mutex_
  std::optional<Error> error_;  // the first; guarded by mutex_
};

Manifest MakeManifest(const Json& json, std::string media_type) {
  std::string bytes = json.dump(-1, ' ', false, Json::error_handler_t::replace);
  return {"sha256:" + crypto::Sha256Hex(bytes), std::move(media_type), std::move(bytes)};
}

Json JsonOf(const Manifest& manifest) {
  return ParseJson(manifest.bytes, {.max_bytes = kMaxManifest}).value_or(Json());
}

// Two signatures of one payload are the same blob.
std::string IdentityOf(const Json& entry) {
  return MemberText(entry, "digest") +
         TextOrEmpty(ValueAt(entry, {"annotations", "dev.cosignproject.cosign/signature"}));
}

// The entries of `others` that `list` lacks.
Json Missing(const Json& list, const Json& others) {
  std::set<std::string> present;
  for (const Json& entry : list) present.insert(IdentityOf(entry));
  Json missing = Json::array();
  for (const Json& entry : others)
    if (present.insert(IdentityOf(entry)).second) missing.push_back(entry);
  return missing;
}

// cosign refuses to add to a manifest whose config does not list exactly its layers.
Status ReplaceConfig(Store& target, const std::string& repository, Json& manifest, const std::stop_token& stop) {
  Json layers = Json::array();
  for (const Json& layer : manifest["layers"]) layers.push_back(MemberText(layer, "digest"));
  const Json json = {
      {"architecture", ""}, {"os", ""}, {"rootfs", {{"type", "layers"}, {"diff_ids", std::move(layers)}}}};
  const Manifest config = MakeManifest(json, "application/vnd.oci.image.config.v1+json");
  manifest["config"] = {{"mediaType", config.media_type}, {"digest", config.digest}, {"size", config.bytes.size()}};
  return target.PutBlob(
      repository, {config.digest, config.bytes.size()}, [&]() -> Result<ReaderPtr> { return ReaderOf(config.bytes); },
      stop);
}

// Makes the manifest under the node's tag list all that `node` lists, and keeps what it lists already.
Status MergeIntoTag(Store& target, const std::string& repository, const GraphNode& node, const std::stop_token& stop) {
  const std::string& tag = node.tag;
  const Manifest& ours = node.manifest;
  const char* const member = node.parsed.is_index ? "manifests" : "layers";
  const Json wanted = JsonOf(ours);
  for (int writes = 0;; ++writes) {
    const auto stored = target.GetManifest(repository, tag, stop);
    if (!stored && stored.error().kind != ErrorKind::kNotFound) return Fail(stored.error());
    Json theirs = stored ? ValueAt(JsonOf(*stored), {member}) : Json();
    // `cosign copy` puts the image itself under the referrers' tag.
    if (!theirs.is_array() || ReferrersTag(stored->digest) == tag) theirs = Json::array();
    if (Missing(theirs, ValueAt(wanted, {member})).empty()) return {};
    if (writes == kMaxTagWrites) return Fail(Error::Transient("another client keeps overwriting the tag " + tag));
    const Json kept = Missing(ValueAt(wanted, {member}), theirs);
    Json merged = wanted;
    for (const Json& entry : kept) merged[member].push_back(entry);
    const bool is_changed = node.is_filtered || !kept.empty();
    Status put = is_changed && !node.parsed.is_index ? ReplaceConfig(target, repository, merged, stop) : Status();
    if (put) put = target.PutManifest(repository, tag, is_changed ? MakeManifest(merged, ours.media_type) : ours, stop);
    if (!put) return put;
  }
}

// Asks the API itself: OCI-Subject has been sent by registries that lack it.
Status ListAsReferrers(Store& target, const std::string& repository, const std::string& subject,
                       const std::vector<const Manifest*>& referrers, const std::stop_token& stop) {
  const auto listed = target.Referrers(repository, subject, stop);
  if (!listed) return Fail(listed.error());
  Json entries = Json::array();
  for (const Manifest* referrer : referrers)
    if (std::ranges::count(*listed, referrer->digest) == 0) entries.push_back(DescribeManifest(*referrer));
  if (entries.empty()) return {};
  const Json index = {{"schemaVersion", 2}, {"mediaType", kIndexType}, {"manifests", std::move(entries)}};
  return MergeIntoTag(
      target, repository,
      {.manifest = MakeManifest(index, kIndexType), .parsed = {.is_index = true}, .tag = ReferrersTag(subject)}, stop);
}

std::string ReferenceOf(const GraphNode& node, const CopyOptions& options) {
  if (!node.tag.empty()) return node.tag;
  return options.pin ? PinTag(node.manifest.digest) : node.manifest.digest;
}

Status PushManifests(Store& target, const ImageCopy& image, const std::set<const GraphNode*>& present,
                     const CopyOptions& options, const std::stop_token& stop) {
  std::map<std::string, std::vector<const Manifest*>> referrers;
  for (const GraphNode& node : image.graph.nodes) {
    if (node.role == GraphNode::Role::kReferrer && !node.parsed.subject.empty())
      referrers[node.parsed.subject].push_back(&node.manifest);
    if (present.contains(&node)) continue;
    Status pushed = node.tag.empty()
                        ? target.PutManifest(image.repository, ReferenceOf(node, options), node.manifest, stop)
                        : MergeIntoTag(target, image.repository, node, stop);
    if (!pushed) return pushed;
  }
  for (const auto& [subject, manifests] : referrers)
    if (auto listed = ListAsReferrers(target, image.repository, subject, manifests, stop); !listed) return listed;
  return {};
}

}  // namespace

Result<CopyProgress> CopyImages(Source& source, Store& target, std::span<const ImageCopy> images,
                                const CopyOptions& options, const std::stop_token& stop) {
  BlobCopier copier(source, target, options);
  std::set<const GraphNode*> present;  // a registry takes a manifest only when it has its blobs
  for (const ImageCopy& image : images) {
    for (const GraphNode& node : image.graph.nodes) {
      const auto stored = target.ResolveTag(image.repository, ReferenceOf(node, options), stop);
      if (!stored && !MayBeAbsent(stored.error())) return Fail(stored.error());
      if (stored == node.manifest.digest)
        present.insert(&node);
      else
        for (const Blob& blob : node.parsed.blobs) copier.Add(image, node, blob);
    }
  }
  auto progress = copier.Run(stop);
  if (!progress) return progress;
  for (const ImageCopy& image : images)
    if (auto pushed = PushManifests(target, image, present, options, stop); !pushed)
      return Fail(std::move(pushed).error());
  return progress;
}

Status Attach(Store& target, const std::string& repository, const Manifest& subject, const std::string& media_type,
              const std::string& bytes, const Json& annotations, const std::stop_token& stop) {
  Json descriptors = Json::array();
  const std::string empty_config = "{}";
  for (const std::string* content : {&empty_config, &bytes}) {
    const Blob blob{"sha256:" + crypto::Sha256Hex(*content), content->size()};
    const auto open = [&]() -> Result<ReaderPtr> { return ReaderOf(*content); };
    if (auto put = target.PutBlob(repository, blob, open, stop); !put) return put;
    descriptors.push_back({{"mediaType", content == &bytes ? media_type : "application/vnd.oci.empty.v1+json"},
                           {"digest", blob.digest},
                           {"size", blob.size}});
  }
  const Manifest referrer = MakeManifest(
      {{"schemaVersion", 2},
       {"mediaType", kManifestType},
       {"artifactType", media_type},
       {"config", descriptors[0]},
       {"layers", Json::array({descriptors[1]})},
       {"subject", {{"mediaType", subject.media_type}, {"digest", subject.digest}, {"size", subject.bytes.size()}}},
       {"annotations", annotations}},
      kManifestType);
  if (auto put = target.PutManifest(repository, PinTag(referrer.digest), referrer, stop); !put) return put;
  return ListAsReferrers(target, repository, subject.digest, {&referrer}, stop);
}

std::string PinTag(const std::string& digest) { return "rempart-" + digest.substr(digest.find(':') + 1); }

Result<GraphNode> FilterLayers(const GraphNode& node, const std::function<bool(const Descriptor&)>& keep) {
  if (node.parsed.has_foreign_layers) return Fail(Error::Invalid("it has foreign layers"));
  if (std::ranges::all_of(node.parsed.entries, keep)) return node;
  Json json = JsonOf(node.manifest), layers = Json::array();
  for (std::size_t i = 0; i < node.parsed.entries.size(); ++i)
    if (keep(node.parsed.entries[i])) layers.push_back(json["layers"][i]);
  json["layers"] = std::move(layers);
  Manifest manifest = MakeManifest(json, node.manifest.media_type);
  auto parsed = ParseManifest(manifest);
  if (!parsed) return Fail(std::move(parsed).error());
  return GraphNode{node.role, std::move(manifest), *std::move(parsed), node.platform, node.tag, true, node.repository};
}

Json DescribeManifest(const Manifest& manifest) {
  const Json json = JsonOf(manifest);
  Json entry = {{"mediaType", manifest.media_type}, {"digest", manifest.digest}, {"size", manifest.bytes.size()}};
  if (FindMember(json, "subject") == nullptr) return entry;
  std::string type = MemberText(json, "artifactType");
  if (type.empty()) type = TextOrEmpty(ValueAt(json, {"config", "mediaType"}));
  if (!type.empty()) entry["artifactType"] = type;
  if (const Json& annotations = ValueAt(json, {"annotations"}); annotations.is_object())
    entry["annotations"] = annotations;
  return entry;
}

const Manifest& RootOf(const ImageGraph& graph) {
  return std::ranges::find_if(graph.nodes, [&](const GraphNode& node) { return node.manifest.digest == graph.digest; })
      ->manifest;
}

}  // namespace rempart::oci
