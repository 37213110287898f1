// Streams one blob from or to a registry, and continues after a broken connection. Private to src/oci. Any thread.
#pragma once

#include <functional>
#include <stop_token>
#include <string>

#include "src/oci/session.h"
#include "src/oci/store.h"

namespace rempart::oci {

// Sends nothing before the first read. `get.max_bytes` is the blob's size; `doing` comes before each error.
ReaderPtr DownloadBlob(Session& session, RegistryRequest get, std::string doing, std::stop_token stop);

// `post` begins an upload. See Store::PutBlob.
Status UploadBlob(Session& session, const RegistryRequest& post, const Blob& blob,
                  const std::function<Result<ReaderPtr>()>& open, const std::string& doing,
                  const std::stop_token& stop);

}  // namespace rempart::oci
