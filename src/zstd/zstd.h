// Zstandard (RFC 8878) as streams and for whole texts; libzstd stays behind this header. The functions may be called
// from any thread. A Read and its copies are one stream, for one thread at a time.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "src/base/result.h"

namespace rempart::zstd {

// Reads at most so many bytes, and at least one unless the stream has ended.
using Read = std::function<Result<std::size_t>(char*, std::size_t)>;

struct Tuning {
  int level = 3;      // as for the zstd command
  int min_match = 0;  // the shortest repetition that is searched for, 3 to 7 bytes; 0 for the level's own
};

// One frame with a checksum. Errors of the stream: those of `plain`; kInvalid for a tuning out of range.
Read Compressing(Read plain, Tuning tuning = {});

// One frame or several. Errors of the stream: those of `compressed`; kInvalid for input that is empty, truncated or
// damaged, or that needs a window of more than 32 MiB. Damage may show only at the end of a frame.
Read Decompressing(Read compressed);

Result<std::string> Compress(std::string_view plain);
// Errors: as Decompressing; kInvalid if the result has more than `max_bytes`.
Result<std::string> Decompress(std::string_view compressed, std::size_t max_bytes);

}  // namespace rempart::zstd
