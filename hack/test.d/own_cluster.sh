# shellcheck shell=bash
# For a check with a cluster and an operator of its own. Source it after lib.sh, with the check's name. The check starts
# the cluster $name, keeps its files in $state, and puts the operator's pid into $operator; all three go when it ends.
name=$1-$$
state=$(mktemp -d "${TMPDIR:-/tmp}/rempart-$1.XXXXXX")
operator=
finish() {
  local status=$?
  trap - EXIT
  [[ -z $operator ]] || kill "$operator" 2>/dev/null || true
  ((status == 0)) || tail -n 20 "$state/operator.log" 2>/dev/null || true
  "$ROOT/hack/cluster" down "$name" >/dev/null 2>&1 || true
  rm -rf "$state"
  exit "$status"
}
trap finish EXIT
trap 'exit 130' INT TERM

becomes() { kubectl wait "$1" --for="jsonpath={$2}=$3" --timeout=60s "${@:4}"; }
