// The result of a call into the PKCS#11 module. Internal to this folder.
#pragma once

#include <p11-kit/pkcs11.h>

#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include "src/base/result.h"

namespace rempart::pkcs11 {

// The state of the login to the HSM after an error.
enum class Standing {
  kSound,  // it is valid: the HSM rejected only this call
  kOdd,    // unknown: the self-test key is tried to find out
  kLost,   // only C_Finalize and C_Initialize bring it back
  kBusy,   // it is valid, but the HSM opens no further session
};

// The reason of a kLost that a caller has asked for. It is no fault, so it causes no backoff.
inline constexpr char kReconnectRequested[] = "ReconnectRequested";

struct Failure {
  Error error;
  Standing standing = Standing::kSound;
  CK_RV value = CKR_OK;  // the module's return value, if any
};

template <class T>
using Answer = std::expected<T, Failure>;

std::string Name(CK_RV value);  // "CKR_DEVICE_REMOVED (0x32)"
Standing StandingOf(CK_RV value);
bool IsPinRefused(CK_RV value);

// The module's function `function` returned `value`: kTransient, unless the caller knows better.
std::unexpected<Failure> Refused(std::string_view function, CK_RV value);
// The same for a function that stores something, with the reason kHsmFull where `value` says so.
std::unexpected<Failure> RefusedStorage(std::string_view function, CK_RV value);
inline constexpr std::string_view kHowToFreeRoom =
    "destroy keys that are no longer needed, or give the token more room";
// The same, but kInvalid with the reason kUnsupported where `value` says that the HSM lacks `what`.
std::unexpected<Failure> RefusedMechanism(std::string_view function, CK_RV value, std::string_view what);
// Wraps an error of our own, after which the login is still valid.
inline std::unexpected<Failure> Decline(Error error) { return std::unexpected(Failure{std::move(error)}); }

}  // namespace rempart::pkcs11
