#include "src/kube/mend_json.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "src/base/json.h"
#include "src/kube/decode.h"

namespace rempart::kube::mend_json_test {
namespace {

constexpr std::string_view kTooDeep = "\"(nested too deeply to be read)\"";

std::string Nested(int depth) {
  std::string text;
  for (int i = 0; i < depth; ++i) text += R"({"a":[)";
  text += "1";
  for (int i = 0; i < depth; ++i) text += "]}";
  return text;
}

TEST(MendJson, LeavesAloneWhatNeedsNothing) {
  for (const char* text :
       {"", "null", "[]", R"({"a":[1,-2,3.5e+7,"x"],"b":{"c":true}})", R"("{[\"\\")", "[18446744073709551615]",
        "[-9223372036854775808,9223372036854775807]", R"(["100000000000000000000"])", "[1e20,1.0E-400]",
        "{\"a\":", "[1", "\"\\", "\"never closed [[[[[[", "\"\xc3\xa9 \xe2\x82\xac \xf0\x9f\x98\x80 \xef\xbf\xbd\"",
        R"("\ud83d\ude00 \u00e9 \\ud800 \n")", "\xff", "[1]\xff"})
    EXPECT_EQ(MendJson(text, 3), text);
}

TEST(MendJson, IntegersBeyond64BitsBecomeFloatingPoint) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"18446744073709551616", "18446744073709551616e0"},
      {"-9223372036854775809", "-9223372036854775809e0"},
      {R"({"a":[100000000000000000000,1]})", R"({"a":[100000000000000000000e0,1]})"},
      {R"({"100000000000000000000":"-100000000000000000000"})",
       R"({"100000000000000000000":"-100000000000000000000"})"},
  };
  for (const auto& [text, mended] : cases) EXPECT_EQ(MendJson(text, 10), mended);
}

TEST(MendJson, NumbersThatNoDoubleHoldsBecomeAText) {
  const std::string marker = "\"(a number too large to be read)\"";
  for (const std::string& number : {std::string("1e400"), std::string("-1.5E+999"), std::string(400, '1')})
    EXPECT_EQ(MendJson("[" + number + ",2]", 10), "[" + marker + ",2]");
  EXPECT_EQ(MendJson("[1e308,1e-400]", 10), "[1e308,1e-400]") << "what is too small is zero";
}

// As encoding/json reads them: one U+FFFD for each byte that is no part of a character, one for each half of a pair.
TEST(MendJson, WhatIsNoUtf8IsReplacedByteByByte) {
  const std::string r = "\xef\xbf\xbd";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"f:\xff", "f:" + r},
      {"\xff\xfe\x80", r + r + r},
      {"\xe2\x82", r + r},  // a character that is cut
      {"\xe2\x82x\xe2\x82\xac", r + r + "x\xe2\x82\xac"},
      {"\xc0\x80", r + r},  // longer than need be
      {"\xe0\x80\x80", r + r + r},
      {"\xf0\x80\x80\x80", r + r + r + r},
      {"\xed\xa0\x80", r + r + r},          // half a surrogate pair
      {"\xf4\x90\x80\x80", r + r + r + r},  // beyond U+10FFFF
      {"\xf5\x80\x80\x80", r + r + r + r},
      {R"(\ud800)", r},
      {R"(\ud800\u0041)", r + R"(\u0041)"},
      {R"(\uDC00\ud800)", r + r},
      {R"(\ud800\ud83d\ude00)", r + R"(\ud83d\ude00)"},
      {R"(\\\ud800)", R"(\\)" + r},
      {R"(\ud80)", R"(\ud80)"},  // malformed, and the parser's business
  };
  Document document;
  for (const auto& [text, mended] : cases) {
    EXPECT_EQ(MendJson("{\"" + text + "\":\"" + text + "\"}", 3), "{\"" + mended + "\":\"" + mended + "\"}");
    if (mended == text) continue;
    EXPECT_FALSE(document.Parse("[\"" + text + "\"]")) << text;
    EXPECT_EQ(document.ParseAnswer("[\"" + text + "\"]").has_value(), true) << text;
    EXPECT_FALSE(document.mended()) << "nobody is told of it";
  }
}

TEST(MendJson, WhatIsTooDeepIsReplacedAndItsNeighboursAreNot) {
  const std::string marker(kTooDeep);
  EXPECT_EQ(MendJson("[[[]]]", 2), "[[" + marker + "]]");
  EXPECT_EQ(MendJson(R"({"a":{"b":{"c":[1,"]}",{"d":2}]},"e":3},"f":[4]})", 2),
            R"({"a":{"b":)" + marker + R"(,"e":3},"f":[4]})");
  EXPECT_EQ(MendJson(R"([[{"a":"\"}]"},[5],6]])", 2), "[[" + marker + "," + marker + ",6]]");
  EXPECT_EQ(MendJson("[[[", 2), "[[" + marker) << "what ends too early is still malformed";
  EXPECT_EQ(MendJson("]]]", 2), "]]]");
}

TEST(ParseAnswer, ReadsWhatParseRefuses) {
  for (const std::string& text : {Nested(200), Nested(5000), std::string("[100000000000000000000]"),
                                  "{\"n\":-100000000000000000000,\"deep\":" + Nested(100) + "}"}) {
    Document document;
    EXPECT_FALSE(document.Parse(text));
    EXPECT_TRUE(document.ParseAnswer(text)) << text.substr(0, 100);
    EXPECT_TRUE(document.mended());
    EXPECT_TRUE(ParseOnThread(text));
  }
}

TEST(ParseAnswer, KeepsAllThatTheParserTakes) {
  Document document;
  int deepest = 0;  // that Parse takes
  for (int depth = 40; depth < 60; ++depth)
    if (document.Parse(Nested(depth))) deepest = depth;
  ASSERT_GT(deepest, 40);
  const std::string whole = Nested(deepest);
  EXPECT_EQ(document.ParseAnswer(whole).value().Minified(), whole);
  EXPECT_FALSE(document.mended());
  const auto deeper = document.ParseAnswer(Nested(deepest + 1));
  ASSERT_TRUE(deeper);
  EXPECT_TRUE(document.mended());
  EXPECT_TRUE(document.Parse(deeper->Minified())) << "what is left can be read again";
}

TEST(ParseAnswer, RefusesWhatIsMalformed) {
  Document document(1000);
  for (const std::string& bad :
       {std::string(), std::string("{"), std::string("[100000000000000000000"), std::string("[100000000000000000000]]"),
        std::string("[01]"), std::string("\xff"), std::string("[1]\xff"), std::string("[\"\xff]"),
        std::string(400, '['), "[" + std::string(2000, '1') + "]"}) {
    const auto view = document.ParseAnswer(bad);
    ASSERT_FALSE(view) << bad;
    EXPECT_EQ(view.error().kind, ErrorKind::kInvalid);
  }
}

TEST(ParseAnswer, AWideIntegerIsTheNumberThatTheServerHas) {
  Document document;
  const auto view = document.ParseAnswer(R"({"n":18446744073709552000,"m":-100000000000000000000,"i":7})");
  ASSERT_TRUE(view);
  EXPECT_EQ((*view)["n"].AsInt(), std::nullopt);
  EXPECT_EQ((*view)["i"].AsInt(), 7);
  const std::string minified = view->Minified();
  const auto again = ParseOnThread(minified);
  ASSERT_TRUE(again) << minified;
  EXPECT_EQ(again->Minified(), minified);
}

// Both readers of answers take the same texts, and give the same values.
TEST(ParseAnswerJson, ReadsWhatParseAnswerReads) {
  for (const std::string& text :
       {std::string(R"({"a":[1,2.5,"é"]})"), std::string("{\"f:\xff\":{}}"), std::string(R"(["\ud800","\udc00x"])"),
        std::string("[1e400]"), Nested(30), "[" + Nested(200) + ",\"\xff\"]", std::string("[\"\xff]"), std::string("{"),
        std::string()}) {
    const auto view = ParseOnThread(text);
    const auto json = ParseAnswerJson(text);
    ASSERT_EQ(view.has_value(), json.has_value()) << text.substr(0, 100);
    if (!json) continue;
    std::string written;
    ASSERT_NO_THROW(written = json->dump()) << "it can be written again";
    if (text.size() < 500) {
      EXPECT_EQ(*ParseJson(view->Minified()), *json);
    }
  }
  EXPECT_FALSE(ParseAnswerJson("[1,2]", 4)) << "bounded";
  EXPECT_TRUE(ParseAnswerJson("[\"\xff\"]", 5)) << "by what came, not by what it became";
}

TEST(HasMended, KnowsTheObjectsThatHadToBe) {
  Document document;
  const auto page = document.ParseAnswer(R"([{"a":[18446744073709551616]},{"a":18446744073709551615,"b":-0.5},)"
                                         R"([{"b":-9223372036854775809}],[[-9223372036854775808,1e18,"x",null]],)" +
                                         Nested(70) + "]");
  ASSERT_TRUE(page);
  std::vector<bool> mended;
  page->ForEachElement([&](View one) { mended.push_back(HasMended(one)); });
  EXPECT_EQ(mended, (std::vector<bool>{true, false, true, false, true}));
}

}  // namespace
}  // namespace rempart::kube::mend_json_test
