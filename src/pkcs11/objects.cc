#include "src/pkcs11/objects.h"

#include <array>
#include <cstring>
#include <initializer_list>
#include <utility>

#include "src/pkcs11/module.h"

namespace rempart::pkcs11 {

namespace {

constexpr std::size_t kIdBytes = 16;
// prime256v1, 1.2.840.10045.3.1.7, as DER
constexpr std::string_view kP256{"\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07", 10};
constexpr std::string_view kRsaExponent{"\x01\x00\x01", 3};  // 65537

// Whether the module rejected the template, and not the key's creation as such.
bool IsAboutTemplate(CK_RV value) {
  return value == CKR_ATTRIBUTE_TYPE_INVALID || value == CKR_ATTRIBUTE_VALUE_INVALID ||
         value == CKR_ATTRIBUTE_READ_ONLY || value == CKR_TEMPLATE_INCONSISTENT;
}

bool IsSecretKey(KeyType type) { return type == KeyType::kAes256 || type == KeyType::kHmac; }

// Returns the attributes that all keys share. Each key gets its own id, since some HSMs reject duplicates.
Template Common(const std::string& label, const std::string& id, bool on_token) {
  Template common;
  common.Add(CKA_TOKEN, on_token).Add(CKA_LABEL, label);
  if (!id.empty()) common.Add(CKA_ID, id);
  return common;
}

// `say_sensitive`: AWS CloudHSM takes no template that names CKA_SENSITIVE, and creates sensitive keys.
void AddSecrecy(Template& secret, bool say_sensitive) {
  secret.Add(CKA_PRIVATE, true).Add(CKA_EXTRACTABLE, false);
  if (say_sensitive) secret.Add(CKA_SENSITIVE, true);
}

// Modules allow most uses of a key unless they are denied.
void Deny(Template& key, std::initializer_list<CK_ATTRIBUTE_TYPE> uses) {
  for (const CK_ATTRIBUTE_TYPE use : uses) key.Add(use, false);
}

// Without `say_all`, the templates leave out what not every HSM accepts.
CK_RV Generate(const Session& s, const std::string& label, const std::string& id, KeyType type, bool on_token,
               bool say_all, KeyPair& made) {
  Template secret = Common(label, id, on_token);
  AddSecrecy(secret, say_all);
  if (type == KeyType::kAes256) {
    CK_MECHANISM mechanism{CKM_AES_KEY_GEN, nullptr, 0};
    secret.Add(CKA_ENCRYPT, true).Add(CKA_DECRYPT, true).Add(CKA_VALUE_LEN, CK_ULONG{32});
    return s.module->C_GenerateKey(s.handle, &mechanism, secret.data(), secret.size(), &made.secret);
  }
  secret.Add(CKA_SIGN, true);
  if (type == KeyType::kHmac) {
    CK_MECHANISM mechanism{CKM_GENERIC_SECRET_KEY_GEN, nullptr, 0};
    secret.Add(CKA_VALUE_LEN, CK_ULONG{kHmacKeyBytes});
    Deny(secret, {CKA_VERIFY, CKA_ENCRYPT, CKA_DECRYPT, CKA_WRAP, CKA_UNWRAP, CKA_DERIVE});
    return s.module->C_GenerateKey(s.handle, &mechanism, secret.data(), secret.size(), &made.secret);
  }
  CK_MECHANISM mechanism{CKM_EC_KEY_PAIR_GEN, nullptr, 0};
  Template open = Common(label, id, on_token);
  open.Add(CKA_VERIFY, true);
  if (type == KeyType::kEcP256) {
    open.Add(CKA_EC_PARAMS, std::string(kP256));
  } else {
    mechanism.mechanism = CKM_RSA_PKCS_KEY_PAIR_GEN;
    open.Add(CKA_MODULUS_BITS, CK_ULONG{RsaBits(type)}).Add(CKA_PUBLIC_EXPONENT, std::string(kRsaExponent));
    Deny(open, {CKA_ENCRYPT, CKA_WRAP});
    Deny(secret, {CKA_DECRYPT, CKA_UNWRAP, CKA_DERIVE});
    if (say_all) Deny(secret, {CKA_SIGN_RECOVER});
  }
  return s.module->C_GenerateKeyPair(s.handle, &mechanism, open.data(), open.size(), secret.data(), secret.size(),
                                     &made.open, &made.secret);
}

std::unexpected<Failure> NotGenerated(KeyType type, CK_RV value) {
  if (value == CKR_DEVICE_MEMORY || type == KeyType::kAes256 || type == KeyType::kEcP256)
    return RefusedStorage(IsSecretKey(type) ? "C_GenerateKey" : "C_GenerateKeyPair", value);
  if (type == KeyType::kHmac) return RefusedMechanism("C_GenerateKey", value, "HMAC keys");
  return RefusedMechanism("C_GenerateKeyPair", value, "RSA keys of " + std::to_string(RsaBits(type)) + " bits");
}

// Removes the objects of a failed or unusable key. No other object has this id.
void Destroy(const Session& s, const std::string& id, bool on_token) {
  Template ours;
  ours.Add(CKA_TOKEN, on_token).Add(CKA_ID, id);
  const auto left = FindObjects(s, std::move(ours), 4);
  if (!left) return;
  for (const CK_OBJECT_HANDLE object : *left) s.module->C_DestroyObject(s.handle, object);
}

}  // namespace

Template& Template::Add(CK_ATTRIBUTE_TYPE type, std::string bytes) {
  values_.push_back({type, std::move(bytes)});
  return *this;
}
Template& Template::Add(CK_ATTRIBUTE_TYPE type, bool value) {
  return Add(type, std::string(1, value ? '\1' : '\0'));  // CK_BBOOL
}
Template& Template::Add(CK_ATTRIBUTE_TYPE type, CK_ULONG value) {
  return Add(type, std::string(reinterpret_cast<const char*>(&value), sizeof(value)));
}
CK_ATTRIBUTE* Template::data() {
  attributes_.clear();
  for (Value& value : values_) attributes_.push_back({value.type, value.bytes.data(), value.bytes.size()});
  return attributes_.data();
}

Answer<std::vector<CK_OBJECT_HANDLE>> FindObjects(const Session& s, Template wanted, std::size_t limit) {
  if (const CK_RV value = s.module->C_FindObjectsInit(s.handle, wanted.data(), wanted.size()); value != CKR_OK) {
    return Refused("C_FindObjectsInit", value);
  }
  std::vector<CK_OBJECT_HANDLE> found;
  std::array<CK_OBJECT_HANDLE, 64> some{};  // Eviden Proteccio's clients ask for no more at once
  CK_RV value = CKR_OK;
  while (found.size() < limit) {
    CK_ULONG count = 0;
    value = s.module->C_FindObjects(s.handle, some.data(), std::min(some.size(), limit - found.size()), &count);
    if (value != CKR_OK || count == 0 || count > some.size()) break;
    found.insert(found.end(), some.begin(), some.begin() + static_cast<std::ptrdiff_t>(count));
  }
  const CK_RV end = s.module->C_FindObjectsFinal(s.handle);  // always, or the session can search no more
  if (value != CKR_OK) return Refused("C_FindObjects", value);
  if (end != CKR_OK) return Refused("C_FindObjectsFinal", end);
  return found;
}

Answer<std::vector<std::string>> ReadAttributes(const Session& s, CK_OBJECT_HANDLE object,
                                                const std::vector<CK_ATTRIBUTE_TYPE>& types, std::size_t max_bytes) {
  std::vector<std::string> read;
  std::vector<CK_ATTRIBUTE> wanted;
  read.reserve(types.size());
  wanted.reserve(types.size());
  for (const CK_ATTRIBUTE_TYPE type : types) {
    // With a larger buffer, NSS treats a number as bytes and returns four of them.
    const bool is_number = type == CKA_CLASS || type == CKA_KEY_TYPE;
    std::string& room = read.emplace_back(is_number ? sizeof(CK_ULONG) : max_bytes, '\0');
    wanted.push_back({type, room.data(), room.size()});
  }
  const CK_RV value = s.module->C_GetAttributeValue(s.handle, object, wanted.data(), wanted.size());
  // These three mean that some attributes are missing. The others are still returned.
  if (value != CKR_OK && value != CKR_ATTRIBUTE_TYPE_INVALID && value != CKR_ATTRIBUTE_SENSITIVE &&
      value != CKR_BUFFER_TOO_SMALL) {
    return Refused("C_GetAttributeValue", value);
  }
  for (std::size_t i = 0; i < types.size(); ++i) {
    read[i].resize(wanted[i].ulValueLen <= read[i].size() ? wanted[i].ulValueLen : 0);
  }
  return read;
}

CK_ULONG ToNumber(const std::string& attribute) {
  CK_ULONG number = CK_UNAVAILABLE_INFORMATION;
  if (attribute.size() == sizeof(number)) std::memcpy(&number, attribute.data(), sizeof(number));
  return number;
}

bool StaysInside(const std::string& sensitive, const std::string& extractable) {
  return sensitive == std::string(1, '\1') && extractable == std::string(1, '\0');
}

Answer<KeyPair> MakeKey(const Session& s, const std::string& label, KeyType type, bool on_token) {
  std::string id(kIdBytes, '\0');
  if (const CK_RV value = s.module->C_GenerateRandom(s.handle, Bytes(id), id.size()); value != CKR_OK) {
    return Refused("C_GenerateRandom", value);
  }
  KeyPair made;
  CK_RV value = Generate(s, label, id, type, on_token, true, made);
  if (IsAboutTemplate(value)) {
    Destroy(s, id, on_token);
    value = Generate(s, label, id, type, on_token, false, made);
  }
  // Eviden Proteccio is reported to refuse an id for secret keys. Only pairs need one.
  if (IsAboutTemplate(value) && IsSecretKey(type)) {
    Destroy(s, id, on_token);
    value = Generate(s, label, "", type, on_token, true, made);
  }
  if (value != CKR_OK) {
    if (StandingOf(value) != Standing::kLost) Destroy(s, id, on_token);
    return NotGenerated(type, value);
  }
  const auto read = ReadAttributes(s, made.secret, {CKA_SENSITIVE, CKA_EXTRACTABLE});
  if (!read) return std::unexpected(read.error());
  if (!StaysInside((*read)[0], (*read)[1])) {
    DestroyPair(s, made);
    return Decline(
        Error::Invalid("the HSM creates keys that are extractable or not sensitive: check its policy for new keys"));
  }
  return made;
}

Answer<KeyPair> CopyToToken(const Session& s, const KeyPair& pair) {
  Template on_token;
  on_token.Add(CKA_TOKEN, true);
  KeyPair copy;
  for (const auto half : {&KeyPair::open, &KeyPair::secret}) {
    CK_OBJECT_HANDLE object = CK_INVALID_HANDLE;
    const CK_RV value = s.module->C_CopyObject(s.handle, pair.*half, on_token.data(), on_token.size(), &object);
    if (value != CKR_OK) {
      DestroyPair(s, copy);
      return Refused("C_CopyObject", value);
    }
    copy.*half = object;
  }
  return copy;
}

void DestroyPair(const Session& s, const KeyPair& pair) {
  for (const CK_OBJECT_HANDLE object : {pair.secret, pair.open})
    if (object != CK_INVALID_HANDLE) s.module->C_DestroyObject(s.handle, object);
}

}  // namespace rempart::pkcs11
