// What already runs, judged by a region's rules: how many objects each rule is against, and which. Pure; a Tally is one
// thread's.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "operator/perimeter/audit/object_evaluator.h"
#include "operator/perimeter/gate/audit_summary.h"
#include "operator/rules/judge.h"
#include "src/base/json.h"
#include "src/kube/object.h"

namespace rempart::audit {

struct Finding {
  kube::ObjectRef object;
  std::string rule, field, message;  // as rules::Violation
};

struct NamespaceTally {
  std::size_t objects = 0;        // that were judged
  std::size_t clean = 0;          // of them: that no rule is against
  std::size_t violations = 0;     // all, also those that are not listed
  std::vector<Finding> findings;  // the first kMaxFindings, while there is room for them in the tally
};
inline constexpr std::size_t kMaxFindings = 1000;       // a namespace, and what belongs to the whole cluster
inline constexpr std::size_t kMaxAllFindings = 20'000;  // a tally: some 30 MiB at most, since messages are cut
inline constexpr std::size_t kMaxNamed = 5;             // objects a rule
inline constexpr std::size_t kMaxMessage = 1024;        // bytes of a finding's

// `prefix`: see Tally::Add.
Finding MakeFinding(kube::ObjectRef object, const rules::Violation& violation, const std::string& prefix = "");

class Tally {
 public:
  // Of which violations all is kept that a report says of them; of the others, for which no report will be made, only
  // their number.
  struct Keep {
    bool of_namespaces = true, of_cluster = true;
  };
  Tally(ObjectEvaluator evaluator, Keep keep) : evaluator_(std::move(evaluator)), keep_(keep) {}

  // `observer` gets each object that Add evaluates, with its violations, of which there may be none.
  using Observer = std::function<void(const kube::Resource&, const Json& object, const std::vector<rules::Violation>&)>;
  void Observe(Observer observer) { observer_ = std::move(observer); }

  // Whether any rule can be asked of what is there.
  bool Asks(rules::Gate gate) const { return evaluator_.HasRulesFor(gate); }
  // Pods that have ended, and endpoints that a controller of the cluster keeps, are not judged: nothing can be done
  // about the former, and the latter say where the region's own pods are.
  // Add StorageClasses before PersistentVolumes, which RP-413 compares with them.
  // `prefix`: of the fields, where `object` is a pod of a template in an object of that resource, by its name.
  void Add(rules::Gate gate, const kube::Resource& resource, const Json& object, const std::string& prefix = "");

  const std::map<std::string, std::size_t>& by_rule() const { return by_rule_; }
  // By rule, the first kMaxNamed objects that it is against: "Pod acme/web".
  const std::map<std::string, std::vector<std::string>>& objects_of() const { return objects_of_; }
  // What belongs to the whole cluster is under "".
  const std::map<std::string, NamespaceTally>& by_namespace() const { return by_namespace_; }
  const std::map<std::string, perimeter::WaivedObjects>& waived() const { return waived_; }  // by exception
  const perimeter::ViolationsByRule& violating() const { return violating_; }
  std::size_t objects() const { return objects_; }
  std::size_t violations() const { return violations_; }

 private:
  ObjectEvaluator evaluator_;
  const Keep keep_;
  Observer observer_;
  std::map<std::string, std::size_t> by_rule_;
  std::map<std::string, std::vector<std::string>> objects_of_;
  std::map<std::string, NamespaceTally> by_namespace_;
  std::map<std::string, perimeter::WaivedObjects> waived_;
  perimeter::ViolationsByRule violating_;
  std::size_t objects_ = 0, violations_ = 0, findings_ = 0;
};

}  // namespace rempart::audit
