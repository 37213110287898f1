#include "src/kube/object.h"

#include "src/http/header_text.h"

namespace rempart::kube {

std::string Resource::ApiVersion() const {
  std::string out(group);
  if (!out.empty()) out += '/';
  return out += version;
}

std::string Resource::Path(std::string_view ns, std::string_view name, std::string_view subresource) const {
  std::string path = group.empty() ? "/api/" : "/apis/" + http::Escape(group) + "/";
  path += http::Escape(version);
  if (namespaced && !ns.empty()) path += "/namespaces/" + http::Escape(ns);
  path += "/" + http::Escape(plural);
  if (!name.empty()) path += "/" + http::Escape(name);
  if (!subresource.empty()) path += "/" + http::Escape(subresource);
  return path;
}

}  // namespace rempart::kube
