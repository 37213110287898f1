#include "src/manifest/for_each_object.h"

#include <fmt/format.h>

namespace rempart::manifest {

Status ForEachObject(std::string content, const std::string& file, const std::function<Status(Manifest&)>& visit) {
  NormalizeText(content);
  for (const DocumentText& document : SplitDocuments(content)) {
    Manifests read = ReadDocument(document);
    if (!read.problems.empty()) {
      const ManifestProblem& problem = read.problems.front();
      return Fail(Error::Invalid(fmt::format("{}:{}: {}", file, problem.line, problem.message)));
    }
    for (Manifest& one : read.objects)
      if (auto visited = visit(one); !visited) return visited;
  }
  return {};
}

}  // namespace rempart::manifest
