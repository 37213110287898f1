// What clients of Vault's API send as a body: one JSON object, of whose members a request looks for a few by name. Read
// with bounds, and wiped in the end, since plaintexts and tokens are among them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/result.h"

namespace rempart::keys {

inline constexpr std::size_t kMaxVaultItems = 1'000;     // of a batch
inline constexpr std::size_t kMaxVaultValues = 100'000;  // of all kinds, those that nobody looks for too
inline constexpr std::size_t kMaxVaultDepth = 32;

// The members of one object. A member that is null is one that is not there. Command lines send numbers and booleans as
// texts, so either is taken for the other. Errors: kInvalid, naming the member, never showing its value.
class VaultFields {
 public:
  enum class Kind { kNull, kText, kNumber, kFlag, kOther };
  struct Member {
    std::string name;
    Kind kind = Kind::kNull;
    std::string text;  // of a number or flag as well
  };

  VaultFields() = default;
  ~VaultFields();  // wipes the texts
  VaultFields(VaultFields&&) noexcept = default;
  VaultFields& operator=(VaultFields&&) noexcept = default;
  VaultFields(const VaultFields&) = delete;
  VaultFields& operator=(const VaultFields&) = delete;

  const std::vector<Member>& members() const { return members_; }  // as they came, null ones too
  bool Has(std::string_view name) const { return Find(name) != nullptr; }
  // As long as this object lives.
  Result<std::string_view> Text(std::string_view name, std::string_view otherwise = "") const;
  Result<std::int64_t> Number(std::string_view name, std::int64_t otherwise = 0) const;
  Result<bool> Flag(std::string_view name, bool otherwise = false) const;

 private:
  friend class VaultBodyReader;
  const Member* Find(std::string_view name) const;
  std::vector<Member> members_;
};

struct VaultBody {
  VaultFields fields;
  bool batch = false;  // it has a batch_input
  std::vector<VaultFields> items;
};

// No text, and "null", are an object without members. Errors: kInvalid.
Result<VaultBody> ReadVaultBody(std::string_view json);

}  // namespace rempart::keys
