"""A controller's write between a tool's read and its write fails no test."""
import json
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from lib.cluster import Cluster

BUSY = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "busy"}}


def test_replace_is_repeated_while_a_controller_writes() -> None:
    done = Event()
    with Cluster(nodes=False) as cluster, ThreadPoolExecutor() as pool:
        cluster.api.create(BUSY)

        def write() -> None:
            count = 0
            while not done.wait(0.01):
                count += 1
                cluster.api.patch("Namespace", "busy", {"metadata": {"annotations": {"count": str(count)}}})

        writer = pool.submit(write)
        try:
            for _ in range(10):
                assert "replaced" in cluster.kubectl("replace", "-f", "-", stdin=json.dumps(BUSY)).stdout
                assert cluster.api.replace("Namespace", "busy", lambda stored: stored).ok
        finally:
            done.set()
        writer.result()
