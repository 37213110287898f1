// The part of KeyTable that stores labels: as they are, or in short form where the HSM refuses their length.
#include <algorithm>
#include <utility>

#include "src/pkcs11/key_table.h"
#include "src/pkcs11/short_labels.h"

namespace rempart::pkcs11 {
namespace {

constexpr std::size_t kMaxObjectsOfLabel = 1024;

// PKCS#11 has no return value for a label that is too long.
bool IsAboutLabel(CK_RV value) {
  return value == CKR_ATTRIBUTE_VALUE_INVALID || value == CKR_TEMPLATE_INCONSISTENT || value == CKR_ARGUMENTS_BAD ||
         value == CKR_DATA_LEN_RANGE || value == CKR_DATA_INVALID || value == CKR_BUFFER_TOO_SMALL;
}

// Marks the error if the label's size is its likely cause.
std::unexpected<Failure> BlameSize(Failure failure, const std::string& label) {
  if (IsAboutLabel(failure.value)) {
    failure.error.message += " for a label of " + std::to_string(label.size()) + " bytes; Rempart needs 127";
    failure.error.reason = kLabelRefused;
  }
  return std::unexpected(std::move(failure));
}

CK_RV WriteLabel(const Session& s, CK_OBJECT_HANDLE object, const std::string& label) {
  Template change;
  change.Add(CKA_LABEL, label);
  return s.module->C_SetAttributeValue(s.handle, object, change.data(), change.size());
}

// A module may truncate a label without an error. The object then gets the label `before` again.
Answer<void> SetLabel(const Session& s, CK_OBJECT_HANDLE object, const std::string& before, const std::string& label) {
  if (const CK_RV value = WriteLabel(s, object, label); value != CKR_OK)
    return BlameSize(RefusedStorage("C_SetAttributeValue", value).error(), label);
  const auto read = ReadAttributes(s, object, {CKA_LABEL});
  if (!read) return std::unexpected(read.error());
  const std::string& stored = read->front();
  if (stored == label) return {};
  if (stored.empty() || stored == before || !label.starts_with(stored))
    return Decline(Error::Transient("the HSM's C_SetAttributeValue reported success, but did not store the label"));
  WriteLabel(s, object, before);
  return std::unexpected(
      Failure{Error::Transient("the HSM truncates labels to " + std::to_string(stored.size()) + " bytes"),
              Standing::kSound, CKR_ATTRIBUTE_VALUE_INVALID});
}

Answer<std::vector<CK_OBJECT_HANDLE>> FindStored(const Session& s, const std::string& stored, bool token_only) {
  Template wanted;
  wanted.Add(CKA_LABEL, stored);
  if (token_only) wanted.Add(CKA_TOKEN, true);
  auto found = FindObjects(s, std::move(wanted), kMaxObjectsOfLabel);
  if (!found) return BlameSize(std::move(found).error(), stored);
  return found;
}

Answer<std::vector<CK_OBJECT_HANDLE>> FindParts(const Session& s, const ShortForm& form) {
  std::vector<CK_OBJECT_HANDLE> parts;
  for (const std::string& part : form.parts) {
    const auto found = FindStored(s, part, true);
    if (!found) return std::unexpected(found.error());
    parts.insert(parts.end(), found->begin(), found->end());
  }
  return parts;
}

bool MayBeTooLong(const Failure& failure) { return failure.standing == Standing::kOdd || IsAboutLabel(failure.value); }

}  // namespace

Answer<std::vector<CK_OBJECT_HANDLE>> KeyTable::Search(const Session& s, const std::string& label, bool token_only) {
  if (label.size() <= kShortLabelBytes) return FindStored(s, label, token_only);
  auto objects = FindStored(s, Shorten(label).label, token_only);
  if (!objects) return objects;
  const auto in_full = FindStored(s, label, token_only);
  if (!in_full) return IsAboutLabel(in_full.error().value) ? objects : in_full;
  for (const CK_OBJECT_HANDLE object : *in_full) {  // a module that truncates labels may match only their beginning
    const auto read = ReadAttributes(s, object, {CKA_LABEL});
    if (!read) return std::unexpected(read.error());
    if (read->front() == label) objects->push_back(object);
  }
  return objects;
}

Answer<void> KeyTable::StoreLabel(const Session& s, const KeyPair& pair, const std::string& label) {
  const auto read = ReadAttributes(s, pair.secret, {CKA_LABEL});
  if (!read) return std::unexpected(read.error());
  const std::string& before = read->front();
  if (label.size() <= kShortLabelBytes) return SetLabels(s, pair, before, label);
  const ShortForm form = Shorten(label);
  if (before.starts_with(form.stem)) return SetLabels(s, pair, before, form.label);
  bool in_doubt = false;
  if (label.size() < refused_label_bytes_) {
    auto set = SetLabels(s, pair, before, label);
    // A general error counts as a refusal only if it repeats.
    if (!set && set.error().standing == Standing::kOdd) set = SetLabels(s, pair, before, label);
    if (set || !MayBeTooLong(set.error())) return set;
    in_doubt = set.error().standing == Standing::kOdd;
  }
  // The parts come first, so that a crash leaves no key that List cannot name.
  if (auto created = CreateParts(s, form); !created) return created;
  if (auto set = SetLabels(s, pair, before, form.label); !set) return set;
  bool refused = true;
  if (in_doubt) {  // the HSM has just taken a label, so a passing fault is over
    const auto again = SetLabels(s, pair, form.label, label);
    if (again) return again;
    refused = MayBeTooLong(again.error());
    if (auto set = SetLabels(s, pair, label, form.label); !set) return set;  // one half may have changed
  }
  if (refused) refused_label_bytes_ = std::min(refused_label_bytes_.load(), label.size());
  return CreateParts(s, form);  // another replica may have found them unused meanwhile
}

// The private key comes last: under its new label, its public key is whole and on disk.
Answer<void> KeyTable::SetLabels(const Session& s, const KeyPair& pair, const std::string& before,
                                 const std::string& stored) {
  for (const CK_OBJECT_HANDLE object : {pair.open, pair.secret}) {
    if (object == CK_INVALID_HANDLE) continue;
    if (auto set = SetLabel(s, object, before, stored); !set) return set;
    if (Status synced = sync_.Sync(); !synced) return Decline(std::move(synced).error());
  }
  return {};
}

// Two replicas may both create a part, which does no harm.
Answer<void> KeyTable::CreateParts(const Session& s, const ShortForm& form) {
  for (const std::string& part : form.parts) {
    const auto found = FindStored(s, part, true);
    if (!found) return std::unexpected(found.error());
    if (!found->empty()) continue;
    const auto made = MakeKey(s, part, KeyType::kAes256, true);
    const auto read = made ? ReadAttributes(s, made->secret, {CKA_LABEL}) : std::unexpected(made.error());
    if (!read) return std::unexpected(read.error());
    if (read->front() == part) continue;
    DestroyPair(s, *made);
    return Decline(Error::Transient("the HSM does not store labels of 127 bytes"));
  }
  if (Status synced = sync_.Sync(); !synced) return Decline(std::move(synced).error());
  return {};
}

Answer<void> KeyTable::RemoveUnusedParts(Lane& lane, const std::string& label) {
  const ShortForm form = Shorten(label);
  if (KnowsKeyWithHead(form.head)) return {};  // spares reading all labels for each version of a key
  const auto s = lane.session();
  if (!s) return std::unexpected(s.error());
  std::unique_lock changing(changing_);
  auto parts = FindParts(*s, form);
  changing.unlock();
  if (!parts) return std::unexpected(parts.error());
  if (parts->empty()) return {};
  auto used = HasKeyWithStem(*s, form.stem);
  if (!used) return std::unexpected(used.error());
  if (*used) return {};
  changing.lock();
  parts = FindParts(*s, form);  // reading all labels is slow, so their handles may be those of other keys by now
  if (!parts) return std::unexpected(parts.error());
  auto destroyed = DestroyObjects(lane, *parts);
  changing.unlock();
  // A key may have got this head since the search.
  used = HasKeyWithStem(*s, form.stem);
  if (!used) return std::unexpected(used.error());
  changing.lock();
  return *used ? CreateParts(*s, form) : destroyed;
}

bool KeyTable::KnowsKeyWithHead(const std::string& head) {
  const std::scoped_lock lock(mutex_);
  for (auto it = listed_.lower_bound(head); it != listed_.end() && it->first.starts_with(head); ++it)
    if (it->first.size() > kShortLabelBytes && Shorten(it->first).head == head) return true;
  return false;
}

Answer<bool> KeyTable::HasKeyWithStem(const Session& s, const std::string& stem) {
  const auto objects = ReadObjects(s, stem);
  if (!objects) return std::unexpected(objects.error());
  return std::ranges::any_of(*objects, [&](const StoredObject& one) { return one.label.starts_with(stem); });
}

}  // namespace rempart::pkcs11
