#include "operator/cli/common/flags.h"

#include <gtest/gtest.h>

#include <CLI/CLI.hpp>
#include <string>

namespace rempart::cli::flags_test {
namespace {

TEST(DaysAsHours, ConvertsOnlyLeadingWholeDays) {
  EXPECT_EQ(DaysAsHours("30d"), "720h");
  EXPECT_EQ(DaysAsHours("1d12h"), "24h12h");
  for (const char* text : {"", "d", "12h", "-1d", "1.5d", "99999999999d", "2026-11-22T10:23:00Z"})
    EXPECT_EQ(DaysAsHours(text), text);
}

bool IsDryRun(const std::string& words) {
  CLI::App app;
  bool dry_run = false;
  AddDryRunFlag(app, dry_run, "");
  app.parse(words);
  return dry_run;
}

TEST(DryRunFlag, TakesKubectlsValues) {
  for (const char* words : {"--dry-run", "--dry-run=client", "--dry-run=server", "--dry-run=true"})
    EXPECT_TRUE(IsDryRun(words)) << words;
  for (const char* words : {"", "--dry-run=none", "--dry-run=false"}) EXPECT_FALSE(IsDryRun(words)) << words;
  EXPECT_THROW(IsDryRun("--dry-run=clinet"), CLI::ValidationError);
}

}  // namespace
}  // namespace rempart::cli::flags_test
