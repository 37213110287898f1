// Runs the user's Trivy or Grype on an image in a folder, with every call to the outside switched off.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/kube/kubeconfig.h"

namespace rempart::scan {

enum class Tool : std::uint8_t { kTrivy, kGrype };

// Owned by `rempart-airlock scan`; one thread at a time. Calls block.
struct Scanner {
  Tool tool = Tool::kTrivy;
  std::string program;   // a path, or a name in PATH
  std::string database;  // Trivy's cache folder, or Grype's database folder; only read
  std::function<Result<std::string>(const kube::ExecPlugin& command)> run;  // returns its standard output

  const char* format() const { return tool == Tool::kTrivy ? "Trivy" : "Grype"; }  // as evidence::Statement has it

  // Errors: the database is missing or unusable.
  Result<WallTime> DatabaseTime() const;
  // Scans the OCI layout `work`/image, writes its files to `work`, and returns cosign's vuln predicate in JSON.
  Result<std::string> Scan(const std::string& work, Clock& clock) const;
};

}  // namespace rempart::scan
