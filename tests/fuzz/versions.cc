// A tag and a range, with a newline between. A version is in its own range, and an alternative never takes one away.
#include <string>

#include "operator/airlock/reception/version_range.h"
#include "operator/airlock/rollout/version.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rempart;
  const std::string text(fuzz::Text(data, size)), tag = text.substr(0, text.find('\n'));
  static const reception::TagPattern pattern("(.*?)(?:-r(.*))?");
  if (const auto read = pattern.Read(tag))
    fuzz::Must(airlock::CompareVersions(read->version, "invalid") > 0, "a pattern gives only valid versions");
  const auto version = reception::VersionOfTag(tag);
  if (!version) return 0;
  fuzz::Must(airlock::TagOfVersion(*version) == tag, "a version has its tag");
  const std::string own = version->substr(0, version->find('+'));
  fuzz::Must(reception::IsInRange(*version, text.substr(tag.size()) + " || " + own), "a version is in its own range");
  return 0;
}
