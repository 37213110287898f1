#include "operator/main/keys/keys_options.h"

#include <gmock/gmock.h>

#include <cstdlib>
#include <vector>

namespace rempart::keys_options_test {
namespace {

using testing::HasSubstr;

Parsed<KeysOptions> Parse(std::vector<const char*> words) {
  words.insert(words.begin(), "rempart-keys");
  return ParseKeysOptions(static_cast<int>(words.size()), words.data());
}

const std::vector<const char*> kLeast{"serve", "--region", "france", "--tls-cert-file", "c", "--tls-key-file", "k"};

std::vector<const char*> With(std::vector<const char*> more) {
  std::vector<const char*> words = kLeast;
  words.insert(words.end(), more.begin(), more.end());
  return words;
}

TEST(KeysOptions, Defaults) {
  const auto parsed = Parse(kLeast);
  ASSERT_TRUE(parsed.options) << parsed.text;
  const KeysOptions& options = *parsed.options;
  EXPECT_EQ(options.rules.region, "france");
  EXPECT_TRUE(options.rules.check_addresses);
  EXPECT_EQ(options.listen, ":8200");
  EXPECT_EQ(options.audience, "rempart-keys");
  EXPECT_EQ(options.hsm.module, "/usr/lib/softhsm/libsofthsm2.so");
  EXPECT_EQ(options.hsm.label, "rempart");
  EXPECT_EQ(options.hsm.iv, pkcs11::IvSource::kOurs);
  EXPECT_EQ(options.hsm.deadline, std::chrono::seconds(4));
}

TEST(KeysOptions, Flags) {
  const auto parsed = Parse(With({"--no-check-addresses", "--hsm-iv", "theirs-at-end", "--hsm-deadline=2s",
                                  "--hsm-token", "t", "--log-level", "debug"}));
  ASSERT_TRUE(parsed.options) << parsed.text;
  EXPECT_FALSE(parsed.options->rules.check_addresses);
  EXPECT_EQ(parsed.options->hsm.iv, pkcs11::IvSource::kTheirsAtEnd);
  EXPECT_EQ(parsed.options->hsm.deadline, std::chrono::seconds(2));
  EXPECT_EQ(parsed.options->hsm.label, "t");
  EXPECT_EQ(parsed.options->log_level, log::Level::kDebug);
}

TEST(KeysOptions, SessionsAndPinRetry) {
  const auto parsed = Parse(With({"--hsm-sessions=10", "--hsm-pin-retry=2"}));
  ASSERT_TRUE(parsed.options) << parsed.text;
  EXPECT_EQ(parsed.options->hsm.sessions, 10);
  EXPECT_EQ(parsed.options->hsm.pin_retry, 2);
  EXPECT_THAT(Parse(With({"--hsm-sessions=1"})).text, HasSubstr("--hsm-sessions"));
  EXPECT_THAT(Parse(With({"--hsm-pin-retry=-1"})).text, HasSubstr("--hsm-pin-retry"));
}

TEST(KeysOptions, AReplicaIsANumberOrAPodName) {
  EXPECT_EQ(Parse(kLeast).options.value_or(KeysOptions{}).replica, std::nullopt);
  EXPECT_EQ(Parse(With({"--replica=0"})).options.value_or(KeysOptions{}).replica, 0);
  EXPECT_EQ(Parse(With({"--replica=rempart-keys-12"})).options.value_or(KeysOptions{}).replica, 12);
  for (const char* wrong : {"--replica=rempart-keys", "--replica=-1", "--replica=100", "--replica=keys-1x"})
    EXPECT_THAT(Parse(With({wrong})).text, HasSubstr("--replica: give a number")) << wrong;
}

TEST(KeysOptions, TheEnvironmentSaysTheSame) {
  setenv("REMPART_CHECK_ADDRESSES", "false", 1);
  setenv("REMPART_HSM_IV", "theirs-in-place", 1);
  setenv("REMPART_HSM_TOKEN", "from-environment", 1);
  const auto parsed = Parse(kLeast);
  for (const char* name : {"REMPART_CHECK_ADDRESSES", "REMPART_HSM_IV", "REMPART_HSM_TOKEN"}) unsetenv(name);
  ASSERT_TRUE(parsed.options) << parsed.text;
  EXPECT_FALSE(parsed.options->rules.check_addresses);
  EXPECT_EQ(parsed.options->hsm.iv, pkcs11::IvSource::kTheirsInPlace);
  EXPECT_EQ(parsed.options->hsm.label, "from-environment");
}

TEST(KeysOptions, WhatIsPrintedInstead) {
  const auto ends = [](std::vector<const char*> words, int code, const char* says) {
    const auto parsed = Parse(std::move(words));
    EXPECT_FALSE(parsed.options);
    EXPECT_EQ(parsed.exit_code, code) << parsed.text;
    EXPECT_THAT(parsed.text, HasSubstr(says));
  };
  ends({}, 2, "Usage: rempart-keys serve");
  ends({"--help"}, 0, "Usage: rempart-keys serve");
  ends({"--version"}, 0, "rempart-keys 0.");
  ends({"server"}, 2, "unknown mode server");
  ends({"serve", "--help"}, 0, "--hsm-pin-file");
  ends({"serve"}, 2, "--region is required");
  ends(With({"--hsm-modul", "x"}), 2, "did you mean --hsm-module?");
  ends(With({"--hsm-deadline", "1h"}), 2, "give a time from 100ms to 30s");
  ends(With({"--hsm-iv", "mine"}), 2, "--hsm-iv");
  ends(With({"--shutdown-delay", "1m"}), 2, "give a time from 0s to 15s");
}

}  // namespace
}  // namespace rempart::keys_options_test
