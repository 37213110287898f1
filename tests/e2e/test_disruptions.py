"""Rempart and its tenants recover from the loss of a process or a node."""
from pathlib import Path

from framework.checks import wait_for_checks
from framework.installation import Installation
from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster, is_ready
from framework.tenant import Tenant
from lib.api import Api, ApiError, field
from lib.chart import NAMESPACE
from lib.checks import HOLDS, VIOLATED
from lib.wait import wait_until


def test_another_replica_takes_over_from_a_killed_leader(cluster: RealCluster, api: Api, tenant: Tenant) -> None:
    tenant.deploy("web", replicas=2)
    killed = cluster.leader()
    pod = api.get("Pod", killed, NAMESPACE)
    cluster.nodes[pod["spec"]["nodeName"]].kill_container(pod)  # so that it cannot release the lease
    api.delete("Pod", killed, NAMESPACE, gracePeriodSeconds=0)
    cluster.kubectl("scale", "tenantworkload/web", "-n", tenant.name, "--replicas=3")
    api.wait_for_field("TenantWorkload", "web", "status.ready", 3, tenant.name, POD_TIMEOUT)
    wait_until("another leader", lambda: cluster.leader() not in ("", killed))


def test_containers_end_when_their_node_leaves_the_region(cluster: RealCluster, api: Api, tenant: Tenant) -> None:
    def set_zone(zone: str) -> None:
        api.patch("Node", cluster.paris.name, {"metadata": {"labels": {"topology.kubernetes.io/zone": zone}}})

    tenant.deploy("web")
    try:
        set_zone("elsewhere")
        wait_until("the eviction", lambda: not tenant.pods("web", fieldSelector="spec.nodeName!="), POD_TIMEOUT)
        api.wait_for_condition("TenantWorkload", "web", "Placed", tenant.name, reason="NoQualifiedNode")
        assert not any(node.containers(tenant.name) for node in cluster.nodes.values())
    finally:
        set_zone(cluster.paris.zone)
    assert tenant.ready_pod("web")["spec"]["nodeName"] == cluster.paris.name


def test_drain_moves_no_tenant_or_key_abroad(cluster: RealCluster, api: Api, installation: Installation, tenant: Tenant, ciphertext: str) -> None:
    try:
        cluster.kubectl("drain", cluster.paris.name, "--ignore-daemonsets", "--delete-emptydir-data", "--force", f"--timeout={POD_TIMEOUT}s")
        (replacement,) = wait_until("a new pod", lambda: tenant.pods("web"))
        api.wait_for_condition("Pod", replacement["metadata"]["name"], "PodScheduled", tenant.name, reason="Unschedulable")
        api.wait_for_condition("Pod", "rempart-keys-0", "PodScheduled", NAMESPACE, reason="Unschedulable")
        assert not any(node.containers(tenant.name) for node in cluster.nodes.values())
        alerts = wait_for_checks(cluster, {"key-service": VIOLATED, "own-pods": VIOLATED}, 1)
        assert {"RempartCheckViolated/key-service", "RempartCheckViolated/own-pods"} <= alerts
    finally:
        cluster.kubectl("uncordon", cluster.paris.name)
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"
    installation.wait_until_ready()
    alerts = wait_for_checks(cluster, {"key-service": HOLDS, "own-pods": HOLDS}, 0)
    assert not {"RempartCheckViolated/key-service", "RempartCheckViolated/own-pods"} & alerts


def test_keys_and_ledger_survive_a_power_cut(cluster: RealCluster, api: Api, tenant: Tenant, ciphertext: str, work: Path) -> None:
    container = "status.containerStatuses.0.containerID"
    before = field(api.get("Pod", "rempart-keys-0", NAMESPACE), container)
    cluster.paris.power_off()
    cluster.paris.power_on()
    api.wait_for("Pod", "rempart-keys-0", lambda pod: field(pod, container) != before and is_ready(pod), NAMESPACE, timeout=POD_TIMEOUT)
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"
    assert "encrypt" in cluster.rempart("key", "uses", "payments", "-n", tenant.name).stdout
    cluster.rempart("ledger", "export", "--out", work / "audit")
    cluster.rempart("ledger", "verify", work / "audit", "--key", work / "audit")


def test_workloads_start_after_the_api_server_and_kubelet_restart(cluster: RealCluster, tenant: Tenant, ciphertext: str) -> None:
    running = cluster.paris.containers(tenant.name)
    cluster.paris.stop("kubelet")
    cluster.restart_api_server()
    cluster.paris.start("kubelet")
    wait_until("the API server to accept requests", lambda: tenant.deploy("second"), retry=(ApiError,))
    assert running < cluster.paris.containers(tenant.name)
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"
