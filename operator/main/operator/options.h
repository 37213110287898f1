// The operator's command line. Each flag has an environment twin: --log-level is REMPART_LOG_LEVEL; the flag wins.
#pragma once

#include <string>

#include "src/base/clock.h"
#include "src/daemon/command_line.h"

namespace rempart {

struct Options : DaemonOptions {
  bool leader_elect = true;
  std::string lease_namespace;  // empty: the pod's own, or that of the kubeconfig's context
  std::string lease_name = "rempart-operator";
  int workers = 8;
  Duration audit_interval = std::chrono::minutes(5);  // zero: no audits
  Duration check_interval = std::chrono::seconds(30);
  bool history = true;
  bool dry_run = false;
  // The key service that workloads are led to; "" for none.
  std::string keys_address, keys_ca_file, keys_audience = "rempart-keys";
  std::string registry_login_file;  // as `docker login` writes it, for the airlocks' registries; "" for none
  std::string service_tokens;       // a folder with a bearer token a file, named like the host that it is for; or ""
};

using ParsedOptions = Parsed<Options>;
ParsedOptions ParseOptions(int argc, const char* const* argv);

}  // namespace rempart
