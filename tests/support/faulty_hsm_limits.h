// The limits of real HSMs, for faulty_hsm.cc. They are lines of the same file, and may be combined.
//   hardware                 the slot has CKF_HW_SLOT
//   max-label BYTES [CODE]   longer labels are refused, also in searches; default CKR_ATTRIBUTE_VALUE_INVALID
//   truncate-label BYTES     longer labels are truncated, without an error
//   flaky-label N            the first N changes to a label over 127 bytes fail with CKR_GENERAL_ERROR
//   max-objects N [CODE]     token and session objects together; default CKR_DEVICE_MEMORY
//   max-sessions N           CK_TOKEN_INFO names the limit
//   hidden-max-sessions N    only CKR_SESSION_COUNT shows it. FILE.calls gets a line for each of these
//   max-find N               C_FindObjects refuses to return more at once
//   no-session-keys          keys are generated only on the token
//   no-secret-id             a secret key cannot have a CKA_ID
//   token-flags FLAGS        added to those of CK_TOKEN_INFO
//   ignore-aad               GCM's associated data is dropped
#pragma once

#include <p11-kit/pkcs11.h>

#include <string>

namespace faulty_hsm {

// Returns the functions of `module` behind these limits. Call it once.
const CK_FUNCTION_LIST* WithLimits(const CK_FUNCTION_LIST* module);

// These are in faulty_hsm.cc.
std::string FaultFile();
void Note(const std::string& line);

}  // namespace faulty_hsm
