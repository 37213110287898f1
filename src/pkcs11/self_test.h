// The test that each login runs: encrypt, decrypt, detect tampering, sign. It uses real operations, since the mechanism
// list does not reflect the token's policy. Call from the thread that logs in. Internal to this folder.
#pragma once

#include <p11-kit/pkcs11.h>

#include "src/pkcs11/answer.h"
#include "src/pkcs11/objects.h"
#include "src/pkcs11/token.h"
#include "src/pkcs11/token_warning.h"

namespace rempart::pkcs11 {

struct TrialKey {
  KeyPair pair;
  bool temporary = false;  // this login created it, and must destroy it
};

// Returns a key for tests. That is a new session key; where the HSM is full or has none, one of Rempart's existing
// keys; failing that, a new key on the token.
Answer<TrialKey> GetTrialKey(const Session& session, KeyType type, TokenWarning& warning);
// Destroys a temporary key, if its handles are still its own. Best effort.
void ReleaseTrialKey(const Session& session, const TrialKey& key);
// Close `spare` afterwards: an operation that it rejected may stay open.
Answer<void> TestEncryption(const Session& session, const Session& spare, CK_OBJECT_HANDLE key, IvSource iv);
Answer<void> TestSigning(const Session& session, TokenWarning& warning);

}  // namespace rempart::pkcs11
