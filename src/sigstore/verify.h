// Verifies a keyless Sigstore signature offline (Sigstore's client specification, section 4). It uses no clock: the
// certificate lives for minutes, so it is checked at the times that a log or a timestamp authority signed. Pure; any
// thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "src/base/result.h"
#include "src/sigstore/material.h"
#include "src/sigstore/trusted_root.h"

namespace rempart::sigstore {

// Error::reason if the trusted root lacks an authority or a log, so that a newer root may verify the signature.
inline constexpr const char* kUntrusted = "Untrusted";

struct SignedContent {
  std::string_view message;  // the bytes that were signed; of a DSSE envelope, its encoding
  std::string_view signature;
  std::optional<std::string_view> payload{};  // of a DSSE envelope
  std::string_view envelope_hash{};           // SHA-256 in hex of that envelope's JSON, if it is a layer of its own
};

// The certificate's own bytes: make them printable before you show them.
struct Identity {
  std::string issuer;             // of the OIDC token
  std::string subject;            // a URI or an e-mail address
  std::string source_repository;  // "" if the certificate names none
};

// Returns who signed. The caller decides whether that identity is trusted. Errors: kInvalid.
Result<Identity> Verify(const Material& material, const SignedContent& content, const TrustedRoot& root);

// Returns who the certificate claims to be, without verifying anything. For messages only.
std::string ClaimedSubject(const Material& material);

}  // namespace rempart::sigstore
