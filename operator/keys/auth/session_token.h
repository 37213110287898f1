// The format of a session token: `rks.KEYID.BASE64URL`, where the last part is the AES-GCM ciphertext of the packed
// session. Tokens outlive upgrades, so a new layout needs a new version byte. Pure; any thread may call these
// functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "operator/keys/model/operations.h"
#include "src/base/result.h"

namespace rempart::keys {

inline constexpr std::size_t kLoginKeyIdBytes = 6;  // written in hex
inline constexpr std::size_t kAccessorBytes = 16;   // written in hex
inline constexpr std::size_t kMaxSessionToken = 4096;

struct TokenParts {
  std::string key_id, sealed;
};
std::string FormatSessionToken(const TokenParts& parts);
// Accepts only the one text that FormatSessionToken gives for the parts.
std::optional<TokenParts> ParseSessionToken(std::string_view token);
bool IsLoginKeyId(std::string_view text);

// Everything but the token. kDenied if a name is longer than Kubernetes allows.
Result<std::string> PackSession(const Session& session);
std::optional<Session> UnpackSession(std::string_view bytes);

}  // namespace rempart::keys
