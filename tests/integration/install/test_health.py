"""How Flux, Helm 4 and Argo CD evaluate the statuses that the operator and the key service write."""
import json
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass

import pytest
from health_checks import DEGRADED, HEALTHY, NO_CHECK, PROGRESSING, SUSPENDED, Health, build
from manifests import FRANCE

from lib.api import Api, Object
from lib.chart import NAMESPACE
from lib.cluster import Cluster
from lib.helm import has_helm4, newest_helm, skip_rest_without_helm4
from lib.key_service import KeyService
from lib.paths import CHART, SAMPLES
from lib.process import Process
from lib.supplier import Supplier, custom_resource, follower
from lib.workloads import crash_pods, dry_run, pod, wait_for_current, wait_for_rollout, workload

ONE_WAVE = {"name": "all", "selector": {}}
CONTAINERS = [{"name": "app", "image": "app"}]
CREATED_EARLY = {"SovereignRegion": "france", "TenantKey": "payments", "TenantWorkload": "web", "Airlock": "early", "Release": "web-1.0.0",
                 "NodeAttestation": "fr-par-1-a"}


@dataclass(frozen=True)
class Installation:
    """Observations that are possible only during the first installation."""

    health: Health
    without_operator: dict[str, str]  # by kind
    status_failed: bool
    helm_waited: bool
    region_with_pod_outside: str
    key_without_service: str


def start_helm(cluster: Cluster, mode: str) -> Process:
    region = {"name": "france", "spec": FRANCE | {"podSecurity": "Baseline", "enforcement": mode}}
    return Process("helm", newest_helm(), "upgrade", "--install", "rempart", CHART, "-n", NAMESPACE, "--create-namespace",
                   "--set-json", f"region={json.dumps(region)}", "--wait", "--timeout=5m", env=cluster.env)


def wait_for_helm(cluster: Cluster, helm: Process) -> None:
    assert helm.wait(330) == 0
    if not has_helm4():  # Helm 3 does not wait for custom resources
        wait_for_current(cluster.api, "SovereignRegion", "france")


def attest(supplier: Supplier, node: str, authority: str, valid: str = "1h") -> None:
    supplier.cluster.rempart("attest", "node", node, "--key", supplier.key(authority), "--country", "FR", "--site", "Paris", "--host", "Example",
                             "--valid", valid)


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    build()
    with Cluster("health") as cluster:
        yield cluster


@pytest.fixture(scope="module")
def supplier(cluster: Cluster) -> Iterator[Supplier]:
    with Supplier(cluster) as supplier:
        yield supplier


@pytest.fixture(scope="module")
def installation(cluster: Cluster, supplier: Supplier) -> Iterator[Installation]:
    """Runs `helm install --wait` while a privileged pod runs outside the region. The operator starts late."""
    api = cluster.api
    api.create_namespace("acme", {"rempart.dev/region": "france"})
    container = {"name": "app", "image": "docker.io/library/nginx", "securityContext": {"privileged": True}}
    api.create(pod("outside", {"nodeName": "de-fra-1-a", "containers": [container]}), "acme")
    api.wait_for_condition("Pod", "outside", "Ready", "acme")
    with ExitStack() as stack:
        helm = stack.enter_context(start_helm(cluster, "Audit"))
        api.wait_for("Deployment", "rempart", namespace=NAMESPACE)
        api.wait_for("SovereignRegion", "france")
        health = Health(cluster, stack)
        api.apply(SAMPLES / "key-payments.yaml", SAMPLES / "workload-deployment.yaml", supplier.airlock([ONE_WAVE], "early"), namespace="acme")
        supplier.create_release("1.0.0")
        attest(supplier, "fr-par-1-a", "operations")
        without_operator = {kind: health.of(kind, name) for kind, name in CREATED_EARLY.items()}
        status_failed = cluster.rempart("status", status=None).status > 0
        wait_for_rollout(api, "Deployment", "rempart", NAMESPACE)
        helm_waited = helm.running()
        stack.enter_context(cluster.start_operator(as_chart=True))
        wait_for_helm(cluster, helm)
        region = health.of("SovereignRegion", "france", "PodsOutside")
        api.delete("Pod", "outside", "acme", gracePeriodSeconds=0)
        yield Installation(health, without_operator, status_failed, helm_waited, region, health.of("TenantKey", "payments"))


@pytest.fixture(autouse=True)
def health(installation: Installation) -> Iterator[Health]:
    """Also checks that kstatus and Argo CD agree on every intermediate status."""
    yield installation.health
    assert not installation.health.disagreements()


@pytest.fixture(scope="module")
def key_service(cluster: Cluster, installation: Installation) -> Iterator[None]:
    with KeyService(cluster.kubeconfig) as service:
        service.start()
        yield


def test_nothing_is_healthy_before_its_controller_runs(installation: Installation) -> None:
    assert installation.without_operator == dict.fromkeys(CREATED_EARLY, PROGRESSING)
    assert installation.key_without_service == PROGRESSING
    assert installation.status_failed


def test_helm_install_waits_for_the_operator(installation: Installation) -> None:
    skip_rest_without_helm4()
    assert installation.helm_waited


def test_violations_and_expired_profiles_do_not_block_an_installation(installation: Installation, health: Health) -> None:
    assert installation.region_with_pod_outside == HEALTHY
    assert health.of("HostingProfile", "cloudwatt") == NO_CHECK
    assert health.of("PerimeterParameters", "france") == NO_CHECK


def test_new_mode_applies_when_helm_upgrade_returns(cluster: Cluster, api: Api) -> None:
    def observed_mode(resource: Object) -> str:
        response = dry_run(api, resource, "acme")
        if response.denied("RP-101"):
            return "Enforce"
        response.checked()
        return "Warn" if any("RP-101" in warning for warning in response.warnings) else "Audit"

    abroad = {"nodeName": "de-fra-1-a", "containers": CONTAINERS}
    for mode in ("Warn", "Enforce", "Warn", "Audit", "Enforce", "Audit"):
        wait_for_helm(cluster, start_helm(cluster, mode))
        assert observed_mode(pod("try", abroad)) == mode
        if mode != "Enforce":
            assert observed_mode(workload("Deployment", "try", abroad)) == mode
    skip_rest_without_helm4()


def test_region_health_follows_its_nodes_and_profile(api: Api, health: Health, cleanup: ExitStack) -> None:
    def location(region: str) -> Object:
        return {"locations": [{"region": region, "zones": [f"{region}-1"], "country": "FR"}]}

    def move_node(region: str) -> None:
        labels = {"topology.kubernetes.io/region": region, "topology.kubernetes.io/zone": f"{region}-1"}
        api.patch("Node", "de-fra-1-a", {"metadata": {"labels": labels}})

    regions = {"empty": location("fr-lyo"), "twin": location("fr-par"), "unknown": {"profile": "none"}, "defunct": {"profile": "cloudwatt"}}
    for name, hosting in regions.items():
        api.create(custom_resource("SovereignRegion", name, {"country": "FR", "hosting": hosting}))
        cleanup.callback(api.delete, "SovereignRegion", name)
    assert health.of("SovereignRegion", "empty", "NoQualifiedNode") == PROGRESSING
    assert health.of("SovereignRegion", "twin", "ClaimedByOlderRegion") == DEGRADED
    assert health.of("SovereignRegion", "unknown", "ProfileMissing") == DEGRADED
    assert health.of("SovereignRegion", "defunct", "ProfileDefunct") == DEGRADED
    move_node("fr-lyo")
    cleanup.callback(move_node, "de-fra")
    assert health.of("SovereignRegion", "empty", "Qualified") == HEALTHY


def test_only_a_valid_attestation_is_healthy(api: Api, health: Health, supplier: Supplier) -> None:
    assert health.of("NodeAttestation", "fr-par-1-a", "NoAuthorities") == PROGRESSING
    authorities = [{"name": "operations", "publicKey": supplier.public_keys["operations"]}]
    api.patch("SovereignRegion", "france", {"spec": {"hosting": {"attestation": {"required": False, "authorities": authorities}}}})
    attest(supplier, "fr-par-3-a", "operations", "2s")
    attest(supplier, "fr-par-2-a", "security-office")
    assert health.of("NodeAttestation", "fr-par-1-a", "Attested") == HEALTHY
    assert health.of("NodeAttestation", "fr-par-2-a", "UntrustedSignature") == DEGRADED
    for node in ("fr-par-2-a", "none"):
        api.create(custom_resource("NodeAttestation", f"copy-{node}", api.get("NodeAttestation", "fr-par-1-a")["spec"] | {"nodeName": node}))
    assert health.of("NodeAttestation", "copy-fr-par-2-a", "WrongNode") == DEGRADED
    assert health.of("NodeAttestation", "copy-none", "NoSuchNode") == PROGRESSING
    assert health.of("NodeAttestation", "fr-par-3-a", "Expired") == DEGRADED


@pytest.mark.usefixtures("key_service")
def test_only_an_active_key_is_healthy(api: Api, health: Health) -> None:
    api.create(custom_resource("TenantKey", "elsewhere", {"region": "germany", "operations": ["encrypt"], "allow": [{"workload": "web"}]}), "acme")
    assert health.of("TenantKey", "payments", "Active") == HEALTHY
    api.delete("TenantKey", "payments", "acme")
    api.wait_for_deletion("TenantKey", "payments", "acme")
    api.create(custom_resource("TenantKey", "payments", {"region": "france", "algorithm": "hmac", "operations": ["hmac"]}), "acme")
    assert health.of("TenantKey", "payments", "NameUsedBefore") == DEGRADED
    assert health.of("TenantKey", "elsewhere") == PROGRESSING


@pytest.mark.usefixtures("key_service")
def test_key_destruction_is_healthy_once_done(api: Api, health: Health) -> None:
    api.patch("SovereignRegion", "france", {"spec": {"tenantKeys": {"destructionDelay": "3s"}}})
    uid = api.create(custom_resource("TenantKey", "old", {"region": "france", "operations": ["encrypt"]}), "acme")["metadata"]["uid"]
    assert health.of("TenantKey", "old", "Active") == HEALTHY
    consent = {"uid": uid, "keyUID": uid, "requestedBy": "alice"}
    approval = {"region": "france", "namespace": "acme", "name": "old", "approvedBy": "bob", **consent}
    api.create(custom_resource("KeyDestruction", "acme.old.request0", approval | {"request": "request0"}))
    assert health.of("KeyDestruction", "acme.old.request0", "RequestNotFound") == DEGRADED
    api.patch("TenantKey", "old", {"spec": {"destroy": consent | {"request": "request1"}}}, "acme")
    api.create(custom_resource("KeyDestruction", "acme.old.request1", approval | {"request": "request1"}))
    assert health.of("KeyDestruction", "acme.old.request1", "Destroyed") == HEALTHY


def test_workload_health_follows_its_placement_and_rollout(api: Api, health: Health) -> None:
    def create(name: str, pod_fields: Object, **spec: object) -> None:
        template = {"spec": {"containers": CONTAINERS, **pod_fields}}
        api.create(custom_resource("TenantWorkload", name, {"region": "france", "template": template, **spec}), "acme")

    create("lost", {}, region="none")
    create("abroad", {"nodeSelector": {"topology.kubernetes.io/region": "de-fra"}})
    create("suspended", {"restartPolicy": "Never"}, job={"suspend": True})
    create("unschedulable", {"nodeSelector": {"disk": "none"}})
    api.create(follower("unreleased", airlock="none"))
    assert health.of("TenantWorkload", "web", "Settled") == HEALTHY
    assert health.of("TenantWorkload", "lost", "RegionNotFound") == DEGRADED
    assert health.of("TenantWorkload", "abroad", "PlacementRefused") == DEGRADED
    assert health.of("TenantWorkload", "suspended", "Suspended") == SUSPENDED
    assert health.of("TenantWorkload", "unschedulable", "PodsWaiting") == PROGRESSING
    assert health.of("TenantWorkload", "unreleased", "WaitsForRelease") == PROGRESSING
    api.patch("TenantWorkload", "unschedulable", {"spec": {"deployment": {"progressDeadlineSeconds": 1}}}, "acme")
    assert health.of("TenantWorkload", "unschedulable", "RolloutFailed") == DEGRADED


def test_airlock_needs_its_region_and_valid_keys(api: Api, health: Health, supplier: Supplier) -> None:
    assert health.of("Airlock", "early", "InForce") == HEALTHY
    api.create(supplier.airlock([ONE_WAVE], "orphan", region="none"))
    assert health.of("Airlock", "orphan", "NoSuchRegion") == PROGRESSING
    truncated = {"name": "cut", "repositories": ["**"], "publicKey": "-----BEGIN PUBLIC KEY-----\nMFkw"}
    api.patch("Airlock", "early", {"spec": {"signatures": [truncated]}})
    assert health.of("Airlock", "early", "Invalid") == DEGRADED


def test_release_health_follows_its_state(api: Api, health: Health, supplier: Supplier) -> None:
    assert health.of("Release", "web-1.0.0", "Pending") == PROGRESSING  # it has no airlock yet
    api.apply(follower("shop"), supplier.airlock([ONE_WAVE]))
    assert health.of("Release", "web-1.0.0", "NotSigned") == DEGRADED
    supplier.sign("1.1.0")
    supplier.create_release("1.1.0")
    assert health.of("Release", "web-1.1.0", "Signed") == PROGRESSING
    supplier.approve("1.1.0")
    assert health.of("Release", "web-1.1.0", "RolledOut") == HEALTHY
    assert health.of("ReleaseApproval", api.items("ReleaseApproval")[0]["metadata"]["name"]) == NO_CHECK
    api.apply(supplier.airlock([ONE_WAVE | {"soak": "1h"}]))
    supplier.ship("1.0.1")
    assert health.of("Release", "web-1.0.1", "Superseded") == HEALTHY
    supplier.ship("1.2.0")
    assert health.of("Release", "web-1.2.0", "RollingOut") == PROGRESSING
    supplier.ship("1.3.0")
    assert health.of("Release", "web-1.3.0", "Waiting") == PROGRESSING
    api.patch("Release", "web-1.3.0", {"spec": {"paused": True}})
    assert health.of("Release", "web-1.3.0", "Paused") == SUSPENDED
    api.patch("Release", "web-1.3.0", {"spec": {"aborted": True}})
    assert health.of("Release", "web-1.3.0", "Aborted") == DEGRADED
    supplier.wait_for_wave("1.2.0", "all", "Soaking")
    crash_pods(api, "acme", supplier.image("1.2.0"))
    api.apply(supplier.airlock([ONE_WAVE | {"soak": "1h", "failAfter": "2s"}]))
    assert health.of("Release", "web-1.2.0", "WentBack") == DEGRADED
