#!/usr/bin/env bash
# `helm upgrade` from the first release, whose operator works until then, while tenants go on: no pod is replaced, and the
# gate refuses without a gap. Builds that operator once, for some minutes, and keeps it.
#
# Usage: hack/test.d/upgraded.sh [PROGRAM]      PROGRAM: the operator of the commit below, where there is one already
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

BEFORE=c21a263e05468f333b4710b97ff4489e33cd1aa6
if ! our_git cat-file -e "$BEFORE" 2>/dev/null; then
  say "upgraded: not tried, this clone does not have the commit ${BEFORE:0:7}"
  exit
fi
before=${1:-$CACHE/before/$BEFORE/rempart-operator}
name=upgraded-$$
state=$(mktemp -d "${TMPDIR:-/tmp}/rempart-upgraded.XXXXXX")
operator='' load=''
finish() {
  local status=$? pid
  trap - EXIT
  for pid in $operator $load; do kill "$pid" 2>/dev/null || true; done
  ((status == 0)) || tail -n 5 "$state"/*.log 2>/dev/null || true
  "$ROOT/hack/cluster" down "$name" >/dev/null 2>&1 || true
  rm -rf "$state"
  exit "$status"
}
trap finish EXIT
trap 'exit 130' INT TERM

our_git archive "$BEFORE" | tar -x -C "$state"
build_before() {
  cmake -S "$state" -B "$state/build" -G Ninja -DCMAKE_BUILD_TYPE=None # without optimisation
  cmake --build "$state/build" --target rempart-operator
  install -D "$state/build/bin/rempart-operator" "$before"
}
[[ -x $before ]] || run_long 'the first release' "$CACHE/logs/before.log" build_before

"$ROOT/hack/cluster" up "$name"
eval "$("$ROOT/hack/cluster" env "$name")"
start() { # PROGRAM: under the chart's account
  local account
  account=$(kubectl get deployment rempart -n rempart-system -o 'jsonpath={.spec.template.spec.serviceAccountName}')
  kubectl config view --raw --flatten >"$state/kubeconfig"
  kubectl --kubeconfig "$state/kubeconfig" config set-credentials operator \
    --token="$(kubectl create token "$account" -n rempart-system --duration 1h)" >/dev/null
  kubectl --kubeconfig "$state/kubeconfig" config set-context --current --user=operator >/dev/null
  POD_NAMESPACE=rempart-system KUBECONFIG=$state/kubeconfig "$1" --leader-elect=false --metrics-addr 0 --health-addr 0 \
    >"$state/$(basename "$(dirname "$1")").log" 2>&1 &
  operator=$!
}
pods() { kubectl get pods -n acme -o json | jq -r '.items[] | select(.metadata.ownerReferences[0].kind != "Job") | .metadata.uid' | sort; }

helm install rempart "$state/charts/rempart" --namespace rempart-system --create-namespace >/dev/null
start "$before"
samples=$state/crds/samples
kubectl apply -f "$samples/namespace-acme.yaml" -f "$samples/region-france.yaml"
kubectl wait sovereignregion/france --for=condition=Ready --timeout=60s
for kind in deployment daemonset job cronjob; do kubectl apply -f "$samples/workload-$kind.yaml"; done
workload() { # NAME [MEMBERS]: whose replicas nobody declares
  printf '%s\n' 'apiVersion: rempart.dev/v1alpha1' 'kind: TenantWorkload' "metadata: {name: $1, namespace: acme}" \
    "spec: {${2:-}template: {spec: {containers: [{name: app, image: registry.example/app:1}]}}}"
}
workload undeclared | kubectl apply -f -
workload database 'statefulSet: {serviceName: database}, ' | kubectl apply -f -
workload passing >"$state/passing.yaml"
kubectl wait tenantworkloads --all -n acme --for=condition=Ready --timeout=90s
kubectl patch sovereignregion france --type=merge -p '{"spec":{"enforcement":"Enforce"}}'

abroad='{apiVersion: v1, kind: Pod, metadata: {name: abroad, namespace: acme}, spec: {nodeName: de-fra-1-a,
  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}, containers: [{name: app, image: "registry.example/app:1",
  securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]}}'
refused() { ! kubectl create --dry-run=server -f - <<<"$abroad" >>"$state/load.log" 2>&1 && tail -n 1 "$state/load.log" | grep -q 'RP-'; }
wait_until 60 refused
# Asks without a pause, and says each time that somebody got in; others come and go meanwhile.
ask() {
  local n=0
  while true; do
    refused || say "$EPOCHREALTIME let in: $(tail -n 1 "$state/load.log")" >>"$state/gaps"
    say $((n += 1)) >"$state/asked"
    if ((n % 2)); then kubectl apply -f "$state/passing.yaml"; else kubectl delete --wait=false -f "$state/passing.yaml"; fi >/dev/null 2>&1 || true
  done
}
pods >"$state/pods"
: >"$state/gaps"
ask &
load=$!

helm upgrade rempart "$ROOT/charts/rempart" --namespace rempart-system >/dev/null
kubectl apply --server-side --force-conflicts -f "$ROOT/crds" >/dev/null
kill "$operator"
wait "$operator" || true
ended=$(date -u +%FT%TZ)
start "$ROOT/build/bin/rempart-operator"
looked() { kubectl get sovereignregion france -o json | jq -e --arg ended "$ended" '.status.gate.lastHeld > $ended' >/dev/null; } # by the new one
wait_until 180 looked
kubectl wait tenantworkload -n acme collector database report undeclared web --for=condition=Ready --timeout=90s >/dev/null
kill "$load"
wait "$load" 2>/dev/null || true
load=
gone=$(comm -23 "$state/pods" <(pods) | wc -l)
say "asked $(cat "$state/asked") times; $(wc -l <"$state/gaps") let in; $gone of $(wc -l <"$state/pods") pods gone"
[[ ! -s $state/gaps ]] || { head -n 3 "$state/gaps" && exit 1; }
((gone == 0)) || exit 1
say 'upgraded: from the first release under load, no pod was replaced and nobody got in'
