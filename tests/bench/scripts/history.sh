#!/usr/bin/env bash
# Measures the history of the checks: its size after three years, a year's report, and the operator's CPU with and without it.
#
# Usage: hack/bench history [--no-build] [SECONDS]      the length of each of three rounds at rest; default: 120
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../../../hack/lib.sh"
case ${1:-} in
  -h | --help) usage && exit ;;
  --no-build) shift ;;
  *) "$ROOT/hack/build" --preset release rempart-operator bench_history ;;
esac
export REMPART_BIN=${REMPART_BIN:-$ROOT/build/release/bin}
"$REMPART_BIN/bench_history" --benchmark_repetitions=3 --benchmark_report_aggregates_only=true
PYTHONPATH=$ROOT/tests/integration exec python3 -B "$ROOT/tests/bench/scripts/history_cpu.py" "${1:-120}"
