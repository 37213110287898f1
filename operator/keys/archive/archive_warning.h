// Decides when a problem of the archive or the ledger's volume becomes a warning, and words it. Pure.
#pragma once

#include <string>

#include "operator/keys/archive/archive_plan.h"
#include "src/base/clock.h"
#include "src/base/result.h"

namespace rempart::keys {

// Whether `failures` in a row over `lasted`, the last with `error`, are more than a lost request or a short outage.
bool FailurePersists(const Error& error, int failures, Duration lasted);

// Less than 20% is free, and less than 2 GiB. If it `was` so, a little more must be free to end it, because each
// compressed segment frees some space.
bool IsFillingUp(VolumeSpace space, bool was);

// One sentence with the fix. It repeats no text of the server or of libcurl, which may quote credentials.
std::string BucketWarning(const Error& error);

}  // namespace rempart::keys
