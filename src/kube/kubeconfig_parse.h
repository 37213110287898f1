// From the entries of kubeconfig files to a Config; see kubeconfig.h for what is taken and what is refused. Internal to
// src/kube.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/base/result.h"
#include "src/kube/kubeconfig.h"
#include "src/kube/kubeconfig_user.h"

namespace rempart::kube {

// One file, read.
struct KubeconfigFile {
  std::string name;       // for messages: its path
  std::string directory;  // that relative paths in it start from
  std::string text;
};

// The file at `path`, in UTF-8. Errors: those of ReadFile.
Result<KubeconfigFile> ReadKubeconfig(const std::string& path);
// Those of $KUBECONFIG: several paths with colons between. One that is not there is passed over, as kubectl does;
// kNotFound where none is.
Result<std::vector<KubeconfigFile>> ReadKubeconfigs(const std::string& list);

// Merges `files` as kubectl does (whole entries; the first file that has one wins) and resolves `context`, or the
// current one where it is empty. Members that are not known are passed over, as kubectl does: tools add their own.
Result<UserConfig> ResolveKubeconfig(const std::vector<KubeconfigFile>& files, const std::string& context);
// Whether no file has an entry, nor a current context: kubectl takes such a file for none.
bool NamesNothing(const std::vector<KubeconfigFile>& files);

// The service account of the pod that this runs in; nothing outside of one.
std::optional<Result<Config>> LoadInCluster(const LoadOptions& options, const Getenv& getenv);

// "https://host[:port][/path]" -> origin with port, and path without trailing slash. `where` names the field.
Status SplitServer(const std::string& url, const std::string& where, Config& config);

inline constexpr std::size_t kMaxPemBytes = 1024 * 1024;

}  // namespace rempart::kube
