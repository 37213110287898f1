# shellcheck shell=bash disable=SC2154  # state, and the functions of the story, are those of hack/demo
# A chapter of hack/demo: a supplier pushes, and the airlock receives and evaluates. The registries are real. The SBOMs
# and the scanner's reports are written here, with invented vulnerabilities. So is the Sigstore that signs keyless.

source "$ROOT/hack/lib.d/supplier.sh"
source "$ROOT/hack/demo.d/registries.sh"

oci_push() { "$ROOT/hack/demo.d/oci_push.py" "$1" "$(host_of "$2")/acme/api" "${@:3}"; } # COMMAND REGISTRY ARGUMENT...
workflow=https://ci.vendor.example/acme/api/release.yaml@refs/tags
sigstore() { python3 -B "$ROOT/hack/demo.d/local_sigstore.py" "$state/sigstore" "$@"; }
publish() { # VERSION PACKAGE=VERSION...: sets $digest
  digest=$(oci_push push supplier "$1")
  jq -n '{spdxVersion: "SPDX-2.3", packages: [$ARGS.positional[] | split("=") | {name: .[0], versionInfo: .[1]}]}' --args "${@:2}" |
    sigstore attest "$(host_of supplier)/acme/api" "$digest" "$workflow/$1" https://spdx.dev/Document
  # Last, so that Verified means that the SBOM is copied too: that copy and the scan rewrite the same tag.
  sigstore sign "$(host_of supplier)/acme/api" "$digest" "$workflow/$1"
}
scan() { # [ID=SEVERITY=PACKAGE=VERSION...]: as the region's Trivy would, in the quarantine
  jq -n --arg image "acme/api@$digest" '{metadata: {scanFinishedOn: (now | todate)}, scanner: {result: {SchemaVersion: 2,
      Metadata: {RepoDigests: [$image]}, Results: [{Class: "os-pkgs", Vulnerabilities:
      [$ARGS.positional[] | split("=") | {VulnerabilityID: .[0], Severity: .[1], PkgName: .[2], InstalledVersion: .[3]}]}]}}}' --args "$@" |
    oci_push attest quarantine "$digest" "$state/scanner.key" https://cosign.sigstore.dev/attestation/vuln/v1
}
appears() { kubectl wait "releases.rempart.dev/api-$1" --for=create --timeout=60s; }
is_evaluated() { becomes "releases.rempart.dev/api-$1" '.status.conditions[?(@.type=="Evaluated")].reason' "$2"; }
waits_for_scan() { appears "$1" && kubectl wait "releases.rempart.dev/api-$1" --for=condition=Verified --timeout=60s && is_evaluated "$1" Missing; }
approve_api() { kubectl rempart release approve "api-$1" --key "$state/$2.pem"; }
rolls_out() { approve_api "$1" security-office && approve_api "$1" operations && becomes "releases.rempart.dev/api-$1" .status.state RolledOut; }
nodes_can_pull() { # DIGEST
  curl -sfI --noproxy '*' -H 'Accept: application/vnd.oci.image.manifest.v1+json' "http://$(host_of region)/v2/acme/api/manifests/$1"
}
nodes_cannot_pull() { ! nodes_can_pull "$1"; }

for one in supplier quarantine region; do start_distribution "$one"; done
make_keys
openssl ecparam -name prime256v1 -genkey -noout -out "$state/scanner.key"
tell 'The supplier pushes acme/api:1.0.0 with an SBOM to its own registry. Its CI signs both keyless, with Sigstore.'
publish 1.0.0 openssl=3.0.15 zlib=1.2.13 curl=8.9.0
kubectl patch sovereignregion france --type=merge -p '{"spec":{"images":{"registries":["registry.example","'"$(host_of region)"'"]}}}' >/dev/null
host=$(host_of region) declare_airlock supplier <<Y
  source:
    registry: {host: "$(host_of supplier)"}
    channels: [{name: api, images: [{name: api, repository: acme/api}], versions: "^1"}]
    every: 1s
  quarantine: {registry: {host: "$(host_of quarantine)"}}
  evidence:
    sbom: {required: true}
    vulnerabilities:
      maxSeverity: Medium
      signers:
      - name: trivy
        publicKey: |
$(public_key "$state/scanner.key" | sed 's/^/  /')
      vexSigners:
      - name: vendor
        publicKey: |
$(public_key "$state/vendor.key" | sed 's/^/  /')
  waves: [{name: all, selector: {}}]
Y
kubectl patch airlock supplier --type=merge -p "$(jq -n --arg root "$(sigstore root)" --arg workflow "${workflow//./\\.}" '{spec: {
  sigstore: {trustedRoot: $root}, signatures: [{name: "vendor-ci", repositories: ["acme/api"],
    keyless: {issuer: "https://ci.vendor.example", subjectPattern: ($workflow + "/.+")}}]}}')" >/dev/null
kubectl apply -f - >/dev/null <<Y
apiVersion: rempart.dev/v1alpha1
kind: TenantWorkload
metadata: {name: api, namespace: acme}
spec: {region: france, update: {airlock: supplier, channel: api, images: {app: api}}, template: {spec: {containers: [{name: app}]}}}
Y
start_airlock receive
start_airlock evaluate --interval 1s
check 'it is copied into quarantine, and a Release appears' appears 1.0.0
check 'its keyless signature is verified offline, but without a scan it does not pass' waits_for_scan 1.0.0
scan CVE-2099-1001=MEDIUM=zlib=1.2.13
check "the region's scanner attests a report, and it passes" is_evaluated 1.0.0 Passed
check 'nodes cannot pull it yet' nodes_cannot_pull "$digest"
check 'two approvers sign it, and it rolls out' rolls_out 1.0.0
check "from the region's registry" nodes_can_pull "$digest"

publish 1.1.0 openssl=3.0.15 zlib=1.2.13 curl=8.10.0
check 'the supplier pushes 1.1.0' waits_for_scan 1.1.0
scan CVE-2099-1001=MEDIUM=zlib=1.2.13 CVE-2099-2002=CRITICAL=curl=8.10.0
check 'a critical vulnerability stops it' is_evaluated 1.1.0 Vulnerable
tell "$(condition releases.rempart.dev/api-1.1.0 Evaluated message)"
check 'approve refuses it, unless the approver accepts that finding' refused CVE-2099-2002 approve_api 1.1.0 security-office
check 'it stays in quarantine' nodes_cannot_pull "$digest"

publish 1.2.0 openssl=3.0.15 zlib=1.3.1 libxml2=2.12.6
check 'the supplier pushes 1.2.0' waits_for_scan 1.2.0
scan CVE-2099-3003=HIGH=libxml2=2.12.6
check 'the scanner finds a high one in it' is_evaluated 1.2.0 Vulnerable
jq -n --arg image "pkg:oci/api@$digest" '{"@context": "https://openvex.dev/ns/v0.2.0", timestamp: (now | todate), statements: [{vulnerability:
    {name: "CVE-2099-3003"}, products: [{"@id": $image}], status: "not_affected", justification: "vulnerable_code_not_in_execute_path"}]}' |
  oci_push attest supplier "$digest" "$state/vendor.key" https://openvex.dev/ns
check "the supplier's VEX statement says that the image is not affected, and it passes" is_evaluated 1.2.0 Passed
tell 'kubectl rempart release describe api-1.2.0'
kubectl rempart release describe api-1.2.0 | sed -n '/^Checks:/,$ {/^ *sha256:/d; s/^/     /p}'
check 'it is approved, and rolls out' rolls_out 1.2.0
kubectl delete tenantworkload -n acme api >/dev/null
kill "${reception_pids[@]}" 2>/dev/null || true
reception_pids=()
