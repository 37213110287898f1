// RFC 3161 timestamps over a signature's bytes.
#include <openssl/pkcs7.h>
#include <openssl/ts.h>

#include <ctime>
#include <utility>

#include "src/crypto/digest.h"
#include "src/sigstore/authorities.h"

namespace rempart::sigstore {
namespace {

std::optional<WallTime> TimeOfStamp(TS_TST_INFO* info) {
  constexpr int kYear1970 = 70, kYear2200 = 300;  // later ones would overflow a WallTime
  std::tm time{};
  if (ASN1_TIME_to_tm(TS_TST_INFO_get_time(info), &time) != 1 || time.tm_year < kYear1970 || time.tm_year > kYear2200)
    return std::nullopt;
  return WallTime(std::chrono::seconds(timegm(&time)));
}

bool StampsSignature(TS_TST_INFO* info, std::string_view signature) {
  TS_MSG_IMPRINT* const imprint = TS_TST_INFO_get_msg_imprint(info);
  const ASN1_OBJECT* algorithm = nullptr;
  X509_ALGOR_get0(&algorithm, nullptr, nullptr, TS_MSG_IMPRINT_get_algo(imprint));
  using enum crypto::Hash;
  for (const auto& [id, hash] :
       {std::pair(NID_sha256, kSha256), std::pair(NID_sha384, kSha384), std::pair(NID_sha512, kSha512)}) {
    if (OBJ_obj2nid(algorithm) != id) continue;
    const ASN1_OCTET_STRING* stamped = TS_MSG_IMPRINT_get_msg(imprint);
    return std::string_view(reinterpret_cast<const char*>(ASN1_STRING_get0_data(stamped)),
                            static_cast<std::size_t>(ASN1_STRING_length(stamped))) == crypto::Digest(hash, signature);
  }
  return false;
}

}  // namespace

Result<WallTime> VerifyTimestamp(std::string_view response, std::string_view signature,
                                 const TrustedRoot::Content& root) {
  const unsigned char* bytes = crypto::Bytes(response.data());
  const std::unique_ptr<TS_RESP, crypto::FreedBy<TS_RESP_free>> parsed(
      d2i_TS_RESP(nullptr, &bytes, static_cast<long>(response.size())));
  TS_TST_INFO* const info = parsed ? TS_RESP_get_tst_info(parsed.get()) : nullptr;
  const auto time = info != nullptr && TS_TST_INFO_get_version(info) == 1 ? TimeOfStamp(info) : std::nullopt;
  if (!time) return Fail(Error::Invalid("its RFC 3161 timestamp cannot be read"));
  if (!StampsSignature(info, signature)) return Fail(Error::Invalid("its RFC 3161 timestamp is for another signature"));
  for (const Authority& authority : root.timestamp_authorities) {
    const StorePtr store = authority.valid.Contains(*time) ? StoreOf(authority, *time) : nullptr;
    if (store &&
        TS_RESP_verify_signature(TS_RESP_get_token(parsed.get()), ChainOf(authority).get(), store.get(), nullptr) == 1)
      return *time;
  }
  return Fail(Untrusted("its timestamp authority is unknown, or was not valid at that time"));
}

}  // namespace rempart::sigstore
