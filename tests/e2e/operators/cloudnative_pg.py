"""CloudNativePG runs Debian's PostgreSQL in an enforcing region. `hack/test operators` runs this file; `hack/test full` does not."""
import platform
import shutil
from pathlib import Path

import pytest

from framework.installation import Installation
from framework.node import POD_TIMEOUT, Node
from framework.real_cluster import RealCluster, is_ready
from framework.registries import PACKAGING, Registries
from framework.tenant import Tenant
from framework.third_party import allow_operator
from lib.api import Api, ApiError, Object, field, load
from lib.pages import yaml_block
from lib.paths import ROOT, shell_path, temp_dir
from lib.process import run
from lib.wait import wait_until

POSTGRES = Path("/usr/lib/postgresql/15")
ROWS = 1000


def push_operator(registries: Registries) -> str:
    """The layout is that of CloudNativePG's Dockerfile."""
    root, program = temp_dir("root"), f"operator/manager_{PACKAGING['ARCHITECTURES'][platform.machine()]}"
    (root / "operator").mkdir()
    shutil.copy(shell_path("operators_dir") / "manager", root / program)
    (root / "manager").symlink_to(program)
    return registries.push("cloudnative-pg/cloudnative-pg:1", root, {"User": "65532:65532", "Entrypoint": ["/manager"], "WorkingDir": "/"})


def push_postgres(registries: Registries) -> str:
    """CloudNativePG reads the major version from the tag, and runs the image as user 26."""
    root = temp_dir("root")
    modules = [one for one in POSTGRES.glob("lib/*.so") if one.name != "llvmjit.so"]
    run(ROOT / "hack/image-root", root, *POSTGRES.glob("bin/*"), *modules, "/usr/bin/sh", "/usr/bin/locale")
    programs = root / POSTGRES.relative_to("/") / "bin"  # they find their modules relative to themselves
    programs.mkdir()
    for one in POSTGRES.glob("bin/*"):
        (root / "usr/bin" / one.name).rename(programs / one.name)
    shutil.copytree("/usr/share/postgresql/15", root / "usr/share/postgresql/15", ignore_dangling_symlinks=True)
    with (root / "etc/passwd").open("a") as users:
        users.write("postgres:x:26:26::/var/lib/postgresql:/bin/sh\n")
    return registries.push("cloudnative-pg/postgresql:15", root, {"User": "26", "Env": [f"PATH={POSTGRES}/bin:/usr/bin"]}).replace("@", ":15@")


def install_operator(api: Api, image: str) -> None:
    """Applies the released manifest, with our image."""
    objects = load(shell_path("operators_dir") / "cloudnative-pg.yaml")
    (container,) = next(field(one, "spec.template.spec.containers") for one in objects if one["kind"] == "Deployment")
    container["image"] = next(one for one in container["env"] if one["name"] == "OPERATOR_IMAGE_NAME")["value"] = image
    del container["resources"]["limits"]  # with a tenth of a busy core, it misses its startup probe
    api.apply(*objects, namespace="cnpg-system")
    api.wait_for_field("Deployment", "cnpg-controller-manager", "status.readyReplicas", 1, "cnpg-system", POD_TIMEOUT)


class Database:
    """The Cluster db in a tenant's namespace: a primary and a standby, on different nodes."""

    def __init__(self, cluster: RealCluster, namespace: str, image: str) -> None:
        self._cluster, self._api, self._namespace = cluster, cluster.api, namespace
        spec = {"instances": 2, "imageName": image, "storage": {"size": "1Gi"}, "affinity": {"podAntiAffinityType": "required"},
                "smartShutdownTimeout": 5, "postgresql": {"synchronous": {"method": "any", "number": 1, "dataDurability": "preferred"}}}
        manifest = {"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster", "metadata": {"name": "db"}, "spec": spec}
        wait_until("CloudNativePG's webhook", lambda: self._api.create(manifest, namespace), retry=(ApiError,), interval=1)

    def wait_until_healthy(self) -> None:
        self._api.wait_for("Cluster", "db", lambda one: field(one, "status.phase") == "Cluster in healthy state"
                           and field(one, "status.readyInstances") == 2, self._namespace, timeout=2 * POD_TIMEOUT)

    def primary(self, other_than: str = "") -> Object:
        def attempt() -> Object | None:
            pods = self._api.items("Pod", self._namespace, labelSelector="cnpg.io/instanceRole=primary")
            return next((one for one in pods if is_ready(one) and one["metadata"]["name"] != other_than), None)

        return wait_until("a ready primary", attempt, POD_TIMEOUT, interval=1)

    def query(self, sql: str) -> str:
        name = self.primary()["metadata"]["name"]
        return self._cluster.kubectl("exec", "-n", self._namespace, name, "-c", "postgres", "--", "psql", "-qAt", "-c", sql).stdout.strip()

    def fail_over(self) -> None:
        name = self.primary()["metadata"]["name"]
        self._api.delete("Pod", name, self._namespace, gracePeriodSeconds=1)
        self.primary(other_than=name)
        self.wait_until_healthy()


@pytest.fixture
def second_node(cluster: RealCluster, registries: Registries, installation: Installation) -> Node:
    """Another node in the region, with a volume. It joins after Rempart's own pods have their place."""
    node = Node(cluster, registries, 3, "fr-par-2", "scaleway://instance")
    cluster.nodes[node.name] = node
    cluster.add_volume(node, "local-second")
    cluster.start_nodes()
    return node


@pytest.mark.destructive
def test_database_keeps_its_rows_through_a_failover_and_a_lost_node(cluster: RealCluster, api: Api, registries: Registries, second_node: Node,
                                                                    tenant: Tenant) -> None:
    operator, postgres = push_operator(registries), push_postgres(registries)
    install_operator(api, operator)
    allow_operator(cluster, tenant.name, operator, postgres)
    api.apply(*load(yaml_block("how-to/residency/operators.md", "kind: NetworkPolicy")), namespace=tenant.name)
    database = Database(cluster, tenant.name, postgres)
    database.wait_until_healthy()
    assert not cluster.frankfurt.containers(tenant.name)
    database.query(f"create table accounts as select generate_series(1, {ROWS}) as id")

    database.fail_over()
    if database.primary()["spec"]["nodeName"] != second_node.name:
        database.fail_over()
    assert database.query("select count(*) from accounts") == str(ROWS)
    database.query("insert into accounts values (0)")

    lost = database.primary()
    assert lost["spec"]["nodeName"] == second_node.name
    api.patch("Node", second_node.name, {"metadata": {"labels": {"topology.kubernetes.io/zone": "elsewhere"}}})
    assert database.primary(other_than=lost["metadata"]["name"])["spec"]["nodeName"] == cluster.paris.name
    wait_until("no container on the lost node", lambda: not second_node.containers(tenant.name), POD_TIMEOUT, interval=2)
    assert database.query("select count(*) from accounts") == str(ROWS + 1)
    assert not cluster.frankfurt.containers(tenant.name)

    api.patch("Node", second_node.name, {"metadata": {"labels": {"topology.kubernetes.io/zone": second_node.zone}}})
    database.wait_until_healthy()
    assert field(api.get("SovereignRegion", "france"), "spec.enforcement") == "Enforce"
    api.wait_for_condition("SovereignRegion", "france", "Ready")
