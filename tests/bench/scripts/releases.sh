#!/usr/bin/env bash
# hack/bench releases: the operator's CPU time for one change of a workload, with 1,000 followers of a channel that has 1 release,
# and then 500. OPERATORS names other builds of the operator to measure on the same objects.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../../../hack/lib.sh"
[[ ${1:-} == --no-build ]] || "$ROOT/hack/build" --preset release rempart-operator kubectl-rempart
source "$ROOT/hack/lib.d/own_cluster.sh" bench-releases
source "$ROOT/hack/lib.d/supplier.sh"
FOLLOWERS=1000 RELEASES=500 CHANGES=21

# Microseconds, of threads that have exited too. The process's CPU clock has the id ~pid << 3 | 2 (clock_getcpuclockid).
cpu() { python3 -SIc "import time; print(time.clock_gettime_ns(~$operator << 3 | 2) // 1000)"; }
# Idleness has no event: a second in which it used next to no CPU.
await_idle() {
  local before=0 now
  while now=$(cpu) && ((now - before > 2000 || before == 0)); do before=$now && sleep 1; done
}
measure() { # RELEASES
  local program before
  for program in "$ROOT/build/release/bin/rempart-operator" ${OPERATORS:-}; do
    kill_operator
    start_as_chart "$program" >/dev/null
    await_idle
    for ((i = 0; i < CHANGES; i++)); do
      before=$(cpu)
      kubectl label tenantworkload "w$i" -n acme "change=$SRANDOM" --overwrite >/dev/null
      await_idle
      say $(($(cpu) - before))
    done | sort -n | awk -v what="$("$program" --version) | $1" '{all[NR] = $1 / 1000}
      END {printf "| %s | %.1f | %.1f to %.1f |\n", what, all[(NR + 1) / 2], all[int(NR / 4) + 1], all[NR - int(NR / 4)]}' | tee -a "$state/rows"
  done
}

{
  "$ROOT/hack/cluster" up "$name"
  eval "$("$ROOT/hack/cluster" env "$name")"
  PATH=$ROOT/build/release/bin:$PATH
  helm install rempart "$ROOT/charts/rempart" --namespace rempart-system --create-namespace
  kubectl apply -f "$ROOT/crds/samples/namespace-acme.yaml" -f "$ROOT/crds/samples/region-france.yaml"
  start_as_chart "$ROOT/build/release/bin/rempart-operator"
  start_registry
  make_keys
  declare_airlock <<<'  waves: [{name: all, selector: {}, maxUnavailable: 10000}]'
  # Fifty have a pod: the simulated nodes hold no thousand.
  jq -n --argjson n "$FOLLOWERS" 'range($n) | {apiVersion: "rempart.dev/v1alpha1", kind: "TenantWorkload", metadata: {name: "w\(.)"},
    spec: {replicas: (if . < 50 then 1 else 0 end), update: {airlock: "vendor", channel: "web", images: {app: "web"}},
      template: {spec: {containers: [{name: "app"}]}}}}' | kubectl create -n acme -f -
  ship 2.0.0
  kubectl wait releases.rempart.dev/web-2.0.0 --for=condition=RolledOut --timeout=600s
} >/dev/null
say '| operator | releases | CPU for one change, median (ms) | quartiles |'
say '|---|---|---|---|'
measure 1
kill_operator
for ((n = 1; n < RELEASES; n++)); do
  digest=$(image "1.$n.0")
  sign_image "$digest"
  release_manifest "1.$n.0" "$digest"
done | kubectl create -f - >/dev/null
for ((n = 1; n < RELEASES; n++)); do
  for who in security-office operations; do kubectl-rempart release approve "web-1.$n.0" --key "$state/$who.pem" >/dev/null 2>&1; done
done
start_as_chart "$ROOT/build/release/bin/rempart-operator" >/dev/null
all_ended() { await_idle && [[ $(kubectl get releases.rempart.dev -o 'jsonpath={.items[*].status.state}') != *Pending* ]]; }
wait_until 900 all_ended
measure "$RELEASES"
awk -F'|' '{if ($2 in first) printf "%.2f times the first figure (aim: at most 1.5):%s\n", $4 / first[$2], $2; else first[$2] = $4}' "$state/rows"
