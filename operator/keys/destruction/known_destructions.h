// Rebuilds the records of destructions that this replica did not see, or has forgotten with its volume. With a record,
// the key stays unusable and its return is reported. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "operator/api/key_destruction.h"
#include "operator/keys/destruction/destruction_observation.h"
#include "operator/keys/destruction/destruction_record.h"

namespace rempart::keys {

// Returns the record that a KeyDestruction's certificate stands for; nothing unless its key was destroyed.
std::optional<DestructionRecord> RecordOfCertificate(const api::KeyDestruction& approval);

// Adds a record for each key among `labels` that no destruction in `records` covers. Such a record has no request, so
// no status is written from it.
void AddDestroyedLabels(const std::vector<std::string>& labels, DestructionRecords& records);

// Adds the records of the observed KeyDestructions that are Destroyed. They come from the admins' objects only: a
// TenantKey's status must not be able to disable a key for ever.
void AddCertifiedDestructions(const DestructionObservation& observed, DestructionRecords& records);

}  // namespace rempart::keys
