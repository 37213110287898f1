#include "operator/rules/pod_security.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "src/base/json_members.h"
#include "src/base/text.h"

namespace rempart::rules {
namespace {

using PodSecurity = api::RegionRules::PodSecurity;

constexpr std::size_t kMaxShownOfPod = 256;
constexpr char kPodSecurityClauses[] = "SecNumCloud 3.2: 9.7.a";

// Capabilities that container runtimes grant by default.
constexpr std::array<std::string_view, 13> kUsualCapabilities = {
    "AUDIT_WRITE",      "CHOWN",   "DAC_OVERRIDE", "FOWNER",  "FSETID", "KILL",      "MKNOD",
    "NET_BIND_SERVICE", "SETFCAP", "SETGID",       "SETPCAP", "SETUID", "SYS_CHROOT"};
constexpr int kAssumedMinor = 36;
// Minor versions from which Pod Security forbids a probe's host, and lets a pod with its own user namespace be root.
constexpr int kProbeHostMinor = 34, kUserNamespaceMinor = 35;
// With the minor version that first allows each (k8s.io/pod-security-admission, policy/check_sysctls.go).
constexpr auto kSafeSysctls = std::to_array<std::pair<std::string_view, int>>({
    {"kernel.shm_rmid_forced", 0},
    {"net.ipv4.ip_local_port_range", 0},
    {"net.ipv4.tcp_syncookies", 0},
    {"net.ipv4.ping_group_range", 0},
    {"net.ipv4.ip_unprivileged_port_start", 0},
    {"net.ipv4.ip_local_reserved_ports", 27},
    {"net.ipv4.tcp_keepalive_time", 29},
    {"net.ipv4.tcp_fin_timeout", 29},
    {"net.ipv4.tcp_keepalive_intvl", 29},
    {"net.ipv4.tcp_keepalive_probes", 29},
    {"net.ipv4.tcp_rmem", 32},
    {"net.ipv4.tcp_wmem", 32},
    {"net.ipv4.tcp_slow_start_after_idle", 37},
    {"net.ipv4.tcp_notsent_lowat", 37},
});
constexpr std::array<std::string_view, 5> kSeLinuxTypes = {"", "container_t", "container_init_t", "container_kvm_t",
                                                           "container_engine_t"};
constexpr std::array<std::string_view, 9> kUsualVolumes = {"configMap", "csi",   "downwardAPI",           "emptyDir",
                                                           "ephemeral", "image", "persistentVolumeClaim", "projected",
                                                           "secret"};
constexpr std::string_view kAppArmorAnnotation = "container.apparmor.security.beta.kubernetes.io/";

using rempart::ValueAt;  // in a unity build, the ValueAt of validations.cc could hide it

bool IsTrue(const Json& value) { return value.is_boolean() && value.get<bool>(); }
bool IsFalse(const Json& value) { return value.is_boolean() && !value.get<bool>(); }
bool IsZero(const Json& value) { return value.is_number_integer() && value.get<std::int64_t>() == 0; }

class PodSecurityEvaluator {
 public:
  PodSecurityEvaluator(PodSecurity level, api::RegionRules::Language language, const Json& pod, int minor)
      : restricted_(level == PodSecurity::kRestricted),
        minor_(minor == 0 ? kAssumedMinor : minor),
        rule_(PodSecurityRule(level)),
        language_(language),
        pod_(pod),
        spec_(ValueAt(pod, {"spec"})) {}

  std::vector<Violation> Baseline() {
    for (const char* host : {"hostNetwork", "hostPID", "hostIPC"})
      if (IsTrue(ValueAt(spec_, {host}))) Refuse(std::string("spec.") + host, "true", kTakeItOut);
    const Json& volumes = ValueAt(spec_, {"volumes"});
    for (std::size_t i = 0; volumes.is_array() && i < volumes.size(); ++i)
      if (!ValueAt(volumes[i], {"hostPath"}).is_null())
        Refuse(fmt::format("spec.volumes[{}].hostPath", i), TextView(ValueAt(volumes[i], {"hostPath", "path"})),
               kUseAClaim);
    const Json& sysctls = ValueAt(spec_, {"securityContext", "sysctls"});
    for (std::size_t i = 0; sysctls.is_array() && i < sysctls.size(); ++i)
      if (const auto name = TextView(ValueAt(sysctls[i], {"name"})); !IsSafeSysctl(name))
        Refuse(fmt::format("spec.securityContext.sysctls[{}]", i), name, kTakeItOut);
    if (const Json& annotations = ValueAt(pod_, {"metadata", "annotations"}); annotations.is_object()) {
      for (const auto& [key, value] : annotations.items()) {
        const std::string_view profile = TextView(value);
        if (key.starts_with(kAppArmorAnnotation) && !profile.empty() && profile != "runtime/default" &&
            !profile.starts_with("localhost/"))
          Refuse(fmt::format("metadata.annotations[\"{}\"]", key), profile, kTakeItOut);
      }
    }
    Context("spec.securityContext", ValueAt(spec_, {"securityContext"}));
    ForEachContainer([this](const std::string& field, const Json& container) { BaselineOf(field, container); });
    return std::move(found_);
  }

  std::vector<Violation> Restricted() {
    found_ = Baseline();
    const Json& volumes = ValueAt(spec_, {"volumes"});
    for (std::size_t i = 0; volumes.is_array() && i < volumes.size(); ++i) {
      const auto has = [&](std::string_view kind) { return volumes[i].is_object() && volumes[i].contains(kind); };
      if (std::ranges::any_of(kUsualVolumes, has) || has("hostPath") || !volumes[i].is_object()) continue;
      if (volumes[i].size() > 1)  // with its name alone it is an emptyDir
        Refuse(fmt::format("spec.volumes[{}]", i), TextView(ValueAt(volumes[i], {"name"})), kUseAClaim);
    }
    const bool linux = TextView(ValueAt(spec_, {"os", "name"})) != "windows";
    const bool own_users = HasOwnUsers();  // its root is unprivileged on the node
    const Json& context = ValueAt(spec_, {"securityContext"});
    bool needs_user = !own_users && !IsTrue(ValueAt(context, {"runAsNonRoot"})), asks_user = false;
    bool needs_profile = linux && ValueAt(context, {"seccompProfile"}).is_null(), asks_profile = false;
    if (!own_users && IsZero(ValueAt(context, {"runAsUser"})))
      Refuse("spec.securityContext.runAsUser", "0", kOtherUser);
    ForEachContainer([&](const std::string& field, const Json& container) {
      const Json& own = ValueAt(container, {"securityContext"});
      const std::string its = field + ".securityContext.";
      if (linux && !IsFalse(ValueAt(own, {"allowPrivilegeEscalation"})))
        Refuse(its + "allowPrivilegeEscalation", Shown(ValueAt(own, {"allowPrivilegeEscalation"})), kSetFalse);
      if (linux) Capabilities(its, ValueAt(own, {"capabilities"}));
      if (!own_users && IsZero(ValueAt(own, {"runAsUser"}))) Refuse(its + "runAsUser", "0", kOtherUser);
      if (!own_users && IsFalse(ValueAt(own, {"runAsNonRoot"}))) Refuse(its + "runAsNonRoot", "false", kSetTrue);
      asks_user = asks_user || ValueAt(own, {"runAsNonRoot"}).is_null();
      asks_profile = asks_profile || ValueAt(own, {"seccompProfile"}).is_null();
    });
    // Reports the pod's field if a container does not set its own, or if the pod's value is forbidden.
    const Json& user = ValueAt(context, {"runAsNonRoot"});
    if (needs_user && (asks_user || IsFalse(user))) Refuse("spec.securityContext.runAsNonRoot", Shown(user), kSetTrue);
    if (needs_profile && asks_profile) Refuse("spec.securityContext.seccompProfile", "", kProfile);
    return std::move(found_);
  }

 private:
  struct Fix {
    std::string_view en, fr;
  };
  static constexpr Fix kTakeItOut{"remove it", "retirez-le"};
  static constexpr Fix kUseAClaim{"use a PersistentVolumeClaim, or an allowed volume type",
                                  "utilisez un PersistentVolumeClaim, ou un volume d'un type autorisé"};
  static constexpr Fix kSetFalse{"set it to false", "donnez-lui la valeur false"};
  static constexpr Fix kSetTrue{"set it to true, and run the image as a non-root user",
                                "donnez-lui la valeur true, et exécutez l'image avec un utilisateur non root"};
  static constexpr Fix kOtherUser{"set a non-root user that the image can run as",
                                  "indiquez un utilisateur non root avec lequel l'image peut s'exécuter"};
  static constexpr Fix kProfile{"set its type to RuntimeDefault", "donnez à son type la valeur RuntimeDefault"};
  static constexpr Fix kDropAll{"set it to [ALL]", "donnez-lui la valeur [ALL]"};

  static std::string_view Shown(const Json& value) { return IsTrue(value) ? "true" : IsFalse(value) ? "false" : ""; }

  bool IsSafeSysctl(std::string_view name) const {
    return std::ranges::any_of(kSafeSysctls,
                               [&](const auto& safe) { return safe.first == name && safe.second <= minor_; });
  }
  bool HasOwnUsers() const { return minor_ >= kUserNamespaceMinor && IsFalse(ValueAt(spec_, {"hostUsers"})); }

  void Refuse(std::string field, std::string_view shown, const Fix& fix) {
    rule_.fix = {std::string(fix.en), std::string(fix.fr)};
    found_.push_back(ViolationOf(rule_, language_, std::move(field), CleanText(shown, kMaxShownOfPod)));
  }

  template <class Each>
  void ForEachContainer(const Each& each) const {
    for (const char* list : {"initContainers", "containers", "ephemeralContainers"}) {
      const Json& containers = ValueAt(spec_, {list});
      for (std::size_t i = 0; containers.is_array() && i < containers.size(); ++i)
        each(fmt::format("spec.{}[{}]", list, i), containers[i]);
    }
  }

  // Checks the fields that a pod's and a container's securityContext share.
  void Context(const std::string& field, const Json& context) {
    if (IsTrue(ValueAt(context, {"windowsOptions", "hostProcess"})))
      Refuse(field + ".windowsOptions.hostProcess", "true", kTakeItOut);
    for (const char* profile : {"seccompProfile", "appArmorProfile"}) {
      const auto type = TextView(ValueAt(context, {profile, "type"}));
      if (!type.empty() && type != "RuntimeDefault" && type != "Localhost")
        Refuse(fmt::format("{}.{}.type", field, profile), type, kProfile);
    }
    const Json& selinux = ValueAt(context, {"seLinuxOptions"});
    if (const auto type = TextView(ValueAt(selinux, {"type"})); !std::ranges::contains(kSeLinuxTypes, type))
      Refuse(field + ".seLinuxOptions.type", type, kTakeItOut);
    for (const char* name : {"user", "role"})
      if (const auto text = TextView(ValueAt(selinux, {name})); !text.empty())
        Refuse(fmt::format("{}.seLinuxOptions.{}", field, name), text, kTakeItOut);
  }

  void BaselineOf(const std::string& field, const Json& container) {
    const Json& context = ValueAt(container, {"securityContext"});
    const std::string its = field + ".securityContext";
    Context(its, context);
    if (IsTrue(ValueAt(context, {"privileged"}))) Refuse(its + ".privileged", "true", kTakeItOut);
    if (const auto mount = TextView(ValueAt(context, {"procMount"}));
        !mount.empty() && mount != "Default" && (restricted_ || !HasOwnUsers()))
      Refuse(its + ".procMount", mount, kTakeItOut);
    if (!restricted_) Added(its, ValueAt(context, {"capabilities", "add"}));
    const Json& ports = ValueAt(container, {"ports"});
    for (std::size_t i = 0; ports.is_array() && i < ports.size(); ++i) {
      const Json& port = ValueAt(ports[i], {"hostPort"});
      if (!port.is_null() && !IsZero(port))
        Refuse(fmt::format("{}.ports[{}].hostPort", field, i), port.is_number() ? port.dump() : "", kTakeItOut);
    }
    for (const char* probe : {"livenessProbe", "readinessProbe", "startupProbe"})
      Handler(fmt::format("{}.{}", field, probe), ValueAt(container, {probe}));
    for (const char* hook : {"postStart", "preStop"})
      Handler(fmt::format("{}.lifecycle.{}", field, hook), ValueAt(container, {"lifecycle", hook}));
  }

  void Handler(const std::string& field, const Json& handler) {
    for (const char* kind : {"httpGet", "tcpSocket"}) {
      const auto host = TextView(ValueAt(handler, {kind, "host"}));
      if (!host.empty() && minor_ >= kProbeHostMinor) Refuse(fmt::format("{}.{}.host", field, kind), host, kTakeItOut);
    }
  }

  void Added(const std::string& field, const Json& added) {
    for (std::size_t i = 0; added.is_array() && i < added.size(); ++i)
      if (const auto name = TextView(added[i]); !std::ranges::contains(kUsualCapabilities, name))
        Refuse(fmt::format("{}.capabilities.add[{}]", field, i), name, kTakeItOut);
  }

  void Capabilities(const std::string& its, const Json& capabilities) {
    const Json &drop = ValueAt(capabilities, {"drop"}), &add = ValueAt(capabilities, {"add"});
    if (!drop.is_array() || !std::ranges::contains(drop, Json("ALL"))) Refuse(its + "capabilities.drop", "", kDropAll);
    for (std::size_t i = 0; add.is_array() && i < add.size(); ++i)
      if (const auto name = TextView(add[i]); name != "NET_BIND_SERVICE")
        Refuse(fmt::format("{}capabilities.add[{}]", its, i), name, kTakeItOut);
  }

  const bool restricted_;
  const int minor_;
  Rule rule_;
  const api::RegionRules::Language language_;
  const Json& pod_;
  const Json& spec_;
  std::vector<Violation> found_;
};

}  // namespace

Rule PodSecurityRule(PodSecurity level) {
  const std::string_view name = api::LevelOf(level);
  return {.id = kPodSecurityRule,
          .gate = Gate::kPods,
          .holds = Truth(true),
          .wrong = {fmt::format("violates the Pod Security level {}, which the region requires", name),
                    fmt::format("enfreint le niveau Pod Security {}, que la région impose", name)},
          .fix = {"change the field as its own message says", "modifiez le champ comme l'indique son propre message"},
          .clauses = kPodSecurityClauses,
          .audit_only = true};
}

std::vector<Violation> EvaluatePodSecurity(PodSecurity level, api::RegionRules::Language language, const Json& pod,
                                           int kube_minor) {
  if (level == PodSecurity::kUnmanaged) return {};
  PodSecurityEvaluator evaluator(level, language, pod, kube_minor);
  return level == PodSecurity::kBaseline ? evaluator.Baseline() : evaluator.Restricted();
}

}  // namespace rempart::rules
