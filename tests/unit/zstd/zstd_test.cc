#include "src/zstd/zstd.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <utility>

namespace rempart::zstd::zstd_test {

using testing::HasSubstr;

std::string Noise(std::size_t size) {
  std::mt19937 random(size);
  std::string text(size, '\0');
  for (char& c : text) c = static_cast<char>(random());
  return text;
}

Read ByteByByte(std::string text) {
  return [text = std::move(text), at = std::size_t{0}](char* to, std::size_t) mutable -> Result<std::size_t> {
    return at < text.size() ? text.copy(to, 1, at++) : 0;
  };
}

Result<std::string> DrainByteByByte(const Read& source) {
  std::string all;
  for (char c = 0;; all += c) {
    const auto read = source(&c, 1);
    if (!read) return Fail(read.error());
    if (*read == 0) return all;
  }
}

TEST(Zstd, RoundTripsAroundTheBufferSize) {
  for (const std::size_t size : {0, 1, 131071, 131072, 131073, 1000000}) {
    for (const std::string& text : {Noise(size), std::string(size, 'a')})
      EXPECT_TRUE(Decompress(*Compress(text), size) == text) << size;
  }
}

TEST(Zstd, StreamsInPiecesOfOneByte) {
  const std::string text = Noise(500) + std::string(5000, 'a');
  EXPECT_EQ(DrainByteByByte(Decompressing(ByteByByte(*DrainByteByByte(Compressing(ByteByByte(text)))))), text);
}

TEST(Zstd, ReadsSeveralFrames) { EXPECT_EQ(Decompress(*Compress("ab") + *Compress("") + *Compress("c"), 9), "abc"); }

TEST(Zstd, RefusesEveryTruncationAndTrailingBytes) {
  const std::string frame = *Compress(Noise(100));
  for (std::size_t size = 0; size < frame.size(); ++size) {
    EXPECT_FALSE(Decompress(frame.substr(0, size), 1000)) << size;
    EXPECT_FALSE(Decompress(frame + frame.substr(0, size + 1 < frame.size() ? size + 1 : 1), 1000)) << size;
  }
  EXPECT_FALSE(Decompress(frame + "trailing", 1000));
}

TEST(Zstd, NoticesAChangedByte) {
  std::string frame = *Compress(Noise(100));
  frame[50] ^= 1;
  const auto result = Decompress(frame, 1000);
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().kind, ErrorKind::kInvalid);
}

TEST(Zstd, BoundsTheResultAndTheWindow) {
  const auto large = Decompress(*Compress(std::string(1001, 'a')), 1000);
  ASSERT_FALSE(large);
  EXPECT_THAT(large.error().message, HasSubstr("more than 1000 bytes"));

  // RFC 8878, 3.1.1: magic number, descriptor, window, and one empty last block.
  const auto frame = [](int window_log) {
    return std::string("\x28\xb5\x2f\xfd\x00", 5) + static_cast<char>((window_log - 10) << 3) +
           std::string("\x01\x00\x00", 3);
  };
  EXPECT_EQ(Decompress(frame(25), 1), "");
  EXPECT_FALSE(Decompress(frame(26), 1));
}

TEST(Zstd, PassesOnErrorsOfTheSourceAndRefusesBadTuning) {
  const Read broken = [](char*, std::size_t) -> Result<std::size_t> { return Fail(Error::Denied("no")); };
  EXPECT_EQ(DrainByteByByte(Compressing(broken)).error().kind, ErrorKind::kDenied);
  EXPECT_EQ(DrainByteByByte(Decompressing(broken)).error().kind, ErrorKind::kDenied);
  EXPECT_EQ(DrainByteByByte(Compressing(ByteByByte("a"), {.min_match = 99})).error().kind, ErrorKind::kInvalid);
}

}  // namespace rempart::zstd::zstd_test
