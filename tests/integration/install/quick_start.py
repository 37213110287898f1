"""The installation of docs/how-to/install/quickstart.md. The chart's pods are simulated, so the operator runs beside the cluster."""
import os
from contextlib import ExitStack
from pathlib import Path

from manifests import key_volume

from lib.api import Api
from lib.chart import NAMESPACE
from lib.cluster import ClusterClient
from lib.helm import newest_helm
from lib.pages import code_blocks
from lib.paths import ROOT
from lib.process import Env, Process
from lib.supplier import Supplier

BASH = ("bash", "-ex", "-o", "pipefail", "-c")
STORAGE_CLASS = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "csi.example",
                 "metadata": {"name": "block", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}


def shell_blocks(page: str = "how-to/install/quickstart.md") -> list[str]:
    return code_blocks(page, "sh")


def create_prerequisites(supplier: Supplier, work: Path) -> None:
    api = supplier.cluster.api
    (work / "charts").symlink_to(ROOT / "charts")
    (work / "cosign.pub").write_text(supplier.public_keys["vendor"])
    api.create_namespace("staging")
    api.create_namespace("acme")
    create_storage(api)


def create_storage(api: Api) -> None:
    zone = {"matchExpressions": [{"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["fr-par-1"]}]}
    api.apply(STORAGE_CLASS, key_volume(storageClassName="block", nodeAffinity={"required": {"nodeSelectorTerms": [zone]}}))


def install_beside_the_cluster(cluster: ClusterClient, commands: str, env: Env, work: Path, cleanup: ExitStack) -> Process:
    """Runs commands that install the chart, and starts the operator as soon as they have. Returns the operator."""
    shell = cleanup.enter_context(Process("quickstart", *BASH, commands, env=env, cwd=work))
    shell.wait_until("the operator's Deployment", lambda: cluster.api.find("Deployment", "rempart", NAMESPACE))
    operator = cleanup.enter_context(cluster.start_operator(as_chart=True))
    assert shell.wait(600) == 0
    return operator


def run_the_page(supplier: Supplier, work: Path, cleanup: ExitStack, admin: ClusterClient | None = None) -> Process:
    """Returns the operator."""
    cluster = supplier.cluster
    (work / "helm").symlink_to(newest_helm())
    env = (admin or cluster).env | {"REGISTRY": supplier.registry.host, "PATH": f"{work}:{os.environ['PATH']}"}
    operator = install_beside_the_cluster(cluster, shell_blocks()[0], env, work, cleanup)
    cluster.run(*BASH, shell_blocks()[1], env=env, cwd=work)
    return operator
