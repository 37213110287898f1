// Airlock, Release and ReleaseApproval (rempart.dev/v1alpha1), cluster-scoped: how a supplier's updates come into a
// region. What follows from them is worked out in operator/airlock. See crds/airlock.md.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "operator/api/names.h"
#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/crypto/dsse.h"
#include "src/crypto/public_key.h"
#include "src/crypto/vendor_key.h"
#include "src/kube/decode.h"
#include "src/kube/label_selector.h"
#include "src/kube/object.h"

namespace rempart::api {

struct Signatory {
  std::string name;
  crypto::VendorKey key;
  std::vector<std::string> repositories;  // patterns: "acme/web", "acme/*", "acme/**", "**"
  // Whether the key signs for this repository ("acme/web").
  bool SignsFor(std::string_view repository) const;
};

struct Approver {
  std::string name;
  std::string organisation;  // "" where not given
  crypto::PublicKey key;
  // Whom they count for where organisations have to differ: without one, an approver is an organisation by itself.
  std::string CountsFor() const { return organisation.empty() ? "approver " + name : organisation; }
};

// What a wave's soak depends on: one value of the region's Prometheus.
struct Gate {
  std::string name;
  std::string address, query;
  std::optional<double> below, above;  // what the value has to be; at least one
  Duration every = std::chrono::minutes(1);
  int failures = 3;  // answers in a row that are no, and the wave is broken
  bool allow_plain_http = false;
  std::vector<std::pair<std::string, std::string>> headers{};  // sent with the query
  bool Holds(double value) const { return (!below || value < *below) && (!above || value > *above); }
};

enum class Happening { kApprovalNeeded, kWaveBroken, kRolledOut };
std::string_view ToString(Happening happening);  // as spec.notify[].events has it

// spec.notify[].format. Unset, it is JSON, and then Chat if the webhook rejects that.
enum class NotificationFormat { kJsonThenChat, kJson, kChat };

// Who is told of releases.
struct Recipient {
  std::string name;
  std::string address;  // may have a secret in its path: not to be shown
  std::vector<Happening> events;
  bool allow_plain_http = false;
  NotificationFormat format = NotificationFormat::kJsonThenChat;
};

struct Wave {
  std::string name;
  kube::LabelSelector selector;  // of TenantWorkloads' labels
  Duration soak{0};
  int max_unavailable = 1;
  Duration fail_after = std::chrono::minutes(10);
  std::vector<Gate> gates;
};

struct Airlock {
  kube::Meta meta;
  std::string region;
  std::string registry;     // "registry.example:5000"
  std::string registry_ca;  // PEM; "" for the system's
  std::vector<Signatory> signatories;
  std::size_t quorum = 1;
  bool distinct_organisations = false;
  std::vector<Approver> approvers;
  std::vector<Wave> waves;
  std::string services_ca;  // PEM, for gates and recipients; "" for the system's
  std::vector<Recipient> recipients;
  // SHA-256 in hex of all that an approver relies on: the whole spec, but for who is notified. An approval names it, so
  // that a change of the rules asks anew.
  std::string rules_digest;
  std::string invalid;      // as in SovereignRegion; such an airlock lets nothing new in
  std::string status_json;  // status as it stands, compact; "" for none
  bool Usable() const { return invalid.empty(); }
};
Result<Airlock> DecodeAirlock(kube::View object);

struct ReleaseImage {
  std::string name;  // what workloads call it
  std::string repository;
  std::string digest;  // "sha256:<64 hex>"
  std::string ref() const { return repository + "@" + digest; }
};

struct Release {
  kube::Meta meta;
  bool has_finalizer = false;                  // ours
  std::vector<std::string> others_finalizers;  // in their order
  std::string airlock, channel, version;
  std::vector<ReleaseImage> images;
  bool paused = false, aborted = false;
  int attempt = 1;
  std::string invalid;
  // The region that lets its images in, by a status that was written for this very object; "" for none. A copy that
  // brings another's status along is let in nowhere.
  std::string released_into;
  std::string status_json;
  bool Usable() const { return invalid.empty(); }
};
Result<Release> DecodeRelease(kube::View object);

struct ReleaseApproval {
  kube::Meta meta;
  std::string release;
  crypto::DsseEnvelope envelope;  // decoded, not verified
  std::string invalid;
  bool Usable() const { return invalid.empty(); }
};
Result<ReleaseApproval> DecodeReleaseApproval(kube::View object);

using AirlockPtr = std::shared_ptr<const Airlock>;
using ReleasePtr = std::shared_ptr<const Release>;
using ReleaseApprovalPtr = std::shared_ptr<const ReleaseApproval>;

}  // namespace rempart::api
