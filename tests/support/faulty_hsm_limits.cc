#include "tests/support/faulty_hsm_limits.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <fstream>
#include <mutex>
#include <optional>
#include <sstream>
#include <string_view>
#include <vector>

namespace faulty_hsm {
namespace {

using Attributes = std::vector<CK_ATTRIBUTE>;

const CK_FUNCTION_LIST* real = nullptr;
std::mutex counting;    // held from counting objects or sessions until one is added
CK_ULONG sessions = 0;  // guarded by counting

std::atomic<CK_ULONG> flaky_labels = 0;  // since C_Initialize

struct Limit {
  CK_ULONG number = 0;
  CK_RV code = CKR_OK;
};

std::optional<Limit> Read(std::string_view name, CK_RV default_code = CKR_OK) {
  std::ifstream file(FaultFile());
  for (std::string line; std::getline(file, line);) {
    std::string first, number, code;
    std::istringstream(line) >> first >> number >> code;
    if (first != name) continue;
    return Limit{std::strtoul(number.c_str(), nullptr, 0),
                 code.empty() ? default_code : std::strtoul(code.c_str(), nullptr, 0)};
  }
  return std::nullopt;
}

Attributes Copy(CK_ATTRIBUTE* attributes, CK_ULONG count) { return {attributes, attributes + count}; }

CK_RV LimitLabel(Attributes& attributes) {
  const auto label = std::ranges::find(attributes, CKA_LABEL, &CK_ATTRIBUTE::type);
  if (label == attributes.end()) return CKR_OK;
  if (const auto cut = Read("truncate-label")) label->ulValueLen = std::min(label->ulValueLen, cut->number);
  const auto most = Read("max-label", CKR_ATTRIBUTE_VALUE_INVALID);
  return most && label->ulValueLen > most->number ? most->code : CKR_OK;
}

CK_RV LimitNewKey(Attributes& attributes) {
  const auto token = std::ranges::find(attributes, CKA_TOKEN, &CK_ATTRIBUTE::type);
  const bool on_token = token != attributes.end() && *static_cast<const CK_BBOOL*>(token->pValue) != CK_FALSE;
  return !on_token && Read("no-session-keys") ? CKR_TEMPLATE_INCONSISTENT : LimitLabel(attributes);
}

template <class Create>
CK_RV IfRoomFor(CK_ULONG objects, CK_SESSION_HANDLE session, Create create) {
  const auto most = Read("max-objects", CKR_DEVICE_MEMORY);
  if (!most) return create();
  const std::scoped_lock lock(counting);
  if (const CK_RV code = real->C_FindObjectsInit(session, nullptr, 0); code != CKR_OK) return code;
  std::vector<CK_OBJECT_HANDLE> found(most->number + 1);
  CK_ULONG count = 0;
  real->C_FindObjects(session, found.data(), found.size(), &count);
  real->C_FindObjectsFinal(session);
  return count + objects > most->number ? most->code : create();
}

CK_RV GenerateKey(CK_SESSION_HANDLE session, CK_MECHANISM* mechanism, CK_ATTRIBUTE* given, CK_ULONG count,
                  CK_OBJECT_HANDLE* key) {
  Attributes secret = Copy(given, count);
  if (const CK_RV code = LimitNewKey(secret); code != CKR_OK) return code;
  if (std::ranges::count(secret, CKA_ID, &CK_ATTRIBUTE::type) > 0 && Read("no-secret-id"))
    return CKR_ATTRIBUTE_TYPE_INVALID;
  return IfRoomFor(1, session, [&] { return real->C_GenerateKey(session, mechanism, secret.data(), count, key); });
}

CK_RV GenerateKeyPair(CK_SESSION_HANDLE session, CK_MECHANISM* mechanism, CK_ATTRIBUTE* given_open, CK_ULONG open_count,
                      CK_ATTRIBUTE* given_secret, CK_ULONG secret_count, CK_OBJECT_HANDLE* open_key,
                      CK_OBJECT_HANDLE* secret_key) {
  Attributes open = Copy(given_open, open_count), secret = Copy(given_secret, secret_count);
  for (Attributes* half : {&open, &secret})
    if (const CK_RV code = LimitNewKey(*half); code != CKR_OK) return code;
  return IfRoomFor(2, session, [&] {
    return real->C_GenerateKeyPair(session, mechanism, open.data(), open_count, secret.data(), secret_count, open_key,
                                   secret_key);
  });
}

CK_RV CopyObject(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE* given, CK_ULONG count,
                 CK_OBJECT_HANDLE* copy) {
  return IfRoomFor(1, session, [&] { return real->C_CopyObject(session, object, given, count, copy); });
}

CK_RV SetAttributeValue(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE* given, CK_ULONG count) {
  Attributes changes = Copy(given, count);
  if (const auto flaky = Read("flaky-label"); flaky && given->ulValueLen > 127 && ++flaky_labels <= flaky->number)
    return CKR_GENERAL_ERROR;
  const CK_RV code = LimitLabel(changes);
  return code != CKR_OK ? code : real->C_SetAttributeValue(session, object, changes.data(), count);
}

CK_RV FindObjectsInit(CK_SESSION_HANDLE session, CK_ATTRIBUTE* given, CK_ULONG count) {
  Attributes wanted = Copy(given, count);
  if (LimitLabel(wanted) != CKR_OK) return CKR_ATTRIBUTE_VALUE_INVALID;
  return real->C_FindObjectsInit(session, wanted.data(), count);
}

CK_RV FindObjects(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE* found, CK_ULONG room, CK_ULONG* count) {
  const auto most = Read("max-find");
  return most && room > most->number ? CKR_ARGUMENTS_BAD : real->C_FindObjects(session, found, room, count);
}

CK_RV OpenSession(CK_SLOT_ID slot, CK_FLAGS flags, void* application, CK_NOTIFY notify, CK_SESSION_HANDLE* session) {
  const std::scoped_lock lock(counting);
  for (const char* name : {"max-sessions", "hidden-max-sessions"}) {
    if (const auto most = Read(name); !most || sessions < most->number) continue;
    Note("CKR_SESSION_COUNT");
    return CKR_SESSION_COUNT;
  }
  const CK_RV code = real->C_OpenSession(slot, flags, application, notify, session);
  if (code == CKR_OK) ++sessions;
  return code;
}

CK_RV CloseSession(CK_SESSION_HANDLE session) {
  const std::scoped_lock lock(counting);
  const CK_RV code = real->C_CloseSession(session);
  if (code == CKR_OK) --sessions;
  return code;
}

CK_RV Finalize(void* reserved) {
  const std::scoped_lock lock(counting);
  sessions = 0;
  flaky_labels = 0;
  return real->C_Finalize(reserved);
}

CK_RV GetSlotInfo(CK_SLOT_ID slot, CK_SLOT_INFO* info) {
  const CK_RV code = real->C_GetSlotInfo(slot, info);
  if (code == CKR_OK && Read("hardware")) info->flags |= CKF_HW_SLOT;
  return code;
}

CK_RV GetTokenInfo(CK_SLOT_ID slot, CK_TOKEN_INFO* info) {
  if (const CK_RV code = real->C_GetTokenInfo(slot, info); code != CKR_OK) return code;
  if (const auto most = Read("max-sessions")) info->ulMaxRwSessionCount = most->number;
  if (const auto flags = Read("token-flags")) info->flags |= flags->number;
  return CKR_OK;
}

template <auto Init>
CK_RV InitGcm(CK_SESSION_HANDLE session, CK_MECHANISM* mechanism, CK_OBJECT_HANDLE key) {
  if (mechanism->mechanism != CKM_AES_GCM || !Read("ignore-aad")) return (real->*Init)(session, mechanism, key);
  CK_GCM_PARAMS params = *static_cast<const CK_GCM_PARAMS*>(mechanism->pParameter);
  params.ulAADLen = 0;
  CK_MECHANISM without{CKM_AES_GCM, &params, sizeof(params)};
  return (real->*Init)(session, &without, key);
}

}  // namespace

const CK_FUNCTION_LIST* WithLimits(const CK_FUNCTION_LIST* module) {
  static CK_FUNCTION_LIST limited;
  real = module;
  limited = *module;
  limited.C_GenerateKey = GenerateKey;
  limited.C_GenerateKeyPair = GenerateKeyPair;
  limited.C_CopyObject = CopyObject;
  limited.C_SetAttributeValue = SetAttributeValue;
  limited.C_FindObjectsInit = FindObjectsInit;
  limited.C_FindObjects = FindObjects;
  limited.C_OpenSession = OpenSession;
  limited.C_CloseSession = CloseSession;
  limited.C_Finalize = Finalize;
  limited.C_GetSlotInfo = GetSlotInfo;
  limited.C_GetTokenInfo = GetTokenInfo;
  limited.C_EncryptInit = InitGcm<&CK_FUNCTION_LIST::C_EncryptInit>;
  limited.C_DecryptInit = InitGcm<&CK_FUNCTION_LIST::C_DecryptInit>;
  return &limited;
}

}  // namespace faulty_hsm
