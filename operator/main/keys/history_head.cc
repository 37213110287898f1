#include "operator/main/keys/history_head.h"

#include "operator/api/names.h"
#include "operator/keys/ledger/ledger_line.h"
#include "src/kube/decode.h"

namespace rempart {

void HistoryHead::Follow(kube::Api& api, const std::string& ns, Clock& clock, const std::stop_token& stop) {
  constexpr std::chrono::seconds kPoll{30};
  do {
    const auto reply = api.Get(api::kConfigMaps, {ns, api::kHistoryConfigMap}, stop);
    const auto object = reply ? kube::ParseOnThread(reply->body) : Fail(reply.error());
    const auto head = object ? keys::ParseLedgerHead((*object)["data"]["head"].Str()) : Fail(object.error());
    if (!head) continue;  // `verify` says so if no checkpoint names a head
    const std::scoped_lock lock(mutex_);
    head_ = keys::ToText(*head);
  } while (clock.SleepFor(kPoll, stop));
}

std::string HistoryHead::Get() const {
  const std::scoped_lock lock(mutex_);
  return head_;
}

}  // namespace rempart
