#include "src/oci/curl/curl_transport.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "src/base/printable.h"
#include "src/http/header_text.h"
#include "src/http/origin.h"

namespace rempart::oci {
namespace {

constexpr std::size_t kMaxHeaderBytes = 256 * 1024;
constexpr std::size_t kMaxIdleSessions = 16;
// A download is written straight into the upload's buffer, and only what exceeds that buffer is copied twice.
constexpr long kDownloadBuffer = 64 * 1024, kUploadBuffer = 512 * 1024;
// libcurl reads on for as long as the socket has data, so it is paused here until the reader has caught up.
constexpr std::size_t kMaxUnread = std::size_t{2} * CURL_MAX_WRITE_SIZE;
constexpr long kStalledBytesPerSecond = 64;
constexpr std::uint64_t kSlowestBytesPerSecond = 32 * 1024;  // on average over a transfer
constexpr int kPollMs = 100;                                 // also how soon a stop is noticed

// A multi handle with one transfer at a time, and the connections that it keeps. The multi interface lets the caller
// pull a download, so that an upload can read from it on the same thread.
struct CurlSession {
  std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi{curl_multi_init(), curl_multi_cleanup};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy{curl_easy_init(), curl_easy_cleanup};
};

class SessionPool {
 public:
  explicit SessionPool(std::string ca_pem) : ca_pem_(std::move(ca_pem)) {}
  const std::string& ca_pem() const { return ca_pem_; }

  std::unique_ptr<CurlSession> Take() {
    const std::scoped_lock lock(mutex_);
    if (idle_.empty()) return std::make_unique<CurlSession>();
    auto session = std::move(idle_.back());
    idle_.pop_back();
    return session;
  }
  void Give(std::unique_ptr<CurlSession> session) {
    const std::scoped_lock lock(mutex_);
    if (session->multi && session->easy && idle_.size() < kMaxIdleSessions) idle_.push_back(std::move(session));
  }

 private:
  const std::string ca_pem_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<CurlSession>> idle_;  // guarded by mutex_
};

class CurlTransfer final : public Reader {
 public:
  CurlTransfer(std::shared_ptr<SessionPool> pool, std::stop_token stop)
      : pool_(std::move(pool)), session_(pool_->Take()), stop_(std::move(stop)) {}
  ~CurlTransfer() override {
    if (added_) curl_multi_remove_handle(session_->multi.get(), session_->easy.get());
    if (session_->easy) curl_easy_reset(session_->easy.get());
    pool_->Give(std::move(session_));
  }
  CurlTransfer(const CurlTransfer&) = delete;
  CurlTransfer& operator=(const CurlTransfer&) = delete;

  // Returns when the answer's body begins, or the answer is over.
  Result<Answer> Begin(const Call& call) {
    if (!session_->multi || !session_->easy) return Fail(Error::Transient("libcurl: out of memory"));
    if (auto set = Configure(call); !set) return Fail(std::move(set).error());
    added_ = curl_multi_add_handle(session_->multi.get(), session_->easy.get()) == CURLM_OK;
    if (!added_) return Fail(Error::Transient("libcurl: out of memory"));
    const Status waited = AwaitBytes();
    upload_ = nullptr;
    if (!waited) return Fail(waited.error());
    long status = 0;
    curl_easy_getinfo(session_->easy.get(), CURLINFO_RESPONSE_CODE, &status);
    return Answer{static_cast<int>(status), std::move(headers_), nullptr};
  }

  Result<std::size_t> Read(std::span<char> room) override {
    filled_ = received_.copy(room.data(), room.size(), taken_);
    taken_ += filled_;
    if (filled_ > 0 || room.empty()) return filled_;
    room_ = room;
    Status waited = AwaitBytes();
    room_ = {};
    if (!waited) return Fail(std::move(waited).error());
    return filled_;
  }

 private:
  Status Configure(const Call& call) {
    const auto origin = http::ParseOrigin(call.origin);
    if (!origin) return Fail(origin.error());
    // Also refuses line breaks in a token or an address that a server chose.
    if (auto valid = http::CheckRequest({.method = call.method, .target = call.target, .headers = call.headers});
        !valid)
      return valid;
    std::vector<std::string> lines{"Expect:"};  // or libcurl waits for a 100 Continue
    for (const auto& [name, value] : call.headers) lines.push_back(std::string(name).append(": ").append(value));
    for (const std::string& line : lines) {
      curl_slist* const first = curl_slist_append(request_headers_.get(), line.c_str());
      if (first == nullptr) return Fail(Error::Transient("libcurl: out of memory"));
      if (!request_headers_) request_headers_.reset(first);
    }
    CURLcode code = CURLE_OK;
    const auto set = [&](CURLoption option, auto value) {
      if (code == CURLE_OK) code = curl_easy_setopt(session_->easy.get(), option, value);
    };
    const long silence = std::chrono::ceil<std::chrono::seconds>(call.timeout).count();
    set(CURLOPT_ERRORBUFFER, why_.data());
    set(CURLOPT_URL, (origin->ToString() + call.target).c_str());
    set(CURLOPT_HTTPHEADER, request_headers_.get());
    set(CURLOPT_NOSIGNAL, 1L);
    // Layers are copied on connections of their own, where HTTP/2 only adds framing and a flow-control window.
    set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
    if (const std::string& ca = pool_->ca_pem(); !ca.empty()) {
      std::string copy = ca;
      curl_blob blob{copy.data(), copy.size(), CURL_BLOB_COPY};
      set(CURLOPT_CAINFO_BLOB, &blob);
      set(CURLOPT_CAINFO, static_cast<const char*>(nullptr));
      set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    }
    if (origin->is_loopback) set(CURLOPT_PROXY, "");
    set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    set(CURLOPT_CONNECTTIMEOUT, silence);
    // A registry may hash or move a whole layer before it answers the upload.
    set(CURLOPT_LOW_SPEED_TIME, silence + static_cast<long>(call.body_size / (10 * 1024 * 1024)));
    set(CURLOPT_LOW_SPEED_LIMIT, kStalledBytesPerSecond);
    set(CURLOPT_TIMEOUT, 4 * silence + static_cast<long>((call.max_bytes + call.body_size) / kSlowestBytesPerSecond));
    set(CURLOPT_BUFFERSIZE, kDownloadBuffer);
    set(CURLOPT_HEADERFUNCTION, OnHeader);
    set(CURLOPT_HEADERDATA, this);
    set(CURLOPT_WRITEFUNCTION, OnBody);
    set(CURLOPT_WRITEDATA, this);
    if (call.method == "HEAD") set(CURLOPT_NOBODY, 1L);
    if (call.method != "GET" && call.method != "HEAD") {
      upload_ = call.body;
      set(CURLOPT_UPLOAD, 1L);
      set(CURLOPT_CUSTOMREQUEST, call.method.c_str());
      set(CURLOPT_UPLOAD_BUFFERSIZE, kUploadBuffer);
      set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(call.body_size));
      set(CURLOPT_READFUNCTION, OnUpload);
      set(CURLOPT_READDATA, this);
    }
    return code == CURLE_OK ? Status() : Fail(Error::Internal(std::string("libcurl: ") + curl_easy_strerror(code)));
  }

  bool HasBytes() const { return filled_ > 0 || !received_.empty(); }

  // An error is reported once the bytes before it are taken.
  Status AwaitBytes() {
    received_.clear();
    taken_ = 0;
    if (std::exchange(paused_, false) && !result_) {
      if (const CURLcode code = curl_easy_pause(session_->easy.get(), CURLPAUSE_CONT); code != CURLE_OK) result_ = code;
    }
    CURLM* const multi = session_->multi.get();
    while (!result_) {
      if (stop_.stop_requested()) return Fail(Error::Cancelled("stopping"));
      int running = 0;
      if (curl_multi_perform(multi, &running) != CURLM_OK) result_ = CURLE_OUT_OF_MEMORY;
      if (const CURLMsg* done = curl_multi_info_read(multi, &running)) result_ = done->data.result;
      if (HasBytes()) return {};
      if (!result_) curl_multi_poll(multi, nullptr, 0, kPollMs, nullptr);
    }
    if (HasBytes()) return {};
    if (upload_error_) return Fail(*upload_error_);
    if (*result_ == CURLE_OK) return {};
    Error error =
        Error::Transient(Printable(why_[0] != '\0' ? why_.data() : curl_easy_strerror(*result_), why_.size()));
    if (*result_ == CURLE_OPERATION_TIMEDOUT) error.reason = http::kTimedOut;
    if (*result_ == CURLE_PEER_FAILED_VERIFICATION || *result_ == CURLE_SSL_CACERT_BADFILE)
      error = Error::Denied(error.message + ": give the registry's CA certificate");
    return Fail(std::move(error));
  }

  static std::size_t OnHeader(char* data, std::size_t /*one*/, std::size_t size, void* user) {
    auto& self = *static_cast<CurlTransfer*>(user);
    self.header_bytes_ += size;
    if (self.header_bytes_ > kMaxHeaderBytes) return 0;
    const std::string_view line(data, size);
    if (line.starts_with("HTTP/")) {
      self.headers_.clear();  // drop the headers of a 1xx response
    } else if (const auto colon = line.find(':'); colon != std::string_view::npos) {
      std::string_view value = line.substr(colon + 1);
      value.remove_prefix(std::min(value.find_first_not_of(" \t"), value.size()));
      self.headers_.emplace_back(line.substr(0, colon), value.substr(0, value.find_last_not_of(" \t\r\n") + 1));
    }
    return size;
  }

  static std::size_t OnBody(char* data, std::size_t /*one*/, std::size_t size, void* user) {
    auto& self = *static_cast<CurlTransfer*>(user);
    const std::size_t fits = self.room_.empty() ? 0 : std::min(size, self.room_.size() - self.filled_);
    self.paused_ = !self.received_.empty() && self.received_.size() + size > kMaxUnread;
    if (self.paused_) return CURL_WRITEFUNC_PAUSE;
    const std::string_view bytes(data, size);
    if (fits > 0) self.filled_ += bytes.copy(&self.room_[self.filled_], fits);
    self.received_.append(bytes.substr(fits));
    return size;
  }

  static std::size_t OnUpload(char* to, std::size_t /*one*/, std::size_t size, void* user) {
    auto& self = *static_cast<CurlTransfer*>(user);
    if (self.upload_ == nullptr) return 0;
    const auto read = self.upload_->Read({to, size});
    if (read) return *read;
    self.upload_error_ = read.error();
    return CURL_READFUNC_ABORT;
  }

  const std::shared_ptr<SessionPool> pool_;
  std::unique_ptr<CurlSession> session_;
  const std::stop_token stop_;
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> request_headers_{nullptr, curl_slist_free_all};
  std::array<char, CURL_ERROR_SIZE> why_{};
  bool added_ = false, paused_ = false;
  std::optional<CURLcode> result_;
  Reader* upload_ = nullptr;
  std::optional<Error> upload_error_;
  http::Headers headers_;
  std::size_t header_bytes_ = 0;
  std::span<char> room_;  // the reader's, during Read
  std::size_t filled_ = 0;
  std::string received_;  // what did not fit into room_
  std::size_t taken_ = 0;
};

}  // namespace

Transport MakeCurlTransport(std::string ca_pem) {
  static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  return [pool = std::make_shared<SessionPool>(std::move(ca_pem))](const Call& call,
                                                                   const std::stop_token& stop) -> Result<Answer> {
    if (initialized != CURLE_OK) return Fail(Error::Internal("libcurl cannot be initialized"));
    auto transfer = std::make_unique<CurlTransfer>(pool, stop);
    auto answer = transfer->Begin(call);
    if (answer) answer->body = std::move(transfer);
    return answer;
  };
}

}  // namespace rempart::oci
