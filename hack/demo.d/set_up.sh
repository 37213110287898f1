# shellcheck shell=bash disable=SC2154,SC2034  # state, build_pid and build are those of hack/demo
# Says what the demo's story needs, then installs and builds that.

source "$ROOT/hack/lib.d/packages.sh"
source "$ROOT/hack/demo.d/control_plane.sh"

DEMO_PACKAGES=(base cpp fast clang)

# control_plane_steps: a line "CPU-SECONDS TEXT" for each missing part. docs/evaluation/performance.md has the measurements.
control_plane_steps() {
  local tools
  tools=$(tools_dir)/bin
  [[ -x $tools/kwokctl ]] || has_go || say "20 install Go $(go_version)"
  [[ -x $tools/kwokctl ]] || say '250 compile kwok, which simulates nodes'
  [[ ! ${CLUSTER_PREBUILT:-} && ! -x $tools/kube-scheduler && ! -x $(prebuilt_dir)/bin/kube-apiserver ]] || return 0
  if command -v micromamba >/dev/null; then
    say '20 download Kubernetes and etcd from conda-forge'
  else
    say '450 compile Kubernetes, because there is no micromamba to download it'
  fi
}

missing_steps() {
  local missing
  mapfile -t missing < <(missing_packages "${DEMO_PACKAGES[@]}")
  ((${#missing[@]} == 0)) || say "$((30 + 3 * ${#missing[@]})) install with apt-get, as root: ${missing[*]}"
  mapfile -t missing < <(missing_tools "${DEMO_PACKAGES[@]}")
  ((${#missing[@]} == 0)) || say "$((20 * ${#missing[@]})) download from conda-forge: ${missing[*]}"
  control_plane_steps
  [[ ${REMPART_BUILT:-} || -x $ROOT/build/bin/rempart-keys ]] || say "800 compile Rempart into $ROOT/build"
}

announce() {
  local seconds text total=0 cores
  require_installers "${DEMO_PACKAGES[@]}"
  while read -r seconds text; do
    ((total)) || say "The demo will first:"
    total=$((total + seconds))
    fold -s -w 114 <<<"$text" | sed '1s/^/  - /; 1!s/^/    /; s/ *$//'
  done < <(missing_steps)
  cores=$(build_jobs)
  ((total == 0)) || say "That should take about $((total / cores / 60 + 1)) min on these $cores cores. Downloads and tools are kept in $CACHE."
}

# set_up: returns once the operator is built. The other programs follow in the background, see await_programs.
set_up() {
  local pid
  announce
  "$ROOT/hack/bootstrap" --quiet base
  (choose_control_plane && install_control_plane) & # Go compiles while apt-get installs
  pid=$!
  build rempart-operator
  wait "$pid"
  choose_control_plane >/dev/null
}

# The story's first part needs only the operator.
build_other_programs() {
  build kubectl-rempart rempart-keys >"$state/build.log" 2>&1 &
  build_pid=$!
}
await_programs() {
  [[ -x $ROOT/build/bin/rempart-keys ]] || say '(the key service and the kubectl plugin are still being compiled)'
  wait "$build_pid" || { cat "$state/build.log" && die 'the build failed'; }
  build_pid=
}
