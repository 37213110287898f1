#include "src/pkcs11/token_login.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "src/base/log.h"
#include "src/base/printable.h"
#include "src/pkcs11/module.h"
#include "src/pkcs11/token_files.h"

namespace rempart::pkcs11 {

namespace {

std::string LabelOf(const CK_TOKEN_INFO& info) {
  const std::string_view padded(reinterpret_cast<const char*>(info.label), sizeof(info.label));
  return std::string(padded.substr(0, padded.find_last_not_of(std::string_view(" \0", 2)) + 1));
}

int MaxSessionsOf(const CK_TOKEN_INFO& info) {
  constexpr CK_ULONG kNoLimit = 1'000'000;  // CK_UNAVAILABLE_INFORMATION is above it
  CK_ULONG most = kNoLimit;
  for (const CK_ULONG count : {info.ulMaxSessionCount, info.ulMaxRwSessionCount})
    if (count != CK_EFFECTIVELY_INFINITE) most = std::min(most, count);
  return most == kNoLimit ? 0 : static_cast<int>(most);
}

template <std::size_t N>
std::string_view FieldOf(const unsigned char (&field)[N]) {
  return {reinterpret_cast<const char*>(field), N};
}

// `value` is CKR_OK if no login was tried.
std::unexpected<Failure> UserLocked(const std::string& token, CK_RV value) {
  return std::unexpected(Failure{Error::Transient("the user of the HSM's token '" + token +
                                                  "' is locked (CKR_PIN_LOCKED): have the security officer unlock it"),
                                 Standing::kLost, value});
}

}  // namespace

TokenLogin::TokenLogin(const CK_FUNCTION_LIST* module, const TokenOptions& options, crypto::Secret pin)
    : module_(module), options_(options), pin_(std::move(pin)) {}

Answer<void> TokenLogin::Open() {
  const TokenFiles files;
  Close();
  auto begun = Begin();
  if (!begun && begun.error().error.reason != kPinRefused) {
    const auto restored = files.Restore();
    if (!restored) log::Error("cannot restore a SoftHSM token", {{"error", restored.error()}});
    if (restored && *restored > 0) {
      Close();
      begun = Begin();
    }
  }
  if (!begun) {
    Close();
  } else if (const Status kept = files.Keep(options_.label); !kept) {
    log::Warn("cannot back up the SoftHSM token's token.object", {{"error", kept.error()}});
  }
  return begun;
}

Answer<void> TokenLogin::Begin() {
  std::string reserved = options_.reserved;  // some modules write into it
  CK_C_INITIALIZE_ARGS arguments{};
  arguments.flags = CKF_OS_LOCKING_OK;
  arguments.pReserved = reserved.empty() ? nullptr : reserved.data();
  const CK_RV value = module_->C_Initialize(&arguments);
  // Our own earlier C_Finalize may have failed. That is harmless, since the sessions and the login are new.
  if (value == CKR_CRYPTOKI_ALREADY_INITIALIZED && number_ == 0) {
    return Decline(Error::Invalid("the PKCS#11 module is already initialized by other code in this process"));
  }
  if (value != CKR_OK && value != CKR_CRYPTOKI_ALREADY_INITIALIZED) return Refused("C_Initialize", value);
  ++number_;
  initialized_ = true;
  const auto slot = FindSlot();
  if (!slot) return std::unexpected(slot.error());
  slot_ = *slot;
  CK_SLOT_INFO info{};
  copies_ = module_->C_GetSlotInfo(slot_, &info) == CKR_OK && (info.flags & CKF_HW_SLOT) == 0;
  const auto token = ReadInfo();
  if (!token) return std::unexpected(token.error());
  max_sessions_ = MaxSessionsOf(*token);
  soft_hsm_ = FieldOf(token->manufacturerID).starts_with("SoftHSM");
  folder_ = soft_hsm_ ? TokenFiles().FolderOf(FieldOf(token->serialNumber)) : "";
  own_files_ = !folder_.empty();
  protection_ = copies_ ? kSoftware : kHardware;
  if (const auto in = LogIn(token->flags); !in) return in;
  (void)ReadInfo();  // a login resets the count of wrong PINs
  auto tried = SelfTest();
  if (tried || tried.error().standing == Standing::kBusy) return tried;
  Error& error = tried.error().error;
  // The HSM rejected the test for a specific reason, so a retry would not help.
  if (tried.error().standing == Standing::kSound)
    error = Error::Invalid("the HSM failed its self-test: " + error.message);
  error.reason = kSelfTestFailed;
  return tried;
}

void TokenLogin::Close() {
  ReleaseTrialKey(keeper_, own_key_);
  own_key_ = {};
  keeper_ = {};
  if (std::exchange(initialized_, false)) module_->C_Finalize(nullptr);  // closes all sessions
}

Answer<CK_SLOT_ID> TokenLogin::FindSlot() {
  CK_ULONG count = 0;
  CK_RV value = module_->C_GetSlotList(CK_TRUE, nullptr, &count);
  if (value != CKR_OK) return Refused("C_GetSlotList", value);
  std::vector<CK_SLOT_ID> slots(std::min(count + 8, kMaxSlots));  // more may have come since
  count = slots.size();
  value = module_->C_GetSlotList(CK_TRUE, slots.data(), &count);
  if (value != CKR_OK) return Refused("C_GetSlotList", value);
  slots.resize(std::min<std::size_t>(count, slots.size()));

  std::vector<CK_SLOT_ID> called_so;
  std::string others;
  for (const CK_SLOT_ID slot : slots) {
    CK_TOKEN_INFO info{};
    if (module_->C_GetTokenInfo(slot, &info) != CKR_OK || (info.flags & CKF_TOKEN_INITIALIZED) == 0) continue;
    const std::string label = LabelOf(info);
    if (label == options_.label) called_so.push_back(slot);
    if (others.size() < 200) others += (others.empty() ? "" : ", ") + Printable(label, sizeof(info.label));
  }
  if (called_so.size() == 1) return called_so.front();
  return Decline(Error::Transient(
      called_so.empty()
          ? "the HSM has no token '" + options_.label + "'; available tokens: " + (others.empty() ? "none" : others)
          : "the HSM has several tokens '" + options_.label + "': give the right one a unique label"));
}

Answer<CK_TOKEN_INFO> TokenLogin::ReadInfo() {
  CK_TOKEN_INFO info{};
  if (const CK_RV value = module_->C_GetTokenInfo(slot_, &info); value != CKR_OK)
    return Refused("C_GetTokenInfo", value);
  warning_.NoteInfo(info);
  return info;
}

Answer<void> TokenLogin::LogIn(CK_FLAGS flags) {
  if ((flags & CKF_USER_PIN_LOCKED) != 0) return UserLocked(options_.label, CKR_OK);
  if ((flags & CKF_USER_PIN_FINAL_TRY) != 0 && options_.spare_last_pin_try)
    return Decline(Error::Denied("the PIN was not tried, because one more wrong PIN locks the user of token '" +
                                 options_.label + "': log in with the vendor's tool first"));
  const auto keeper = NewSession();
  if (!keeper) return std::unexpected(keeper.error());
  std::string pin(pin_.view());
  const CK_RV value =
      module_->C_Login(keeper->handle, CKU_USER, reinterpret_cast<unsigned char*>(pin.data()), pin.size());
  crypto::WipeBytes(pin);
  if (value == CKR_PIN_LOCKED) {
    // A lock says nothing about our PIN, unless this login caused it.
    const auto after = ReadInfo();
    const bool caused = (flags & CKF_USER_PIN_FINAL_TRY) != 0 || (after && (after->flags & CKF_USER_PIN_LOCKED) != 0);
    if (!caused) return UserLocked(options_.label, value);
  }
  if (IsPinRefused(value) || value == CKR_PIN_LOCKED) {
    Error refused = Error::Denied("the HSM refused the PIN of token '" + options_.label + "': " + Name(value) +
                                  "; it is not retried, because that can lock the HSM");
    refused.reason = kPinRefused;
    return std::unexpected(Failure{std::move(refused), Standing::kLost, value});
  }
  if (value != CKR_OK && value != CKR_USER_ALREADY_LOGGED_IN) return Refused("C_Login", value);
  keeper_ = *keeper;
  return {};
}

Answer<void> TokenLogin::SelfTest() {
  const auto key = GetTrialKey(keeper_, KeyType::kAes256, warning_);
  if (!key) return std::unexpected(key.error());
  own_key_ = *key;
  const auto spare = NewSession();
  if (!spare) return std::unexpected(spare.error());
  auto encrypts = TestEncryption(keeper_, *spare, own_key(), options_.iv);
  module_->C_CloseSession(spare->handle);
  return encrypts ? TestSigning(keeper_, warning_) : encrypts;
}

Answer<Session> TokenLogin::NewSession() {
  Session session{module_, CK_INVALID_HANDLE};
  // AWS CloudHSM supports only read-write sessions, and no callback.
  const CK_RV value =
      module_->C_OpenSession(slot_, CKF_SERIAL_SESSION | CKF_RW_SESSION, nullptr, nullptr, &session.handle);
  if (value == CKR_OK) return session;
  auto refused = Refused("C_OpenSession", value);
  if (value == CKR_SESSION_COUNT)
    refused.error().error.message += ": each process needs at least 2 sessions; lower --hsm-sessions of the others";
  return refused;
}

CK_OBJECT_HANDLE TokenLogin::Copy(CK_OBJECT_HANDLE key) {
  if (!copies_) return key;
  Template in_memory;
  in_memory.Add(CKA_TOKEN, false);
  CK_OBJECT_HANDLE copy = CK_INVALID_HANDLE;
  const CK_RV value = module_->C_CopyObject(keeper_.handle, key, in_memory.data(), in_memory.size(), &copy);
  return value == CKR_OK ? copy : key;
}

}  // namespace rempart::pkcs11
