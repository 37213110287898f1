#!/usr/bin/env bash
# What hack/package makes is installed elsewhere and does the main job there: packages in a bare Debian 12 root without
# the checkout; chart and definitions from a clone of this repository by its URL. Its packages are the same bytes as ours.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

if ((EUID)); then
  say 'installed: not tried, a root of its own (chroot) takes root'
  exit
fi
name=installed-$$
state=$(mktemp -d "${TMPDIR:-/tmp}/rempart-installed.XXXXXX")
bare=$state/debian
operator=
finish() {
  local status=$?
  trap - EXIT
  [[ -z $operator ]] || kill "$operator" 2>/dev/null || true
  ((status == 0)) || tail -n 20 "$state/operator.log" 2>/dev/null || true
  "$ROOT/hack/cluster" down "$name" >/dev/null 2>&1 || true
  ! mountpoint -q "$bare/proc" || umount "$bare/proc"
  rm -rf "$state"
  exit "$status"
}
trap finish EXIT
trap 'exit 130' INT TERM

"$ROOT/hack/bootstrap" --quiet control-plane node
"$ROOT/hack/package" --output "$state/here"
git -c safe.directory='*' clone -q "file://$ROOT" "$state/clone"
if [[ -z $(our_git status --porcelain) ]]; then
  "$state/clone/hack/package" --output "$state/there"
  diff "$state/here/SHA256SUMS" "$state/there/SHA256SUMS"
  say 'two builds in two folders gave the same bytes'
else
  say 'not compared with another build: there are changes that no clone has'
fi
rm -rf "$state/clone/build"

debootstrap --variant=minbase --include=ca-certificates bookworm "$bare" >"$state/debootstrap.log"
cp -rL /etc/apt /etc/resolv.conf "$bare/etc/"
cp /etc/ssl/certs/ca-certificates.crt "$bare/etc/ssl/certs/"
mount -t proc proc "$bare/proc"
cp "$state"/here/*.deb "$bare/tmp/"
chroot "$bare" sh -c 'apt-get update -q && apt-get install -qy --no-install-recommends /tmp/*.deb' >"$state/apt.log" 2>&1 ||
  { tail -n 20 "$state/apt.log" && exit 1; }
for program in rempart-operator rempart-keys rempart-airlock kubectl-rempart; do chroot "$bare" "$program" --version; done
! grep -lF "$ROOT/" "$bare"/usr/bin/{rempart-*,kubectl-rempart} || die "these programs have the checkout's path in them"
# minbase leaves manual pages out as it installs them
dpkg-deb --contents "$state"/here/kubectl-rempart_*.deb | grep -E '/(man1/kubectl-rempart.1.gz|completions/kubectl-rempart|copyright)$'

"$ROOT/hack/cluster" up "$name"
eval "$("$ROOT/hack/cluster" env "$name")"
kubectl apply --server-side -k "file://$state/clone//crds" >/dev/null
helm install rempart "$state"/here/rempart-*.tgz --namespace rempart-system --create-namespace >/dev/null
helm upgrade rempart "$state/clone/charts/rempart" --namespace rempart-system >/dev/null
kubectl apply --server-side -f "$bare/usr/share/rempart/crds" >/dev/null # as the packages have them
account=$(kubectl get deployment rempart -n rempart-system -o 'jsonpath={.spec.template.spec.serviceAccountName}')
kubectl config view --raw --flatten >"$bare/root/kubeconfig" # with the certificates in it
kubectl --kubeconfig "$bare/root/kubeconfig" config set-credentials operator --token="$(kubectl create token "$account" -n rempart-system --duration 1h)" >/dev/null
kubectl --kubeconfig "$bare/root/kubeconfig" config set-context --current --user=operator >/dev/null
POD_NAMESPACE=rempart-system KUBECONFIG=/root/kubeconfig chroot "$bare" rempart-operator --leader-elect=false --metrics-addr 0 --health-addr 0 \
  >"$state/operator.log" 2>&1 &
operator=$!

kubectl apply -f "$state/clone/crds/samples/namespace-acme.yaml" -f "$state/clone/crds/samples/region-france.yaml"
kubectl wait sovereignregion/france --for=condition=Ready --timeout=60s
kubectl apply -f "$state/clone/crds/samples/workload-deployment.yaml"
kubectl wait tenantworkload/web -n acme --for=condition=Ready --timeout=60s
nodes=$(kubectl get pods -n acme -o 'jsonpath={.items[*].spec.nodeName}')
[[ $nodes && ! " $nodes " =~ \ (de|ie|no)[^\ ]*\  ]] || { say "pods run on: $nodes" && exit 1; }
kubectl config view --raw --flatten >"$bare/root/admin"
KUBECONFIG=/root/admin chroot "$bare" kubectl-rempart status
say 'installed: packages in a bare Debian, chart and definitions from a git URL, pods in the region'
