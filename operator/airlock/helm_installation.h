// Everything that one Helm release runs in a namespace, and what it says about its chart. A snapshot for one plan of an
// airlock; not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/airlock/memory.h"
#include "operator/airlock/rollout/waves.h"
#include "operator/cache/caches.h"

namespace rempart::airlock {

// What the chart's Jobs and bare pods, and Helm itself, are doing with one release.
struct InstallProgress {
  bool is_running = false;
  std::string idle_task;  // an unfinished Job or pod, if none of them has a ready pod
  WallTime idle_task_created{};
  std::optional<InstallFailure> failure;
};

class HelmInstallation {
 public:
  // `anchor` follows a channel of `airlock`, and Helm manages it. `caches` and `memory` must outlive this object.
  HelmInstallation(const cache::Caches& caches, const Memory& memory, std::string airlock, cache::ChildPtr anchor);

  const kube::ObjectKey& key() const { return key_; }
  // The anchor first. Others count without a label, unless they follow another channel.
  const std::vector<cache::ChildPtr>& workloads() const { return workloads_; }
  // Changes whenever an answer of RunsChart may.
  std::uint64_t version() const { return version_; }

  // Whether the release's chart installed this workload. A subchart's workload relies on the others.
  bool RunsChart(const api::Child& workload, const api::Release& release) const;
  bool HasChannelImage(const api::Child& child) const;
  InstallProgress ProgressOf(const api::Release& release) const;
  std::optional<DeletableData> FindNewestData() const;

 private:
  bool Includes(const api::Child& child, bool has_other_channel) const;
  std::optional<bool> NamesChart(const api::Child& child, const api::Release& release) const;
  bool ImagesIdentify(const api::Release& release) const;
  const api::HelmInstall* FindInstall(const api::Release& release) const;
  bool IsJobOf(const api::Child& job, const api::Release& release) const;
  void AddBarePods(const api::Release& release, InstallProgress& progress) const;

  const cache::Caches& caches_;
  const Memory& memory_;
  std::string airlock_, channel_;
  kube::ObjectKey key_;
  std::vector<cache::ChildPtr> workloads_, jobs_;
  std::vector<api::HelmInstall> installs_;
  std::uint64_t version_ = 0;
};

// Whether `release deploy` or Flux attempted to install this release, in its present attempt.
bool IsInstallOf(const api::HelmInstall& install, const api::Release& release);

}  // namespace rempart::airlock
