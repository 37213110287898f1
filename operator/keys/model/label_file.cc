#include "operator/keys/model/label_file.h"

#include <ranges>
#include <string_view>
#include <utility>

#include "operator/keys/model/key_label.h"
#include "src/base/read_file.h"
#include "src/base/write_file.h"

namespace rempart::keys {
namespace {

constexpr std::size_t kMaxLabelFileBytes = 64 * 1024 * 1024;

}  // namespace

Result<std::set<std::string>> ReadLabelFile(const std::string& path) {
  const auto text = ReadFile(path, kMaxLabelFileBytes);
  std::set<std::string> labels;
  if (!text) return text.error().kind == ErrorKind::kNotFound ? Result<std::set<std::string>>() : Fail(text.error());
  for (const auto line : std::views::split(*text, '\n')) {
    if (!line.empty()) labels.emplace(line.begin(), line.end());
  }
  return labels;
}

Status AddToLabelFile(const std::string& path, const std::set<std::string>& labels) {
  auto all = ReadLabelFile(path);
  if (!all) return Fail(std::move(all).error());
  const std::size_t before = all->size();
  for (const std::string& label : labels) {
    if (ReadKeyLabel(label) && !label.contains('\n')) all->insert(label);
  }
  if (all->size() == before) return {};
  std::string text;
  for (const std::string& label : *all) text += label + "\n";
  if (text.size() > kMaxLabelFileBytes) return Fail(Error::Invalid(path + " would have too many labels"));
  return WriteFile(path, text);
}

}  // namespace rempart::keys
