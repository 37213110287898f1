#include "src/base/encoding.h"

#include <gtest/gtest.h>

namespace rempart::encoding_test {
namespace {

using std::string_literals::operator""s;

TEST(ToUtf8, TakesWhatEditorsSave) {
  EXPECT_EQ(ToUtf8("a\xC3\xA9"), "a\xC3\xA9");
  EXPECT_EQ(ToUtf8("\xEF\xBB\xBF"
                   "a"),
            "a");
  EXPECT_EQ(ToUtf8("\xFF\xFE"
                   "a\0\xE9\0\xAC\x20"s),
            "a\xC3\xA9\xE2\x82\xAC");
  EXPECT_EQ(ToUtf8("\xFE\xFF\0a\xD8\x3D\xDE\x00"s), "a\xF0\x9F\x98\x80");
  EXPECT_EQ(ToUtf8(""), "");
}

TEST(ToUtf8, LeavesWhatIsNoUtf16) {
  for (const std::string& text : {"\xFF\xFE"
                                  "a"s,
                                  "\xFF\xFE\x00\xD8"s,
                                  "\xFF\xFE\x00\xDC"
                                  "a\0"s,
                                  "\xFF\xFE\x00\xD8"
                                  "a\0"s})
    EXPECT_EQ(ToUtf8(text), text);
}

}  // namespace
}  // namespace rempart::encoding_test
