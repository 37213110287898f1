#include "src/zstd/zstd.h"

#include <fmt/format.h>
#include <zstd.h>

#include <limits>
#include <memory>
#include <utility>

namespace rempart::zstd {
namespace {

constexpr int kMaxWindowLog = 25;  // `zstd -19` needs 23
constexpr std::size_t kPieceBytes = 128 * 1024;

// The piece of a source that libzstd has not consumed yet.
struct Input {
  Status Refill() {
    if (ended || view.pos < view.size) return {};
    const auto read = source(piece.data(), piece.size());
    if (!read) return Fail(read.error());
    view = {piece.data(), *read, 0};
    ended = *read == 0;
    return {};
  }

  Read source;
  std::string piece = std::string(kPieceBytes, '\0');
  ZSTD_inBuffer view{};
  bool ended = false;
};

bool Failed(std::size_t code) { return ZSTD_isError(code) != 0; }

class Encoder {
 public:
  Encoder(Read plain, Tuning tuning) : input_{std::move(plain)} {
    valid_ = context_ && !Failed(ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, tuning.level)) &&
             !Failed(ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_minMatch, tuning.min_match)) &&
             !Failed(ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1));
  }

  Result<std::size_t> Next(ZSTD_outBuffer out) {
    if (!context_) return Fail(Error::Transient("zstd: out of memory"));
    if (!valid_) return Fail(Error::Invalid("zstd: the level or the minimum match is out of range"));
    while (out.pos == 0 && out.size > 0 && !finished_) {
      if (Status filled = input_.Refill(); !filled) return Fail(std::move(filled).error());
      const std::size_t left =
          ZSTD_compressStream2(context_.get(), &out, &input_.view, input_.ended ? ZSTD_e_end : ZSTD_e_continue);
      if (Failed(left)) return Fail(Error::Internal(fmt::format("zstd: {}", ZSTD_getErrorName(left))));
      finished_ = input_.ended && left == 0;
    }
    return out.pos;
  }

 private:
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_{ZSTD_createCCtx(), ZSTD_freeCCtx};
  Input input_;
  bool valid_ = false;
  bool finished_ = false;
};

class Decoder {
 public:
  explicit Decoder(Read compressed) : input_{std::move(compressed)} {
    if (context_) ZSTD_DCtx_setParameter(context_.get(), ZSTD_d_windowLogMax, kMaxWindowLog);
  }

  Result<std::size_t> Next(ZSTD_outBuffer out) {
    if (!context_) return Fail(Error::Transient("zstd: out of memory"));
    while (out.pos == 0 && out.size > 0) {
      // libzstd's state is undefined after an error, so it is not called again.
      if (Failed(code_)) return Fail(Error::Invalid(fmt::format("invalid zstd data: {}", ZSTD_getErrorName(code_))));
      if (Status filled = input_.Refill(); !filled) return Fail(std::move(filled).error());
      if (input_.ended && code_ == 0) break;
      code_ = ZSTD_decompressStream(context_.get(), &out, &input_.view);
      if (Failed(code_)) {
        out.pos = 0;
      } else if (input_.ended && out.pos == 0 && code_ != 0) {
        return Fail(Error::Invalid("invalid zstd data: it is truncated"));
      }
    }
    return out.pos;
  }

 private:
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context_{ZSTD_createDCtx(), ZSTD_freeDCtx};
  Input input_;
  std::size_t code_ = 1;  // libzstd's last result: 0 at the end of a frame
};

Read ReadText(std::string_view text) {
  return [text](char* to, std::size_t bytes) mutable -> Result<std::size_t> {
    const std::size_t read = text.copy(to, bytes);
    text.remove_prefix(read);
    return read;
  };
}

Result<std::string> ReadAll(const Read& source, std::size_t max_bytes) {
  std::string all, piece(kPieceBytes, '\0');
  for (;;) {
    const auto read = source(piece.data(), piece.size());
    if (!read) return Fail(read.error());
    if (*read == 0) return all;
    if (*read > max_bytes - all.size())
      return Fail(Error::Invalid(fmt::format("the zstd data expands to more than {} bytes", max_bytes)));
    all.append(piece, 0, *read);
  }
}

}  // namespace

Read Compressing(Read plain, Tuning tuning) {
  return [encoder = std::make_shared<Encoder>(std::move(plain), tuning)](char* to, std::size_t bytes) {
    return encoder->Next({to, bytes, 0});
  };
}

Read Decompressing(Read compressed) {
  return [decoder = std::make_shared<Decoder>(std::move(compressed))](char* to, std::size_t bytes) {
    return decoder->Next({to, bytes, 0});
  };
}

Result<std::string> Compress(std::string_view plain) {
  return ReadAll(Compressing(ReadText(plain)), std::numeric_limits<std::size_t>::max());
}

Result<std::string> Decompress(std::string_view compressed, std::size_t max_bytes) {
  return ReadAll(Decompressing(ReadText(compressed)), max_bytes);
}

}  // namespace rempart::zstd
