#include "operator/main/keys/backup_check.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <span>
#include <system_error>
#include <utility>

#include "operator/keys/admin/staged_restore.h"
#include "operator/keys/hsm/hsm.h"
#include "operator/keys/model/key_label.h"
#include "operator/keys/model/signatures.h"
#include "src/base/json_members.h"
#include "src/base/write_file.h"
#include "src/crypto/digest.h"
#include "src/daemon/process.h"
#include "src/kube/exec_plugin.h"

namespace rempart {
namespace {

constexpr char kBackupCopyFolder[] = "/.backup-check";
constexpr std::chrono::minutes kMaxBackupCheckTime{5};
constexpr std::size_t kMaxBackupCheckOutput = 32 * 1024 * 1024;

bool KeyWorks(pkcs11::Token& token, const std::string& text) {
  const auto label = keys::ReadKeyLabel(text);
  if (!label) return false;
  const std::string digest = crypto::Sha256(text);
  switch (keys::KeyTypeOf(label->algorithm)) {
    case pkcs11::KeyType::kAes256:
      return token.Encrypt(text, digest, text).has_value();
    case pkcs11::KeyType::kHmac:
      return token.Hmac(text, crypto::Hash::kSha256, digest).has_value();
    case pkcs11::KeyType::kEcP256:
      return token.Sign(text, digest) && token.PublicKey(text);
    default:
      return token.SignRsa(text, digest, keys::RsaSigningScheme(label->algorithm, {})) && token.PublicKey(text);
  }
}

// Returns {"labels": […]} or {"error": …, "refused": BOOL}.
Json ListWorkingKeys(keys::Hsm& hsm, const std::string& region) {
  const Status opened = hsm.Keep();
  auto labels = opened ? hsm.List(keys::LabelPrefix(region)) : Fail(opened.error());
  if (!labels) return {{"error", labels.error().message}, {"refused", labels.error().reason == pkcs11::kPinRefused}};
  std::erase_if(*labels, [&](const std::string& label) { return !KeyWorks(hsm, label); });
  return {{"labels", *labels}};
}

Result<std::string> RunChildOnCopy(const keys::TokenBackup& backup, const KeysOptions& options) {
  const std::string folder = options.state_dir + kBackupCopyFolder, configuration = folder + "/softhsm2.conf";
  Status copied = keys::WriteTokenContent(folder + "/tokens/" + backup.folder, backup.files);
  if (copied)
    copied = WriteFile(configuration, fmt::format("directories.tokendir = {}/tokens\nlog.level = ERROR\n", folder));
  if (!copied) return Fail(std::move(copied).error());
  const kube::ExecPlugin child{
      .command = "/proc/self/exe",
      .args = {kOpenBackupMode, options.hsm.module, backup.label, options.pin_file, backup.region, folder},
      .env = {{"SOFTHSM2_CONF", configuration}}};
  return kube::RunExecPluginWithin(
      child, "", {.time = kMaxBackupCheckTime, .output_bytes = kMaxBackupCheckOutput, .name = "the backup check"});
}

}  // namespace

void RemoveBackupCopy(const std::string& state_dir) {
  std::error_code ignored;
  std::filesystem::remove_all(state_dir + kBackupCopyFolder, ignored);
}

Result<std::set<std::string>> OpenBackupCopy(const keys::TokenBackup& backup, const KeysOptions& options) {
  RemoveBackupCopy(options.state_dir);
  const auto output = RunChildOnCopy(backup, options);
  RemoveBackupCopy(options.state_dir);
  const auto answer = output ? ParseJson(*output, {.max_bytes = kMaxBackupCheckOutput}) : Fail(output.error());
  if (!answer) return Fail(Error::Transient("cannot try whether the backup opens: " + answer.error().message));
  if (ValueAt(*answer, {"refused"}) == true) {
    return Fail(Error::Invalid(
        "the backup does not open with the key service's PIN. It is from another installation, or from before the PIN "
        "changed: put its PIN into a Secret, and name that in keys.hsm.pinSecretName (--hsm-pin-file)"));
  }
  if (answer->contains("error"))
    return Fail(Error::Invalid("the backup does not open: " + MemberText(*answer, "error")));
  std::set<std::string> labels;
  for (const Json& label : ValueAt(*answer, {"labels"})) labels.insert(TextOrEmpty(label));
  return labels;
}

int RunOpenBackup(int argc, const char* const* argv) {
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  if (arguments.size() != 6) {
    std::fputs("rempart-keys open-backup is internal: use `kubectl rempart key backup --verify FILE`\n", stderr);
    return 2;
  }
  RunProcess(log::Level::kError, log::Format::kConsole,
             [&](Clock& clock, Random& /*random*/, std::stop_token /*stop*/) {
               keys::Hsm hsm({.module = arguments[1], .label = arguments[2]}, arguments[3],
                             std::string(arguments[5]) + "/refused-pin", pkcs11::OpenToken, clock);
               const std::string answer = CompactJson(ListWorkingKeys(hsm, arguments[4]));
               return WriteAll(fileno(stdout), answer) ? 0 : 1;
             });
}

}  // namespace rempart
