#include "operator/keys/vault/vault_body.h"

#include <array>
#include <nlohmann/json.hpp>
#include <ranges>
#include <utility>

#include "src/base/json.h"
#include "src/base/parse_number.h"
#include "src/crypto/secret.h"

namespace rempart::keys {
namespace {

Error WrongKind(std::string_view name, const char* wanted) {
  return Error::Invalid(std::string(name) + " must be " + wanted);
}

}  // namespace

VaultFields::~VaultFields() {
  for (Member& member : members_) crypto::WipeBytes(member.text);
}

// The last duplicate wins, as in Go.
const VaultFields::Member* VaultFields::Find(std::string_view name) const {
  for (const Member& member : std::views::reverse(members_)) {
    if (member.name == name) return member.kind == Kind::kNull ? nullptr : &member;
  }
  return nullptr;
}

Result<std::string_view> VaultFields::Text(std::string_view name, std::string_view otherwise) const {
  const Member* member = Find(name);
  if (member == nullptr) return otherwise;
  if (member->kind != Kind::kText) return Fail(WrongKind(name, "a string"));
  return member->text;
}

Result<std::int64_t> VaultFields::Number(std::string_view name, std::int64_t otherwise) const {
  const Member* member = Find(name);
  if (member == nullptr || (member->kind == Kind::kText && member->text.empty())) return otherwise;
  const auto value = ParseNumber<std::int64_t>(member->text);
  if (member->kind == Kind::kFlag || member->kind == Kind::kOther || !value)
    return Fail(WrongKind(name, "a whole number"));
  return *value;
}

Result<bool> VaultFields::Flag(std::string_view name, bool otherwise) const {
  const Member* member = Find(name);
  if (member == nullptr || (member->kind == Kind::kText && member->text.empty())) return otherwise;
  constexpr std::array<std::string_view, 4> kYes = {"true", "1", "True", "TRUE"};
  constexpr std::array<std::string_view, 4> kNo = {"false", "0", "False", "FALSE"};
  if (std::ranges::contains(kYes, member->text)) return true;
  if (std::ranges::contains(kNo, member->text)) return false;
  return Fail(WrongKind(name, "true or false"));
}

// Receives each value from the parser (nlohmann's SAX interface), so that unused nested values take no memory.
class VaultBodyReader {
 public:
  bool null() { return Value(VaultFields::Kind::kNull, {}); }
  bool boolean(bool value) { return Value(VaultFields::Kind::kFlag, value ? "true" : "false"); }
  bool number_integer(std::int64_t value) { return Value(VaultFields::Kind::kNumber, std::to_string(value)); }
  bool number_unsigned(std::uint64_t value) { return Value(VaultFields::Kind::kNumber, std::to_string(value)); }
  bool number_float(double, const std::string& text) { return Value(VaultFields::Kind::kNumber, text); }
  bool string(std::string& value) { return Value(VaultFields::Kind::kText, std::move(value)); }
  bool binary(Json::binary_t&) { return false; }

  bool start_object(std::size_t) {
    if (!Deeper()) return false;
    if (depth_ == 3 && in_batch_) {
      if (body_.items.size() == kMaxVaultItems)
        return Stop("batch_input has more than " + std::to_string(kMaxVaultItems) + " items: send it in parts");
      body_.items.emplace_back();
    } else if (depth_ > 1) {
      return Value(VaultFields::Kind::kOther, {});
    }
    return true;
  }
  bool end_object() { return Rise(); }

  bool start_array(std::size_t) {
    if (!Deeper()) return false;
    if (depth_ == 1) return Stop("the body must be a JSON object");
    in_batch_ = in_batch_ || (depth_ == 2 && name_ == "batch_input");
    if (depth_ == 2 && in_batch_) {
      body_.batch = true;
      body_.items.clear();
      return true;
    }
    return Value(VaultFields::Kind::kOther, {});
  }
  bool end_array() {
    if (depth_ == 2) in_batch_ = false;
    return Rise();
  }

  bool key(std::string& name) {
    name_ = std::move(name);
    return true;
  }

  bool parse_error(std::size_t position, const std::string&, const Json::exception&) {
    return Stop("the body is not JSON: not well-formed at byte " + std::to_string(position));
  }

  const std::string& why() const { return why_; }
  VaultBody Take() { return std::move(body_); }

 private:
  bool Stop(std::string why) {
    if (why_.empty()) why_ = std::move(why);
    return false;
  }
  bool Deeper() {
    return ++depth_ <= kMaxVaultDepth ||
           Stop("the body is nested deeper than " + std::to_string(kMaxVaultDepth) + " levels");
  }
  bool Rise() {
    --depth_;
    return true;
  }

  // Keeps the members of the top-level object and of batch items.
  bool Value(VaultFields::Kind kind, std::string text) {
    if (++values_ > kMaxVaultValues)
      return Stop("the body has more than " + std::to_string(kMaxVaultValues) + " values");
    // The depth already includes it.
    const std::size_t around = kind == VaultFields::Kind::kOther ? depth_ - 1 : depth_;
    if (around == 0) return kind == VaultFields::Kind::kNull || Stop("the body must be a JSON object");
    if (around == 2 && in_batch_) return Stop("batch_input must be a list of objects");
    VaultFields* const fields = around == 1 ? &body_.fields : around == 3 && in_batch_ ? &body_.items.back() : nullptr;
    if (fields != nullptr) fields->members_.push_back({std::exchange(name_, {}), kind, std::move(text)});
    return true;
  }

  VaultBody body_;
  std::string name_;
  std::string why_;
  std::size_t depth_ = 0;
  std::size_t values_ = 0;
  bool in_batch_ = false;
};

Result<VaultBody> ReadVaultBody(std::string_view json) {
  if (json.find_first_not_of(" \t\r\n") == json.npos) return VaultBody();
  // The parser takes a zero byte for the end.
  if (json.find('\0') != json.npos) return Fail(Error::Invalid("the body is not JSON: it has a zero byte"));
  VaultBodyReader reader;
  if (!Json::sax_parse(json.begin(), json.end(), &reader)) return Fail(Error::Invalid(reader.why()));
  VaultBody body = reader.Take();
  if (!body.batch && body.fields.Has("batch_input")) return Fail(WrongKind("batch_input", "a list of objects"));
  if (body.batch && body.items.empty()) return Fail(Error::Invalid("batch_input is empty"));
  return body;
}

}  // namespace rempart::keys
