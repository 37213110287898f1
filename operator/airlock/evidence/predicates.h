// The parsers of each kind of predicate, for ParseStatement. Private to this folder. Pure; any thread. Errors:
// kInvalid.
#pragma once

#include <string>
#include <string_view>

#include "operator/airlock/evidence/document.h"
#include "src/base/printable.h"
#include "src/kube/decode.h"

namespace rempart::evidence {

inline constexpr std::size_t kMaxEntries = 500'000;  // packages, findings or statements of one document

Status ParseSpdx(kube::View predicate, Statement& statement, Content& content);
Status ParseCycloneDx(kube::View predicate, Statement& statement, Content& content);
Status ParseProvenance(kube::View predicate, Statement& statement, Content& content);
Status ParseScan(kube::View predicate, Statement& statement, Content& content);
Status ParseOpenVex(kube::View predicate, Statement& statement, Content& content);

inline std::string NameAt(kube::View value) { return Printable(value.Str(), 128); }
inline std::string UrlAt(kube::View value) { return Printable(value.Str(), 512); }

}  // namespace rempart::evidence
