#include "operator/keys/archive/bucket_store.h"

#include <fmt/format.h>

#include <cstddef>
#include <utility>

#include "src/base/log.h"

namespace rempart::keys {
namespace {

constexpr std::size_t kConflictDigits = 16;

Result<bool> BucketHas(s3::Bucket& bucket, const std::string& key, const s3::Content& content,
                       const std::stop_token& stop) {
  auto same = bucket.Compare(key, content, stop);
  if (same || same.error().reason != s3::kColdObject) return same;
  return bucket.CompareDigests(key, content, stop);
}

// Returns whether this call created the object. kConflict: the key has other content.
Result<bool> StoreAt(s3::Bucket& bucket, const std::string& key, const s3::Content& content,
                     const std::stop_token& stop) {
  auto same = BucketHas(bucket, key, content, stop);
  bool is_new = false;
  if (!same && same.error().kind == ErrorKind::kNotFound) {
    const Status created = bucket.Create(key, content, stop);
    // A conflict may be our own earlier upload, whose answer was lost.
    if (!created && created.error().kind != ErrorKind::kConflict) return Fail(created.error());
    is_new = created.has_value();
    same = BucketHas(bucket, key, content, stop);
  }
  if (!same) return Fail(std::move(same).error());
  if (*same) return is_new;
  Error differs = is_new ? Error::Transient("the uploaded object differs when it is read back: " + key)
                         : Error::Conflict("the bucket has different content at " + key);
  differs.reason = kObjectDiffers;
  return Fail(std::move(differs));
}

}  // namespace

Result<BucketObject> StoreInBucket(s3::Bucket& bucket, const std::string& ledger, const std::string& path,
                                   const s3::Content& content, const std::stop_token& stop) {
  std::string key = ledger + "/" + path;
  auto created = StoreAt(bucket, key, content, stop);
  if (!created && created.error().kind == ErrorKind::kConflict) {
    const auto digests = s3::DigestsOf(content);
    if (!digests) return Fail(digests.error());
    key = fmt::format("{}-conflict-{}/{}", ledger, digests->sha256_hex.substr(0, kConflictDigits), path);
    created = StoreAt(bucket, key, content, stop);
    if (created.value_or(false)) {
      log::Warn("the bucket has different content under this file's name; using another name",
                {{"file", path}, {"object", key}});
    }
  }
  if (!created) return Fail(std::move(created).error());
  return BucketObject{std::move(key), *created};
}

Result<bool> CheckBucketTakesWrites(s3::Bucket& bucket, const std::string& stored, const std::string& unused,
                                    const s3::Content& content, const std::stop_token& stop) {
  auto written = bucket.TryWrite(stored, content, stop);
  if (written || written.error().http_status / 100 != 4) return written;
  // A write-once bucket may deny every upload to a key that exists.
  return bucket.TryWrite(unused, content, stop);
}

}  // namespace rempart::keys
