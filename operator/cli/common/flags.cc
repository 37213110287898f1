#include "operator/cli/common/flags.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdint>
#include <string_view>

#include "operator/cli/common/flag_values.h"
#include "src/base/parse_number.h"

namespace rempart::cli {

CLI::Option* AddOutputFlag(CLI::App& command, std::string& format, std::vector<std::string> formats) {
  const auto json = std::ranges::find(formats, "json");
  const bool converts = json != formats.end() && std::ranges::count(formats, "yaml") == 0;
  if (converts) formats.insert(json + 1, "yaml");
  const auto store = [&format, converts](const std::string& value) {
    format = converts && value == "yaml" ? "json" : value;
  };
  const auto resolve_alias = [first = formats.front()](const std::string& given) {
    const auto is_plain = [](const std::string& name) { return name == "table" || name == "text"; };
    const std::string value = CleanFlagValue(given);
    return is_plain(value) && is_plain(first) ? first : value;
  };
  const std::string help = fmt::format("{} or {}", fmt::join(formats.begin(), formats.end() - 1, ", "), formats.back());
  return command.add_option_function<std::string>("-o,--output", store, help)
      ->default_str(format)
      ->transform(resolve_alias)
      ->check(CLI::IsMember(formats));
}

CLI::Option* AddDryRunFlag(CLI::App& command, bool& dry_run, const std::string& help) {
  return command.add_flag("--dry-run", help)->each([&dry_run](const std::string& value) {
    dry_run = value == "client" || value == "server";
    // Also every value that CLI11 accepts for a boolean flag.
    if (!dry_run && value != "none" && !CLI::detail::lexical_cast(value, dry_run))
      throw CLI::ValidationError("give client, server or none, not " + value);
  });
}

CLI::Option* AddNamespaceFlag(CLI::App& command, std::string& ns, const std::string& help) {
  return command.add_option("-n,--namespace", ns, help)->transform(CleanFlagValue);
}

CLI::Option* AddAllNamespacesFlag(CLI::App& command, bool& all, const std::string& help) {
  return command.add_flag("-A,--all-namespaces", all, help);
}

CLI::Option* AddDurationFlag(CLI::App& command, const std::string& name, std::string& text, const std::string& help) {
  return command.add_option(name, text, help)->type_name("DURATION")->capture_default_str()->transform(DaysAsHours);
}

CLI::Option* AddDurationFlag(CLI::App& command, const std::string& name, Duration& duration, const std::string& help) {
  const auto store = [&duration, name](const std::string& text) {
    const auto parsed = ParseDuration(DaysAsHours(text));
    if (!parsed) throw CLI::ValidationError(name, "give a duration such as 90s, 12h or 30d");
    duration = *parsed;
  };
  return command.add_option_function<std::string>(name, store, help)->type_name("DURATION");
}

std::string DaysAsHours(const std::string& text) {
  constexpr std::uint64_t kHoursPerDay = 24;
  std::string_view rest = text;
  const auto days = ConsumeNumber<std::uint32_t>(rest);
  return days && rest.starts_with('d') ? fmt::format("{}h{}", *days * kHoursPerDay, rest.substr(1)) : text;
}

void AddExample(CLI::App& command, const std::string& words) {
  std::string footer = command.get_footer();
  if (!footer.empty()) footer += footer.contains("  kubectl rempart ") ? "\n" : "\n\n";
  command.footer(footer + "  kubectl rempart " + words);
}

}  // namespace rempart::cli
