// Turns observations into the history's next entries. Pure; its owner calls it on one thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/checks/history/chain.h"

namespace rempart::history {

class Recorder {
 public:
  // Continues what is stored.
  Recorder(Chain chain, HeadState state);

  using NamespaceExists = std::function<bool(const std::string& name)>;
  // Returns whole lines; none if no span starts or ends. `gap`: why the region was not observed just before, or "".
  std::vector<std::string> Record(const Observation& observation, std::string_view gap, const NamespaceExists& exists);

  const HeadState& state() const { return state_; }
  std::vector<std::string> OpenRegions() const;

 private:
  bool Ends(const Span& span, bool is_true, WallTime now, Json& item);
  Json StartItem(const SpanKey& key, const SpanNote& note, WallTime now) const;
  void Append(const Observation& observation, const Json& members, std::vector<std::string>& lines);

  Chain chain_;
  HeadState state_;
};

}  // namespace rempart::history
