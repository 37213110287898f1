// A vendor's PKCS#11 library, loaded at run time. For this folder.
#pragma once

#include <p11-kit/pkcs11.h>

#include <string>

#include "src/base/result.h"

namespace rempart::pkcs11 {

// The module's functions. They stay loaded until the process ends: threads of the module's own, or one of ours that it
// holds, may still run its code. Errors: kInvalid.
Result<const CK_FUNCTION_LIST*> LoadModule(const std::string& path);

inline constexpr CK_ULONG kMaxSlots = 1024;

inline unsigned char* Bytes(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

}  // namespace rempart::pkcs11
