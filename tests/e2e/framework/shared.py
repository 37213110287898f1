"""Keeps the cluster and the installation that the cases share, and starts them on first use."""
from collections.abc import Iterator
from contextlib import contextmanager

from framework.installation import Installation
from framework.real_cluster import RealCluster
from framework.registries import Registries


class Shared:
    def __init__(self) -> None:
        self.cluster: RealCluster | None = None
        self._installation: Installation | None = None
        self._failed = False

    @contextmanager
    def _fail_fast(self) -> Iterator[None]:
        """After one failure, the remaining cases must not each wait for the same timeout."""
        assert not self._failed, "the shared cluster is not ready: see the first error"
        self._failed = True
        yield
        self._failed = False

    def ready_cluster(self, registries: Registries) -> RealCluster:
        with self._fail_fast():
            self.cluster = self.cluster or RealCluster(registries)
            self.cluster.start_nodes()
        return self.cluster

    def ready_installation(self, cluster: RealCluster, registries: Registries) -> Installation:
        with self._fail_fast():
            self._installation = self._installation or Installation(cluster, registries)
            self._installation.wait_until_ready()
        return self._installation

    def discard(self) -> None:
        if self.cluster:
            self.cluster.destroy()
        self.cluster = self._installation = None


SHARED = Shared()
