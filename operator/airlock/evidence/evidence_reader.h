// Reads the signatures and attestations of one image of a release from a registry, and verifies them with the airlock's
// keys. It remembers each document, so that a second read fetches only manifests. Owned by whoever evaluates that image
// under one version of the airlock's rules; one thread at a time.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>

#include "operator/airlock/evidence/checks.h"
#include "operator/api/airlock.h"
#include "src/oci/image_graph.h"
#include "src/oci/registry.h"

namespace rempart::evidence {

class EvidenceReader {
 public:
  // `airlock` has a reception. `version` is the release's.
  EvidenceReader(api::AirlockPtr airlock, api::ReleaseImage image, const std::string& version = "");

  using SkipAttachment = std::function<bool(const oci::GraphNode&)>;

  // Blocks. Returns the registry's errors. There is no partial result, because an unread document might be the newest
  // report. So `skip`, which selects referrers that are not downloaded, is not for a verdict.
  Status Read(oci::Registry& registry, const std::stop_token& stop, const SkipAttachment& skip = {});
  // These return the results of the last successful Read.
  const oci::ImageGraph& graph() const { return graph_; }
  const ImageEvidence& evidence() const { return evidence_; }

  // For Evaluate. `registry` outlives the function.
  LoadContent Loader(oci::Registry& registry, const std::stop_token& stop);

 private:
  struct Layer {
    std::optional<Document> document;  // nothing if it is ignored
    std::set<std::string> unusable_signatures{}, unusable_attestations{};
  };
  using Known = std::map<std::string, Layer>;  // by digest and annotations

  const std::string& RepositoryOfBlob(const std::string& digest) const;
  Result<Layer> ReadLayer(oci::Registry& registry, const oci::Descriptor& layer, const std::stop_token& stop);
  Status ReadLayers(oci::Registry& registry, bool in_index, Known& known, const std::stop_token& stop);
  void AddLayer(const Layer& layer, const std::vector<std::string>& index_signers);
  Layer VerifyEnvelope(std::string bytes, const oci::Descriptor& layer, Document document) const;

  const api::AirlockPtr airlock_;
  const api::ReleaseImage image_;
  const std::string tag_;
  const std::vector<api::Signatory> signatories_;  // for its repository
  oci::ImageGraph graph_;
  ImageEvidence evidence_;
  Known known_;
  std::map<std::string, std::string> elsewhere_;  // the repository of each blob that is not in the image's
  // Caches only the reports and VEX documents used since the previous Read. A year of scans would not fit in memory.
  std::map<std::string, std::shared_ptr<const Content>> contents_;
  std::set<std::string> used_;
};

// Selects the image and the attachments that the airlock's keys signed, for promotion. Reports must also be `cited`.
// Anybody who can push to the supplier's repository can attach anything, even another image.
oci::ImageGraph SelectTrusted(const oci::ImageGraph& graph, const ImageEvidence& evidence,
                              const std::set<std::string>& cited);

}  // namespace rempart::evidence
