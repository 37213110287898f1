// A region's spec.access.identity: its reader, and what its issuers say about names and MFA. Pure; any thread.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "operator/api/region_rules.h"
#include "src/kube/object.h"

namespace rempart::api {

// Keys of userInfo.extra. The printed AuthenticationConfiguration fills rempart.dev/CLAIM from the token's CLAIM.
inline constexpr char kClaimExtraPrefix[] = "rempart.dev/";
inline constexpr char kIssuerExtra[] = "rempart.dev/iss", kMethodsExtra[] = "rempart.dev/amr",
                      kLevelExtra[] = "rempart.dev/acr";
inline constexpr char kCredentialExtra[] = "authentication.kubernetes.io/credential-id";
inline constexpr char kTokenCredential[] = "JTI=", kCertificateCredential[] = "X509SHA256=";

// A dry run that creates a ConfigMap of this name gets this warning, and that of RP-714 if the login fails it.
inline constexpr char kLoginCheckName[] = "rempart-identity-check", kLoginCheckAnswer[] = "the login was evaluated";

inline constexpr char kServiceAccountPrefix[] = "system:serviceaccount:", kNodeUserPrefix[] = "system:node:";
// Kubernetes' own users, besides nodes. Not all of system:*, since system:admin is a person in k3s and OpenShift.
inline constexpr auto kComponentUsers = std::to_array<const char*>(
    {"system:apiserver", "system:kube-controller-manager", "system:kube-scheduler", "system:kube-proxy",
     "system:cloud-controller-manager", "kube-apiserver-kubelet-client"});

// Reads all but `except`, which is a list like the others of spec.access.
RegionRules::Identity ReadIdentity(const Field& at, SpecReader& reader);

// Whether the user is a service account, a node, or one of kComponentUsers.
bool IsProgram(std::string_view user);
// Returns the issuer whose prefix the name has, or nullptr.
const RegionRules::Issuer* IssuerOf(const RegionRules::Identity& identity, std::string_view name);

// Whether this value of the extra `key` is known to mean a second factor.
bool MeansMfa(std::string_view key, std::string_view value);
// Whether the issuer's mfaValues say so. A password never counts.
bool DeclaresMfa(const RegionRules::Issuer& issuer, const std::string& key, std::string_view value);
// Whether every login that meets the issuer's `require` has a value of either kind.
bool RequiresMfa(const RegionRules::Issuer& issuer);
// Whether admission denies a login of this issuer that lacks a second factor.
bool EnforcesMfa(const RegionRules::Identity& identity, const RegionRules::Issuer& issuer);
// Returns "rempart.dev/acr=gold, rempart.dev/amr=otp|hwk", or "".
std::string ValuesText(const RegionRules::Issuer::Values& all);
inline std::string RequirementText(const RegionRules::Issuer& issuer) { return ValuesText(issuer.require); }

}  // namespace rempart::api
