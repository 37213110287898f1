"""Damages the key service's volume, and reads its log."""
import re
from collections.abc import Iterator
from contextlib import contextmanager

from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster
from lib.chart import NAMESPACE
from lib.wait import wait_until

POD = "rempart-keys-0"


class Volume:
    """The key service's volume. `path` is on the node, and `state` is the state folder as the test sees it."""

    def __init__(self, cluster: RealCluster) -> None:
        self._cluster = cluster
        self.path = "/var/lib/volumes/" + cluster.api.get("PersistentVolumeClaim", f"state-{POD}", NAMESPACE)["spec"]["volumeName"]
        self.state = cluster.paris.disk / self.path.lstrip("/") / "state"

    @contextmanager
    def unused(self) -> Iterator[None]:
        """Stops the service, and starts it again without waiting."""
        api = self._cluster.api
        api.patch("StatefulSet", "rempart-keys", {"spec": {"replicas": 0}}, NAMESPACE)
        try:
            api.wait_for_deletion("Pod", POD, NAMESPACE)
            yield
        finally:
            api.patch("StatefulSet", "rempart-keys", {"spec": {"replicas": 1}}, NAMESPACE)

    def damage_last_segment(self) -> tuple[str, str]:
        """Returns its name and its former content."""
        segment = max(self.state.glob("ledger/ledger-*.jsonl"))
        content = segment.read_text()
        segment.write_text(content.replace('"event":"start"', '"event":"Start"', 1))
        return segment.name, content


def wait_for_log(cluster: RealCluster, pattern: str) -> str:
    def find() -> list[str]:
        return re.findall(pattern, cluster.kubectl("logs", "-n", NAMESPACE, POD, status=None).stdout)

    return wait_until(f"the key service to log {pattern}", find, POD_TIMEOUT, interval=0.5)[0]
