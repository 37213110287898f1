// Converts the lists of a Release's status to and from JSON. Skips unreadable entries. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "operator/airlock/release/approval.h"
#include "operator/airlock/rollout/notifications.h"
#include "operator/airlock/rollout/waves.h"
#include "src/base/json_members.h"
#include "src/kube/decode.h"

namespace rempart::airlock {

inline constexpr std::size_t kMaxStatusMessage = 1000;

// Readers take the object that has the list.
Json WavesJson(const std::vector<WaveProgress>& waves);
std::vector<WaveProgress> ReadWaves(kube::View status);
Json NotificationsJson(const std::vector<Notification>& notifications);
std::vector<Notification> ReadNotificationList(const Json& status);
Json ApprovalsJson(const std::vector<ApprovalRecord>& records);
std::vector<ApprovalRecord> ReadApprovals(const Json& status);

}  // namespace rempart::airlock
