// Backups of the embedded SoftHSM: one that is accepted names only plain files, and is the same when written again.
// The input is the backup's JSON; it is also tried as the compressed file itself.
#include "operator/keys/admin/token_backup.h"
#include "src/zstd/zstd.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rempart;
  (void)keys::DecodeBackup(fuzz::Text(data, size));
  const auto backup = keys::DecodeBackup(zstd::Compress(fuzz::Text(data, size)).value());
  if (!backup) return 0;
  fuzz::Must(!backup->folder.contains('/') && backup->folder != "..", "the folder is a plain name");
  for (const auto& [name, content] : backup->files) fuzz::Must(!name.contains('/') && name != "..", "a name is plain");
  const auto again = keys::DecodeBackup(keys::EncodeBackup(*backup).value());
  fuzz::Must(again && again->files == backup->files, "its files are the same again");
  return 0;
}
