// `kubectl rempart access log`: a tenant's access record from the API server's audit log. It needs no cluster.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "operator/access/log/text_reader.h"
#include "operator/cli/common/command_result.h"
#include "src/base/clock.h"

namespace CLI {
class App;
}

namespace rempart::cli {

struct AccessLogArguments {
  std::vector<std::string> files;
  std::string ns;
  std::vector<std::string> tenant, components, proxies;
  std::string since, until;
  std::string max_gap = "15m";
  std::string format = "table";
  bool all = false;
  std::string region_file{};
};

struct AccessLogDeps {
  access_log::ReadBytes read_stdin;
  std::function<bool(const std::string&)> write;  // to standard output, as entries are found; false if it failed
  WallTime now;
};

CLI::App* AddAccessLogCommand(CLI::App& access, AccessLogArguments& arguments);

// Exit status 1: some access is uncovered, unknown or by an unlisted login. 2: the record is incomplete, or an argument
// is invalid.
CommandResult RunAccessLog(const AccessLogArguments& arguments, const AccessLogDeps& deps);

}  // namespace rempart::cli
