// Copies between registries in memory, which stand behind the transport. No socket is opened.
#include "src/oci/copy.h"

#include <gmock/gmock.h>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "src/base/json_members.h"
#include "src/crypto/digest.h"

namespace rempart::oci::copy_test {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

std::string DigestOfBytes(const std::string& bytes) { return "sha256:" + crypto::Sha256Hex(bytes); }

// Has the one repository "a", and takes one upload at a time.
struct MemoryRegistry {
  std::map<std::string, std::string> paths;  // below /v2/a/
  std::vector<std::string> calls;            // "METHOD origin target authorization"
  std::function<std::optional<Answer>(const Call&)> before;
  std::string upload;

  Result<Answer> Serve(const Call& call) {
    const std::string* login = http::Find(call.headers, "Authorization");
    calls.push_back(call.method + " " + call.origin + call.target + (login == nullptr ? "" : " " + *login));
    if (auto answer = before ? before(call) : std::nullopt) return *std::move(answer);
    const auto body = call.body == nullptr ? std::string() : ReadAll(*call.body, call.body_size);
    if (!body) return Fail(body.error());
    const std::string path = call.target.substr(std::string("/v2/a/").size());
    if (path.starts_with("blobs/uploads/")) {
      upload = call.method == "POST" ? "" : upload + *body;
      if (call.method == "PUT") paths["blobs/" + DigestOfBytes(upload)] = upload;
      return Answer{202, {{"Location", "/v2/a/blobs/uploads/1"}}, ReaderOf("")};
    }
    if (call.method == "PUT") paths[path] = paths["manifests/" + DigestOfBytes(*body)] = *body;
    if (!paths.contains(path)) return Answer{404, {}, ReaderOf("")};
    return Answer{200,
                  {{"Docker-Content-Digest", DigestOfBytes(paths[path])}, {"Content-Type", kIndexType}},
                  ReaderOf(paths[path])};
  }

  Json AddBlob(const std::string& bytes) {
    paths["blobs/" + DigestOfBytes(bytes)] = bytes;
    return {{"mediaType", "layer"}, {"digest", DigestOfBytes(bytes)}, {"size", bytes.size()}};
  }
  std::string AddImage(const std::vector<std::string>& layers, const std::string& tag = "",
                       const std::string& subject = "") {
    Json manifest = {{"schemaVersion", 2}, {"config", AddBlob("{}")}};
    for (const std::string& layer : layers) manifest["layers"].push_back(AddBlob(layer));
    if (!subject.empty()) manifest["subject"] = {{"digest", subject}};
    const std::string digest = DigestOfBytes(manifest.dump());
    paths["manifests/" + digest] = paths["manifests/" + (tag.empty() ? digest : tag)] = manifest.dump();
    return digest;
  }
};

std::string IndexOf(const std::string& digest) { return Json{{"manifests", {{{"digest", digest}}}}}.dump(); }

class CopyTest : public ::testing::Test {
 protected:
  std::unique_ptr<Store> Open(MemoryRegistry& registry) {
    const auto logins = [](const std::string&) { return std::vector{Login{"user", "secret"}}; };
    return *MakeStore({.host = "r.example", .logins = logins}, clock,
                      [&](const Call& call, const std::stop_token&) { return registry.Serve(call); });
  }
  Result<CopyProgress> Copy(const std::string& digest) {
    const auto from = Open(source), to = Open(target);
    auto graph = ReadImageGraph(*from, "a", digest, {});
    if (!graph) return Fail(graph.error());
    const ImageCopy copy{*std::move(graph), "a"};
    return CopyImages(*from, *to, {&copy, 1}, {.parallel = 1}, {});
  }

  SimClock clock;
  MemoryRegistry source, target;
};

TEST_F(CopyTest, CopiesAnImageOf127LayersOnce) {
  std::vector<std::string> layers(127);
  for (std::size_t i = 1; i < layers.size(); ++i) layers[i] = "layer " + std::to_string(i);
  const std::string image = source.AddImage(layers);
  ASSERT_TRUE(Copy(image));
  EXPECT_EQ(target.paths, source.paths);
  EXPECT_EQ(Copy(image)->fetched, 0U);
}

TEST_F(CopyTest, PushesNoManifestAfterATamperedLayer) {
  const std::string image = source.AddImage({"good", "layer"});
  source.paths["blobs/" + DigestOfBytes("good")] = "evil";
  EXPECT_THAT(Copy(image).error().message, HasSubstr("tampered"));
  EXPECT_THAT(target.calls, Each(Not(StartsWith("PUT https://r.example/v2/a/manifests"))));
  EXPECT_FALSE(target.paths.contains("blobs/" + DigestOfBytes("evil")));
}

TEST_F(CopyTest, PushesIntoARepositoryThatCannotBeReadBeforeItExists) {
  const std::string image = source.AddImage({"layer"});
  bool exists = false, may_push = false;
  target.before = [&](const Call& call) {
    exists = exists || (may_push && call.method == "POST");
    return exists ? std::nullopt : std::optional(Answer{401, {}, ReaderOf("")});
  };
  EXPECT_THAT(Copy(image).error().message, HasSubstr("push a blob"));
  may_push = true;
  ASSERT_TRUE(Copy(image));
  EXPECT_EQ(target.paths, source.paths);
}

TEST_F(CopyTest, ListsTagsThatArePagedWithoutALink) {
  for (const bool heeds_last : {true, false}) {
    source.before = [&](const Call& call) {
      const auto last = call.target.find("&last=");
      const int first = last == std::string::npos || !heeds_last ? 1 : std::stoi(call.target.substr(last + 6)) + 1;
      Json tags = Json::array();
      for (int tag = first; tag < first + 1000 && tag <= 2000; ++tag) tags.push_back(std::to_string(tag));
      return std::optional(Answer{200, {}, ReaderOf(Json{{"tags", tags}}.dump())});
    };
    EXPECT_EQ(Open(source)->ListTags("a", {})->size(), heeds_last ? 2000U : 1000U);
  }
}

TEST_F(CopyTest, DownloadsATagAgainOnlyAfterItHasMoved) {
  const auto store = *MakeStore({.host = "r.example", .cache_tags = true}, clock,
                                [&](const Call& call, const std::stop_token&) { return source.Serve(call); });
  const std::string first = source.AddImage({"one"}, "tag");
  EXPECT_EQ(store->GetManifest("a", "tag", {})->digest, first);
  source.calls.clear();
  EXPECT_EQ(store->GetManifest("a", "tag", {})->digest, first);
  EXPECT_THAT(source.calls, Each(StartsWith("HEAD ")));
  const std::string second = source.AddImage({"two"}, "tag");
  EXPECT_EQ(store->GetManifest("a", "tag", {})->digest, second);
  source.paths.clear();
  EXPECT_EQ(store->GetManifest("a", "tag", {}).error().kind, ErrorKind::kNotFound);
}

TEST_F(CopyTest, UploadsInPiecesAfterA413) {
  const std::string image = source.AddImage({std::string(20 << 20, 'x')});
  target.before = [](const Call& call) {
    return call.body_size > (17 << 20) ? std::optional(Answer{413, {}, ReaderOf("")}) : std::nullopt;
  };
  ASSERT_TRUE(Copy(image));
  EXPECT_TRUE(target.paths == source.paths);
}

// sigstore/cosign#2432
TEST_F(CopyTest, WritesAgainWhenAnotherWriterReplacesTheFallBackTag) {
  const std::string image = source.AddImage({"layer"}), tag = "manifests/" + ReferrersTag(image);
  const std::string ours = source.AddImage({"signature"}, "", image), theirs = target.AddImage({"scan"}, "", image);
  source.paths[tag] = IndexOf(ours);
  bool raced = false;
  target.before = [&](const Call&) {
    if (target.paths.contains(tag) && !std::exchange(raced, true)) target.paths[tag] = IndexOf(theirs);
    return std::nullopt;
  };
  ASSERT_TRUE(Copy(image));
  EXPECT_THAT(*Open(target)->Referrers("a", image, {}), ::testing::UnorderedElementsAre(ours, theirs));
}

TEST_F(CopyTest, WritesNoFallBackTagWhereTheReferrersApiListsIt) {
  const std::string image = source.AddImage({"layer"}), signature = source.AddImage({"signature"}, "", image);
  source.paths["referrers/" + image] = target.paths["referrers/" + image] = IndexOf(signature);
  ASSERT_TRUE(Copy(image));
  EXPECT_EQ(target.paths, source.paths);
}

TEST_F(CopyTest, AnotherHostsChallengeGetsNoLogin) {
  source.before = [](const Call& call) {
    if (call.origin == "https://r.example")
      return Answer{307, {{"Location", "https://storage.example/x"}}, ReaderOf("")};
    return Answer{401, {{"WWW-Authenticate", R"(Bearer realm="https://storage.example/token")"}}, ReaderOf("")};
  };
  EXPECT_EQ(Open(source)->GetManifest("a", "1", {}).error().kind, ErrorKind::kDenied);
  EXPECT_THAT(source.calls, Each(Not(HasSubstr("Basic"))));
}

TEST_F(CopyTest, FollowsNoRedirectToLoopback) {
  source.before = [](const Call&) { return Answer{307, {{"Location", "https://localhost/x"}}, ReaderOf("")}; };
  EXPECT_EQ(Open(source)->GetManifest("a", "1", {}).error().kind, ErrorKind::kDenied);
  EXPECT_EQ(source.calls.size(), 1U);
}

TEST(ParseManifest, TakesALayerOf10GigabytesAndRefusesAmbiguousManifests) {
  const std::string entry = R"({"digest":")" + DigestOfBytes("") + R"(","size":10000000000})";
  const auto parse = [](const std::string& members) {
    return ParseManifest({"", "", R"({"schemaVersion":2,)" + members + "}"});
  };
  EXPECT_EQ(parse(R"("config":)" + entry + R"(,"layers":[)" + entry + "]")->blobs.back().size, 10'000'000'000U);
  EXPECT_FALSE(parse(R"("config":)" + entry + R"(,"manifests":[])"));
  EXPECT_FALSE(parse(R"("manifests":[],"manifests":[])"));
  EXPECT_FALSE(parse(R"("manifests":[{"digest":"../../x","size":1}])"));
}

}  // namespace
}  // namespace rempart::oci::copy_test
