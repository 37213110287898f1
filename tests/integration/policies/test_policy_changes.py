"""After a change, the very next request gets the new verdict. No case here retries a request.

`hack/test policies` makes 200 changes beside a busy process for each core. `hack/test full` makes a few of each kind.
"""
import os
import random
from collections.abc import Callable, Iterator
from contextlib import ExitStack

import pytest

from lib.api import Response, field
from lib.cluster import Cluster
from lib.paths import ROOT
from lib.process import Process
from lib.sampling import SAMPLED
from lib.supplier import Supplier, custom_resource
from lib.workloads import dry_run, pod, pod_spec, wait_for_current

FOREIGN, PAUSE = "abroad.example/app:1", ("pause", "france", "--for", "1h", "--reason", "a test")
ZONES = ["fr-par-1", "fr-par-2", "fr-par-3"]


class Region:
    """An enforcing region. Each public method makes one change, checks the next requests, and returns with the first verdicts back."""

    def __init__(self, stack: ExitStack) -> None:
        self.cluster = stack.enter_context(Cluster("policies", without=["scheduler"]))
        self.api, self.supplier = self.cluster.api, stack.enter_context(Supplier(self.cluster))
        self.image, self.changes, self.versions = self.supplier.image("0.0.1"), 0, 0
        self.cluster.install_chart()
        self.api.create_namespace("acme", {"rempart.dev/region": "france"})
        self.api.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "rempart-images", "namespace": "acme"}},
                       self.supplier.airlock([{"name": "all", "namespaceSelector": {}, "soak": "0s"}]),
                       custom_resource("SovereignRegion", "france", {"country": "FR", "hosting": {"locations": self._locations(ZONES)}}))
        self.operator = stack.enter_context(self.cluster.start_operator(as_chart=True))
        images = {"registries": [self.supplier.host], "requireRelease": True, "released": [self.image.partition("@")[2]]}
        self._edit({"enforcement": "Enforce", "images": images, "hosting": {"taintOutsideNodes": not self.api.mutates()}})

    @staticmethod
    def _locations(zones: list[str]) -> list[object]:
        return [{"region": "fr-par", "zones": zones, "country": "FR"}]

    def _edit(self, spec: dict[str, object]) -> None:
        self.changes += 1
        self.api.patch("SovereignRegion", "france", {"spec": spec})
        wait_for_current(self.api, "SovereignRegion", "france")

    def _run(self, *command: str) -> None:
        self.changes += 1
        self.cluster.rempart(*command)

    def _try(self, image: str = "", **spec: object) -> Response:
        return dry_run(self.api, pod("try", pod_spec(image or self.image, **spec)), "acme")

    def exception(self) -> None:
        self._run("exception", "add", "france", "--rule", "RP-301", "-n", "acme", "--for", "1h", "--reason", "a test", "--name", "one")
        self._try(f"abroad.example/app@{self.image.partition('@')[2]}").checked()
        self._run("exception", "remove", "france", "one")
        assert self._try(f"abroad.example/app@{self.image.partition('@')[2]}").denied("RP-301")

    def pause(self) -> None:
        unhardened = pod("try", {"containers": [{"name": "app", "image": self.image}]})
        self._run(*PAUSE)
        assert "RP-301" in str(self._try(FOREIGN).warnings) and self._try(FOREIGN).ok and dry_run(self.api, unhardened, "acme").ok
        assert self._try(nodeName="de-fra-1-a").denied("RP-101")
        self._run("resume", "france")
        assert self._try(FOREIGN).denied("RP-301") and dry_run(self.api, unhardened, "acme").denied("PodSecurity")

    def pause_without_the_operator(self) -> None:
        self.operator.stop()
        try:
            self.pause()
            assert not self.api.find("ValidatingAdmissionPolicy", "france.pluginmarker.rempart.dev")
        finally:
            self.operator.start()
        wait_for_current(self.api, "SovereignRegion", "france")

    def enforce(self) -> None:
        self._edit({"enforcement": "Audit"})
        assert "nodeSelector" not in self._try(FOREIGN, hostPID=True).checked()["spec"]
        self._run("enforce", "france", "--yes")
        assert self._try(FOREIGN).denied("RP-301") and self._try(hostPID=True).denied("PodSecurity")
        assert ("nodeSelector" in self._try().checked()["spec"]) == self.api.mutates()

    def zone(self) -> None:
        """Changes only the nodes' labels, and then the parameters."""
        self._edit({"hosting": {"locations": self._locations(ZONES[:2])}})
        assert self._try(nodeName="fr-par-3-a").denied("RP-101")
        self._edit({"hosting": {"locations": self._locations(ZONES)}})
        self._try(nodeName="fr-par-3-a").checked()

    def rule_without_a_probe(self) -> None:
        """The self-test cannot send a connection into a pod."""
        def enter() -> Response:
            return self.api.as_user("bob", "system:masters").send("POST", self.api.path("Pod", "absent/exec", "acme"), command="true")

        self._edit({"access": {"exec": ["user:alice"]}})
        assert enter().denied("RP-703")
        self._edit({"access": {"exec": ["user:bob"]}})
        assert not enter().denied("RP-703")

    def release(self) -> None:
        """Deletes the Release again: its wave has no workload, so it never ends, and the next release would wait for it."""
        self.changes, self.versions = self.changes + 1, self.versions + 1
        version = f"1.{self.versions}.0"
        self.supplier.ship(version)
        self.api.wait_for("ConfigMap", "rempart-images", lambda one: field(one, "data", {}).get("vendor.web.version") == version, "acme")
        self._try(self.supplier.image(version)).checked()
        self.api.delete("Release", f"web-{version}")


CHANGES: list[Callable[[Region], None]] = [Region.exception, Region.pause, Region.pause_without_the_operator, Region.enforce, Region.zone,
                                           Region.rule_without_a_probe, Region.release]


@pytest.fixture(scope="module")
def region() -> Iterator[Region]:
    with ExitStack() as stack:
        yield Region(stack)


@pytest.mark.parametrize("change", CHANGES, ids=lambda change: change.__name__)
def test_next_request_gets_the_new_verdict(region: Region, change: Callable[[Region], None]) -> None:
    change(region)


def test_manual_asks_one_api_server_for_its_generation(region: Region) -> None:
    page = (ROOT / "docs/how-to/operate/operating.md").read_text()
    (command,) = [line.removeprefix("$ ") for line in page.splitlines() if line.startswith("$ ") and "rempart.dev/marker" in line]
    answer = region.cluster.run("bash", "-c", command, env={"SERVER": region.api.server}).stderr
    assert f"generation={region.api.get('SovereignRegion', 'france')['metadata']['generation']} " in answer


@pytest.mark.skipif(SAMPLED, reason="runs when the suite is named: hack/test policies")
def test_200_changes_under_load(region: Region, rng: random.Random, cleanup: ExitStack) -> None:
    for _ in os.sched_getaffinity(0):
        # In a session of its own, Linux gives it as much CPU time as the API server.
        cleanup.enter_context(Process("busy", "sha256sum", "/dev/zero", start_new_session=True))
    region.changes = 0
    while region.changes < 200:
        rng.choice(CHANGES)(region)
