#include "src/oci/transport.h"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace rempart::oci {
namespace {

class StringReader final : public Reader {
 public:
  explicit StringReader(std::string bytes) : bytes_(std::move(bytes)) {}
  Result<std::size_t> Read(std::span<char> room) override {
    const std::size_t size = bytes_.copy(room.data(), room.size(), offset_);
    offset_ += size;
    return size;
  }

 private:
  const std::string bytes_;
  std::size_t offset_ = 0;
};

}  // namespace

ReaderPtr ReaderOf(std::string bytes) { return std::make_unique<StringReader>(std::move(bytes)); }

Result<std::string> ReadAll(Reader& reader, std::size_t max_bytes) {
  std::string bytes;
  std::array<char, 16 * 1024> piece{};
  for (;;) {
    const auto size = reader.Read(piece);
    if (!size) return Fail(size.error());
    if (*size == 0) return bytes;
    if (*size > max_bytes - bytes.size())
      return Fail(Error::Invalid(fmt::format("the response is larger than {} bytes", max_bytes)));
    bytes.append(piece.data(), *size);
  }
}

Result<Transport> TransportOfClients(const std::string& origin, const std::string& ca_pem, MakeClient make_client) {
  const http::TlsOptions tls{.ca_pem = ca_pem, .identity = {}};
  auto made = make_client(origin, tls);
  if (!made) return Fail(std::move(made).error());
  return [origin, tls, make = std::move(make_client), own = std::shared_ptr<http::Client>(*std::move(made))](
             const Call& call, const std::stop_token& stop) -> Result<Answer> {
    if (call.body != nullptr) return Fail(Error::Internal("this client cannot write to a registry"));
    std::shared_ptr<http::Client> client = own;
    if (call.origin != origin) {
      auto other = make(call.origin, tls);
      if (!other) return Fail(std::move(other).error());
      client = *std::move(other);
    }
    auto response = client->Send({.method = call.method,
                                  .target = call.target,
                                  .headers = call.headers,
                                  .timeout = call.timeout,
                                  .max_response_bytes = call.max_bytes},
                                 stop);
    if (!response) return Fail(std::move(response).error());
    return Answer{response->status, std::move(response->headers), ReaderOf(std::move(response->body))};
  };
}

}  // namespace rempart::oci
