#include "operator/cli/ledger_command.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>

#include "operator/cli/pem_text.h"
#include "operator/keys/ledger/ledger_folder.h"
#include "src/base/encoding.h"
#include "src/base/read_file.h"

namespace rempart::cli {
namespace {

constexpr std::array<std::string_view, 5> kCompressed = {".gz", ".zst", ".xz", ".bz2", ".lz4"};

bool IsCompressed(std::string_view name) {
  return std::ranges::any_of(kCompressed, [&](std::string_view end) { return name.ends_with(end); });
}

Result<keys::ReadSome> OpenFile(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return Fail(Error::NotFound("open: " + std::generic_category().message(errno)));
  ::posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
  const std::shared_ptr<void> closed(nullptr, [fd](void*) { ::close(fd); });
  return [fd, closed](char* to, std::size_t bytes) -> Result<std::size_t> {
    for (;;) {
      const ssize_t read = ::read(fd, to, bytes);
      if (read >= 0) return static_cast<std::size_t>(read);
      if (errno != EINTR) return Fail(Error::Transient("read: " + std::generic_category().message(errno)));
    }
  };
}

// What is given, and in folders the ledger's segments; each file once.
class Copies {
 public:
  explicit Copies(const keys::ReadSome& standard_input) : standard_input_(standard_input) {}

  Status Add(const std::string& given) {
    std::error_code error;
    if (given == "-") {
      copies_.push_back({"standard input", [read = standard_input_, used = std::make_shared<std::atomic<bool>>(false)] {
                           return used->exchange(true)
                                      ? Result<keys::ReadSome>(Fail(Error::Invalid("can be read only once")))
                                      : Result<keys::ReadSome>(read);
                         }});
      return {};
    }
    if (!std::filesystem::is_directory(given, error)) return AddFile(given);
    std::size_t found = 0;
    for (std::filesystem::directory_iterator at(given, error), end; !error && at != end; at.increment(error)) {
      const std::string name = at->path().filename();
      if (!keys::FirstOf(name) && !(name.starts_with("ledger-") && IsCompressed(name))) continue;
      ++found;
      if (auto added = AddFile(at->path()); !added) return added;
    }
    if (error) return Fail(Error::Invalid(given + ": " + error.message()));
    if (found == 0) return Fail(Error::Invalid(given + ": holds no segment of a ledger, like " + keys::SegmentName(1)));
    return {};
  }

  std::vector<keys::LedgerCopy> Take() && { return std::move(copies_); }

 private:
  Status AddFile(const std::string& path) {
    if (IsCompressed(path)) {
      return Fail(Error::Invalid(
          path + ": is compressed: unpack it first, or let a pipe do it: zcat … | kubectl rempart ledger verify -"));
    }
    std::error_code ignored;
    if (!seen_.insert(std::filesystem::weakly_canonical(path, ignored)).second) return {};
    copies_.push_back({path, [path] { return OpenFile(path); }});
    return {};
  }

  const keys::ReadSome& standard_input_;
  std::set<std::string> seen_;
  std::vector<keys::LedgerCopy> copies_;
};

std::string Describe(const keys::LedgerVerdict::Problem& problem) {
  std::string text = problem.file;
  if (problem.line != 0) text += fmt::format(":{}", problem.line);
  if (!text.empty()) text += ": ";
  if (problem.record != 0) text += fmt::format("record {} ", problem.record);
  return text + problem.what;
}

const char* ToString(keys::LedgerVerdict::Answer answer) {
  switch (answer) {
    case keys::LedgerVerdict::Answer::kProven:
      return "proven";
    case keys::LedgerVerdict::Answer::kNotProven:
      return "not proven";
    case keys::LedgerVerdict::Answer::kUnknown:
      break;
  }
  return "unknown";
}

int ExitCodeOf(keys::LedgerVerdict::Answer answer) {
  return answer == keys::LedgerVerdict::Answer::kProven ? 0 : answer == keys::LedgerVerdict::Answer::kNotProven ? 1 : 2;
}

}  // namespace

CLI::App* AddLedgerCommand(CLI::App& app, LedgerArguments& arguments) {
  auto* ledger = app.add_subcommand("ledger", "Looks at copies of the key service's ledger");
  ledger->require_subcommand(1);
  auto* verify = ledger->add_subcommand("verify", "Proves that no record was changed, taken away or put in");
  verify->footer(
      "Needs neither a cluster nor an HSM. Says up to which record, and when that was signed; or names the first bad "
      "one.\n"
      "Exit status: 0 proven, 1 not proven, 2 it cannot be told.\n"
      "\n"
      "  kubectl rempart ledger verify ledger/ --key ledger.pub.pem\n"
      "  zcat ledger-*.jsonl.gz | kubectl rempart ledger verify - --key ledger.pub.pem\n"
      "\n"
      "Whoever can use the HSM can sign another ledger. Compare with a checkpoint that was kept elsewhere, as the key\n"
      "service logs them:\n"
      "  kubectl rempart ledger verify ledger/ --key ledger.pub.pem --checkpoint 1234:5f70bf18…");
  verify->add_option("FILE", arguments.files, "Segments, in any order; folders with segments; - for stdin")->required();
  verify->add_option("--key", arguments.keys, "File with the ledger's public key; can be repeated, for older ones")
      ->required()
      ->allow_extra_args(false);
  verify->add_option("--checkpoint", arguments.kept, "NUMBER:HASH of a record as it was kept; can be repeated")
      ->allow_extra_args(false);
  verify->add_option("-o,--output", arguments.format, "text or json")
      ->capture_default_str()
      ->check(CLI::IsMember({"text", "json"}));
  return ledger;
}

CommandResult VerifyLedger(const LedgerArguments& arguments, const keys::ReadSome& standard_input) {
  std::vector<crypto::PublicKey> public_keys;
  for (const std::string& file : arguments.keys) {
    const auto pem = ReadFile(file, crypto::kMaxPublicKeyPem);
    if (!pem) return Unusable("--key: " + pem.error().message);
    auto key = crypto::PublicKey::FromPem(BlockIn(ToUtf8(*pem), "PUBLIC KEY"));
    if (!key) return Unusable("--key " + file + ": " + key.error().message);
    public_keys.push_back(*std::move(key));
  }
  std::vector<keys::LedgerHead> kept;
  for (const std::string& text : arguments.kept) {
    auto head = keys::ParseLedgerHead(text);
    if (!head) return Unusable("--checkpoint " + text + ": " + head.error().message);
    kept.push_back(*std::move(head));
  }
  Copies copies(standard_input);
  for (const std::string& given : arguments.files)
    if (auto added = copies.Add(given); !added) return Unusable(added.error().message);

  const keys::LedgerVerdict verdict = keys::VerifyLedger(std::move(copies).Take(), public_keys, kept);
  return {arguments.format == "json" ? LedgerJson(verdict) : LedgerText(verdict), "", ExitCodeOf(verdict.answer)};
}

std::string LedgerText(const keys::LedgerVerdict& verdict) {
  std::string text = ToString(verdict.answer);
  const auto line = [&](std::string_view name, const std::string& value) {
    text += fmt::format("  {:<15}{}\n", name, value);
  };
  if (verdict.problems.empty()) {
    text += fmt::format(": records {} to {} are as they were written\n", verdict.first,
                        verdict.signed_up_to->checkpoint.head.number);
  } else {
    text += ": " + Describe(verdict.problems.front()) + "\n";
    for (const auto& problem : verdict.problems | std::views::drop(1)) line("also", Describe(problem));
  }
  if (const auto& up_to = verdict.signed_up_to) {
    if (!verdict.problems.empty())
      line("good", fmt::format("records {} to {}", verdict.first, up_to->checkpoint.head.number));
    line("signed", FormatMicroTime(up_to->checkpoint.time) + " with key " + up_to->key_id);
    line("checkpoint", keys::ToText(up_to->checkpoint.head));
  }
  if (verdict.not_signed > 0) {
    line("not yet signed", fmt::format("{} record{}{}", verdict.not_signed, verdict.not_signed == 1 ? "" : "s",
                                       verdict.signed_up_to ? " behind that one" : ""));
  }
  line("read", fmt::format("{} file{}, {} bytes", verdict.files, verdict.files == 1 ? "" : "s", verdict.bytes));
  for (const std::string& note : verdict.notes) line("note", note);
  return text;
}

std::string LedgerJson(const keys::LedgerVerdict& verdict) {
  Json problems = Json::array();
  for (const auto& problem : verdict.problems) {
    problems.push_back(
        {{"file", problem.file}, {"line", problem.line}, {"record", problem.record}, {"message", problem.what}});
  }
  Json json = {{"version", 1},
               {"answer", ToString(verdict.answer)},
               {"first", verdict.first},
               {"last", verdict.last},
               {"signed", nullptr},
               {"notSigned", verdict.not_signed},
               {"files", verdict.files},
               {"bytes", verdict.bytes},
               {"problems", std::move(problems)},
               {"notes", verdict.notes}};
  if (const auto& up_to = verdict.signed_up_to) {
    json["signed"] = {{"number", up_to->checkpoint.head.number},
                      {"hash", up_to->checkpoint.head.hash},
                      {"time", FormatMicroTime(up_to->checkpoint.time)},
                      {"keyID", up_to->key_id}};
  }
  return json.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace rempart::cli
