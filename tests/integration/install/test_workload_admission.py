"""What an enforcing region says to workloads themselves, before a controller creates their pods."""
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from manifests import FRANCE, taint_unless_injected

from lib.api import Api, Object, Response, field
from lib.cluster import Cluster
from lib.supplier import Supplier, custom_resource
from lib.wait import wait_until
from lib.workloads import dry_run, pod, pod_spec, wait_for_current, wait_for_rollout, workload

FOREIGN, OTHER_FOREIGN = "abroad.example/app:1", "abroad.example/app:2"
ALLOWED = "registry.example/app@sha256:" + "1" * 64
FOLLOWS = {"rempart.dev/channel": "web"}
KINDS = ("Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob")


def any_workload(kind: str, name: str, spec: Object, **metadata: object) -> Object:
    if kind not in ("Job", "CronJob"):
        return workload(kind, name, spec, **metadata)
    job = {"template": {"spec": spec | {"restartPolicy": "Never"}}}
    return {"apiVersion": "batch/v1", "kind": kind, "metadata": {"name": name, **metadata},
            "spec": job if kind == "Job" else {"schedule": "0 0 29 2 *", "jobTemplate": {"spec": job}}}


def try_patch(api: Api, kind: str, name: str, patch: Object) -> Response:
    return api.send("PATCH", api.path(kind, name, "acme"), patch, dryRun="All")


def with_template(**template: object) -> Object:
    return {"spec": {"template": template}}


@pytest.fixture(scope="module")
def supplier() -> Iterator[Supplier]:
    """The Deployment `legacy` ran before the region enforced. Release 1.0.0 has rolled out to the Deployment `shop`."""
    with ExitStack() as stack:
        cluster = stack.enter_context(Cluster("workloads"))
        api, supplier = cluster.api, stack.enter_context(Supplier(cluster))
        cluster.install_chart()
        api.create_namespace("acme", {"rempart.dev/region": "france"})
        api.create(workload("Deployment", "legacy", pod_spec(FOREIGN, nodeSelector={"topology.kubernetes.io/region": "fr-par"})), "acme")
        images = {"registries": ["registry.example", supplier.host], "requireRelease": True, "released": [ALLOWED.split("@")[1]]}
        api.apply(custom_resource("SovereignRegion", "france", FRANCE | {"enforcement": "Enforce", "images": images}),
                  supplier.airlock([{"name": "all", "namespaceSelector": {}}]))
        taint_unless_injected(api)
        stack.enter_context(cluster.start_operator(as_chart=True))
        wait_for_current(api, "SovereignRegion", "france")
        wait_for_current(api, "Airlock", "vendor", "WavesEnforced")
        # Before the channel's first release, with the supplier's own image.
        wait_until("a follower's admission", lambda: api.create(workload("Deployment", "shop", pod_spec("vendor.example/acme/web:1"), labels=FOLLOWS),
                                                                "acme"), retry=(Exception,))
        supplier.ship("1.0.0")
        supplier.wait_for_state("1.0.0", "RolledOut")
        yield supplier


@pytest.fixture
def cluster(supplier: Supplier) -> object:
    return supplier.cluster


@pytest.mark.parametrize("kind", KINDS)
def test_workload_is_denied_if_its_pods_would_be(api: Api, kind: str) -> None:
    dry_run(api, any_workload(kind, "try", pod_spec(ALLOWED)), "acme").checked()
    assert dry_run(api, any_workload(kind, "try", pod_spec(FOREIGN)), "acme").denied("RP-301")
    assert dry_run(api, any_workload(kind, "try", pod_spec(ALLOWED, nodeName="de-fra-1-a")), "acme").denied("RP-101")
    assert dry_run(api, any_workload(kind, "try", pod_spec(ALLOWED, tolerations=[{"operator": "Exists"}])), "acme").ok == \
        dry_run(api, pod("try", pod_spec(ALLOWED, tolerations=[{"operator": "Exists"}])), "acme").ok


def test_update_is_denied_only_for_a_violation_that_it_adds(api: Api) -> None:
    def containers(*images: str) -> Object:
        return with_template(spec={"containers": [pod_spec(one)["containers"][0] | {"name": f"c{i}"} for i, one in enumerate(images)]})

    for patch in ({"spec": {"replicas": 3}}, with_template(metadata={"annotations": {"kubectl.kubernetes.io/restartedAt": "now"}}),
                  containers(FOREIGN, ALLOWED), containers(ALLOWED)):
        try_patch(api, "Deployment", "legacy", patch).checked()
    assert try_patch(api, "Deployment", "legacy", containers(OTHER_FOREIGN)).denied("RP-301")
    assert try_patch(api, "Deployment", "legacy", containers(FOREIGN, OTHER_FOREIGN)).denied(OTHER_FOREIGN)
    misspelled = {"metadata": {"labels": {"rempart.dev/channel": "wbe"}}}
    assert try_patch(api, "Deployment", "legacy", containers(OTHER_FOREIGN) | misspelled).denied("RP-301")
    assert try_patch(api, "Deployment", "legacy", with_template(spec={"nodeName": "de-fra-1-a"})).denied("RP-101")
    api.delete("Deployment", "legacy", "acme", propagationPolicy="Foreground")
    api.wait_for_deletion("Deployment", "legacy", "acme")


def test_image_is_admitted_only_if_the_operator_will_replace_it(api: Api) -> None:
    def apply(kind: str, image: str, labels: Object) -> Response:
        return dry_run(api, any_workload(kind, "try", pod_spec(image), labels=labels), "acme")

    for kind in ("Deployment", "CronJob"):
        apply(kind, "vendor.example/acme/web:9", FOLLOWS).checked()
    assert apply("Job", "vendor.example/acme/web:9", FOLLOWS).denied("RP-301")
    assert apply("Deployment", "vendor.example/acme/web:9", FOLLOWS | {"rempart.dev/image-writer": "owner"}).denied("RP-301")
    assert apply("Deployment", "vendor.example/acme/other:9", FOLLOWS).denied("RP-301")


def test_namespace_with_a_rewriting_webhook_has_only_its_pods_checked(api: Api) -> None:
    api.create_namespace("mirrored", {"rempart.dev/region": "france", "rempart.dev/check-templates": "false"})
    wait_until("the denial of the pod", lambda: dry_run(api, pod("try", pod_spec(FOREIGN)), "mirrored").denied("RP-301"))
    dry_run(api, workload("Deployment", "try", pod_spec(FOREIGN)), "mirrored").checked()


def tenant_workload(name: str, cpu: object) -> Object:
    spec = pod_spec(ALLOWED)
    spec["containers"][0]["resources"] = {"requests": {"cpu": cpu}}
    return custom_resource("TenantWorkload", name, {"region": "france", "template": {"spec": spec}})


def test_tenant_workload_takes_quantities_and_keeps_its_pods(api: Api) -> None:
    for cpu in (1, "250m", 1e-3):
        dry_run(api, tenant_workload("try", cpu), "acme").checked()
    for cpu in ("half", True, [], [1], {}, {"a": 1}):
        assert dry_run(api, tenant_workload("try", cpu), "acme").denied("cpu"), cpu
    api.create(tenant_workload("half", 0.5), "acme")
    wait_for_current(api, "TenantWorkload", "half", namespace="acme")
    deployment = wait_for_rollout(api, "Deployment", "half", "acme")
    assert field(deployment, "spec.template.spec.containers.0.resources.requests.cpu") == "500m"
    assert deployment["metadata"]["generation"] == 1
    assert try_patch(api, "TenantWorkload", "half", with_template(spec=pod_spec(FOREIGN))).denied("RP-301")


def test_cron_job_follows_a_release_and_its_rollback(api: Api, supplier: Supplier) -> None:
    def wait_for_image(version: str) -> None:
        api.wait_for_field("CronJob", "nightly", "spec.jobTemplate.spec.template.spec.containers.0.image", supplier.image(version), "acme")

    api.create(any_workload("CronJob", "nightly", pod_spec("vendor.example/acme/web:1"), labels=FOLLOWS), "acme")
    wait_for_image("1.0.0")
    supplier.ship("1.1.0")
    wait_for_image("1.1.0")
    supplier.wait_for_state("1.1.0", "RolledOut")
    supplier.cluster.rempart("release", "rollback", "web", "--to", "1.0.0")
    wait_for_image("1.0.0")
    supplier.wait_for_state("1.1.0", "Aborted")
    api.wait_for("PerimeterParameters", "france", lambda one: supplier.digest("1.1.0") not in one["spec"]["released"])
    again = workload("Deployment", "again", pod_spec(supplier.image("1.1.0")))
    wait_until("the denial of its pod", lambda: dry_run(api, pod("again", pod_spec(supplier.image("1.1.0"))), "acme").denied("RP-303"))
    assert dry_run(api, again, "acme").denied("aborted or rolled back")


def test_label_without_effect_gets_a_warning(api: Api) -> None:
    on_template = workload("Deployment", "on-template", pod_spec(ALLOWED))
    on_template["spec"]["template"]["metadata"]["labels"] |= FOLLOWS
    labelled = tenant_workload("on-tenant-workload", 1)
    labelled["metadata"]["labels"] = FOLLOWS
    objects = [on_template, labelled, any_workload("Job", "on-job", pod_spec(ALLOWED), labels=FOLLOWS),
               workload("Deployment", "no-channel", pod_spec(ALLOWED), labels={"rempart.dev/image-writer": "owner"})]
    api.apply(*objects, namespace="acme")

    def warned() -> set[str]:
        return {one["involvedObject"]["name"] for one in api.items("Event", "acme", fieldSelector="reason=LabelHasNoEffect")}

    wait_until(lambda: f"four warnings: {warned()}", lambda: warned() == {one["metadata"]["name"] for one in objects})


def test_enforce_lists_what_would_be_denied_later(api: Api, supplier: Supplier) -> None:
    api.create_namespace("cert-manager")
    controller = {"name": "controller", "image": FOREIGN, "args": ["--acme-http01-solver-image=quay.io/jetstack/cert-manager-acmesolver:v1.18.2"]}
    api.create(workload("Deployment", "cert-manager", {"containers": [controller]}), "cert-manager")
    velero = {"name": "velero", "image": "docker.io/velero/velero:v1.18.3", "command": ["/velero"], "args": ["server"]}
    cnpg = {"name": "manager", "image": FOREIGN, "env": [{"name": "OPERATOR_IMAGE_NAME", "value": "ghcr.io/cloudnative-pg/cloudnative-pg:1.30.2"}]}
    api.create(workload("Deployment", "others", {"containers": [velero, cnpg]}), "cert-manager")
    said = " ".join(supplier.cluster.rempart("enforce", "france", "--dry-run", status=1).output.split())
    later = said.partition("Would be denied later:")[2]
    assert all(words in later for words in ("cert-manager's HTTP-01 solver", "Velero's restore helper", "CloudNativePG's bootstrap", "RP-301"))
    written = supplier.cluster.rempart("init", "--country", "FR", "--location", "fr-par", "--registry", "registry.example", "--out", "-").stdout
    assert "quay.io/jetstack/cert-manager-acmesolver" in written
