#include "operator/cli/images/images_command.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "operator/api/reception.h"
#include "operator/api/spec_reader.h"
#include "operator/cli/check/check_command.h"
#include "operator/cli/cluster/read_regions.h"
#include "operator/cli/cluster/release_request.h"
#include "operator/cli/common/flag_values.h"
#include "operator/cli/common/flags.h"
#include "operator/cli/images/copied_release.h"
#include "operator/cli/images/find_images.h"
#include "operator/offline/images/describe_image.h"
#include "operator/offline/regions/region_file.h"
#include "src/base/hex.h"
#include "src/base/printable.h"
#include "src/base/read_file.h"
#include "src/oci/copy.h"
#include "src/oci/store.h"

namespace rempart::cli {
namespace {

constexpr std::size_t kMaxImagesInput = 4 * 1024 * 1024;  // a region's file, or CA certificates

double Megabytes(std::uint64_t bytes) { return static_cast<double>(bytes) / 1e6; }

// Where the images go is decided as `fix` decides it.
Result<api::RegionRules::Images> ReadImageRules(const ImagesCopyArguments& arguments, CommandContext& context) {
  api::RegionRules::Images rules;
  if (!arguments.to.empty()) {
    rules.registries = {NormalizeRegistry(arguments.to)};
    return rules;
  }
  Result<std::vector<api::SovereignRegion>> regions;
  if (arguments.region_file.empty()) {
    regions = ListRegionsOfUser(context);
  } else {
    auto content = ReadFile(arguments.region_file, kMaxImagesInput);
    auto file = content ? ReadRegion(*std::move(content), arguments.region_file) : Fail(content.error());
    if (!file) return Fail(std::move(file).error());
    regions->push_back(std::move(file->region));
  }
  if (!regions) return Fail(Error::Invalid(regions.error().message + "; without a cluster, give --to or --region"));
  if (regions->size() == 1) rules = regions->front().rules.images.value_or(rules);
  if (rules.registries.empty())
    return Fail(Error::Invalid("there is not exactly one region with spec.images.registries: give --to or --region"));
  return rules;
}

struct ImageJob {
  std::string image;  // as the manifests write it
  ImageName from, to;
  Result<KnownImage> copied = Fail(Error::Internal("it was not copied"));
};

// Copies several images at a time. Run once.
class ImageCopier {
 public:
  ImageCopier(CommandContext& context, std::vector<ImageJob>& jobs) : context_(context), jobs_(jobs) {}

  void Run(const std::string& ca, int parallel) {
    // The targets first: a host that is also a source gets `ca`.
    for (const ImageJob& job : jobs_) OpenOnce(job.to.registry, ca);
    for (const ImageJob& job : jobs_) OpenOnce(job.from.registry, "");
    std::vector<std::jthread> helpers;
    for (int i = 1; i < parallel && std::cmp_less(i, jobs_.size()); ++i) helpers.emplace_back([this] { Work(); });
    Work();
  }

 private:
  void OpenOnce(const std::string& host, const std::string& ca) {
    if (!stores_.contains(host))
      stores_.emplace(host, context_.OpenRegistry({host, "", ca}, CommandContext::RegistryUse::kCopy));
  }

  void Work() {
    for (std::size_t i = next_++; i < jobs_.size(); i = next_++) {
      ImageJob& job = jobs_[i];
      std::uint64_t fetched = 0;
      job.copied = Copy(job, fetched);
      const std::scoped_lock lock(mutex_);
      const std::string outcome = !job.copied ? "failed" : fmt::format("{:.1f} MB copied", Megabytes(fetched));
      context_.ShowProgress(
          fmt::format("[{}/{}] {} -> {}: {}", ++finished_, jobs_.size(), job.image, job.to.Path(), outcome), true);
    }
  }

  Result<KnownImage> Copy(const ImageJob& job, std::uint64_t& fetched) {
    for (const ImageName* name : {&job.from, &job.to}) {
      if (!oci::IsRepository(name->repository) || (!name->tag.empty() && !oci::IsTag(name->tag)) ||
          (!name->digest.empty() && !IsSha256Digest(name->digest)))
        return Fail(Error::Invalid("it is not a valid image reference: render the manifests first"));
      if (const auto& store = stores_.at(name->registry); !store) return Fail(store.error());
    }
    oci::Store &source = **stores_.at(job.from.registry), &target = **stores_.at(job.to.registry);
    const std::string tag = job.from.tag.empty() && job.from.digest.empty() ? "latest" : job.from.tag;
    const auto digest = source.ResolveTag(job.from.repository, job.from.digest.empty() ? tag : job.from.digest, {});
    if (!digest) return Fail(digest.error());
    if (!job.from.digest.empty() && *digest != job.from.digest)
      return Fail(Error::Invalid("the registry returned a different digest"));
    if (job.from.Path() == job.to.Path()) return DescribeImage(target, job.to.repository, *digest);
    auto graph = oci::ReadImageGraph(source, job.from.repository, *digest, {});
    if (!graph) return Fail(std::move(graph).error());
    const oci::ImageCopy copy{*std::move(graph), job.to.repository};
    const auto show = [&](const oci::CopyProgress& progress) {
      const std::scoped_lock lock(mutex_);
      context_.ShowProgress(fmt::format("[{}/{}] {:.0f} of {:.0f} MB of {}", finished_, jobs_.size(),
                                        Megabytes(progress.done), Megabytes(progress.total), job.image),
                            false);
    };
    // A tag beside a digest is a comment, and may name another image by now. So such an image is kept by pinned tags.
    const bool pin = !job.from.digest.empty();
    const auto copied = oci::CopyImages(source, target, {&copy, 1}, {.pin = pin, .progress = show}, {});
    if (!copied) return Fail(copied.error());
    fetched = copied->fetched;
    if (!pin && target.ResolveTag(job.to.repository, tag, {}) != *digest)
      if (auto tagged = target.PutManifest(job.to.repository, tag, oci::RootOf(copy.graph), {}); !tagged)
        return Fail(std::move(tagged).error());
    return DescribeImage(target, job.to.repository, *digest);
  }

  CommandContext& context_;
  std::vector<ImageJob>& jobs_;
  std::map<std::string, Result<std::unique_ptr<oci::Store>>> stores_;  // by host; complete before the threads start
  std::atomic<std::size_t> next_ = 0;
  std::mutex mutex_;
  std::size_t finished_ = 0;  // guarded by mutex_
};

Result<std::vector<ImageJob>> PlanImageJobs(const ImageUsers& images, const api::RegionRules::Images& rules,
                                            const ImageResolver::Settings& settings) {
  ImageResolver resolver(settings);
  std::vector<ImageJob> jobs;
  std::map<std::string, std::string> source_of;  // by target repository
  for (const auto& [image, users] : images) {
    const ImageJob& job = jobs.emplace_back(image, ParseImage(image), ParseImage(resolver.Of(image, rules).reference));
    // An image that is already in the target counts too: its tags must not be overwritten.
    const std::string& other = source_of.try_emplace(job.to.Path(), job.from.Path()).first->second;
    if (other != job.from.Path())
      return Fail(Error::Invalid(
          fmt::format("{} and {} would both become {}: separate them with --mirror {}={}/other", other, job.from.Path(),
                      job.to.Path(), job.from.Path() == job.to.Path() ? ParseImage(other).registry : job.from.registry,
                      rules.registries.front())));
  }
  return jobs;
}

// Before the images are copied, it tells only whether an airlock takes them.
Result<api::ReleaseRequest> PlanRelease(const std::vector<ImageJob>& jobs, const api::TenantStatus& status,
                                        const ImagesCopyArguments& arguments) {
  std::vector<ImageName> copies;
  copies.reserve(jobs.size());
  for (const ImageJob& job : jobs)
    copies.push_back({job.to.registry, job.to.repository, job.from.tag, job.copied ? job.copied->digest : ""});
  return PlanCopiedRelease(status, arguments.airlock, arguments.release, copies);
}

// `tenant`: the operator's answer if the images are to be released, else null.
CommandResult CopyManifestImages(const ImageUsers& images, const api::TenantStatus* tenant,
                                 const ImagesCopyArguments& arguments, CommandContext& context) {
  const auto rules = ReadImageRules(arguments, context);
  if (!rules) return Unusable(rules.error().message);
  auto mirrors = ParseMirrors(arguments.mirrors);
  if (!mirrors) return Unusable(mirrors.error().message);
  const auto ca = arguments.ca_file.empty() ? std::string() : ReadFile(arguments.ca_file, kMaxImagesInput);
  if (!ca) return Unusable(ca.error().message);
  ImageResolver::Settings settings{.mirrors = *std::move(mirrors)};
  auto jobs = PlanImageJobs(images, *rules, settings);
  if (!jobs) return Unusable(jobs.error().message);
  if (const auto request = tenant != nullptr ? PlanRelease(*jobs, *tenant, arguments) : api::ReleaseRequest(); !request)
    return Refused(request.error().message);
  ImageCopier(context, *jobs).Run(*ca, arguments.parallel);

  const ImageJob* current = nullptr;
  settings.ask = [&](const auto&... /*image*/) { return current->copied; };
  ImageResolver lock(settings);
  (void)lock.KeepLockFile(arguments.lock_file);  // the images are copied: any other file is replaced
  std::string errors;
  for (const ImageJob& job : *jobs) {
    current = &job;
    if (job.copied)
      (void)lock.Of(job.image, *rules);
    else
      errors += fmt::format("error: {}: {}\n", job.image, Printable(job.copied.error().message, 1000));
  }
  if (!errors.empty()) return {"", errors + "No lock file was written. Run the command again to continue.\n", 1};
  if (!arguments.lock_file.empty()) {
    if (auto written = context.ReplaceFile(arguments.lock_file, lock.Lock()); !written)
      return Unusable(written.error());
    context.Write(CommandContext::Stream::kError,
                  fmt::format("wrote {0}: give it to `kubectl rempart fix --lock {0}`\n", arguments.lock_file));
  }
  if (tenant == nullptr) return {arguments.lock_file.empty() ? lock.Lock() : ""};
  auto request = PlanRelease(*jobs, *tenant, arguments);
  TenantClient client(context.cluster(), context.clock(), context.Namespace(""));
  return request ? RequestRelease(client, *std::move(request), nullptr, context) : Refused(request.error().message);
}

CommandResult CopyAndRelease(ImageUsers images, const ImagesCopyArguments& arguments, CommandContext& context) {
  if (!api::kLabelValueRule.holds(arguments.release)) return Unusable("--release: expected a name like blog");
  const auto api = context.Connect();
  const auto status = api ? TenantClient(**api, context.clock(), context.Namespace("")).Ask() : Fail(api.error());
  if (!status) return Unusable(status.error());
  std::erase_if(images,
                [&](const auto& one) { return IsOfAnotherChannel(*status, arguments.release, ParseImage(one.first)); });
  if (images.empty()) return {"Other channels already release these images: see kubectl rempart release list\n"};
  return CopyManifestImages(images, &*status, arguments, context);
}

CLI::App* AddWithManifests(CLI::App& images, const char* name, const char* description, ManifestPaths& input) {
  auto* command = images.add_subcommand(name, description);
  command->add_option("PATH", input.paths, "Files, directories, kustomize folders, or - for stdin (the default)");
  command->add_option("-f,--filename", input.files, "Same as PATH; can be repeated")
      ->transform(CleanFlagValue)
      ->allow_extra_args(false);
  return command;
}

Result<ImageUsers> ReadImages(const ManifestPaths& input, CommandContext& context, const std::string& lock_file = "") {
  std::vector<std::string> paths = input.files;
  paths.append_range(input.paths);
  if (paths.empty()) paths = {"-"};
  InputSources sources = InputSourcesOf(context);
  sources.skipped = {lock_file};
  return FindImages(ReadInput(paths, sources));
}

}  // namespace

void AddImagesListCommand(CLI::App& images, ImagesListArguments& arguments) {
  auto* list = AddWithManifests(images, "list", "List the images in the manifests", arguments.input);
  AddExample(*list, "images list manifests/");
  AddOutputFlag(*list, arguments.format, {"text", "json"});
}

CommandResult RunImagesListCommand(const ImagesListArguments& arguments, CommandContext& context) {
  const auto images = ReadImages(arguments.input, context);
  if (!images) return Unusable(images.error());
  std::string text;
  Json list = Json::array();
  for (const auto& [image, users] : *images) {
    text += image + "\n";
    list.push_back({{"image", image}, {"usedBy", users}});
  }
  return {arguments.format == "json" ? list.dump(2) + "\n" : text,
          images->empty() ? "no images found in the manifests\n" : "", 0};
}

void AddImagesCopyCommand(CLI::App& images, ImagesCopyArguments& arguments) {
  auto* copy = AddWithManifests(images, "copy",
                                "Copy the images with all platforms and signatures, and print the lock file for fix",
                                arguments.input);
  copy->footer(
      "  helm template shop ./chart | kubectl rempart images copy --write-lock images.lock.yaml\n"
      "  kubectl rempart images copy blog.yaml --release blog -n acme\n\n"
      "Uses the credentials of `docker login`, also from credential helpers.\n"
      "After an interruption, run it again: finished layers are not copied twice.");
  auto* to =
      copy->add_option("--to", arguments.to, "Registry, with a project if it needs one; default the region's first");
  copy->add_option("--region,--region-file", arguments.region_file,
                   "File with the SovereignRegion; default the cluster's")
      ->excludes(to);
  copy->add_option("--mirror", arguments.mirrors, "FROM=TO, as for fix; can be repeated")->allow_extra_args(false);
  copy->add_option("--ca-file", arguments.ca_file,
                   "CA certificates of the region's registry, in PEM; default the system's");
  copy->add_option("--write-lock", arguments.lock_file, "Add the images to this lock file; default: standard output")
      ->transform(CleanFlagValue);
  auto* release = copy->add_option(
      "--release", arguments.release,
      "Also ask for the images' release in this namespace, as the next version of this channel; prints no lock file");
  copy->add_option("--airlock", arguments.airlock, "The Airlock of the release, if several accept these images")
      ->needs(release);
  copy->add_option("--parallel", arguments.parallel, "Number of images to copy concurrently")
      ->capture_default_str()
      ->check(CLI::Range(1, 32));
}

CommandResult RunImagesCopyCommand(const ImagesCopyArguments& arguments, CommandContext& context) {
  const auto images = ReadImages(arguments.input, context, arguments.lock_file);
  if (!images) return Unusable(images.error());
  // The input is empty if, for example, `helm template` failed earlier in the pipe.
  if (images->empty()) return Unusable("no images found in the manifests");
  return arguments.release.empty() ? CopyManifestImages(*images, nullptr, arguments, context)
                                   : CopyAndRelease(*images, arguments, context);
}

}  // namespace rempart::cli
