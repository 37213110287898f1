#include "src/pkcs11/answer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "src/pkcs11/token.h"

namespace rempart::pkcs11 {

namespace {

struct Known {
  CK_RV value;
  std::string_view name;
};

#define REMPART_KNOWN(value) \
  Known { value, #value }
constexpr std::array kKnown{
    REMPART_KNOWN(CKR_HOST_MEMORY),
    REMPART_KNOWN(CKR_SLOT_ID_INVALID),
    REMPART_KNOWN(CKR_GENERAL_ERROR),
    REMPART_KNOWN(CKR_FUNCTION_FAILED),
    REMPART_KNOWN(CKR_ARGUMENTS_BAD),
    REMPART_KNOWN(CKR_CANT_LOCK),
    REMPART_KNOWN(CKR_NEED_TO_CREATE_THREADS),
    REMPART_KNOWN(CKR_ATTRIBUTE_READ_ONLY),
    REMPART_KNOWN(CKR_ATTRIBUTE_SENSITIVE),
    REMPART_KNOWN(CKR_ATTRIBUTE_TYPE_INVALID),
    REMPART_KNOWN(CKR_ATTRIBUTE_VALUE_INVALID),
    REMPART_KNOWN(CKR_ACTION_PROHIBITED),
    REMPART_KNOWN(CKR_DATA_INVALID),
    REMPART_KNOWN(CKR_DATA_LEN_RANGE),
    REMPART_KNOWN(CKR_DEVICE_ERROR),
    REMPART_KNOWN(CKR_DEVICE_MEMORY),
    REMPART_KNOWN(CKR_DEVICE_REMOVED),
    REMPART_KNOWN(CKR_ENCRYPTED_DATA_INVALID),
    REMPART_KNOWN(CKR_ENCRYPTED_DATA_LEN_RANGE),
    REMPART_KNOWN(CKR_FUNCTION_CANCELED),
    REMPART_KNOWN(CKR_FUNCTION_NOT_SUPPORTED),
    REMPART_KNOWN(CKR_KEY_HANDLE_INVALID),
    REMPART_KNOWN(CKR_KEY_SIZE_RANGE),
    REMPART_KNOWN(CKR_KEY_TYPE_INCONSISTENT),
    REMPART_KNOWN(CKR_KEY_FUNCTION_NOT_PERMITTED),
    REMPART_KNOWN(CKR_MECHANISM_INVALID),
    REMPART_KNOWN(CKR_MECHANISM_PARAM_INVALID),
    REMPART_KNOWN(CKR_OBJECT_HANDLE_INVALID),
    REMPART_KNOWN(CKR_OPERATION_ACTIVE),
    REMPART_KNOWN(CKR_OPERATION_NOT_INITIALIZED),
    REMPART_KNOWN(CKR_PIN_INCORRECT),
    REMPART_KNOWN(CKR_PIN_INVALID),
    REMPART_KNOWN(CKR_PIN_LEN_RANGE),
    REMPART_KNOWN(CKR_PIN_EXPIRED),
    REMPART_KNOWN(CKR_PIN_LOCKED),
    REMPART_KNOWN(CKR_SESSION_CLOSED),
    REMPART_KNOWN(CKR_SESSION_COUNT),
    REMPART_KNOWN(CKR_SESSION_HANDLE_INVALID),
    REMPART_KNOWN(CKR_SESSION_READ_ONLY),
    REMPART_KNOWN(CKR_TEMPLATE_INCOMPLETE),
    REMPART_KNOWN(CKR_TEMPLATE_INCONSISTENT),
    REMPART_KNOWN(CKR_TOKEN_NOT_PRESENT),
    REMPART_KNOWN(CKR_TOKEN_NOT_RECOGNIZED),
    REMPART_KNOWN(CKR_TOKEN_WRITE_PROTECTED),
    REMPART_KNOWN(CKR_USER_ALREADY_LOGGED_IN),
    REMPART_KNOWN(CKR_USER_ANOTHER_ALREADY_LOGGED_IN),
    REMPART_KNOWN(CKR_USER_NOT_LOGGED_IN),
    REMPART_KNOWN(CKR_USER_PIN_NOT_INITIALIZED),
    REMPART_KNOWN(CKR_USER_TYPE_INVALID),
    REMPART_KNOWN(CKR_RANDOM_NO_RNG),
    REMPART_KNOWN(CKR_CURVE_NOT_SUPPORTED),
    REMPART_KNOWN(CKR_DOMAIN_PARAMS_INVALID),
    REMPART_KNOWN(CKR_BUFFER_TOO_SMALL),
    REMPART_KNOWN(CKR_CRYPTOKI_NOT_INITIALIZED),
    REMPART_KNOWN(CKR_CRYPTOKI_ALREADY_INITIALIZED),
    REMPART_KNOWN(CKR_FIPS_SELF_TEST_FAILED),
    REMPART_KNOWN(CKR_LIBRARY_LOAD_FAILED),
    REMPART_KNOWN(CKR_FUNCTION_REJECTED),
};
#undef REMPART_KNOWN

}  // namespace

std::string Name(CK_RV value) {
  const auto* const known = std::ranges::find(kKnown, value, &Known::value);
  if (known != kKnown.end()) return fmt::format("{} ({:#x})", known->name, value);
  return fmt::format("{} {:#x}", value >= CKR_VENDOR_DEFINED ? "vendor error" : "error", value);
}

Standing StandingOf(CK_RV value) {
  switch (value) {
    case CKR_DEVICE_ERROR:
    case CKR_DEVICE_REMOVED:
    case CKR_TOKEN_NOT_PRESENT:
    case CKR_TOKEN_NOT_RECOGNIZED:
    case CKR_SLOT_ID_INVALID:
    case CKR_SESSION_CLOSED:
    case CKR_SESSION_HANDLE_INVALID:
    case CKR_USER_NOT_LOGGED_IN:
    case CKR_CRYPTOKI_NOT_INITIALIZED:
    // A handle from this login becomes invalid when the token or the key is removed.
    case CKR_OBJECT_HANDLE_INVALID:
    case CKR_KEY_HANDLE_INVALID:
      return Standing::kLost;
    // These have a specific cause: a key's policy, a template, or the HSM's capacity.
    case CKR_ACTION_PROHIBITED:
    case CKR_ATTRIBUTE_READ_ONLY:
    case CKR_ATTRIBUTE_TYPE_INVALID:
    case CKR_ATTRIBUTE_VALUE_INVALID:
    case CKR_CURVE_NOT_SUPPORTED:
    case CKR_DATA_LEN_RANGE:
    case CKR_DEVICE_MEMORY:
    case CKR_FUNCTION_NOT_SUPPORTED:
    case CKR_KEY_FUNCTION_NOT_PERMITTED:
    case CKR_KEY_SIZE_RANGE:
    case CKR_KEY_TYPE_INCONSISTENT:
    case CKR_MECHANISM_INVALID:
    case CKR_MECHANISM_PARAM_INVALID:
    case CKR_TEMPLATE_INCOMPLETE:
    case CKR_TEMPLATE_INCONSISTENT:
    case CKR_TOKEN_WRITE_PROTECTED:
      return Standing::kSound;
    case CKR_SESSION_COUNT:
      return Standing::kBusy;
    default:
      return Standing::kOdd;
  }
}

bool IsPinRefused(CK_RV value) {
  switch (value) {
    case CKR_PIN_INCORRECT:
    case CKR_PIN_INVALID:
    case CKR_PIN_LEN_RANGE:
    case CKR_PIN_EXPIRED:
    case CKR_USER_PIN_NOT_INITIALIZED:
      return true;
    default:
      return false;
  }
}

std::unexpected<Failure> Refused(std::string_view function, CK_RV value) {
  return std::unexpected(Failure{Error::Transient(fmt::format("the HSM's {} returned {}", function, Name(value))),
                                 StandingOf(value), value});
}

std::unexpected<Failure> RefusedStorage(std::string_view function, CK_RV value) {
  if (value != CKR_DEVICE_MEMORY) return Refused(function, value);
  Error error =
      Error::Transient(fmt::format("the HSM is full ({} returned {}): {}", function, Name(value), kHowToFreeRoom));
  error.reason = kHsmFull;
  return std::unexpected(Failure{std::move(error), Standing::kSound, value});
}

std::unexpected<Failure> RefusedMechanism(std::string_view function, CK_RV value, std::string_view what) {
  constexpr std::array<CK_RV, 4> kLacking{CKR_MECHANISM_INVALID, CKR_MECHANISM_PARAM_INVALID, CKR_KEY_SIZE_RANGE,
                                          CKR_FUNCTION_NOT_SUPPORTED};
  if (!std::ranges::contains(kLacking, value)) return Refused(function, value);
  Error error = Error::Invalid(fmt::format("the HSM does not support {}: {} returned {}", what, function, Name(value)));
  error.reason = kUnsupported;
  return std::unexpected(Failure{std::move(error), Standing::kSound, value});
}

}  // namespace rempart::pkcs11
