#include "operator/keys/archive/archive_warning.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>

#include "operator/keys/archive/bucket_store.h"
#include "src/s3/bucket.h"

namespace rempart::keys {
namespace {

struct BucketFix {
  std::string_view reason, fix;
};

constexpr std::string_view kFixCredentials = "put valid credentials into the Secret of --archive-credentials-dir";
constexpr std::string_view kFixRegion = "set --archive-region and --archive-url to the bucket's region and endpoint";
constexpr std::array kBucketFixes{
    BucketFix{s3::kNoCredentials,
              "put access-key-id and secret-access-key into the Secret of --archive-credentials-dir"},
    BucketFix{s3::kNoAnswer, "check --archive-url, --archive-ca-file, and that NetworkPolicies allow the connection"},
    BucketFix{kObjectDiffers, "find out what modifies the bucket's objects, and give --archive-url a new prefix"},
    BucketFix{"InvalidAccessKeyId", kFixCredentials},
    BucketFix{"SignatureDoesNotMatch", kFixCredentials},
    BucketFix{"ExpiredToken", kFixCredentials},
    BucketFix{"NoSuchBucket", "create the bucket, or correct --archive-url"},
    BucketFix{"AuthorizationHeaderMalformed", kFixRegion},
    BucketFix{"PermanentRedirect", kFixRegion},
    BucketFix{"RequestTimeTooSkewed", "correct the node's clock"},
};

std::string_view FixOfStatus(int status) {
  if (status == 401 || status == 403)
    return "check that the credentials are valid, and allow s3:GetObject, s3:PutObject and s3:ListBucket";
  return status / 100 == 3 ? kFixRegion : "fix the error in the key service's log";
}

}  // namespace

bool FailurePersists(const Error& error, int failures, Duration lasted) {
  return failures >= 3 && (error.kind != ErrorKind::kTransient || lasted >= std::chrono::minutes(1));
}

bool IsFillingUp(VolumeSpace space, bool was) {
  constexpr std::uint64_t kEnough = std::uint64_t{2} * 1024 * 1024 * 1024;
  const std::uint64_t limit = std::min(space.total / 5, kEnough);
  return space.free < limit + (was ? limit / 8 : 0);
}

std::string BucketWarning(const Error& error) {
  const auto known = std::ranges::find(kBucketFixes, std::string_view(error.reason), &BucketFix::reason);
  const bool is_known = known != kBucketFixes.end();
  std::string cause;
  if (is_known) {
    cause = fmt::format(" ({})", known->reason);
  } else if (error.http_status != 0) {
    cause = fmt::format(" (HTTP {})", error.http_status);
  }
  return fmt::format("the ledger cannot be archived to its bucket{}, so its volume will fill up: {}", cause,
                     is_known ? known->fix : FixOfStatus(error.http_status));
}

}  // namespace rempart::keys
