#!/usr/bin/env bash
# hack/bench airlock: starts a control plane and the supplier's registry for airlock.py.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../../../hack/lib.sh"

"$ROOT/hack/bootstrap" --quiet cpp control-plane registry image-tools
[[ -x $(image_tools_dir)/bin/cosign ]] || die 'oras, skopeo and cosign come from conda-forge, and there is no micromamba'
"$ROOT/hack/build" --preset release rempart-airlock
source "$ROOT/hack/lib.d/own_cluster.sh" bench-airlock
"$ROOT/hack/cluster" up "$name" >/dev/null
eval "$("$ROOT/hack/cluster" env "$name")"
kubectl apply -f "$ROOT/crds/" >/dev/null
wait_until 30 kubectl get airlocks,releases.rempart.dev,releaseapprovals >/dev/null 2>&1
PATH=$ROOT/build/release/bin:$(image_tools_dir)/bin:$(tools_dir)/bin:$PATH PYTHONPATH=$ROOT/hack/demo.d \
  python3 -B "$ROOT/tests/bench/scripts/airlock.py" "$state" "$@"
