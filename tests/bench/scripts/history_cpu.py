"""Prints the CPU of an operator at rest, with and without the history. Both run side by side, each with its own cluster.

The checks run each second instead of every 30, which makes their share, and that of the history, as large as it can be.
"""
import statistics
import sys
import time
from contextlib import ExitStack
from pathlib import Path

from lib.chart import NAMESPACE
from lib.cluster import Cluster
from lib.supplier import custom_resource

TENANTS, ROUNDS = 100, 3


def start(stack: ExitStack, history: bool) -> int:
    cluster = stack.enter_context(Cluster("bench-history", without=["scheduler"]))
    cluster.install_crds()
    cluster.api.create_namespace(NAMESPACE)
    for number in range(TENANTS):
        cluster.api.create_namespace(f"tenant-{number}", {"rempart.dev/region": "france"})
    hosting = {"locations": [{"region": "fr-par", "zones": ["fr-par-1"], "country": "FR"}]}
    cluster.api.apply(custom_resource("SovereignRegion", "france", {"country": "FR", "enforcement": "Enforce", "hosting": hosting}))
    operator = stack.enter_context(cluster.start_operator("--check-interval=1s", f"--history={str(history).lower()}"))
    cluster.api.wait_for_condition("SovereignRegion", "france", "ChecksPassed")
    assert bool(cluster.api.find("ConfigMap", "rempart-history", NAMESPACE)) == history
    return operator.pid


def cpu_seconds(pid: int) -> float:
    return sum(int(one.read_text().split()[0]) for one in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def main() -> None:
    seconds = float(sys.argv[1])
    with ExitStack() as stack:
        operators = [start(stack, history) for history in (False, True)]
        ratios = []
        for _ in range(ROUNDS):
            before = [cpu_seconds(pid) for pid in operators]
            time.sleep(seconds)
            without, with_history = ((cpu_seconds(pid) - first) / seconds * 1000 for pid, first in zip(operators, before, strict=True))
            ratios.append(with_history / without)
            print(f"millicores: {without:.2f} without the history, {with_history:.2f} with it")
        print(f"the history adds {statistics.median(ratios) - 1:.1%} (median of {ROUNDS} rounds of {seconds:.0f} s)")


if __name__ == "__main__":
    main()
