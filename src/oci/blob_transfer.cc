#include "src/oci/blob_transfer.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "src/http/header_text.h"

namespace rempart::oci {
namespace {

constexpr std::uint64_t kProgressThatCounts = 1024 * 1024;  // after which earlier failures are forgotten
constexpr std::uint64_t kUploadPiece = 16 * 1024 * 1024;    // below the 20 MB that Azure's registry takes at once

class ResumingReader final : public Reader {
 public:
  ResumingReader(Session& session, RegistryRequest get, std::string doing, std::stop_token stop)
      : session_(session), get_(std::move(get)), doing_(std::move(doing)), stop_(std::move(stop)) {}

  Result<std::size_t> Read(std::span<char> room) override {
    for (;;) {
      auto size = ReadOnce(room);
      if (size) return size;
      body_.reset();
      // All bytes are here, and the digest decides. A range that begins at the end makes distribution 2.8 hang.
      if (offset_ > 0 && offset_ >= get_.max_bytes && size.error().kind == ErrorKind::kTransient) return 0;
      if (offset_ >= failed_at_ + kProgressThatCounts) failures_ = 0;
      failed_at_ = offset_;
      if (!session_.AwaitRetry(size.error(), ++failures_, stop_)) return Fail(std::move(size).error().While(doing_));
    }
  }

 private:
  Result<std::size_t> ReadOnce(std::span<char> room) {
    if (!body_)
      if (auto opened = Connect(room); !opened) return Fail(std::move(opened).error());
    auto size = body_->Read(room);
    if (size) offset_ += *size;
    return size;
  }

  // Starts at the registry again, since the address that it redirected to may have expired.
  Status Connect(std::span<char> scratch) {
    if (offset_ > 0) get_.headers = {{"Range", fmt::format("bytes={}-", offset_)}};
    auto answer = session_.Open(get_, stop_);
    if (!answer) return Fail(std::move(answer).error());
    body_ = std::move(answer->body);
    if (answer->status == 206) {
      const std::string* range = http::Find(answer->headers, "Content-Range");
      if (range != nullptr && range->starts_with(fmt::format("bytes {}-", offset_))) return {};
      return Fail(Error::Transient("the registry returned a different byte range than requested"));
    }
    // Servers need not support ranges.
    for (std::uint64_t left = offset_; left > 0;) {
      const auto size = body_->Read(scratch.first(std::min<std::uint64_t>(scratch.size(), left)));
      if (!size) return Fail(size.error());
      if (*size == 0) break;
      left -= *size;
    }
    return {};
  }

  Session& session_;
  RegistryRequest get_;
  const std::string doing_;
  const std::stop_token stop_;
  ReaderPtr body_;
  std::uint64_t offset_ = 0, failed_at_ = 0;
  int failures_ = 0;
};

// Up to `size` bytes of another reader. Its error is noted, so that it is not taken for the target's.
class PartReader final : public Reader {
 public:
  PartReader(Reader& whole, std::uint64_t size, std::optional<Error>& error)
      : whole_(whole), left_(size), error_(error) {}
  Result<std::size_t> Read(std::span<char> room) override {
    if (left_ == 0) return 0;
    auto size = whole_.Read(room.first(std::min<std::uint64_t>(room.size(), left_)));
    if (size)
      left_ -= *size;
    else
      error_ = size.error();
    return size;
  }

 private:
  Reader& whole_;
  std::uint64_t left_;
  std::optional<Error>& error_;
};

class BlobUpload {
 public:
  BlobUpload(Session& session, const RegistryRequest& post, const Blob& blob,
             const std::function<Result<ReaderPtr>()>& open, const std::stop_token& stop)
      : session_(session), post_(post), blob_(blob), open_(open), stop_(stop) {}

  const std::optional<Error>& source_error() const { return source_error_; }

  Status Run(bool in_pieces) {
    if (auto begun = Step(post_); !begun) return begun;
    Status done = in_pieces ? SendPieces() : SendWhole();
    // Cancel the upload, or the registry keeps the partial blob for days.
    if (!done && done.error().reason != http::kTimedOut) (void)Step(Next("DELETE"));
    return done;
  }

 private:
  RegistryRequest Next(const char* method) const {
    return {post_.repository, location_, post_.max_bytes, method, {{"Content-Type", "application/octet-stream"}}};
  }

  RegistryRequest Closing() const {
    RegistryRequest put = Next("PUT");
    put.target += (put.target.contains('?') ? "&digest=" : "?digest=") + http::Escape(blob_.digest);
    return put;
  }

  // Only the newest Location of an upload works.
  Status Step(const RegistryRequest& request) {
    auto answer = session_.Open(request, stop_);
    if (!answer) return Fail(std::move(answer).error());
    (void)ReadAll(*answer->body, request.max_bytes);
    if (const std::string* location = http::Find(answer->headers, "Location")) location_ = *location;
    return location_.empty() ? Fail(Error::Invalid("the registry returned no upload location")) : Status();
  }

  Status OpenSource() {
    auto opened = open_();
    if (!opened) return Fail(source_error_.emplace(std::move(opened).error()));
    source_ = *std::move(opened);
    return {};
  }

  Status SendWhole() {
    RegistryRequest put = Closing();
    put.body_size = blob_.size;
    put.open_body = [this]() -> Result<ReaderPtr> {
      if (auto opened = OpenSource(); !opened) return Fail(std::move(opened).error());
      return std::make_unique<PartReader>(*source_, blob_.size, source_error_);
    };
    return Step(put);
  }

  // A piece is held in memory, because it is sent again when a token has expired.
  Status SendPieces() {
    if (auto opened = OpenSource(); !opened) return opened;
    for (std::uint64_t offset = 0; offset < blob_.size; offset += kUploadPiece) {
      PartReader part(*source_, kUploadPiece, source_error_);
      const auto piece = ReadAll(part, kUploadPiece);
      if (!piece) return Fail(piece.error());
      RegistryRequest patch = Next("PATCH");
      patch.headers.emplace_back("Content-Range", fmt::format("{}-{}", offset, offset + piece->size() - 1));
      patch.body_size = piece->size();
      patch.open_body = [&]() -> Result<ReaderPtr> { return ReaderOf(*piece); };
      if (auto sent = Step(patch); !sent) return sent;
    }
    return Step(Closing());
  }

  Session& session_;
  const RegistryRequest& post_;
  const Blob& blob_;
  const std::function<Result<ReaderPtr>()>& open_;
  const std::stop_token& stop_;
  std::string location_;
  ReaderPtr source_;
  std::optional<Error> source_error_;
};

}  // namespace

ReaderPtr DownloadBlob(Session& session, RegistryRequest get, std::string doing, std::stop_token stop) {
  return std::make_unique<ResumingReader>(session, std::move(get), std::move(doing), std::move(stop));
}

Status UploadBlob(Session& session, const RegistryRequest& post, const Blob& blob,
                  const std::function<Result<ReaderPtr>()>& open, const std::string& doing,
                  const std::stop_token& stop) {
  bool in_pieces = false;
  for (int failures = 1;; ++failures) {
    BlobUpload upload(session, post, blob, open, stop);
    Status done = upload.Run(in_pieces);
    if (const auto& error = upload.source_error()) return Fail(*error);  // the source has had its own retries
    if (done) return done;
    if (done.error().http_status == 413 && !std::exchange(in_pieces, true)) continue;
    if (!session.AwaitRetry(done.error(), failures, stop)) return Fail(std::move(done).error().While(doing));
  }
}

}  // namespace rempart::oci
