# shellcheck shell=bash disable=SC2154  # state, and the functions of the story, are those of hack/demo
# A chapter of hack/demo: a supplier's updates arrive in stages.

shop_pid='' prometheus_pid='' with_prometheus=$(command -v prometheus || true)

# The region's monitoring: the real Prometheus, which scrapes the shop's error counter each second.
start_monitoring() {
  local shop
  mkdir "$state/shop"
  say 0 >"$state/shop/errors"
  "$ROOT/hack/demo.d/shop.py" "$state/shop" >"$state/shop/port" 2>"$state/shop.log" &
  shop_pid=$!
  soon test -s "$state/shop/port" || return
  [[ $with_prometheus ]] || return 0
  shop=127.0.0.1:$(<"$state/shop/port")
  printf 'global: {scrape_interval: 1s}\nscrape_configs: [{job_name: shop, static_configs: [{targets: ["%s"]}]}]\n' "$shop" >"$state/prometheus.yml"
  prometheus --config.file="$state/prometheus.yml" --storage.tsdb.path="$state/prometheus" --web.listen-address=127.0.0.1:0 \
    >"$state/prometheus.log" 2>&1 &
  prometheus_pid=$!
  soon has_monitoring
}
monitoring() { sed -nE 's/.*"Listening on" address=([0-9.:]+).*/\1/p' "$state/prometheus.log"; }
has_monitoring() { [[ $(monitoring) ]]; }
runs() { # NAME DIGEST
  kubectl wait "deployment/$1" -n acme --for=create --timeout=60s &&
    becomes "deployment/$1" '.spec.template.spec.containers[0].image' "$host/acme/web@sha256:$2" -n acme
}

tell '' 'Another airlock has no quarantine: a pipeline copies its images and declares its Releases. They roll out in waves:'
check 'its images are in a registry of the region' start_registry
check "the region has its own ${with_prometheus:+monitoring and }on-call service" start_monitoring
kubectl patch sovereignregion france --type=merge -p '{"spec":{"images":{"registries":["registry.example","'"$host"'"]}}}' >/dev/null
metric_gate() {
  [[ $with_prometheus ]] || return 0
  cat <<Y
    gates:
    - name: errors
      prometheus: {address: "http://$(monitoring)", query: "sum(rate(http_errors_total[5s]))", below: 1}
      every: 1s
      failures: 2
Y
}
declare_waves() { # SOAK FAIL_AFTER: of the canary
  declare_airlock <<Y
  waves:
  - name: canary
    selector: {matchLabels: {wave: canary}}
    soak: $1
    failAfter: $2
$(metric_gate)
  - {name: production, selector: {}, maxUnavailable: 2}
  notify:
  - {name: on-call, address: "http://127.0.0.1:$(<"$state/shop/port")/hook", events: [WaveBroken]}
Y
}
declare_waves 5s 10m
follower shop-canary canary
follower shop all
check 'a workload that follows the channel waits for a first release' \
  becomes tenantworkload/shop '.status.conditions[?(@.type=="Ready")].reason' WaitsForRelease -n acme
first=$(image 1.0.0)
sign_image "$first"
release 1.0.0 "$first"
check 'the supplier'"'"'s signature on its images is verified' kubectl wait releases.rempart.dev/web-1.0.0 --for=condition=Verified --timeout=60s
tell 'kubectl rempart release approve web-1.0.0 --key security-office.pem'
check 'one approver is not enough' approve 1.0.0 security-office
check 'the release says whose approval it has' soon prints security-office kubectl rempart release describe web-1.0.0
check 'a second one, of another organisation, lets it in' approve 1.0.0 operations
check 'the canary gets it first' runs shop-canary "$first"
check 'then production' runs shop "$first"
check 'it has rolled out' state_of 1.0.0 RolledOut
unsigned=$(image 1.1.0)
release 1.1.0 "$unsigned"
check 'a release without a signature stops' becomes releases.rempart.dev/web-1.1.0 '.status.conditions[?(@.type=="Verified")].reason' NotSigned
tell "$(condition releases.rempart.dev/web-1.1.0 Verified message)"
declare_waves 1h 10m # the next two releases fail during their soak
bad=$(image 1.2.0)
sign_image "$bad"
release 1.2.0 "$bad"
for who in security-office operations; do approve 1.2.0 "$who" >/dev/null 2>&1; done
check 'one that was signed and approved reaches the canary' runs shop-canary "$bad"
wave_is 1.2.0 canary Soaking >/dev/null
check 'there its pod crashes' crash acme 1.2.0
declare_waves 1h 5s # only now: on a busy machine, a healthy pod can take 5 s too
check 'it rolls back automatically' state_of 1.2.0 WentBack
tell "$(kubectl get releases.rempart.dev web-1.2.0 -o 'jsonpath={.status.message}')"
declare_waves 1h 10m
check 'the canary runs the release before' runs shop-canary "$first"
check 'and production never had another' runs shop "$first"
kubectl wait -n acme tenantworkload/shop-canary --for=condition=Ready --timeout=60s >/dev/null
wrong=$(image 1.3.0)
sign_image "$wrong"
release 1.3.0 "$wrong"
for who in security-office operations; do approve 1.3.0 "$who" >/dev/null 2>&1; done
check 'the next one reaches the canary, and its pods are well' runs shop-canary "$wrong"
if [[ $with_prometheus ]]; then
  say 50 >"$state/shop/errors"
  tell 'but it gives 50 errors a second, as Prometheus sees:'
  check 'its gate takes it back' state_of 1.3.0 WentBack
else
  say 'skip  a rollback by a metric: there is no Prometheus (hack/bootstrap prometheus). Its pod crashes instead'
  wave_is 1.3.0 canary Soaking >/dev/null
  crash acme 1.3.0 >/dev/null
  declare_waves 1h 5s
  check 'it rolls back' state_of 1.3.0 WentBack
  declare_waves 1h 10m
fi
tell "$(kubectl get releases.rempart.dev web-1.3.0 -o 'jsonpath={.status.message}')"
check 'the canary runs the release before, again' runs shop-canary "$first"
was_notified() { grep -q 'web-1.3.0 failed in region france' "$state/shop/notifications"; }
check 'and who is on call was notified' soon was_notified
say 0 >"$state/shop/errors"

tell '' 'A plain Helm chart follows the same channel. Waves now select namespaces, which tenants cannot label:'
kubectl delete tenantworkloads -n acme shop shop-canary >/dev/null
require_release() { kubectl patch sovereignregion france --type=merge -p '{"spec":{"images":{"requireRelease":'"$1"'}}}' >/dev/null; }
require_release true
declare_namespace_waves() { # SOAK: of the canary
  declare_airlock <<Y
  waves:
  - {name: canary, namespaceSelector: {matchLabels: {wave: canary}}, soak: $1}
  - {name: production, namespaceSelector: {}}
Y
}
declare_namespace_waves 1h
make_chart
first_install() { kubectl create configmap rempart-images -n "$1" && is_due "$1" 1.0.0 && install_chart helm "$1" --wait; }
for wave in canary production; do
  tenant "shop-$wave" "$wave"
  check "Helm installs it in shop-$wave, with the image that is due there" first_install "shop-$wave"
done
check 'the airlock says that the API server enforces its waves' kubectl wait airlock/vendor --for=condition=WavesEnforced --timeout=60s
ship 1.4.0
check 'a new release reaches the chart in shop-canary' has_image shop-canary 1.4.0
check 'a tenant in production who runs its digest early is denied' \
  soon refused RP-304 kubectl create deployment early --image="$(ref 1.4.0)" -n shop-production --as=tenant --dry-run=server
tell "RP-304${refusal#*RP-304}"
check 'a helm upgrade in between works' install_chart helm shop-canary --set replicaCount=2
tell 'The soak is cut from an hour to 8 seconds. New rules need new approvals:'
declare_namespace_waves 8s
for who in security-office operations; do approve 1.4.0 "$who" >/dev/null 2>&1; done
check 'after the soak, production gets the release' has_image shop-production 1.4.0
check 'it has rolled out' state_of 1.4.0 RolledOut
check 'the digest that was rolled back is denied everywhere' \
  refused RP-304 kubectl create deployment old --image="$(ref 1.3.0)" -n shop-canary --as=tenant
tell 'The next release carries its chart, which now asks to read all Secrets:'
release_with_chart 1.5.0
check 'its approval is stopped, until the approver accepts that by name' refused 'must accept by name' approve 1.5.0 security-office
grep -A2 'New permissions' <<<"$refusal" | sed 's/^/   /'
for wave in canary production; do helm uninstall shop -n "shop-$wave" >/dev/null; done
require_release false
kubectl rempart release list | sed 's/^/   /'
kill "$registry_pid" "$shop_pid" ${prometheus_pid:+"$prometheus_pid"} 2>/dev/null || true
