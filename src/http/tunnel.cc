#include "src/http/tunnel.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <boost/asio/ip/address.hpp>
#include <string_view>
#include <utility>

#include "src/base/percent_decode.h"
#include "src/base/printable.h"

namespace rempart::http {
namespace {

constexpr std::size_t kMaxAnswer = 8 * 1024;  // the header of an answer to CONNECT
constexpr std::size_t kMaxLogin = 255;        // SOCKS limit for the user and for the password

std::string Base64(const std::string& bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');  // and a zero byte, which OpenSSL adds
  const int size =
      EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                      reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(size));
  return text;
}

// User and password of a URL are percent-encoded.
Result<std::string> Decoded(std::string_view text) {
  if (!HasValidPercentEscapes(text)) return Fail(Error::Invalid("its user or password has invalid percent-encoding"));
  std::string plain = PercentDecode(text);
  if (plain.size() > kMaxLogin) return Fail(Error::Invalid("its user or password is longer than 255 bytes"));
  return plain;
}

// Never reads ahead: the bytes after the proxy's response belong to the tunnel.
Status ReadExactly(Connection& connection, char* to, std::size_t bytes, const Patience& patience) {
  for (std::size_t have = 0; have < bytes;) {
    const auto got = connection.Read(to + have, bytes - have, patience);
    if (!got) return Fail(Error(got.error()));
    if (*got == 0) return Fail(Error::Transient("it closed the connection"));
    have += *got;
  }
  return {};
}

Status Connect(Connection& connection, const Proxy& proxy, const Origin& server, const Patience& patience) {
  const std::string host = server.host.contains(':') ? "[" + server.host + "]" : server.host;
  const std::string to = host + ":" + std::to_string(server.port);  // CONNECT requires the port
  std::string request = "CONNECT " + to + " HTTP/1.1\r\nHost: " + to + "\r\n";
  if (!proxy.user.empty() || !proxy.password.empty())
    request += "Proxy-Authorization: Basic " + Base64(proxy.user + ":" + proxy.password) + "\r\n";
  if (auto sent = connection.Write(request + "\r\n", patience); !sent) return sent;
  std::string answer;
  while (!answer.ends_with("\r\n\r\n")) {
    if (answer.size() >= kMaxAnswer) return Fail(Error::Transient("its response header is too long"));
    char next = 0;
    if (auto read = ReadExactly(connection, &next, 1, patience); !read) return read;
    answer += next;
  }
  const std::string_view line = std::string_view(answer).substr(0, answer.find("\r\n"));
  if (!line.starts_with("HTTP/1.")) return Fail(Error::Transient("it does not speak HTTP"));
  const std::string_view status = line.substr(std::min(line.find(' '), line.size() - 1) + 1);
  if (status.starts_with("2")) return {};
  if (status.starts_with("407")) return Fail(Error::Denied("it requires a valid user and password (407)"));
  return Fail(Error::Transient("it answers " + Printable(status, 100)));
}

std::string_view SocksError(unsigned char code) {
  constexpr std::array<std::string_view, 9> kErrors = {"",
                                                       "it failed",
                                                       "its rules do not allow this connection",
                                                       "network unreachable",
                                                       "host unreachable",
                                                       "connection refused",
                                                       "time to live expired",
                                                       "it does not support CONNECT",
                                                       "address type not supported"};
  return code < kErrors.size() ? kErrors[code] : "it refused the connection without a reason";
}

// RFC 1928, with user and password of RFC 1929.
Status ConnectBySocks(Connection& connection, const Proxy& proxy, const Origin& server, const Patience& patience) {
  const bool login = !proxy.user.empty();
  const std::string greeting = login ? std::string("\x05\x02\x00\x02", 4) : std::string("\x05\x01\x00", 3);
  if (auto sent = connection.Write(greeting, patience); !sent) return sent;
  std::array<char, 256> answer{};
  if (auto read = ReadExactly(connection, answer.data(), 2, patience); !read) return read;
  if (answer[0] != 5) return Fail(Error::Transient("it does not speak SOCKS 5"));
  if (answer[1] == 2 && login) {
    const std::string asked = std::string("\x01") + static_cast<char>(proxy.user.size()) + proxy.user +
                              static_cast<char>(proxy.password.size()) + proxy.password;
    if (auto sent = connection.Write(asked, patience); !sent) return sent;
    if (auto read = ReadExactly(connection, answer.data(), 2, patience); !read) return read;
    if (answer[1] != 0) return Fail(Error::Denied("it refuses the user and password"));
  } else if (answer[1] != 0) {
    return Fail(Error::Denied("it requires a login that is not configured"));
  }

  std::string request("\x05\x01\x00", 3);
  if (server.is_address) {
    const auto address = boost::asio::ip::make_address(server.host);
    const auto add = [&request](char kind, const auto& bytes) {
      request += kind;
      request.append(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    };
    if (address.is_v4()) add('\x01', address.to_v4().to_bytes());
    if (address.is_v6()) add('\x04', address.to_v6().to_bytes());
  } else {  // at most 253 bytes, see ParseOrigin
    request += '\x03';
    request += static_cast<char>(server.host.size());
    request += server.host;
  }
  request += static_cast<char>(server.port >> 8);
  request += static_cast<char>(server.port & 0xff);
  if (auto sent = connection.Write(request, patience); !sent) return sent;
  if (auto read = ReadExactly(connection, answer.data(), 4, patience); !read) return read;
  if (answer[1] != 0) return Fail(Error::Transient(std::string(SocksError(static_cast<unsigned char>(answer[1])))));
  // Skip the proxy's bound address.
  std::size_t rest = answer[3] == 1 ? 4 : 16;
  if (answer[3] == 3) {
    if (auto read = ReadExactly(connection, answer.data(), 1, patience); !read) return read;
    rest = static_cast<unsigned char>(answer[0]);
  }
  if (auto read = ReadExactly(connection, answer.data(), rest, patience); !read) return read;
  return ReadExactly(connection, answer.data(), 2, patience);
}

}  // namespace

Result<Proxy> ParseProxy(const std::string& url) {
  const auto refuse = [](const std::string& why) {
    return Fail(Error::Invalid("invalid proxy address: " + why + "; write http://host:port or socks5://host:port"));
  };
  Proxy proxy;
  std::string_view rest = url;
  std::string_view port = ":80";
  if (rest.starts_with("http://")) {
    rest.remove_prefix(7);
  } else if (rest.starts_with("socks5://") || rest.starts_with("socks5h://")) {
    rest.remove_prefix(rest.find("//") + 2);
    proxy.kind = Proxy::Kind::kSocks5;
    port = ":1080";
  } else if (rest.starts_with("https://")) {
    return refuse("TLS to the proxy itself is not supported");
  } else if (rest.contains("://")) {
    return refuse("its scheme is unknown");
  }
  if (const auto at = rest.substr(0, rest.find('/')).rfind('@'); at != rest.npos) {
    const std::string_view login = rest.substr(0, at);
    const auto colon = std::min(login.find(':'), login.size());
    auto user = Decoded(login.substr(0, colon)), password = Decoded(login.substr(std::min(colon + 1, login.size())));
    if (!user || !password) return refuse((user ? password : user).error().message);
    proxy.user = *std::move(user);
    proxy.password = *std::move(password);
    rest.remove_prefix(at + 1);
  }
  while (rest.ends_with('/')) rest.remove_suffix(1);
  const auto last = rest.rfind(':');
  const bool has_port = last != rest.npos && (rest.front() != '[' || rest[last - 1] == ']');
  auto at = ParseOrigin("https://" + std::string(rest) + std::string(has_port ? "" : port));
  if (!at) return refuse("its host or port is invalid");
  proxy.at = *std::move(at);
  return proxy;
}

Status OpenTunnel(Connection& connection, const Proxy& proxy, const Origin& server, const Patience& patience) {
  auto opened = proxy.kind == Proxy::Kind::kHttp ? Connect(connection, proxy, server, patience)
                                                 : ConnectBySocks(connection, proxy, server, patience);
  if (opened || opened.error().kind == ErrorKind::kCancelled) return opened;
  return Fail(std::move(opened).error().While("proxy " + proxy.at.Authority()));
}

}  // namespace rempart::http
