"""Prints the CPU of an operator at rest, with and without the history. Both run side by side, each with its own cluster.

First with the default interval of the checks. Then with one second, which makes the history's share as large as it can be.
"""
import statistics
import sys
import time
from contextlib import ExitStack
from pathlib import Path

from lib.chart import NAMESPACE
from lib.cluster import Cluster
from lib.paths import extend_path
from lib.process import interrupt_on_sigterm
from lib.supplier import custom_resource

TENANTS, ROUNDS = 100, 3


def start(stack: ExitStack, history: bool, interval: str) -> int:
    cluster = stack.enter_context(Cluster("bench-history", without=["scheduler"]))
    cluster.install_crds()
    cluster.api.create_namespace(NAMESPACE)
    for number in range(TENANTS):
        cluster.api.create_namespace(f"tenant-{number}", {"rempart.dev/region": "france"})
    hosting = {"locations": [{"region": "fr-par", "zones": ["fr-par-1"], "country": "FR"}]}
    cluster.api.apply(custom_resource("SovereignRegion", "france", {"country": "FR", "enforcement": "Enforce", "hosting": hosting}))
    as_chart = ("--leader-elect=true", f"--lease-namespace={NAMESPACE}")
    operator = stack.enter_context(cluster.start_operator(*as_chart, f"--check-interval={interval}", f"--history={str(history).lower()}"))
    cluster.api.wait_for_condition("SovereignRegion", "france", "ChecksPassed")
    assert bool(cluster.api.find("ConfigMap", "rempart-history", NAMESPACE)) == history
    return operator.pid


def cpu_seconds(pid: int) -> float:
    return sum(int(one.read_text().split()[0]) for one in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def compare(interval: str, seconds: float) -> None:
    with ExitStack() as stack:
        operators = [start(stack, history, interval) for history in (False, True)]
        ratios = []
        for _ in range(ROUNDS):
            before = [cpu_seconds(pid) for pid in operators]
            time.sleep(seconds)
            without, with_history = ((cpu_seconds(pid) - first) / seconds * 1000 for pid, first in zip(operators, before, strict=True))
            ratios.append(with_history / without)
            print(f"millicores: {without:.2f} without the history, {with_history:.2f} with it")
        print(f"with checks every {interval}, the history adds {statistics.median(ratios) - 1:.1%} (median of {ROUNDS} rounds of {seconds:.0f} s)")


def main() -> None:
    extend_path()
    interrupt_on_sigterm()
    for interval in ("30s", "1s"):
        compare(interval, float(sys.argv[1]))


if __name__ == "__main__":
    main()
