"""The cluster and the registries that the reception tests share. Each case has its own receiver and evaluator."""
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from supply_chain import SupplyChain

from lib.cluster import Cluster
from lib.paths import SAMPLES, optional_tool
from lib.wait import wait_until

# For the scanner's service account. Its pods never start here.
SCANNER_VALUES = ("--set", "airlock.scanner.enabled=true,airlock.scanner.image=trivy,airlock.scanner.keySecretName=scanner",
                  "--set", "airlock.scanner.database.persistentVolumeClaim.claimName=database,airlock.scanner.schedule=0 0 30 2 *")


@pytest.fixture(scope="session")
def shared_chain() -> Iterator[SupplyChain]:
    tools = optional_tool("image-tools", "cosign").parent
    with Cluster("reception") as cluster, ExitStack() as stack:
        cluster.install_chart("--set", "airlock.enabled=true", *SCANNER_VALUES)
        chain = SupplyChain(cluster, tools, stack)
        cluster.api.apply(SAMPLES / "region-france.yaml", SAMPLES / "namespace-acme.yaml")
        cluster.api.patch("SovereignRegion", "france", {"spec": {"images": {"registries": [chain.region.host]}}})
        with cluster.start_operator(as_chart=True, env={"REMPART_REGISTRY_LOGIN_FILE": chain.docker_config("approver")}):
            yield chain


@pytest.fixture
def chain(shared_chain: SupplyChain) -> Iterator[SupplyChain]:
    chain = shared_chain
    chain.front.fault = None
    chain.proxy.denied.clear()
    chain.start("receiver")
    chain.start("evaluator")
    yield chain
    for airlock in chain.api.items("Airlock"):
        chain.api.delete("Airlock", airlock["metadata"]["name"])
    wait_until("the deletion of all airlocks", lambda: not chain.api.items("Airlock"))
    exited = [role for role, program in chain.programs.items() if not program.running()]
    for program in chain.programs.values():
        program.stop()
    assert not exited
    assert not chain.proxy.denied, "a program tried to reach an outside host"
