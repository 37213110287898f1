"""Pods use the key service with their own projected tokens."""
import json
from pathlib import Path

from framework.installation import Installation
from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster, is_ready
from framework.tenant import Tenant
from lib.api import Api, ApiError, field
from lib.chart import NAMESPACE
from lib.softhsm import SoftHsm
from lib.wait import wait_until

# Retries as it starts, and prints each answer. The file appears once the service has said that the pod's address is not reported.
ENCRYPT_THEN_SERVE = """
    until answer=$(use-key encrypt payments '{"plaintext":"c2VjcmV0"}' 2>&1); do
      echo "$answer"
      [[ $answer != *podIPs* ]] || : >/dev/shm/unreported
    done
    echo "$answer"
    exec app"""


def test_only_allowed_pods_use_a_key(cluster: RealCluster, tenant: Tenant, ciphertext: str) -> None:
    assert ciphertext.startswith("vault:v1:")
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"

    tenant.create_key("reports", "other")
    tenant.deploy("other", keys=["reports"])
    tenant.encrypt("other", "reports", "its login works")
    assert "403" in tenant.exec("other", "use-key", "decrypt", "payments", json.dumps({"ciphertext": ciphertext}), fails=True).stderr

    records = json.loads(cluster.rempart("key", "uses", "payments", "-n", tenant.name, "-o", "json").stdout)["records"]
    assert {one["operation"] for one in records if one["event"] == "use"} == {"encrypt", "decrypt"}


def test_job_uses_a_key_as_it_starts(api: Api, tenant: Tenant) -> None:
    tenant.create_key("payments", "pay")
    container = {"command": ["use-key", "encrypt", "payments", '{"plaintext":"c2VjcmV0"}'], "readinessProbe": None}
    tenant.deploy("pay", container=container, pod={"restartPolicy": "Never"}, job={}, keys=["payments"])
    (pod,) = tenant.pods("pay", fieldSelector="status.phase=Succeeded")
    assert "vault:v1:" in api.call("GET", api.path("Pod", f"{pod['metadata']['name']}/log", tenant.name))


def test_pod_logs_in_from_the_address_of_a_new_sandbox(cluster: RealCluster, api: Api, tenant: Tenant) -> None:
    tenant.create_key("payments", "web")
    (before,) = tenant.deploy("web", container={"command": ["bash", "-c", ENCRYPT_THEN_SERVE]}, keys=["payments"])
    name = before["metadata"]["name"]
    selector = f'labels."io.kubernetes.pod.name"=={name},labels."io.cri-containerd.kind"==sandbox'
    cluster.paris.ctr("tasks", "kill", "--signal", "KILL", cluster.paris.ctr("containers", "ls", "-q", selector).strip())

    after = api.wait_for("Pod", name, lambda pod: field(pod, "status.containerStatuses.0.restartCount") and is_ready(pod), tenant.name,
                         timeout=POD_TIMEOUT)
    assert after["status"]["podIP"] != before["status"]["podIP"]
    log = api.call("GET", api.path("Pod", f"{name}/log", tenant.name))
    assert "vault:v1:" in log and "error: 403" not in log, log


def test_login_before_the_kubelet_reports_an_address_can_be_retried(api: Api, tenant: Tenant) -> None:
    """The hook delays the report, as the pull of another container's image does."""
    tenant.create_key("payments", "web")
    hook = {"exec": {"command": ["bash", "-c", "until [[ -e /dev/shm/unreported ]]; do sleep 0.1; done"]}}
    (pod,) = tenant.deploy("web", container={"command": ["bash", "-c", ENCRYPT_THEN_SERVE], "lifecycle": {"postStart": hook}}, keys=["payments"])
    log = api.call("GET", api.path("Pod", f"{pod['metadata']['name']}/log", tenant.name))
    assert "error: 503" in log and "pulled the images" in log and "vault:v1:" in log and "error: 403" not in log, log


def test_backup_restores_keys_after_the_volume_is_lost(cluster: RealCluster, api: Api, tenant: Tenant, ciphertext: str, work: Path) -> None:
    """The plugin reaches the service through the API server's proxy."""
    cluster.rempart("key", "backup", "--out", work / "keys.backup")

    api.patch("StatefulSet", "rempart-keys", {"spec": {"replicas": 0}}, NAMESPACE)
    api.wait_for_deletion("Pod", "rempart-keys-0", NAMESPACE)
    volume = api.get("PersistentVolumeClaim", "state-rempart-keys-0", NAMESPACE)["spec"]["volumeName"]
    cluster.paris.run("find", f"/var/lib/volumes/{volume}", "-mindepth", "1", "-delete")
    api.patch("StatefulSet", "rempart-keys", {"spec": {"replicas": 1}}, NAMESPACE)
    api.wait_for_condition("TenantKey", "payments", "Ready", tenant.name, reason="KeyMissing")
    api.wait_for_condition("Pod", "rempart-keys-0", "Ready", NAMESPACE)
    tenant.exec("web", "use-key", "decrypt", "payments", json.dumps({"ciphertext": ciphertext}), fails=True)

    cluster.rempart("key", "restore", work / "keys.backup")
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"


def test_refused_pin_is_retried_by_a_chart_value(cluster: RealCluster, api: Api, installation: Installation, tenant: Tenant, ciphertext: str) -> None:
    """SoftHSM keeps the PIN in token.object, so another token's file stands for a PIN that was changed and then changed back."""
    volume = api.get("PersistentVolumeClaim", "state-rempart-keys-0", NAMESPACE)["spec"]["volumeName"]
    (description,) = (cluster.paris.disk / "var/lib/volumes" / volume).glob("softhsm/*/token.object")
    (other,) = SoftHsm(pin="another").tokens.glob("*/token.object")
    log = api.path("Pod", "rempart-keys-0/log", NAMESPACE)
    for content in (other.read_bytes(), description.read_bytes()):
        api.patch("StatefulSet", "rempart-keys", {"spec": {"replicas": 0}}, NAMESPACE)
        api.wait_for_deletion("Pod", "rempart-keys-0", NAMESPACE)
        description.write_bytes(content)
        api.patch("StatefulSet", "rempart-keys", {"spec": {"replicas": 1}}, NAMESPACE)
        wait_until("the advice", lambda: "--hsm-pin-retry=1" in api.call("GET", log), retry=(ApiError,), interval=1)
    try:
        installation.upgrade("--set", "keys.hsm.pinRetry=1")
    finally:
        installation.upgrade()
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"
