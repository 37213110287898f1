// The flags that several commands share, declared once so that they behave alike. Main thread.
#pragma once

#include <string>
#include <vector>

#include "src/base/clock.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace rempart::cli {

// Adds -o. "table" and "text" are aliases of each other. If `formats` has json and no yaml, -o yaml sets `format` to
// json, and CommandTree converts the output.
CLI::Option* AddOutputFlag(CLI::App& command, std::string& format, std::vector<std::string> formats);

// Accepts kubectl's --dry-run=client, =server and =none too.
CLI::Option* AddDryRunFlag(CLI::App& command, bool& dry_run, const std::string& help);

CLI::Option* AddNamespaceFlag(CLI::App& command, std::string& ns, const std::string& help);
CLI::Option* AddAllNamespacesFlag(CLI::App& command, bool& all, const std::string& help);

// The value is stored with hours in the place of days, which ParseDuration and the CRDs lack.
CLI::Option* AddDurationFlag(CLI::App& command, const std::string& name, std::string& text, const std::string& help);
CLI::Option* AddDurationFlag(CLI::App& command, const std::string& name, Duration& duration, const std::string& help);
// Returns "720h" for "30d", and "24h12h" for "1d12h". Other text is unchanged.
std::string DaysAsHours(const std::string& text);

// Appends `kubectl rempart WORDS` to the command's help.
void AddExample(CLI::App& command, const std::string& words);

}  // namespace rempart::cli
