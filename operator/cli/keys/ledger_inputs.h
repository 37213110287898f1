// The files and keys that `kubectl rempart ledger verify` is given. Functions may be called from any thread.
#pragma once

#include <string>
#include <vector>

#include "operator/keys/ledger/ledger_verify.h"
#include "src/base/result.h"
#include "src/crypto/dsse.h"
#include "src/crypto/public_key.h"

namespace rempart::cli {

// The segments of the current ledgers, as ListLedgerInputs finds them.
Result<std::vector<keys::LedgerCopy>> FindLedgerCopies(const std::vector<std::string>& given,
                                                       const keys::ReadSome& standard_input);

// `given`: PEM files, and folders that are searched for *.pub.pem. Each key is returned once, named by its file.
// Errors: kInvalid, naming the flag and the path.
Result<std::vector<crypto::NamedKey>> ReadPublicKeys(const std::string& flag, const std::vector<std::string>& given);
// The same for --key, without names.
Result<std::vector<crypto::PublicKey>> ReadLedgerKeys(const std::vector<std::string>& given);

// Returns the text of a certificate of destruction, in UTF-8.
Result<std::string> ReadCertificateFile(const std::string& file);

}  // namespace rempart::cli
