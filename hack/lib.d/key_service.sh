# A key service to try clients on, and all that it needs: an HSM in software, a certificate, and in the cluster that KUBECONFIG
# names a region, two pods and two keys. hack/clients and hack/bench keys source this; it starts nothing.
# shellcheck shell=bash

# make_certificate FOLDER: ca.pem, which is the service's own certificate, and key.pem
make_certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -keyout "$1/key.pem" -out "$1/ca.pem" -days 2 \
    -subj '/CN=key service under test' -addext 'subjectAltName=IP:127.0.0.1,DNS:localhost' 2>/dev/null
}

# make_token FOLDER: a token of SoftHSM that is called rempart, and its PIN in FOLDER/pin
make_token() {
  mkdir -p "$1/tokens"
  printf 'directories.tokendir = %s/tokens\nlog.level = ERROR\n' "$1" >"$1/softhsm2.conf"
  say 1234 >"$1/pin"
  SOFTHSM2_CONF=$1/softhsm2.conf softhsm2-util --init-token --free --label rempart --pin 1234 --so-pin 12345678 >/dev/null
}

# declare_keys: the region, and in the namespace acme the pods friend and stranger, each with an account of its own, and the keys
# payments and receipts, which friend may use. The pods are simulated: their node has the label that the operator gives to nodes in the
# region, and their address is this machine's loopback, from which the clients come.
declare_keys() {
  local who
  kubectl apply -f "$ROOT/crds/"
  kubectl wait --for=jsonpath='{.status.acceptedNames.kind}' --recursive=false -f "$ROOT/crds/" --timeout=30s
  kubectl wait --for=condition=Established --recursive=false -f "$ROOT/crds/" --timeout=30s
  kubectl apply -f "$ROOT/crds/samples/region-france.yaml" -f "$ROOT/crds/samples/namespace-acme.yaml"
  kubectl label --overwrite node fr-par-1-a rempart.node-restriction.kubernetes.io/region=france
  for who in friend stranger; do
    kubectl apply -f - <<EOF
apiVersion: v1
kind: ServiceAccount
metadata: {name: $who, namespace: acme}
---
apiVersion: v1
kind: Pod
metadata: {name: $who, namespace: acme}
spec:
  serviceAccountName: $who
  nodeName: fr-par-1-a
  containers: [{name: app, image: app}]
EOF
    kubectl wait -n acme "pod/$who" --for=condition=Ready --timeout=60s
    kubectl patch -n acme pod "$who" --subresource=status --type=merge -p '{"status":{"podIP":"127.0.0.1","podIPs":[{"ip":"127.0.0.1"}]}}'
  done
  kubectl apply -f - <<'EOF'
apiVersion: rempart.dev/v1alpha1
kind: TenantKey
metadata: {name: payments, namespace: acme}
spec: {region: france, algorithm: aes256-gcm, operations: [encrypt, decrypt, rotate], allow: [{serviceAccount: friend}]}
---
apiVersion: rempart.dev/v1alpha1
kind: TenantKey
metadata: {name: receipts, namespace: acme}
spec: {region: france, algorithm: ecdsa-p256, operations: [sign, verify, rotate], allow: [{serviceAccount: friend}]}
EOF
}

# write_program FILE: a shell script of what stands on standard input
write_program() {
  { say '#!/bin/sh' && cat; } >"$1"
  chmod +x "$1"
}

# write_service FOLDER [BUILD_DIR [FLAG]]: FOLDER/start becomes the service, which listens where KEYS_ADDRESS says; `FOLDER/jwt friend` prints that pod's
# token, and FOLDER/token one that has logged in. The HSM and the certificate are those of the folder above.
write_service() {
  local above=${1%/*}
  mkdir -p "$1/state"
  write_program "$1/start" <<EOF
exec env SOFTHSM2_CONF='$above/softhsm2.conf' KUBECONFIG='$KUBECONFIG' '${2:-$ROOT/build}/bin/rempart-keys' serve --region france \\
  --listen "\$KEYS_ADDRESS" --tls-cert-file '$above/ca.pem' --tls-key-file '$above/key.pem' --state-dir '$1/state' \\
  --hsm-token rempart --hsm-pin-file '$above/pin' --metrics-addr 0 --health-addr 0 ${3:+"${3@Q}"}
EOF
  write_program "$1/jwt" <<EOF
exec '$(command -v kubectl)' --kubeconfig '$KUBECONFIG' create token "\$1" -n acme --audience rempart-keys --duration 1h \\
  --bound-object-kind Pod --bound-object-name "\$1"
EOF
  write_program "$1/token" <<EOF
set -e
kubectl='$(command -v kubectl)'
"\$kubectl" --kubeconfig '$KUBECONFIG' wait -n acme tenantkeys --all --for=condition=Ready --timeout=60s >&2
jwt=\$('$1/jwt' friend)
curl -sS --fail-with-body --cacert '$above/ca.pem' -d "{\"role\":\"any\",\"jwt\":\"\$jwt\"}" "https://\$KEYS_ADDRESS/v1/auth/kubernetes/login" |
  jq -r .auth.client_token
EOF
}
