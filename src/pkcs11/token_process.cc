#include "src/pkcs11/token_process.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "src/base/parse_number.h"
#include "src/base/unique_fd.h"

namespace rempart::pkcs11 {
namespace {

constexpr int kChannels = 8, kFirstChannel = 3;  // calls at a time; the child's descriptors
constexpr std::uint32_t kMaxFieldBytes = 64 * 1024 * 1024, kMaxFields = 1'000'000;
constexpr std::chrono::seconds kOpenTime{20}, kListTime{60};

// A call is its name and arguments. An answer is "" and the results, or an error's kind, message and reason.
// On the socket: the number of fields, then each one's length and bytes.
using Fields = std::vector<std::string>;

bool SendFields(int fd, const auto& fields) {
  std::string bytes;
  const auto add_number = [&](std::size_t size) {
    const auto number = static_cast<std::uint32_t>(size);
    bytes.append(reinterpret_cast<const char*>(&number), sizeof number);
  };
  std::size_t size = 0;
  for (const std::string_view field : fields) size += field.size();
  bytes.reserve(size + (fields.size() + 1) * sizeof(std::uint32_t));  // growing would leave copies of a plaintext
  add_number(fields.size());
  for (const std::string_view field : fields) {
    add_number(field.size());
    bytes += field;
  }
  std::string_view rest = bytes;
  while (!rest.empty()) {
    const ssize_t sent = ::send(fd, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) break;
    if (sent > 0) rest.remove_prefix(static_cast<std::size_t>(sent));
  }
  crypto::WipeBytes(bytes);
  return rest.empty();
}

bool ReceiveBytes(int fd, void* into, std::size_t size) {
  for (std::size_t done = 0; done < size;) {
    const ssize_t got = ::recv(fd, static_cast<char*>(into) + done, size - done, 0);
    if (got == 0 || (got < 0 && errno != EINTR)) return false;
    if (got > 0) done += static_cast<std::size_t>(got);
  }
  return true;
}

std::optional<Fields> ReceiveFields(int fd) {
  std::uint32_t number = 0;
  if (!ReceiveBytes(fd, &number, sizeof number) || number == 0 || number > kMaxFields) return std::nullopt;
  Fields fields(number);
  for (std::string& field : fields) {
    if (!ReceiveBytes(fd, &number, sizeof number) || number > kMaxFieldBytes) return std::nullopt;
    field.resize(number);
    if (!ReceiveBytes(fd, field.data(), number)) return std::nullopt;
  }
  return fields;
}

std::string EnumField(auto value) { return std::to_string(std::to_underlying(value)); }
template <class Enum>
Enum FieldEnum(const std::string& field) {
  return static_cast<Enum>(ParseNumber<int>(field).value_or(0));
}

Result<std::string> RunSimpleCall(Token& token, const Fields& call) {
  const std::string &name = call[0], &label = call[1];
  if (name == "encrypt") return token.Encrypt(label, call[2], call[3]);
  if (name == "decrypt") return token.Decrypt(label, call[2], call[3]);
  if (name == "sign") return token.Sign(label, call[2]);
  if (name == "hmac") return token.Hmac(label, FieldEnum<crypto::Hash>(call[3]), call[2]);
  if (name == "public-key") return token.PublicKey(label);
  if (name == "sign-rsa")
    return token.SignRsa(
        label, call[2],
        {FieldEnum<crypto::RsaPadding>(call[4]), FieldEnum<crypto::Hash>(call[3]), ParseNumber<std::size_t>(call[5])});
  if (name == "has") {
    const auto has = token.Has(label);
    if (!has) return Fail(has.error());
    return *has ? "yes" : "";
  }
  if (const Status done = name == "destroy" ? token.Destroy(label) : token.Probe(); !done) return Fail(done.error());
  return token.Limits().protection;
}

Result<Fields> RunCall(Token& token, Fields& call) {
  call.resize(6);
  if (call[0] == "list") return token.List(call[1]);
  auto result = RunSimpleCall(token, call);
  if (!result) return Fail(std::move(result).error());
  Fields results;
  results.push_back(*std::move(result));
  return results;
}

class ProcessToken final : public Token {
 public:
  explicit ProcessToken(std::chrono::milliseconds deadline) : deadline_(deadline) {}
  ProcessToken(const ProcessToken&) = delete;
  ProcessToken& operator=(const ProcessToken&) = delete;
  ~ProcessToken() override {
    if (child_ == 0) return;
    idle_.clear();  // the child logs out and exits
    if (broken_) ::kill(child_, SIGKILL);
    while (::waitpid(child_, nullptr, 0) < 0 && errno == EINTR) {
    }
  }

  Status Start(std::vector<std::string> command) {
    if (const int error = Spawn(command); error != 0)
      return Fail(Error::Transient("start a process for the token: " + std::generic_category().message(error)));
    const auto probed = Exchange({"probe"}, kOpenTime);
    if (!probed) return Fail(probed.error());
    if (!probed->empty()) protection_ = probed->front();
    return {};
  }

  Status Make(const std::string& /*label*/, KeyType /*type*/) override { return CreatesNothing(); }
  Status Stage(const std::string& /*label*/, KeyType /*type*/) override { return CreatesNothing(); }
  Status Rename(const std::string& /*from*/, const std::string& /*to*/) override { return CreatesNothing(); }
  Result<std::string> RandomBytes(std::size_t /*count*/) override { return CreatesNothing(); }
  Status Reconnect() override { return {}; }
  TokenLimits Limits() override { return {.protection = protection_}; }

  Status Destroy(const std::string& label) override {
    const auto answer = Exchange({"destroy", label}, kListTime);
    return answer ? Status() : Fail(answer.error());
  }
  Status Probe() override {
    const auto answer = Ask({"probe"});
    return answer ? Status() : Fail(answer.error());
  }
  Result<bool> Has(const std::string& label) override {
    const auto answer = Ask({"has", label});
    if (!answer) return Fail(answer.error());
    return !answer->empty();
  }
  Result<Fields> List(const std::string& prefix) override { return Exchange({"list", prefix}, kListTime); }
  Result<std::string> Encrypt(const std::string& label, std::string_view plaintext,
                              std::string_view associated) override {
    return Ask({"encrypt", label, plaintext, associated});
  }
  Result<std::string> Decrypt(const std::string& label, std::string_view sealed, std::string_view associated) override {
    return Ask({"decrypt", label, sealed, associated});
  }
  Result<std::string> Sign(const std::string& label, std::string_view digest) override {
    return Ask({"sign", label, digest});
  }
  Result<std::string> SignRsa(const std::string& label, std::string_view digest,
                              const crypto::RsaScheme& scheme) override {
    return Ask({"sign-rsa", label, digest, EnumField(scheme.hash), EnumField(scheme.padding),
                scheme.salt_bytes ? std::to_string(*scheme.salt_bytes) : ""});
  }
  Result<std::string> Hmac(const std::string& label, crypto::Hash hash, std::string_view message) override {
    return Ask({"hmac", label, message, EnumField(hash)});
  }
  Result<std::string> PublicKey(const std::string& label) override { return Ask({"public-key", label}); }

 private:
  static std::unexpected<Error> CreatesNothing() {
    return Fail(Error::Internal("this HSM token serves only its existing keys, and cannot create or rename any"));
  }

  // Returns an errno.
  int Spawn(std::vector<std::string>& command) {
    std::vector<UniqueFd> theirs;
    for (int i = 0; i < kChannels; ++i) {
      std::array<int, 2> pair{};
      if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair.data()) != 0) return errno;
      idle_.emplace_back(pair[0]);
      // Above the numbers that they get in the child, so that no dup2 overwrites another.
      if (!theirs.emplace_back(::fcntl(UniqueFd(pair[1]).get(), F_DUPFD_CLOEXEC, kFirstChannel + kChannels)))
        return errno;
    }
    posix_spawn_file_actions_t files;
    posix_spawn_file_actions_init(&files);
    int next = kFirstChannel;
    for (const UniqueFd& fd : theirs) posix_spawn_file_actions_adddup2(&files, fd.get(), next++);
    posix_spawn_file_actions_addclosefrom_np(&files, next);
    std::vector<char*> words(command.size() + 1);
    for (std::size_t i = 0; i < command.size(); ++i) words[i] = command[i].data();
    const int error = ::posix_spawn(&child_, command.front().c_str(), &files, nullptr, words.data(), environ);
    posix_spawn_file_actions_destroy(&files);
    return error;
  }

  Result<std::string> Ask(std::initializer_list<std::string_view> call) {
    auto answer = Exchange(call, deadline_);
    if (!answer) return Fail(std::move(answer).error());
    answer->resize(1);
    return std::move(answer->front());
  }

  Result<Fields> Exchange(std::initializer_list<std::string_view> call, std::chrono::milliseconds longest) {
    const auto silent = [] { return Fail(Error::Transient("the token's process does not answer")); };
    std::unique_lock lock(mutex_);
    if (!freed_.wait_for(lock, deadline_, [this] { return broken_ || !idle_.empty(); }) || broken_) return silent();
    UniqueFd channel = std::move(idle_.back());
    idle_.pop_back();
    lock.unlock();

    const timeval timeout{longest.count() / 1000, longest.count() % 1000 * 1000};
    for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
      ::setsockopt(channel.get(), SOL_SOCKET, option, &timeout, sizeof timeout);
    auto answer = SendFields(channel.get(), call) ? ReceiveFields(channel.get()) : std::nullopt;

    lock.lock();
    broken_ = broken_ || !answer;  // a late answer must not reach the next caller
    idle_.push_back(std::move(channel));
    lock.unlock();
    freed_.notify_one();
    if (!answer) return silent();
    Fields& fields = *answer;
    if (fields.front().empty()) {
      fields.erase(fields.begin());
      return std::move(fields);
    }
    fields.resize(3);
    return Fail({FieldEnum<ErrorKind>(fields[0]), fields[1], fields[2]});
  }

  const std::chrono::milliseconds deadline_;
  pid_t child_ = 0;
  std::string protection_;
  std::mutex mutex_;  // guards the members below
  std::condition_variable freed_;
  std::vector<UniqueFd> idle_;
  bool broken_ = false;
};

}  // namespace

Result<std::shared_ptr<Token>> OpenTokenProcess(std::vector<std::string> command, std::chrono::milliseconds deadline) {
  auto token = std::make_shared<ProcessToken>(deadline);
  if (Status started = token->Start(std::move(command)); !started) return Fail(std::move(started).error());
  return token;
}

void ServeToken(const Result<std::unique_ptr<Token>>& token) {
  const auto serve = [&token](int fd) {
    while (auto call = ReceiveFields(fd)) {
      auto answer = token ? RunCall(**token, *call) : Fail(token.error());
      if (answer) {
        answer->emplace(answer->begin());
      } else {
        answer = Fields{EnumField(answer.error().kind), answer.error().message, answer.error().reason};
      }
      const bool sent = SendFields(fd, *answer);
      for (Fields* fields : {&*call, &*answer})
        for (std::string& field : *fields) crypto::WipeBytes(field);
      if (!sent) return;
    }
  };
  std::array<std::jthread, kChannels> threads;
  int fd = kFirstChannel;
  for (std::jthread& thread : threads) thread = std::jthread(serve, fd++);
}

}  // namespace rempart::pkcs11
