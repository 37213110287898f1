#include "operator/keys/kms/plugin.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "src/base/hex.h"
#include "src/base/log.h"
#include "src/base/printable.h"
#include "src/crypto/digest.h"
#include "src/crypto/secret.h"
#include "src/crypto/tokens.h"

namespace rempart::keys::kms {
namespace {

constexpr std::chrono::seconds kCommandRecordWait{15};  // the ledger may have to be opened first
constexpr std::chrono::minutes kIdleProbeEvery{1};      // for /readyz, while no API server asks
constexpr std::size_t kMaxRefusedKeys = 16;
constexpr char kKeyInfoMetric[] = "rempart_kms_key_info";
constexpr std::string_view kProbeText = "0123456789abcdef0123456789abcdef", kProbeContext = "rempart-kms/v1/probe";

// The associated data of a seed. It is part of what is stored in etcd, so it can never change.
std::string SeedContext(const KeyId& id) { return "rempart-kms/v1/seed/" + id.text(); }

std::string KeyLabelOf(const KeyId& id) { return Label{.id = id}.text(); }

// A closed set, for the ledger and the metrics.
std::string RefusalReason(const Error& error) {
  switch (error.kind) {
    case ErrorKind::kInvalid:
      return "InvalidRequest";
    case ErrorKind::kNotFound:
      return "UnknownKey";
    case ErrorKind::kDenied:
      return error.reason == pkcs11::kPinRefused ? "Unavailable" : "Retired";
    case ErrorKind::kConflict:
      return error.reason.empty() ? "Unavailable" : error.reason;
    default:
      return "Unavailable";
  }
}

MetricLabels KeyInfoLabels(const KeyId& id) { return {{"key_id", id.text()}, {"version", std::to_string(id.version)}}; }

const char* EventOf(Label::Kind kind) {
  if (kind == Label::Kind::kKey) return "key-made";
  return kind == Label::Kind::kRetired ? "version-retired" : "version-unretired";
}

const char* StateOf(const Version& version, bool newest) {
  if (version.retired) return version.present ? "Retired" : "Gone";
  if (!version.present) return "Missing";
  return newest ? "Current" : "DecryptOnly";
}

}  // namespace

Plugin::Plugin(const PluginDeps& deps, PluginOptions options)
    : token_(deps.token),
      clock_(deps.clock),
      metrics_(deps.metrics),
      list_nodes_(deps.list_nodes),
      options_(std::move(options)),
      healthy_(metrics_.GetGauge("rempart_kms_healthy", "1 if Status succeeds")),
      current_version_(metrics_.GetGauge("rempart_kms_current_version", "The key version that encrypts")),
      at_risk_(metrics_.GetGauge("rempart_kms_at_risk", "1 if the HSM or the PIN file will cause a failure later")),
      catalog_(deps.token, deps.connect, options_.state_dir, options_.expected_key, deps.clock),
      recorder_(deps.open_ledger, deps.clock, deps.metrics),
      login_(deps.token, deps.clock) {
  // An alert sees the first refusal only if the series was there before.
  for (const char* result : {"Retired", "UnknownKey"}) (void)Requests("decrypt", result);
}

Plugin::~Plugin() {
  FlushRefusals(true);
  RecordChanges();
}

void Plugin::Connect() {
  catalog_.Refresh();
  (void)Check(kProbeValidFor);
  ExportKeys();
}

Result<std::string> Plugin::CheckStatus() {
  // A search can take longer than the API server waits. So while the key works, only Maintain searches.
  if (!catalog_.Current()) catalog_.RefreshIfDue();
  return Check(kProbeValidFor);
}

Result<std::string> Plugin::Check(Duration probe_valid_for) {
  auto status = CheckCurrentKey(probe_valid_for);
  Report(status);
  return status;
}

Result<std::string> Plugin::CheckCurrentKey(Duration probe_valid_for) {
  const auto current = catalog_.Current();
  if (!current) return Fail(current.error());
  recorder_.Enable();
  if (Status works = ProbeKey(current->id, probe_valid_for); !works) return Fail(std::move(works).error());
  if (Status ledger = recorder_.Check(); !ledger && options_.require_ledger)
    return Fail(Error::Transient("the ledger is unavailable (--require-ledger): " + ledger.error().message));
  current_version_.Set(current->id.version);
  return current->id.text();
}

// Decrypts too: an HSM's policy can forbid that alone, and then no API server could start.
Status Plugin::ProbeKey(const KeyId& id, Duration valid_for) {
  const std::scoped_lock probing(probing_);
  const bool probed = probe_ && probe_->id == id, worked = probed && probe_->result.has_value();
  // After a login, the key must prove at once that it still works.
  const Duration fresh_for = !worked ? Duration(kProbeValidFor) : login_.begun() ? Duration(0) : valid_for;
  if (probed && clock_.Mono() - probe_->at < fresh_for) return probe_->result;
  if (worked && login_.Applies()) return {};
  const std::string label = KeyLabelOf(id);
  const auto sealed = token_.Encrypt(label, kProbeText, kProbeContext);
  const auto opened = sealed ? token_.Decrypt(label, *sealed, kProbeContext) : sealed;
  if (!opened && worked && login_.Applies()) return {};
  Status result;
  if (!opened || *opened != kProbeText) {
    result = Fail(Error::Transient(fmt::format("the HSM cannot encrypt and decrypt with {}: {}", id.text(),
                                               opened ? "the result differs" : opened.error().message)));
  }
  if (result) login_.End();
  probe_ = Probe{id, clock_.Mono(), result};
  return result;
}

void Plugin::Report(const Result<std::string>& status) {
  const std::scoped_lock lock(mutex_);
  healthy_.Set(status ? 1 : 0);
  if (status && (!status_ || *status_ != *status)) log::Info("the KMS plugin is healthy", {{"key_id", *status}});
  if (!status && (status_ || status_.error().message != status.error().message))
    log::Error("the KMS plugin is unhealthy", {{"error", status.error()}});
  status_ = status;
}

Status Plugin::Ready() const {
  const std::scoped_lock lock(mutex_);
  return status_ ? Status() : Fail(status_.error());
}

Result<Encrypted> Plugin::Encrypt(std::string_view plaintext, const std::string& uid) {
  auto encrypted = EncryptAndRecord(plaintext, uid);
  Finish("encrypt", std::nullopt, uid, encrypted ? nullptr : &encrypted.error());
  return encrypted;
}

Result<Encrypted> Plugin::EncryptAndRecord(std::string_view plaintext, const std::string& uid) {
  if (plaintext.empty() || plaintext.size() > kMaxPlaintext)
    return Fail(Error::Invalid(fmt::format("plaintext: expected 1 to {} bytes", kMaxPlaintext)));
  const auto current = catalog_.Current();
  if (!current) return Fail(current.error());
  auto sealed = token_.Encrypt(KeyLabelOf(current->id), plaintext, SeedContext(current->id));
  if (!sealed) return Fail(std::move(sealed).error());
  if (Status recorded = RecordUse("encrypt", current->id, uid); !recorded) return Fail(std::move(recorded).error());
  catalog_.NoteUse(current->id, true);
  return Encrypted{*std::move(sealed), current->id.text()};
}

Result<std::string> Plugin::Decrypt(std::string_view ciphertext, const std::string& key_id, const std::string& uid) {
  const auto id = ParseKeyId(key_id);
  auto plaintext = id ? DecryptAndRecord(ciphertext, *id, uid)
                      : Fail(Error::NotFound("key_id: '" + Printable(key_id, 100) + "' is not a key ID of Rempart"));
  Finish("decrypt", id, uid, plaintext ? nullptr : &plaintext.error());
  return plaintext;
}

// Also with an older token: what it can still decrypt stays readable.
Result<std::string> Plugin::DecryptAndRecord(std::string_view ciphertext, const KeyId& id, const std::string& uid) {
  if (ciphertext.empty() || ciphertext.size() > kMaxCiphertext)
    return Fail(Error::Invalid(fmt::format("ciphertext: expected 1 to {} bytes", kMaxCiphertext)));
  const auto version = catalog_.Find(id);
  if (!version) return Fail(version.error());
  if (version->retired) return Fail(Error::Denied(DescribeRetired(*version)));
  auto plaintext = token_.Decrypt(KeyLabelOf(id), ciphertext, SeedContext(id));
  if (!plaintext) return plaintext;
  if (Status recorded = RecordUse("decrypt", id, uid); !recorded) {
    crypto::WipeBytes(*plaintext);
    return Fail(std::move(recorded).error());
  }
  catalog_.NoteUse(id, false);
  return plaintext;
}

Status Plugin::RecordUse(const char* operation, const KeyId& id, const std::string& uid) {
  LedgerEntry entry{.event = "use",
                    .operation = operation,
                    .key = id.text(),
                    .version = id.version,
                    .node = options_.node,
                    .request = Printable(uid, 256)};
  if (!options_.require_ledger) {
    recorder_.WriteOrKeep(std::move(entry), kUseRecordWait);
    return {};
  }
  const Status written = recorder_.Write(std::move(entry), kUseRecordWait);
  if (written) return {};
  return Fail(Error::Transient("the ledger is unavailable (--require-ledger): " + written.error().message));
}

// The API server repeats a failed read each second for as long as it runs. So only the first refusal of a kind is
// recorded at once, and the others as one count for each kRefusalWindow.
void Plugin::Finish(const char* operation, const std::optional<KeyId>& id, const std::string& uid, const Error* error) {
  const std::string reason = error == nullptr ? "OK" : RefusalReason(*error);
  Requests(operation, reason).Add();
  if (error == nullptr) return;
  if (id && reason != "InvalidRequest" && reason != "Unavailable") NoteRefused(*id);
  LedgerEntry entry{.event = "refusal", .operation = operation, .node = options_.node, .reason = reason};
  // Only a retired key is known to exist: a caller could invent any number of other IDs.
  const bool by_key = id && reason == "Retired";
  if (by_key) {
    entry.key = id->text();
    entry.version = id->version;
  }
  {
    const std::scoped_lock lock(mutex_);
    const auto [kind, first] =
        refusals_.try_emplace(entry.operation + reason + entry.key, entry, clock_.Mono() + kRefusalWindow);
    if (!first) {
      ++kind->second.entry.count;
      return;
    }
  }
  if (id) entry.key = id->text();
  entry.request = Printable(uid, 256);
  log::Error("refused a request of the API server",
             {{"operation", operation}, {"uid", entry.request}, {"error", *error}});
  recorder_.WriteOrKeep(std::move(entry), kUseRecordWait);
}

Counter Plugin::Requests(const char* operation, const std::string& result) {
  return metrics_.GetCounter("rempart_kms_requests_total", "Encrypt and Decrypt calls",
                             {{"operation", operation}, {"result", result}});
}

void Plugin::NoteRefused(const KeyId& id) {
  const std::scoped_lock lock(mutex_);
  refused_keys_[id] = clock_.Mono();
  if (refused_keys_.size() > kMaxRefusedKeys)
    refused_keys_.erase(std::ranges::min_element(refused_keys_, {}, [](const auto& key) { return key.second; }));
}

// A key that decrypts again may be retired again, once the Secrets are rewritten.
void Plugin::ForgetRestoredKeys() {
  const std::vector<Version> versions = catalog_.snapshot().versions;
  const std::scoped_lock lock(mutex_);
  for (const Version& version : versions)
    if (version.present && !version.retired) refused_keys_.erase(version.id);
}

void Plugin::FlushRefusals(bool all) {
  std::vector<LedgerEntry> due;
  {
    const std::scoped_lock lock(mutex_);
    const MonoTime now = clock_.Mono();
    std::erase_if(refusals_, [&](const auto& kind) {
      if (!all && now < kind.second.until) return false;
      if (kind.second.entry.count > 0) due.push_back(kind.second.entry);
      return true;
    });
  }
  for (LedgerEntry& entry : due) recorder_.WriteOrKeep(std::move(entry), kUseRecordWait);
}

void Plugin::Maintain() {
  catalog_.RefreshIfDue();
  (void)Check(kIdleProbeEvery);
  CheckHsmWarning(false);
  ExportKeys();
  ForgetRestoredKeys();
  FlushRefusals(false);
  RecordChanges();
}

void Plugin::CheckHsmWarning(bool ask_now) {
  std::unique_lock lock(mutex_);
  const bool ask = status_.has_value() && (ask_now || clock_.Mono() >= ask_hsm_at_);
  if (ask) ask_hsm_at_ = clock_.Mono() + kIdleProbeEvery;
  lock.unlock();
  if (ask) (void)token_.Probe();  // only this reads the token's flags; ProbeKey decides about health
  const std::string warning = token_.Warning();
  lock.lock();
  at_risk_.Set(warning.empty() ? 0 : 1);
  if (std::exchange(hsm_warning_, warning) != warning && !warning.empty())
    log::Warn("the KMS plugin is at risk", {{"warning", warning}});
}

// No node sees another's token, so only Prometheus can tell that they differ.
void Plugin::ExportKeys() {
  std::set<KeyId> ids;
  for (const Version& version : ReadVersions(catalog_.snapshot().token, {})) ids.insert(version.id);
  const std::scoped_lock lock(mutex_);
  for (const KeyId& id : exported_keys_)
    if (!ids.contains(id)) metrics_.RemoveGauge(kKeyInfoMetric, KeyInfoLabels(id));
  for (const KeyId& id : ids) {
    if (!exported_keys_.contains(id))
      metrics_.GetGauge(kKeyInfoMetric, "1 for each key version in the token, retired or not", KeyInfoLabels(id))
          .Set(1);
  }
  exported_keys_ = std::move(ids);
}

// Every new label is recorded, whichever plugin created it. It is saved as unrecorded first, so that after a crash it
// is recorded twice rather than never.
void Plugin::RecordChanges() {
  const std::scoped_lock recording(recording_);
  (void)catalog_.Save();
  for (const std::string& text : catalog_.snapshot().state.unrecorded) {
    const auto label = ParseLabel(text);
    if (!label || !recorder_.Check()) break;
    const LedgerEntry entry{.event = EventOf(label->kind),
                            .key = label->id.text(),
                            .version = label->id.version,
                            .node = options_.node,
                            .count = label->change};
    if (!recorder_.Write(entry, kCommandRecordWait)) break;
    catalog_.NoteRecorded(text);
  }
  const Status saved = catalog_.Save();
  const std::string error = saved ? "" : saved.error().message;
  if (std::exchange(save_error_, error) != error && !saved)
    log::Error("cannot save which keys this node has used", {{"error", saved.error()}});
}

NodeFacts Plugin::Facts(const KeyCatalog::Snapshot& seen) const {
  NodeFacts facts{.token = seen.token,
                  .state = seen.state,
                  .expected = options_.expected_key,
                  .node = options_.node,
                  .shared_token = options_.shared_token,
                  .now = clock_.Now()};
  if (seen.missed_rotation) facts.refused.insert(*seen.missed_rotation);
  const std::scoped_lock lock(mutex_);
  for (const auto& [id, asked] : refused_keys_)
    if (clock_.Mono() - asked < kRefusedKeyCounts) facts.refused.insert(id);
  return facts;
}

Result<Plan> Plugin::Decide(const Command& command) {
  // The admin may just have restored a key that was refused.
  const std::vector<Version> before = AllVersions(Facts(catalog_.snapshot()));
  const auto lacking = std::ranges::find_if(before, [](const Version& one) { return !one.present && !one.retired; });
  catalog_.Refresh(lacking == before.end() ? std::nullopt : std::optional(lacking->id));
  const KeyCatalog::Snapshot seen = catalog_.snapshot();
  if (!seen.usable && seen.usable.error().kind == ErrorKind::kTransient) return Fail(seen.usable.error());
  NodeFacts facts = Facts(seen);
  if (command.verb == "rotate" || command.verb == "retire" || command.verb == "recover") {
    auto nodes = list_nodes_();
    if (!nodes) return Fail(std::move(nodes).error().While("find the nodes that use the token"));
    facts.other_nodes = *std::move(nodes);
    std::erase(facts.other_nodes, options_.node);
  }
  const auto random = crypto::SecretBytes(8);
  if (!random) return Fail(random.error());
  return PlanCommand(command, facts, ContinueLineage(seen.versions, ToHex(*random)));
}

Result<Json> Plugin::Run(const Command& command) {
  const std::scoped_lock commanding(commanding_);
  const auto plan = Decide(command);
  if (!plan) return Fail(plan.error());
  Status applied;
  if (!plan->create.empty()) {
    applied = Apply(command, *plan);
    catalog_.Refresh();
  }
  (void)CheckStatus();
  CheckHsmWarning(true);
  ExportKeys();
  ForgetRestoredKeys();
  RecordChanges();
  if (!applied) return Fail(std::move(applied).error());
  return Describe(plan->message);
}

Status Plugin::Apply(const Command& command, const Plan& plan) {
  if (Status readable = catalog_.CheckStateFile(); !readable && command.verb == "init") {
    return Fail(Error::Conflict("this node may have used another key: " + readable.error().message +
                                ". Restore the token, or delete that file if no Secret was ever encrypted"));
  }
  if (command.verb == "recover") {
    recorder_.Reopen();
  } else {
    recorder_.Enable();
  }
  std::vector<std::string> labels;
  labels.reserve(plan.create.size());
  for (const Label& label : plan.create) labels.push_back(label.text());
  LedgerEntry entry{.event = "command",
                    .operation = command.verb,
                    .node = options_.node,
                    .reason = fmt::format("{}{}", fmt::join(labels, " "), command.force ? "; with --force" : "")};
  if (command.verb == "unretire" && !options_.require_ledger) {  // it ends an outage, so nothing may prevent it
    recorder_.WriteOrKeep(std::move(entry), kCommandRecordWait);
  } else if (Status recorded = recorder_.Write(std::move(entry), kCommandRecordWait); !recorded) {
    return Fail(
        Error::Transient("nothing was changed, because the ledger is unavailable: " + recorded.error().message));
  }
  for (const Label& planned : plan.create) {
    const std::string label = planned.text();
    if (planned.kind == Label::Kind::kKey) catalog_.NoteCreator(planned.id, options_.node);
    if (const Status made = Create(command, planned); !made) {
      return Fail(Error::Transient(
          fmt::format("create {}: {}. It may exist anyway: see rempart-keys kms list", label, made.error().message)));
    }
  }
  return {};
}

// unretire ends an outage, so it must work on a full HSM: retire reserves its marker, under a label that ParseLabel
// ignores. Renaming the retired marker would not do, since every plugin takes a lost marker for an older token.
Status Plugin::Create(const Command& command, const Label& planned) {
  const std::string spare = KeyLabelOf(planned.id) + "/spare";
  if (command.verb == "retire" && options_.shared_token) {
    Status reserved = token_.Make(spare, pkcs11::KeyType::kAes256);
    if (!reserved && reserved.error().kind != ErrorKind::kConflict) return reserved;
  }
  if (command.verb == "unretire" && token_.Rename(spare, planned.text())) return {};
  return token_.Make(planned.text(), pkcs11::KeyType::kAes256);
}

Json Plugin::Describe(const std::string& message) const {
  KeyCatalog::Snapshot seen = catalog_.snapshot();
  const NodeFacts facts = Facts(seen);
  Json versions = Json::array();
  for (const Version& version : AllVersions(facts)) {
    const std::string id = version.id.text();
    Json row = UseFields(seen.state.uses[id]);
    row["version"] = version.id.version;
    row["keyID"] = id;
    row["keyIDHash"] = "sha256:" + crypto::Sha256Hex(id);  // as in the API server's metrics
    row["state"] = StateOf(version, seen.usable && version.id == seen.versions.back().id);
    versions.push_back(std::move(row));
  }
  const Status ready = Ready(), ledger = recorder_.Check();
  const Status whole = ready ? CheckNeededKeys(facts) : ready;
  return {{"version", 1},
          {"node", options_.node},
          {"message", message},
          {"healthy", ready.has_value()},
          {"problem", whole ? "" : Printable(whole.error().message, 2000)},
          {"ledgerProblem", ledger ? "" : Printable(ledger.error().message, 2000)},
          {"hsmWarning", token_.Warning()},
          {"versions", std::move(versions)}};
}

}  // namespace rempart::keys::kms
