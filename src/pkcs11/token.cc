#include "src/pkcs11/token.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>

#include "src/pkcs11/generation_lock.h"
#include "src/pkcs11/key_table.h"
#include "src/pkcs11/lane.h"
#include "src/pkcs11/module.h"
#include "src/pkcs11/objects.h"
#include "src/pkcs11/operations.h"
#include "src/pkcs11/token_login.h"
#include "src/pkcs11/worker_pool.h"

namespace rempart::pkcs11 {

namespace {

constexpr std::size_t kDigestBytes = 32;
constexpr std::size_t kMaxRandom = 128 * 1024;
constexpr std::size_t kRandomAtOnce = 1024;

// C_Initialize and C_Finalize affect the whole process, so only one Token at a time may use a module.
class Lease {
 public:
  static std::unique_ptr<Lease> Take(const CK_FUNCTION_LIST* module) {
    const std::scoped_lock lock(Mutex());
    return Taken().insert(module).second ? std::unique_ptr<Lease>(new Lease(module)) : nullptr;
  }
  ~Lease() {
    const std::scoped_lock lock(Mutex());
    Taken().erase(module_);
  }
  Lease(const Lease&) = delete;
  Lease& operator=(const Lease&) = delete;

 private:
  explicit Lease(const CK_FUNCTION_LIST* module) : module_(module) {}
  // Never destroyed: a thread that hung may give its lease back while the process ends.
  static std::mutex& Mutex() {
    static auto* const mutex = new std::mutex;
    return *mutex;
  }
  static std::set<const CK_FUNCTION_LIST*>& Taken() {
    static auto* const taken = new std::set<const CK_FUNCTION_LIST*>;
    return *taken;
  }

  const CK_FUNCTION_LIST* const module_;
};

// The state that threads inside the module share. A thread that hangs keeps it alive.
struct Engine {
  Engine(TokenOptions given, const CK_FUNCTION_LIST* module, std::unique_ptr<Lease> of_module, crypto::Secret pin,
         Clock& given_clock)
      : clock(given_clock),
        lease(std::move(of_module)),
        options(std::move(given)),
        login(module, options, std::move(pin)),
        keys(given_clock),
        workers(
            options, login, [this] { keys.Clear(); }, given_clock) {}

  const Clock& clock;
  const std::unique_ptr<Lease> lease;
  const TokenOptions options;
  TokenLogin login;
  KeyTable keys;
  WorkerPool workers;
  GenerationLock generation;
};

// Checks that the key decrypts its own ciphertext.
Answer<void> TryKey(Engine& engine, Lane& lane, CK_OBJECT_HANDLE key);

template <class T, class Work>
class Asked final : public Call {
 public:
  Asked(Engine& engine, bool repeatable, Duration longest, Work work)
      : Call(repeatable, longest), engine_(engine), work_(std::move(work)) {}
  Answer<T>& answer() { return *answer_; }

 protected:
  const Failure* Run(Lane& lane) override {
    answer_.emplace(work_(lane));
    if (*answer_) return nullptr;
    Failure& failure = answer_->error();
    if (failure.standing != Standing::kLost && failure.value != CKR_OK) lane.CloseSession();
    if (failure.error.reason == kHsmFull) engine_.login.warning().SetFull(true);
    // One bad key or request must not force a reconnect on all callers.
    if (failure.standing == Standing::kOdd) {
      const auto works = TryKey(engine_, lane, engine_.login.own_key());
      failure.standing = works || works.error().standing == Standing::kBusy ? Standing::kSound : Standing::kLost;
    }
    return &failure;
  }

 private:
  Engine& engine_;
  Work work_;
  std::optional<Answer<T>> answer_;
};

std::string PurposeOf(KeyFamily family) {
  switch (family) {
    case KeyFamily::kAes:
      return "encrypting";
    case KeyFamily::kEc:
      return "signing";
    case KeyFamily::kHmac:
      return "HMACs";
    case KeyFamily::kRsa:
      break;
  }
  return "RSA signatures";
}

Answer<KeyPtr> Need(Engine& engine, Lane& lane, const std::string& label, KeyFamily family) {
  auto key = engine.keys.Get(lane, label);
  if (!key || (*key)->family == family) return key;
  return Decline(Error::Invalid("this key is for " + PurposeOf((*key)->family) + ", not for " + PurposeOf(family)));
}

Answer<std::string> SealWith(Engine& engine, Lane& lane, CK_OBJECT_HANDLE key, std::string_view plaintext,
                             std::string_view associated) {
  const auto session = lane.session();
  if (!session) return std::unexpected(session.error());
  Answer<std::string_view> iv;
  if (engine.options.iv == IvSource::kOurs) iv = lane.NewIv();
  if (!iv) return std::unexpected(iv.error());
  return Seal(*session, key, engine.options.iv, *iv, plaintext, associated);
}

Answer<void> TryKey(Engine& engine, Lane& lane, CK_OBJECT_HANDLE key) {
  const auto sealed = SealWith(engine, lane, key, "probe", "");
  if (!sealed) return std::unexpected(sealed.error());
  const auto session = lane.session();
  if (!session) return std::unexpected(session.error());
  const auto opened = Open(*session, key, *sealed, "");
  if (!opened) return std::unexpected(opened.error());
  return {};
}

Answer<std::string> OpenWith(Engine& engine, Lane& lane, CK_OBJECT_HANDLE key, std::string_view sealed,
                             std::string_view associated) {
  const auto session = lane.session();
  if (!session) return std::unexpected(session.error());
  auto opened = Open(*session, key, sealed, associated);
  if (opened || opened.error().standing != Standing::kOdd) return opened;
  // The ciphertext or the HSM may be at fault. A round trip with the same key shows which.
  lane.CloseSession();
  if (const auto works = TryKey(engine, lane, key); !works) return std::unexpected(works.error());
  return Decline(NotOurs());
}

// Its errors are not the probe's: they do not show that keys fail.
void UpdateWarning(Engine& engine, Lane& lane) {
  TokenWarning& warning = engine.login.warning();
  if (!warning.TakeTurn(engine.clock.Mono())) return;
  (void)engine.login.ReadInfo();
  if (warning.full() && engine.keys.HasRoom(lane)) warning.SetFull(false);
}

Status CheckLabel(const std::string& label) {
  if (label.starts_with(kShortPrefix))
    return Fail(Error::Invalid("a key's label must not begin with " + std::string(kShortPrefix)));
  if (!label.empty() && label.size() <= kMaxAttribute) return {};
  return Fail(Error::Invalid("a key's label must have 1 to " + std::to_string(kMaxAttribute) + " bytes"));
}

// Names what may take more room than KeyTable::HasRoom tries: an RSA key, or the parts of a long label. Otherwise "".
std::string LargeNeed(const std::string& label, std::size_t rsa_bits) {
  if (rsa_bits != 0) return std::to_string(rsa_bits);
  return label.size() > kShortLabelBytes ? Shorten(label).stem : "";
}

class ModuleToken final : public Token {
 public:
  explicit ModuleToken(std::shared_ptr<Engine> engine) : engine_(std::move(engine)) {}
  ~ModuleToken() override { engine_->workers.Stop(); }
  ModuleToken(const ModuleToken&) = delete;
  ModuleToken& operator=(const ModuleToken&) = delete;

  Status Make(const std::string& label, KeyType type) override {
    if (Status fits = CheckLabel(label); !fits) return fits;
    if (Status free = CheckSessionsFor(type); !free) return free;
    // Not retried: the key may have been created before the connection was lost.
    const auto make = [&engine = *engine_, label, type](Lane& lane) { return engine.keys.Make(lane, label, type); };
    const Duration longest = RsaBits(type) == 0 ? engine_->options.deadline : engine_->options.rsa_deadline;
    return NoteRoom(LargeNeed(label, RsaBits(type)), Ask<void>(make, false, longest));
  }

  Status Stage(const std::string& label, KeyType type) override {
    if (Status fits = CheckLabel(label); !fits) return fits;
    const bool rsa = RsaBits(type) != 0;
    if (rsa && label.size() > kShortLabelBytes)
      return Fail(Error::Invalid("the label of a staged RSA key must have at most 127 bytes"));
    if (Status free = CheckSessionsFor(type); !free) return free;
    const auto stage = [&engine = *engine_, label, type](Lane& lane) { return engine.keys.Stage(lane, label, type); };
    return NoteRoom(LargeNeed(label, RsaBits(type)), rsa ? StageRsa(label, type) : Ask<void>(stage, false));
  }

  Status Rename(const std::string& from, const std::string& to) override {
    if (Status fits = CheckLabel(to); !fits) return fits;
    const auto rename = [&engine = *engine_, from, to](Lane& lane) { return engine.keys.Rename(lane, from, to); };
    return NoteRoom(LargeNeed(to, 0), Ask<void>(rename, false));
  }

  Status Destroy(const std::string& label) override {
    Status gone = Ask<void>([&engine = *engine_, label](Lane& lane) { return engine.keys.Destroy(lane, label); });
    if (label.size() <= kShortLabelBytes || (!gone && gone.error().kind != ErrorKind::kNotFound)) return gone;
    const Status removed =
        Ask<void>([&engine = *engine_, label](Lane& lane) { return engine.keys.RemoveUnusedParts(lane, label); }, true,
                  engine_->options.list_deadline);
    return removed ? gone : removed;
  }

  // A call that reports a lost login is repeated under a new one.
  Status Reconnect() override {
    const std::shared_ptr<Engine> engine = engine_;
    return engine->generation.WhileReconnecting(engine->options.deadline, [&] {
      return Ask<void>([first = true](Lane&) mutable -> Answer<void> {
        if (!std::exchange(first, false)) return {};
        Error why = Error::Transient("the session may not show keys that another process created");
        why.reason = kReconnectRequested;
        return std::unexpected(Failure{std::move(why), Standing::kLost});
      });
    });
  }

  Result<bool> Has(const std::string& label) override {
    return Ask<bool>([&engine = *engine_, label](Lane& lane) -> Answer<bool> {
      const auto key = engine.keys.Get(lane, label);
      if (key) return true;
      if (key.error().error.kind == ErrorKind::kNotFound) return false;
      return std::unexpected(key.error());
    });
  }

  Result<std::vector<std::string>> List(const std::string& prefix) override {
    return Ask<std::vector<std::string>>(
        [&engine = *engine_, prefix](Lane& lane) { return engine.keys.List(lane, prefix); }, true,
        engine_->options.list_deadline);
  }

  Result<std::string> Encrypt(const std::string& label, std::string_view plaintext,
                              std::string_view associated) override {
    return Ask<std::string>([&engine = *engine_, label, plaintext = crypto::Secret(plaintext),
                             associated = std::string(associated)](Lane& lane) -> Answer<std::string> {
      const auto key = Need(engine, lane, label, KeyFamily::kAes);
      if (!key) return std::unexpected(key.error());
      return SealWith(engine, lane, (*key)->in_use, plaintext.view(), associated);
    });
  }

  Result<std::string> Decrypt(const std::string& label, std::string_view sealed, std::string_view associated) override {
    return Ask<std::string>([&engine = *engine_, label, sealed = std::string(sealed),
                             associated = std::string(associated)](Lane& lane) -> Answer<std::string> {
      const auto key = Need(engine, lane, label, KeyFamily::kAes);
      if (!key) return std::unexpected(key.error());
      return OpenWith(engine, lane, (*key)->in_use, sealed, associated);
    });
  }

  Result<std::string> Sign(const std::string& label, std::string_view digest) override {
    if (digest.size() != kDigestBytes) return Fail(Error::Invalid("a SHA-256 digest must have 32 bytes"));
    return Ask<std::string>(
        [&engine = *engine_, label, digest = std::string(digest)](Lane& lane) -> Answer<std::string> {
          const auto key = Need(engine, lane, label, KeyFamily::kEc);
          if (!key) return std::unexpected(key.error());
          const auto session = lane.session();
          if (!session) return std::unexpected(session.error());
          return SignDigest(*session, (*key)->in_use, digest);
        });
  }

  Result<std::string> SignRsa(const std::string& label, std::string_view digest,
                              const crypto::RsaScheme& scheme) override {
    return Ask<std::string>(
        [&engine = *engine_, label, digest = std::string(digest), scheme](Lane& lane) -> Answer<std::string> {
          const auto key = Need(engine, lane, label, KeyFamily::kRsa);
          if (!key) return std::unexpected(key.error());
          const auto session = lane.session();
          if (!session) return std::unexpected(session.error());
          return SignRsaDigest(*session, (*key)->in_use, digest, scheme);
        });
  }

  Result<std::string> Hmac(const std::string& label, crypto::Hash hash, std::string_view message) override {
    return Ask<std::string>(
        [&engine = *engine_, label, hash, message = crypto::Secret(message)](Lane& lane) -> Answer<std::string> {
          const auto key = Need(engine, lane, label, KeyFamily::kHmac);
          if (!key) return std::unexpected(key.error());
          const auto session = lane.session();
          if (!session) return std::unexpected(session.error());
          return ComputeHmac(*session, (*key)->in_use, hash, message.view());
        });
  }

  Result<std::string> PublicKey(const std::string& label) override {
    return Ask<std::string>([&engine = *engine_, label](Lane& lane) { return engine.keys.PublicKey(lane, label); });
  }

  Result<std::string> RandomBytes(std::size_t count) override {
    if (count > kMaxRandom) {
      return Fail(Error::Invalid("at most " + std::to_string(kMaxRandom) + " random bytes at once"));
    }
    return Ask<std::string>([count](Lane& lane) -> Answer<std::string> {
      const auto session = lane.session();
      if (!session) return std::unexpected(session.error());
      std::string bytes(count, '\0');
      for (std::size_t done = 0; done < count; done += kRandomAtOnce) {
        const CK_RV value =
            session->module->C_GenerateRandom(session->handle, reinterpret_cast<unsigned char*>(bytes.data()) + done,
                                              std::min(kRandomAtOnce, count - done));
        if (value != CKR_OK) return Refused("C_GenerateRandom", value);
      }
      return bytes;
    });
  }

  // Uses the key on the token, because its copy works even without the token.
  Status Probe() override {
    return Ask<void>([&engine = *engine_](Lane& lane) -> Answer<void> {
      UpdateWarning(engine, lane);
      const KeyPtr key = engine.keys.Any();
      if (key == nullptr) return TryKey(engine, lane, engine.login.own_key());
      if (key->family == KeyFamily::kAes) return TryKey(engine, lane, key->on_token);
      const auto session = lane.session();
      if (!session) return std::unexpected(session.error());
      if (key->family != KeyFamily::kEc) {  // an HSM that lacks this key's mechanism still works for all others
        const auto there = ReadAttributes(*session, key->on_token, {CKA_CLASS});
        if (!there) return std::unexpected(there.error());
        return TryKey(engine, lane, engine.login.own_key());
      }
      const auto signature = SignDigest(*session, key->on_token, std::string(kDigestBytes, 'p'));
      if (!signature) return std::unexpected(signature.error());
      return {};
    });
  }

  Duration Stuck() override { return engine_->workers.Stuck(); }
  std::string Warning() override { return engine_->login.warning().Text(); }
  TokenLimits Limits() override {
    return {engine_->workers.SessionLimit(), engine_->keys.uses_short_labels(), engine_->login.protection(),
            engine_->login.own_files()};
  }

 private:
  Status NoteRoom(const std::string& need, Status stored) {
    if (need.empty()) return stored;
    if (stored) {
      engine_->login.warning().NoteRoom(need);
    } else if (stored.error().reason == kHsmFull) {
      engine_->login.warning().NoteNoRoom(need, engine_->clock.Mono());
    }
    return stored;
  }

  Status CheckSessionsFor(KeyType type) {
    constexpr int kSessionsForRsa = 3;  // the login, the generation, and all other calls
    const auto too_few = [](int sessions) { return sessions > 0 && sessions < kSessionsForRsa; };
    if (RsaBits(type) == 0 || (!too_few(engine_->options.sessions) && !too_few(Limits().sessions))) return {};
    Error error = Error::Invalid(
        "the HSM does not support new RSA keys with fewer than 3 sessions, because generating one would block all "
        "other keys: give this process more sessions, in the HSM and in --hsm-sessions (chart value "
        "keys.hsm.sessions)");
    error.reason = kUnsupported;
    return Fail(std::move(error));
  }

  Status StageRsa(const std::string& label, KeyType type) {
    const std::shared_ptr<Engine> engine = engine_;
    const auto given_up = std::make_shared<std::atomic<bool>>(false);
    Status staged = engine->generation.WhileGenerating([&] {
      return Ask<void>([&keys = engine->keys, label, type,
                        given_up](Lane& lane) { return keys.StageRsa(lane, label, type, *given_up); },
                       false, engine->options.rsa_deadline);
    });
    *given_up = !staged;
    return staged;
  }

  template <class T, class Work>
  Result<T> Ask(Work work, bool repeatable = true, std::optional<Duration> longest = std::nullopt) {
    const std::shared_ptr<Engine> engine = engine_;  // a thread that hangs here may outlive this object
    const auto call = std::make_shared<Asked<T, Work>>(*engine, repeatable, longest.value_or(engine->options.deadline),
                                                       std::move(work));
    if (auto done = engine->workers.Do(call); !done) {
      // A failed self-test is not the request's fault.
      if (done.error().kind == ErrorKind::kInvalid) done.error().kind = ErrorKind::kTransient;
      return Fail(std::move(done.error()));
    }
    Answer<T>& answer = call->answer();
    if (!answer) return Fail(std::move(answer.error().error));
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return *std::move(answer);
    }
  }

  const std::shared_ptr<Engine> engine_;
};

}  // namespace

Result<std::unique_ptr<Token>> OpenToken(const TokenOptions& options, crypto::Secret pin, Clock& clock) {
  const auto module = LoadModule(options.module);
  if (!module) return Fail(module.error());
  auto lease = Lease::Take(*module);
  if (lease == nullptr) {
    return Fail(
        Error::Conflict("the PKCS#11 module is in use by another Token of this process, or by a call that hangs"));
  }
  const auto engine = std::make_shared<Engine>(options, *module, std::move(lease), std::move(pin), clock);
  engine->workers.Start(engine);
  auto token = std::make_unique<ModuleToken>(engine);
  const auto nothing = [](Lane&) -> Answer<void> { return {}; };
  const auto first = engine->workers.Do(
      std::make_shared<Asked<void, decltype(nothing)>>(*engine, true, engine->options.deadline, nothing));
  if (!first && first.error().kind != ErrorKind::kTransient) return Fail(first.error());
  return token;
}

}  // namespace rempart::pkcs11
