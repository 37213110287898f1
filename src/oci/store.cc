#include "src/oci/store.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "src/crypto/sha256_hasher.h"

namespace rempart::oci {
namespace {

class VerifyingReader final : public Reader {
 public:
  VerifyingReader(ReaderPtr bytes, Blob blob) : bytes_(std::move(bytes)), blob_(std::move(blob)) {}

  Result<std::size_t> Read(std::span<char> room) override {
    if (verified_) return 0;
    std::size_t size = 0;
    if (read_ < blob_.size) {
      const auto got = bytes_->Read(room.first(std::min<std::uint64_t>(room.size(), blob_.size - read_)));
      if (!got) return got;
      if (*got == 0) return Refuse(fmt::format("is truncated: it has {} of {} bytes", read_, blob_.size));
      size = *got;
      hasher_.Add({room.data(), size});
      read_ += size;
      if (read_ < blob_.size) return size;
    }
    std::array<char, 1> beyond{};
    const auto more = bytes_->Read(beyond);
    if (!more) return more;
    if (*more > 0) return Refuse(fmt::format("is longer than the {} bytes that its manifest states", blob_.size));
    const auto hex = hasher_.Finish();
    if (const std::string found = "sha256:" + std::string(hex.data(), hex.size()); found != blob_.digest)
      return Refuse("is damaged or was tampered with: its content has the digest " + found);
    verified_ = true;
    return size;
  }

 private:
  std::unexpected<Error> Refuse(const std::string& why) const {
    return Fail(Error::Invalid("the blob " + blob_.digest + " " + why));
  }

  const ReaderPtr bytes_;
  const Blob blob_;
  crypto::Sha256Hasher hasher_;
  std::uint64_t read_ = 0;
  bool verified_ = false;
};

bool IsLowerOrDigit(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); }

}  // namespace

ReaderPtr VerifyBlob(ReaderPtr bytes, Blob blob) {
  return std::make_unique<VerifyingReader>(std::move(bytes), std::move(blob));
}

bool IsTag(std::string_view text) {
  return !text.empty() && text.size() <= 128 && text[0] != '.' && text[0] != '-' &&
         std::ranges::all_of(text, [](char c) {
           return IsLowerOrDigit(c) || (c >= 'A' && c <= 'Z') || c == '_' || c == '.' || c == '-';
         });
}

bool IsRepository(std::string_view text) {
  if (text.empty() || text.size() > 255 || !IsLowerOrDigit(text.front()) || !IsLowerOrDigit(text.back())) return false;
  for (std::size_t i = 1; i + 1 < text.size(); ++i) {
    const char c = text[i];
    if (c == '/' ? !IsLowerOrDigit(text[i - 1]) || !IsLowerOrDigit(text[i + 1])
                 : !IsLowerOrDigit(c) && c != '_' && c != '.' && c != '-')
      return false;
  }
  return true;
}

}  // namespace rempart::oci
