// Reads images' manifests, and what was attached to them, from a registry (OCI distribution specification 1.1). Every
// answer is compared with the digest that was asked for. store.h adds streaming and writing.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/clock.h"
#include "src/base/result.h"
#include "src/http/client.h"
#include "src/oci/logins.h"
#include "src/oci/transport.h"

namespace rempart::oci {

inline constexpr std::size_t kMaxManifest = 4 * 1024 * 1024;
inline constexpr std::size_t kMaxReferrers = 200;  // per image; more is an error, since any one may matter

struct RegistryOptions {
  std::string host;    // "registry.example:5000"; plain HTTP for loopback addresses alone
  std::string ca_pem;  // the only trusted CAs; empty for the system's
  // Called whenever the registry asks for a login; they are tried in order. With none, or after an error, access is
  // anonymous.
  std::function<Result<std::vector<Login>>(const std::string& repository)> logins;
  std::string user_agent;
  std::chrono::milliseconds timeout{20'000};  // of each exchange
  std::string prefix{};                       // of every repository, such as a project: "quarantine"
  int retries = 0;                            // of a request after a 429, a 5xx or a broken connection
  std::size_t max_referrers = kMaxReferrers;
  // Keeps manifests that were read by tag, and downloads one again only if a HEAD request shows that the tag has moved.
  // Docker Hub counts each download as a pull.
  bool cache_tags = false;
};

struct Manifest {
  std::string digest;      // "sha256:…", of these bytes
  std::string media_type;  // as the registry says
  std::string bytes;
};

// Thread-safe; calls block. Errors: kNotFound (404 only), kTransient (a registry or network failure), kDenied (401,
// 403), kInvalid (the response does not match the request). Only kNotFound proves that something is absent.
class Registry {
 public:
  virtual ~Registry() = default;
  // `reference`: a tag or a digest.
  virtual Result<Manifest> GetManifest(const std::string& repository, const std::string& reference,
                                       std::stop_token stop) = 0;
  // At most `max_bytes`; kInvalid for more.
  virtual Result<std::string> GetBlob(const std::string& repository, const std::string& digest, std::size_t max_bytes,
                                      std::stop_token stop) = 0;
  // Returns the digests of the manifests listed as referring to this one, from the referrers API or else the fall-back
  // tag. The caller must check each manifest's subject.
  virtual Result<std::vector<std::string>> Referrers(const std::string& repository, const std::string& digest,
                                                     std::stop_token stop) = 0;
};

// Sends no request. Errors: kInvalid for a bad host or certificate.
Result<std::unique_ptr<Registry>> MakeRegistry(RegistryOptions options, Clock& clock, MakeClient make_client);

}  // namespace rempart::oci
