#!/usr/bin/env bash
# Writes the image and the chart as OCI archives, with their signatures and attestations. cosign signs only what is in a registry,
# so they pass through a temporary one on loopback.
#
# Usage: oci.sh KEY VERSION OUT PROVENANCE CHART IMAGE...      IMAGE.tar and IMAGE.spdx.json are one platform's, from hack/package
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
PATH=$(image_tools_dir)/bin:$(tools_dir)/bin:$PATH
key=$1 version=$2 out=$3 provenance=$4 chart=$5
shift 5
sign() { "$ROOT/hack/release.d/sign.sh" "$key" "$@"; }

work=$(mktemp -d)
crane registry serve --address 127.0.0.1:0 >"$work/registry.log" 2>&1 &
registry_pid=$!
trap 'kill "$registry_pid"; rm -rf "$work"' EXIT
wait_until 60 grep -qs 'serving on port' "$work/registry.log" || die "the temporary registry did not start: $(cat "$work/registry.log")"
registry=127.0.0.1:$(sed -n 's/.*serving on port //p' "$work/registry.log")
image=$registry/rempart/rempart-operator

platforms=()
for one in "$@"; do
  layout=$(mktemp -d -p "$work")
  tar -C "$layout" -xf "$one.tar"
  platform=$(crane push "$layout" "$image:platform")
  sign attest --type spdxjson --predicate "$one.spdx.json" "$platform"
  platforms+=(--manifest "$platform")
done
index=$(crane index append "${platforms[@]}" --tag "$image:$version")

TZ=UTC helm push --plain-http "$chart" "oci://$registry/rempart/charts" # it records the file's time, in the local zone
chart=$registry/rempart/charts/rempart
chart+=@$(crane digest "$chart:$version")

for pair in "rempart-operator=$index" "rempart-chart=$chart"; do
  name=${pair%%=*} reference=${pair#*=}
  sign sign "$reference"
  sign attest --type slsaprovenance1 --predicate "$provenance" "$reference"
  oras cp --recursive --from-plain-http --to-oci-layout "$reference" "$work/$name:$version"
  tar -C "$work/$name" --owner=0 --group=0 --numeric-owner -cf "$out/$name-$version.oci.tar" oci-layout index.json blobs
done
