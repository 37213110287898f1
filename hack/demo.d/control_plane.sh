# shellcheck shell=bash
# Chooses where the demo's control plane comes from. Compiling Kubernetes takes longer than all the rest of the demo.

kubernetes_minor() { sed -nE 's/.*v1\.([0-9]+)\..*/\1/p' <<<"$1"; } # TEXT with a version

# envtest_is_usable FOLDER: envtest has no controller manager or scheduler. Ours may be one minor version older than the API
# server, and never newer (Kubernetes' version skew policy).
envtest_is_usable() {
  local program theirs ours
  for program in etcd kube-apiserver kubectl; do
    [[ -x $1/$program ]] || { say "KUBEBUILDER_ASSETS is not used: $1 has no $program" && return 1; }
  done
  [[ ! -x $1/kube-controller-manager || ! -x $1/kube-scheduler ]] || return 0
  theirs=$(kubernetes_minor "$("$1/kube-apiserver" --version 2>/dev/null || true)")
  ours=$(kubernetes_minor "$(module_version k8s.io/kubernetes)")
  [[ $theirs != "$ours" && $theirs != "$((ours + 1))" ]] || return 0
  say "KUBEBUILDER_ASSETS is not used: it must have Kubernetes 1.$ours or 1.$((ours + 1)), as from: setup-envtest use 1.$ours -p path"
  return 1
}

# choose_control_plane: exports CLUSTER_PREBUILT for hack/cluster, unless the tests' control plane is compiled already
choose_control_plane() {
  [[ ! ${CLUSTER_PREBUILT:-} && ! -x $(tools_dir)/bin/helm ]] || return 0 # helm is compiled last
  if "$ROOT/hack/bootstrap" --quiet prebuilt && [[ -x $(prebuilt_dir)/bin/kube-apiserver ]]; then
    CLUSTER_PREBUILT=$(prebuilt_dir)/bin
  elif [[ ${KUBEBUILDER_ASSETS:-} ]] && envtest_is_usable "$KUBEBUILDER_ASSETS"; then
    CLUSTER_PREBUILT=$KUBEBUILDER_ASSETS
  else
    CLUSTER_PREBUILT=$(tools_dir)/bin # without Helm
    [[ -x $CLUSTER_PREBUILT/kube-scheduler ]] || say 'Compiling Kubernetes. With micromamba or KUBEBUILDER_ASSETS, the demo uses a prebuilt one.'
  fi
  export CLUSTER_PREBUILT
}
