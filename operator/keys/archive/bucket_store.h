// Stores files in a bucket that may have lifecycle rules or be write-once, and checks that it still takes them. Any
// thread. Errors: those of s3::Bucket.
#pragma once

#include <stop_token>
#include <string>

#include "src/base/result.h"
#include "src/s3/bucket.h"

namespace rempart::keys {

// Error::reason if the bucket does not have the bytes that it was given.
inline constexpr char kObjectDiffers[] = "ObjectDiffers";

struct BucketObject {
  std::string key;
  bool created = false;  // the bucket did not have it before
};

// Succeeds only on evidence that the bucket has these bytes, and returns their key. That is LEDGER/PATH, or
// LEDGER-conflict-HASH/PATH if the first is taken: a volume restored from a snapshot writes other records under old
// names.
Result<BucketObject> StoreInBucket(s3::Bucket& bucket, const std::string& ledger, const std::string& path,
                                   const s3::Content& content, const std::stop_token& stop);

// Checks the permission to write, without adding an object or a version. `stored` is a key that has `content`, and
// `unused` one that does not exist. Returns true if the server stored the trial upload nevertheless.
Result<bool> CheckBucketTakesWrites(s3::Bucket& bucket, const std::string& stored, const std::string& unused,
                                    const s3::Content& content, const std::stop_token& stop);

}  // namespace rempart::keys
