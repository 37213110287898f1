// Reads when the key service's TLS certificate or one of its issuers expires. The heartbeat's thread owns it.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "operator/api/heartbeat.h"

namespace rempart {

struct CredentialsExpiry {
  WallTime expires, warning;
};
// Reads when a root key's credentials in `folder` expire: its client certificate, a token that is a JWT, or the time in
// the file `expires`. Any thread.
std::optional<CredentialsExpiry> FindCredentialsExpiry(const std::string& folder);

class CertificateExpiry {
 public:
  // Issuers come from the certificate's file, and from ca.crt in the same folder, as a mounted TLS Secret has it.
  CertificateExpiry(std::string certificate_file, std::string key_file)
      : certificate_file_(std::move(certificate_file)), key_file_(std::move(key_file)) {}

  // Reads the files, and sets the heartbeat's certificate fields. Like the server, it keeps the previous certificate
  // while the new one is invalid or lacks its key.
  void Fill(api::Heartbeat& heartbeat);

 private:
  void Reload();

  std::string certificate_file_, key_file_;
  std::string served_pem_;
};

}  // namespace rempart
