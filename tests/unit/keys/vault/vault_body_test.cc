// Bodies: what is read out of JSON, and its bounds.
#include "operator/keys/vault/vault_body.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>
#include <random>

#include "src/base/json.h"

namespace rempart::keys::vault_body_test {
namespace {

using ::testing::HasSubstr;

std::string Why(const std::string& json) {
  const auto body = ReadVaultBody(json);
  return body ? "read" : body.error().message;
}

std::string Repeat(const std::string& text, std::size_t times) {
  std::string out;
  out.reserve(text.size() * times);
  for (std::size_t i = 0; i < times; ++i) out += text;
  return out;
}

TEST(VaultBody, ReadsMembers) {
  const auto body = ReadVaultBody(
      R"({"t":"a\u002Bb","n":5,"s":"7","f":true,"y":"true","z":null,"o":{"t":"inner","batch_input":[{}]},"l":[1,{"t":"x"}],"t2":"","n":6})");
  ASSERT_TRUE(body) << body.error().message;
  const VaultFields& fields = body->fields;
  EXPECT_EQ(fields.Text("t"), "a+b");
  EXPECT_EQ(fields.Text("none", "else"), "else");
  EXPECT_EQ(fields.Text("z", "else"), "else");
  EXPECT_EQ(fields.Number("n"), 6) << "the last one counts";
  EXPECT_EQ(fields.Number("s"), 7);
  EXPECT_EQ(fields.Number("z", 3), 3);
  EXPECT_EQ(fields.Number("t2", 3), 3);
  EXPECT_EQ(fields.Flag("f"), true);
  EXPECT_EQ(fields.Flag("y"), true);
  EXPECT_EQ(fields.Flag("z"), false);
  EXPECT_TRUE(fields.Has("o"));
  EXPECT_FALSE(fields.Has("z"));
  EXPECT_FALSE(fields.Text("o"));
  EXPECT_FALSE(fields.Text("n"));
  EXPECT_FALSE(fields.Number("f"));
  EXPECT_FALSE(fields.Number("t"));
  EXPECT_FALSE(fields.Flag("n"));
  EXPECT_FALSE(body->batch);
}

TEST(VaultBody, TakesNothingForAnEmptyObject) {
  for (const std::string json : {"", " \r\n", "null", "{}", " {} "}) EXPECT_EQ(Why(json), "read") << json;
  for (const std::string json : {"[]", "1", "\"text\"", "true"})
    EXPECT_EQ(Why(json), "the body must be a JSON object") << json;
  for (const std::string json : {"{", "{}x", "a=b", "{\"a\":1e999}", "{\"a\":\"\xff\"}"})
    EXPECT_THAT(Why(json), HasSubstr("not JSON")) << json;
  EXPECT_THAT(Why(std::string("{}\0x", 4)), HasSubstr("zero byte"));
}

TEST(VaultBody, ReadsBatches) {
  const auto body = ReadVaultBody(R"({"batch_input":[{"a":"1","b":{"a":"2"}},{"a":"3","c":["x"]}],"a":"4"})");
  ASSERT_TRUE(body) << body.error().message;
  ASSERT_EQ(body->items.size(), 2U);
  EXPECT_EQ(body->items[0].Text("a"), "1");
  EXPECT_EQ(body->items[1].Text("a"), "3");
  EXPECT_EQ(body->fields.Text("a"), "4");
  for (const std::string json : {R"({"batch_input":[1]})", R"({"batch_input":[[{}]]})", R"({"batch_input":[null]})",
                                 R"({"batch_input":{}})", R"({"batch_input":"x"})"})
    EXPECT_EQ(Why(json), "batch_input must be a list of objects") << json;
}

TEST(VaultBody, IsBounded) {
  EXPECT_EQ(Why("{\"batch_input\":[{}" + Repeat(",{}", 999) + "]}"), "read");
  EXPECT_THAT(Why("{\"batch_input\":[{}" + Repeat(",{}", 1000) + "]}"), HasSubstr("more than 1000 items"));
  EXPECT_THAT(Why("{\"a\":" + std::string(100'000, '[')), HasSubstr("nested deeper"));
  EXPECT_THAT(Why("{\"a\":" + Repeat("{\"a\":", 100'000)), HasSubstr("nested deeper"));
  EXPECT_THAT(Why("{\"a\":[0" + Repeat(",0", 200'000) + "]}"), HasSubstr("more than 100000 values"));
}

// This parser agrees with the JSON library.
TEST(VaultBody, ReadsWhatAnotherReaderReads) {
  constexpr unsigned kSeed = 15;
  std::mt19937 random(kSeed);  // NOLINT(cert-msc51-cpp): the same each time
  const auto value = [&](auto& self, int depth) -> Json {
    switch (random() % (depth > 3 ? 4 : 6)) {
      case 0:
        return nullptr;
      case 1:
        return random() % 2 == 0;
      case 2:
        return static_cast<std::int64_t>(random()) - 1'000'000'000;
      case 3:
        return std::string(random() % 40, static_cast<char>(random() % 128));
      case 4: {
        Json list = Json::array();
        for (unsigned i = random() % 4; i > 0; --i) list.push_back(self(self, depth + 1));
        return list;
      }
      default: {
        Json object = Json::object();
        for (unsigned i = random() % 4; i > 0; --i) object[std::string(1, "abc"[random() % 3])] = self(self, depth + 1);
        return object;
      }
    }
  };
  const auto same = [&](const VaultFields& fields, const Json& object) {
    for (const auto& [name, member] : object.items()) {
      if (name == "batch_input") continue;
      EXPECT_EQ(fields.Has(name), !member.is_null());
      if (member.is_string()) {
        EXPECT_EQ(fields.Text(name), member.get<std::string>());
      }
      if (member.is_number()) {
        EXPECT_EQ(fields.Number(name), member.get<std::int64_t>());
      }
      if (member.is_boolean()) {
        EXPECT_EQ(fields.Flag(name), member.get<bool>());
      }
    }
  };
  for (int i = 0; i < 2000; ++i) {
    Json object = Json::object();
    for (const char* name : {"a", "b", "c"}) object[name] = value(value, 0);
    if (i % 2 == 0) object["batch_input"] = {{{"a", value(value, 0)}}, {{"b", value(value, 0)}}};
    const auto body = ReadVaultBody(object.dump());
    ASSERT_TRUE(body) << "seed " << kSeed << ": " << object.dump() << body.error().message;
    same(body->fields, object);
    ASSERT_EQ(body->items.size(), i % 2 == 0 ? 2U : 0U);
    if (i % 2 == 0) {
      same(body->items[0], object["batch_input"][0]);
      same(body->items[1], object["batch_input"][1]);
    }
    if (HasFailure()) FAIL() << "seed " << kSeed << ": " << object.dump();
  }
}

}  // namespace
}  // namespace rempart::keys::vault_body_test
