// Decides whether an OpenVEX product is a finding's image, package or program. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/airlock/evidence/document.h"

namespace rempart::evidence {

// One platform of an image.
struct VexSubject {
  std::string repository;
  std::vector<std::string> digests;  // of its manifest, and of the index
  std::string platform{};            // "linux/amd64"; "" if it is not known
  std::string tag{};                 // at its supplier
  std::string registry{};            // the supplier's, with its prefix; "" if it is not known
};

// A statement dismisses a finding only if it certainly applies, and restores one if it possibly does.
struct VexMatch {
  enum class Level : std::uint8_t { kOtherProduct, kOtherBuild, kPossible, kCertain } level = Level::kOtherProduct;
  std::string why_not{};  // "" if it is certain
};

VexMatch MatchProduct(const VexProduct& product, const Finding& finding, const VexSubject& subject);

}  // namespace rempart::evidence
