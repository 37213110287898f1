// Who asks, whether he may, and what is written of it. key_uses.cc has what is done with keys.
#include "operator/keys/key_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "operator/keys/auth/login.h"
#include "src/base/log.h"
#include "src/base/printable.h"

namespace rempart::keys {

namespace {

constexpr int kMostLogins = 32;  // under way at the same time; each asks the API server
constexpr std::size_t kMostRole = 128;
constexpr std::array<std::string_view, 13> kOperations{"login",   "lookup", "renew",   "logout",  "describe",
                                                       "list",    "rotate", "encrypt", "decrypt", "rewrap",
                                                       "datakey", "sign",   "verify"};
constexpr std::string_view kRandom = "random";

}  // namespace

KeyService::KeyService(KeyServiceParts parts, KeyServiceOptions options)
    : parts_(parts), options_(std::move(options)), probe_(Fail(Error::Transient("the HSM was not asked yet"))) {
  Metrics& metrics = parts_.metrics;
  const std::vector<double> buckets{0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1, 5};
  std::vector<std::string_view> operations(kOperations.begin(), kOperations.end());
  operations.push_back(kRandom);
  for (const std::string_view name : operations) {
    const MetricLabels labels{{"operation", std::string(name)}};
    uses_.emplace(name, metrics.GetCounter("rempart_keys_uses_total", "What was done, by operation.", labels));
    seconds_.emplace(name, metrics.GetHistogram("rempart_keys_operation_seconds",
                                                "How long calls took, refused ones too.", buckets, labels));
  }
  for (int i = 0; i <= static_cast<int>(Reason::kLoginWithoutPod); ++i) {
    const auto reason = static_cast<Reason>(i);
    refusals_.emplace(reason, metrics.GetCounter("rempart_keys_refusals_total", "What was refused, by reason.",
                                                 {{"reason", std::string(ToString(reason))}}));
  }
  failures_ =
      metrics.GetCounter("rempart_keys_failures_total",
                         "Calls that could not be done: the HSM, the ledger or the API server was not to be had.");
  const Gauge sessions = metrics.GetGauge("rempart_keys_sessions", "Sessions that have not ended.");
  metrics.OnCollect([sessions, &all = parts_.sessions] { sessions.Set(static_cast<double>(all.size())); });
}

void KeyService::Open(Ledger& ledger) { ledger_ = &ledger; }

KeyService::Asked::Asked(KeyService& s, const Caller& c, std::string_view name, std::string k)
    : service(s), caller(c), operation(name), key(std::move(k)), begun(s.parts_.clock.Mono()) {}

KeyService::Asked::~Asked() {
  const std::chrono::duration<double> took = service.parts_.clock.Mono() - begun;
  service.seconds_.find(operation)->second.Observe(took.count());
}

Status KeyService::Works() const {
  if (ledger_ == nullptr || !parts_.ring.loaded())
    return Fail(Error::Transient("the key service is not ready: its HSM or its ledger is not open yet"));
  return parts_.facts.Current();
}

Status KeyService::Ready() {
  {
    const std::scoped_lock lock(probe_mutex_);
    if (!probe_) return probe_;  // it says best why the rest is not there either
  }
  if (Status works = Works(); !works) return works;
  if (ledger_fails_) return Fail(Error::Transient("the ledger cannot be written"));
  return {};
}

void KeyService::Tick(bool ending) {
  Status answer = parts_.token.Probe();
  {
    const std::scoped_lock lock(probe_mutex_);
    if (!std::exchange(probed_, true) || probe_.has_value() != answer.has_value()) {
      if (answer) {
        log::Info("the HSM works");
      } else {
        log::Error("the HSM does not work; it is tried again every few seconds", {{"error", answer.error()}});
      }
    }
    probe_ = std::move(answer);
  }
  if (ledger_ == nullptr) return;
  if (ledger_fails_) {  // nobody else tries where all traffic goes elsewhere meanwhile
    LedgerEntry entry;
    entry.event = "resume";
    (void)Append(entry);
  }
  PayOwed();
  bool writes = true;
  for (const LedgerEntry& entry : repeats_.Due(parts_.clock.Mono(), ending)) {
    writes = writes && Append(entry);
    if (!writes) repeats_.GiveBack(entry);
  }
}

LedgerEntry KeyService::EntryOf(const Asked& asked, std::string event) const {
  LedgerEntry entry;
  entry.event = std::move(event);
  entry.operation = asked.operation;
  entry.region = options_.rules.region;
  entry.request = asked.caller.request;
  entry.peer = asked.caller.peer;
  entry.key = Printable(asked.key, api::kMaxTenantKeyName);
  if (!asked.session) return entry;
  const Session& session = *asked.session;
  entry.ns = session.ns;
  entry.pod = session.pod;
  entry.pod_uid = session.pod_uid;
  entry.service_account = session.service_account;
  entry.session = session.accessor;
  entry.node = asked.sight.pod ? asked.sight.pod->node : session.node;
  return entry;
}

Status KeyService::Append(const LedgerEntry& entry) {
  Ledger* ledger = ledger_;
  if (ledger == nullptr) return Fail(Error::Transient("the ledger is not open yet"));
  Status written = ledger->Append(entry);
  ledger_fails_ = !written;
  if (written) return written;
  failures_.Add();
  // Whatever it is, it is no fault of who asks.
  return Fail(Error::Transient("it could not be recorded, and so was not done: " + written.error().message));
}

Status KeyService::RecordMade(const LedgerEntry& entry) {
  Status written = Append(entry);
  if (written) return written;
  const std::scoped_lock lock(owed_mutex_);
  owed_.push_back(entry);
  return written;
}

void KeyService::PayOwed() {
  const std::scoped_lock lock(owed_mutex_);
  while (!owed_.empty() && Append(owed_.front())) owed_.erase(owed_.begin());
}

Status KeyService::AppendOrCount(LedgerEntry entry) {
  const auto now = repeats_.Take(std::move(entry), parts_.clock.Mono());
  if (!now) return {};
  Status written = Append(*now);
  if (!written) repeats_.Forget(*now);
  return written;
}

Error KeyService::Refuse(const Asked& asked, Refusal refusal, std::int64_t count) {
  refusals_.at(refusal.reason).Add();
  LedgerEntry entry = EntryOf(asked, "refusal");
  entry.reason = ToString(refusal.reason);
  entry.count = count;
  if (!asked.session) entry.key.clear();  // whoever it is could make up one after the other
  if (Status recorded = AppendOrCount(std::move(entry)); !recorded) return recorded.error();
  return std::move(refusal.error);
}

Status KeyService::Know(Asked& asked) {
  if (Status works = Works(); !works) {
    failures_.Add();
    return works;
  }
  asked.session = parts_.sessions.Find(asked.caller.token);
  if (!asked.session) {
    const std::string why = asked.caller.token.empty() ? "the request has no token: log in first"
                                                       : "the token is unknown or has ended: log in anew";
    return Fail(Refuse(asked, {Reason::kNoSession, Error::Denied(why)}));
  }
  asked.sight = parts_.facts.Look(*asked.session, asked.key);
  if (auto refusal = JudgeSession(*asked.session, asked.caller, asked.sight, options_.rules))
    return Fail(Refuse(asked, *std::move(refusal)));
  return {};
}

Status KeyService::Admit(Asked& asked, const std::vector<api::KeyOperation>& needs) {
  if (Status known = Know(asked); !known) return known;
  if (auto refusal = JudgeUse(*asked.session, asked.key, needs, asked.sight, options_.rules))
    return Fail(Refuse(asked, *std::move(refusal)));
  const api::TenantKey& key = *asked.sight.key;
  const RegionPtr region = parts_.facts.OwnRegion();
  const LineChoice choice = ChooseLine(key, parts_.ring.Lines(key.meta.key), region.get());
  const std::string name = key.meta.key.ToString();
  switch (choice.answer) {
    case LineChoice::Answer::kHas:
      break;
    case LineChoice::Answer::kMakes:
      failures_.Add();
      return Fail(
          Error::Transient(fmt::format("the key of the TenantKey {} is not made yet: its status says why", name)));
    case LineChoice::Answer::kWaits:
      return Fail(Refuse(asked, {Reason::kKeyWaits, Error::Denied(fmt::format(
                                                        "the TenantKey {} waits for an admin of the region {} to say "
                                                        "whether it is the key that had this name before",
                                                        name, options_.rules.region))}));
  }
  if (choice.line->algorithm != key.algorithm) {
    return Fail(
        Refuse(asked, {Reason::kKeyInvalid,
                       Error::Denied(fmt::format("the TenantKey {} asks for {}, and the key that it goes on with "
                                                 "is {}: make it anew with that algorithm",
                                                 name, ToString(key.algorithm), ToString(choice.line->algorithm)))}));
  }
  asked.line = choice.line;
  return {};
}

Result<Session> KeyService::Login(const std::string& jwt, const std::string& role, const Caller& caller,
                                  std::stop_token stop) {
  Asked asked(*this, caller, "login");
  const auto failed = [&](Error error) {
    failures_.Add();
    return Fail(std::move(error));
  };
  if (Status works = Works(); !works) return failed(works.error());
  struct Counted {
    explicit Counted(std::atomic<int>& n) : all(n), place(++n) {}
    ~Counted() { --all; }
    std::atomic<int>& all;
    const int place;
  } const counted(logins_);
  if (counted.place > kMostLogins) return failed(Error::Transient("too many logins at the same time: try again"));

  auto reviewed = ReviewToken(parts_.api, jwt, options_.audience, options_.login_time * 5 / 8, stop);
  if (!reviewed && reviewed.error().kind != ErrorKind::kDenied) return failed(reviewed.error());
  if (!reviewed) return Fail(Refuse(asked, {ReasonOfLogin(reviewed.error()), reviewed.error()}));

  // The API server knows the pod; what we watch of it may still be on its way.
  const auto pod =
      parts_.facts.AwaitPod({reviewed->ns, reviewed->pod}, reviewed->pod_uid, asked.begun + options_.login_time, stop);
  if (!pod || (pod->addresses.empty() && options_.rules.check_addresses)) {
    return failed(Error::Transient(fmt::format("the pod {}/{} is not known here yet, or not its address: try again",
                                               reviewed->ns, reviewed->pod)));
  }
  reviewed->node = pod->node;
  reviewed->role = Printable(role, kMostRole);
  asked.session = std::make_shared<const Session>(*reviewed);
  asked.sight = parts_.facts.Look(*reviewed, "");
  if (auto refusal = JudgeSession(*reviewed, caller, asked.sight, options_.rules))
    return Fail(Refuse(asked, *std::move(refusal)));
  auto session = parts_.sessions.Open(*std::move(reviewed));
  if (!session && session.error().kind == ErrorKind::kDenied)
    return Fail(Refuse(asked, {Reason::kLoginRefused, session.error()}));
  if (!session) return failed(session.error());
  asked.session = *session;
  if (Status recorded = AppendOrCount(EntryOf(asked, "login")); !recorded) {
    parts_.sessions.End(**session);
    return Fail(recorded.error());
  }
  uses_.find(asked.operation)->second.Add();
  return **session;
}

Status KeyService::Recognize(const Caller& caller, std::string_view operation) {
  if (parts_.sessions.Find(caller.token)) return {};
  const bool known = std::ranges::find(kOperations, operation) != kOperations.end();
  Asked asked(*this, caller, known ? operation : "lookup");
  return Know(asked);
}

Result<Session> KeyService::LookUp(const Caller& caller) {
  Asked asked(*this, caller, "lookup");
  if (Status known = Know(asked); !known) return Fail(known.error());
  return *asked.session;
}

// A session lasts as long as the token that it was opened with, and nothing makes that longer.
Result<Session> KeyService::Renew(const Caller& caller, Duration /*wish*/) {
  Asked asked(*this, caller, "renew");
  if (Status known = Know(asked); !known) return Fail(known.error());
  return *asked.session;
}

Status KeyService::Revoke(const Caller& caller) {
  Asked asked(*this, caller, "logout");
  if (Status known = Know(asked); !known) return known;
  parts_.sessions.End(*asked.session);
  return AppendOrCount(EntryOf(asked, "logout"));
}

Result<std::vector<std::string>> KeyService::List(const Caller& caller) {
  Asked asked(*this, caller, "list");
  if (Status known = Know(asked); !known) return Fail(known.error());
  std::vector<std::string> names;
  for (const api::TenantKeyPtr& key : parts_.facts.KeysOf(asked.session->ns)) {
    Sight sight = asked.sight;
    sight.key = key;
    sight.workload = parts_.facts.WorkloadOfPod(*sight.pod);
    if (!JudgeUse(*asked.session, key->meta.key.name, {}, sight, options_.rules)) names.push_back(key->meta.key.name);
  }
  return names;
}

}  // namespace rempart::keys
