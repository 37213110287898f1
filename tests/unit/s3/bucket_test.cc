// Tests the client against a scripted server. The integration tests of the ledger archive cover signatures and TLS.
#include "src/s3/bucket.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <mutex>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "src/crypto/digest.h"
#include "tests/support/http/raw_server.h"
#include "tests/support/temp_dir.h"

namespace rempart::s3::bucket_test {

using http::testing::Connection;
using http::testing::RawServer;
using http::testing::SeenRequest;
using testing::HasSubstr;
using testing::Not;

Content Text(const std::string& text) {
  return {text.size(), [text](std::uint64_t at, char* to, std::size_t bytes) -> Result<std::size_t> {
            return text.copy(to, std::min<std::size_t>(bytes, 2), at);
          }};
}

class S3Bucket : public testing::Test {
 protected:
  S3Bucket() {
    dir_.Write("access-key-id", "first\n");
    dir_.Write("secret-access-key", "secret\n");
    bucket_ = *OpenBucket({.url = server_.origin() + "/audit/keys/",
                           .region = "fr-par",
                           .credentials_dir = dir_.path(),
                           .allow_plain_http = true});
  }

  void Then(std::function<void(Connection&)> answer) {
    const std::scoped_lock lock(mutex_);
    answers_.push_back(std::move(answer));
  }
  void Then(const std::string& status, const std::string& body = "") {
    Then([=](Connection& connection) { connection.Answer(body, status, "Location: /elsewhere\r\n"); });
  }
  std::vector<SeenRequest> Seen() {
    const std::scoped_lock lock(mutex_);
    return seen_;
  }
  void Serve(Connection& connection) {
    const auto request = connection.Read();
    std::unique_lock lock(mutex_);
    if (!request || answers_.empty()) return;
    seen_.push_back(*request);
    const auto answer = std::move(answers_.front());
    answers_.pop_front();
    lock.unlock();
    answer(connection);
  }

  const kube::test::TempDir dir_;
  std::stop_source stop_;
  std::mutex mutex_;
  std::deque<std::function<void(Connection&)>> answers_;  // guarded by mutex_
  std::vector<SeenRequest> seen_;                         // guarded by mutex_
  RawServer server_{{}, [this](Connection& connection) { Serve(connection); }};
  std::unique_ptr<Bucket> bucket_;
};

TEST_F(S3Bucket, CreatesWithSignedDigestsAndACondition) {
  Then("200 OK");
  ASSERT_TRUE(bucket_->Create("a/b.zst", Text("abc"), {}));
  const SeenRequest request = Seen().at(0);
  EXPECT_EQ(request.line, "PUT /audit/keys/a/b.zst HTTP/1.1");
  EXPECT_EQ(request.body, "abc");
  EXPECT_EQ(request.Header("x-amz-content-sha256"), crypto::Sha256Hex("abc"));
  EXPECT_EQ(request.Header("Content-MD5"), "kAFQmDzST7DWlj99KOF/cg==");
  EXPECT_EQ(request.Header("If-None-Match"), "*");
  EXPECT_THAT(
      request.Header("Authorization"),
      HasSubstr("/fr-par/s3/aws4_request, "
                "SignedHeaders=content-md5;host;if-none-match;x-amz-content-sha256;x-amz-date;x-amz-meta-sha256,"));
  EXPECT_EQ(request.Header("x-amz-meta-sha256"), crypto::Sha256Hex("abc"));
  EXPECT_THAT(request.header, Not(HasSubstr("secret")));
}

TEST_F(S3Bucket, DropsTheConditionForAServerWithoutIt) {
  Then("501 Not Implemented");
  Then("200 OK");
  ASSERT_TRUE(bucket_->Create("a", Text("abc"), {}));
  EXPECT_EQ(Seen().at(1).Header("If-None-Match"), "");
  EXPECT_EQ(Seen().at(1).body, "abc");
}

TEST_F(S3Bucket, ComparesEveryByteAndTheLength) {
  for (const std::string theirs : {"abcde", "abcd", "abcdef", "abcdX", ""}) {
    Then("200 OK", theirs);
    EXPECT_EQ(bucket_->Compare("a", Text("abcde"), {}), theirs == "abcde") << theirs;
  }
}

TEST_F(S3Bucket, TrustsOnlyDigestsThatProveTheBytes) {
  const std::string size = "Content-Length: 3\r\n", kms = "x-amz-server-side-encryption: aws:kms\r\n";
  const std::string md5 = "ETag: \"900150983cd24fb0d6963f7d28e17f72\"\r\n";
  const std::string other_md5 = "etag: \"" + std::string(32, 'a') + "\"\r\n";
  const std::string sha256 = "X-Amz-Meta-Sha256: " + crypto::Sha256Hex("abc") + "\r\n";
  const std::string other_sha256 = "x-amz-meta-sha256: " + crypto::Sha256Hex("abd") + "\r\n";
  const std::vector<std::pair<std::string, bool>> rows{{size + md5, true},
                                                       {size + other_md5 + kms + sha256, true},
                                                       {size + "ETag: \"0123-2\"\r\n" + sha256, true},
                                                       {size, false},
                                                       {size + other_md5 + kms, false},
                                                       {size + other_md5 + sha256, false},
                                                       {size + md5 + other_sha256, false},
                                                       {"Content-Length: 4\r\n" + md5 + sha256, false}};
  for (const auto& row : rows) {
    Then([&row](Connection& connection) { connection.Write("HTTP/1.1 200 OK\r\n" + row.first + "\r\n"); });
    EXPECT_EQ(bucket_->CompareDigests("a", Text("abc"), {}), row.second) << row.first;
  }
  EXPECT_EQ(Seen().at(0).line, "HEAD /audit/keys/a HTTP/1.1");
}

TEST_F(S3Bucket, ATrialUploadPassesOnlyIfItWasAuthorized) {
  const auto answered = [this](const std::string& status, const std::string& code) {
    Then(status, "<Error><Code>" + code + "</Code></Error>");
    return bucket_->TryWrite("a", Text("abc"), {});
  };
  EXPECT_EQ(answered("412 Failed", "PreconditionFailed"), false);
  EXPECT_EQ(answered("400 Bad", "BadDigest"), false);
  EXPECT_EQ(answered("200 OK", ""), true);
  EXPECT_FALSE(answered("403 Forbidden", "AccessDenied").has_value());
  EXPECT_FALSE(answered("400 Bad", "AuthorizationHeaderMalformed").has_value());
  Then("501 Not Implemented");
  EXPECT_EQ(answered("400 Bad", "BadDigest"), false);
  EXPECT_EQ(Seen().at(0).Header("If-None-Match"), "*");
  for (const SeenRequest& request : Seen()) EXPECT_EQ(request.Header("Content-MD5"), "AAAAAAAAAAAAAAAAAAAAAA==");
}

TEST_F(S3Bucket, ABrokenDownloadIsNoVerdict) {
  Then([](Connection& connection) { connection.Write("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nabc"); });
  const auto same = bucket_->Compare("a", Text("abc"), {});
  ASSERT_FALSE(same);
  EXPECT_EQ(same.error().kind, ErrorKind::kTransient);
}

TEST_F(S3Bucket, MapsStatusesToErrors) {
  const std::vector<std::tuple<std::string, std::string, ErrorKind>> rows{
      {"301 Moved", "PermanentRedirect", ErrorKind::kInvalid},
      {"403 Forbidden", "AccessDenied", ErrorKind::kDenied},
      {"404 Not Found", "NoSuchKey", ErrorKind::kNotFound},
      {"404 Not Found", "NoSuchBucket", ErrorKind::kInvalid},
      {"412 Failed", "PreconditionFailed", ErrorKind::kConflict},
      {"503 Busy", "SlowDown", ErrorKind::kTransient}};
  for (const auto& [status, code, kind] : rows) {
    Then(status, "<Error><Code>" + code + "</Code><Message>a\nb</Message>" + std::string(100000, 'x'));
    const auto same = bucket_->Compare("a", Text("abc"), {});
    ASSERT_FALSE(same);
    EXPECT_EQ(same.error().kind, kind) << code;
    EXPECT_THAT(same.error().message, HasSubstr(code + ": a b"));
  }
  EXPECT_EQ(Seen().size(), rows.size());
}

TEST_F(S3Bucket, ReadsCredentialsForEachRequest) {
  dir_.Write("access-key-id", "second");
  Then("200 OK");
  ASSERT_TRUE(bucket_->Create("a", Text(""), {}));
  EXPECT_THAT(Seen().at(0).Header("Authorization"), HasSubstr("Credential=second/"));
  for (const std::string bad : {"", "two\r\nlines"}) {
    dir_.Write("access-key-id", bad);
    EXPECT_EQ(bucket_->Create("a", Text(""), {}).error().kind, ErrorKind::kDenied);
  }
  std::filesystem::remove(dir_ / "access-key-id");
  EXPECT_EQ(bucket_->Compare("a", Text(""), {}).error().kind, ErrorKind::kDenied);
}

TEST_F(S3Bucket, StopsWhileTheServerIsSilent) {
  Then([this](Connection& connection) {
    stop_.request_stop();
    connection.AwaitClosed();
  });
  EXPECT_EQ(bucket_->Compare("a", Text("abc"), stop_.get_token()).error().kind, ErrorKind::kCancelled);
}

TEST_F(S3Bucket, RefusesKeysThatAreNotPlain) {
  for (const std::string key : {"", "../a", "a//b", "a?b", "a b"})
    EXPECT_EQ(bucket_->Create(key, Text("abc"), {}).error().kind, ErrorKind::kInvalid) << key;
  EXPECT_EQ(server_.connections(), 0);
}

TEST(S3Options, ChecksUrlAndRegion) {
  for (const char* url : {"https://s3.example/b", "https://s3.example:9000/b/p/q/", "https://[::1]:9000/b"})
    EXPECT_TRUE(CheckUrl(url, false)) << url;
  for (const char* url : {"", "s3://b/p", "https://s3.example", "https://s3.example/", "https:///b",
                          "https://u:p@s3.example/b", "https://s3.example:0/b", "https://s3.example:65536/b",
                          "https://s3.example/b?x", "https://s3.example/b/../c", "https://s3.example/b//"})
    EXPECT_FALSE(CheckUrl(url, true)) << url;
  EXPECT_FALSE(CheckUrl("http://s3.example/b", false));
  EXPECT_TRUE(CheckUrl("http://s3.example/b", true));
  EXPECT_TRUE(CheckRegion("eu-west-3"));
  EXPECT_FALSE(CheckRegion("a:b"));
  EXPECT_FALSE(CheckRegion(""));
}

}  // namespace rempart::s3::bucket_test
