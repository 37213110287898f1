// The key service's core: sessions, who may use which key, and the uses themselves, each of them recorded.
//
// Start reading here. access.h decides who may, from what cluster_facts.h knows; key_ring.h knows the HSM's keys, hsm.h
// keeps the HSM, ledger.h the record, and key_plan.h says what a TenantKey's status is. vault_api.h speaks to clients.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/keys/auth/access.h"
#include "operator/keys/auth/cluster_facts.h"
#include "operator/keys/auth/sessions.h"
#include "operator/keys/ledger/ledger.h"
#include "operator/keys/model/key_ring.h"
#include "operator/keys/model/operations.h"
#include "operator/keys/model/use_counts.h"
#include "operator/keys/repeat_book.h"
#include "src/base/clock.h"
#include "src/base/metrics.h"
#include "src/kube/api.h"
#include "src/pkcs11/token.h"

namespace rempart::keys {

// What it works with. All of them outlive it.
struct KeyServiceParts {
  ClusterFacts& facts;
  kube::Api& api;
  pkcs11::Token& token;
  KeyRing& ring;
  Sessions& sessions;
  UseCounts& uses;
  Clock& clock;
  Metrics& metrics;
};

struct KeyServiceOptions {
  std::string audience = "rempart-keys";  // that login tokens have to be for
  Rules rules;
  std::chrono::milliseconds login_time{4'000};          // the longest that one takes
  std::function<void(const kube::ObjectKey&)> changed;  // a TenantKey has another version
};

// Metrics: rempart_keys_uses_total{operation}, rempart_keys_refusals_total{reason}, rempart_keys_failures_total,
// rempart_keys_operation_seconds{operation}, rempart_keys_sessions.
class KeyService final : public Operations {
 public:
  KeyService(KeyServiceParts parts, KeyServiceOptions options);

  // Until then every call is kTransient. The ledger outlives the service.
  void Open(Ledger& ledger);
  // That a key was made, which it is by now: where that cannot be written, it is owed, and written as soon as it can
  // be.
  Status RecordMade(const LedgerEntry& entry);
  // To be called every few seconds by one thread: tries the HSM, and writes down what was counted. `ending`: all of it.
  void Tick(bool ending = false);

  Result<Session> Login(const std::string& jwt, const std::string& role, const Caller& caller,
                        std::stop_token stop) override;
  Status Recognize(const Caller& caller, std::string_view operation) override;
  Result<Session> LookUp(const Caller& caller) override;
  Result<Session> Renew(const Caller& caller, Duration wish) override;
  Status Revoke(const Caller& caller) override;

  Result<KeyDescription> Describe(const Caller& caller, const std::string& key) override;
  Result<std::vector<std::string>> List(const Caller& caller) override;
  Result<KeyDescription> Rotate(const Caller& caller, const std::string& key) override;

  Batch<Sealed> Encrypt(const Caller& caller, const std::string& key, const std::vector<Plain>& items) override;
  Batch<std::string> Decrypt(const Caller& caller, const std::string& key, const std::vector<Sealed>& items) override;
  Batch<Sealed> Rewrap(const Caller& caller, const std::string& key, const std::vector<Sealed>& items,
                       const std::vector<std::int64_t>& versions) override;
  Result<DataKey> MakeDataKey(const Caller& caller, const std::string& key, std::size_t bytes,
                              const std::string& context, bool with_plaintext) override;
  Batch<Signature> Sign(const Caller& caller, const std::string& key, const std::vector<ToSign>& items) override;
  Batch<bool> Verify(const Caller& caller, const std::string& key, const std::vector<ToVerify>& items) override;
  Result<std::string> RandomBytes(const Caller& caller, std::size_t count) override;

  Status Ready() override;

 private:
  // One call: who asks for what. Measures how long it takes.
  struct Asked {
    Asked(KeyService& service, const Caller& c, std::string_view name, std::string k = {});
    ~Asked();
    Asked(const Asked&) = delete;
    Asked& operator=(const Asked&) = delete;

    KeyService& service;
    const Caller& caller;
    const std::string operation, key;
    const MonoTime begun;
    SessionPtr session;  // as far as it is known
    Sight sight;
    LinePtr line;  // of the key's versions, once it may be used
  };
  // What was done with each version of a key, and what was refused.
  struct Done {
    std::map<std::int64_t, std::int64_t> uses;
    std::map<Reason, std::int64_t> refused;
  };
  template <class Out>
  struct Versioned {
    Out value;
    std::int64_t version = 0;
  };

  Status Works() const;
  Status Know(Asked& asked);                                                // whose session it is
  Status Admit(Asked& asked, const std::vector<api::KeyOperation>& needs);  // that he may use the key
  Error Refuse(const Asked& asked, Refusal refusal, std::int64_t count = 0);
  Status Record(const Asked& asked, const Done& done);
  Status Append(const LedgerEntry& entry);
  void PayOwed();
  Status AppendOrCount(LedgerEntry entry);
  LedgerEntry EntryOf(const Asked& asked, std::string event) const;

  template <class Out, class Item, class Work>
  Batch<Out> Each(Asked& asked, const std::vector<api::KeyOperation>& needs, const std::vector<Item>& items, Work work);
  Result<Versioned<Sealed>> Seal(const Asked& asked, const Plain& item);
  Result<Versioned<std::string>> OpenSealed(const Asked& asked, const Sealed& item);
  Result<KeyDescription> Description(const Asked& asked);
  Error HsmError(Error error);

  const KeyServiceParts parts_;
  const KeyServiceOptions options_;
  std::atomic<Ledger*> ledger_ = nullptr;
  std::atomic<bool> ledger_fails_ = false;
  RepeatBook repeats_;
  std::mutex owed_mutex_;
  std::vector<LedgerEntry> owed_;
  std::atomic<int> logins_ = 0;  // under way
  mutable std::mutex probe_mutex_;
  bool probed_ = false;
  Status probe_;  // what the HSM last answered
  std::map<std::string, Counter, std::less<>> uses_;
  std::map<std::string, Histogram, std::less<>> seconds_;
  std::map<Reason, Counter> refusals_;
  Counter failures_;
};

}  // namespace rempart::keys
