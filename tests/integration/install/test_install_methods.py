"""Installs Rempart with install.yaml, with `helm upgrade` and the CRD upgrade Job, and with one `helm install`."""
import base64
import json
import re
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from manifests import FRANCE, key_volume

from lib.api import Api, Object, field, load
from lib.chart import NAMESPACE
from lib.cluster import Cluster
from lib.helm import helm3, newest_helm
from lib.history import FIRST_RELEASE, extract, has_commit, require_commit
from lib.paths import BIN, CHART, CRDS, ROOT, SAMPLES
from lib.process import Process, run
from lib.supplier import Supplier
from lib.wait import wait_until
from lib.workloads import wait_for_current, wait_for_rollout

CRD = "CustomResourceDefinition"
JOB = "rempart-crd-upgrade"
WITH_JOB = ("--namespace", NAMESPACE, "--set", "crds.upgradeJob.enabled=true", "--timeout=5m")


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster("install") as cluster:
        yield cluster


@pytest.fixture
def api(cluster: Cluster) -> Iterator[Api]:
    """Uninstalls Rempart after the test. The namespace stays, because its deletion is slow."""
    yield cluster.api
    cluster.helm("uninstall", "rempart", "--namespace", NAMESPACE, "--ignore-not-found")
    cluster.api.call("DELETE", cluster.api.path(CRD))
    wait_until("the deletion of the CRDs", lambda: not cluster.api.items(CRD, limit=1))


@pytest.fixture(scope="module")
def install_yaml() -> str:
    return run(ROOT / "hack/package.d/install_yaml.sh").stdout


def schemas(definitions: list[Object]) -> Object:
    return {one["metadata"]["name"]: one["spec"]["versions"] for one in definitions}


def delete(api: Api, kind: str, name: str) -> None:
    api.delete(kind, name, missing_ok=True)
    api.wait_for_deletion(kind, name)


def test_install_yaml_has_no_secret_and_no_helm_metadata(install_yaml: str) -> None:
    assert not re.findall(r"(?m)^kind: Secret|helm\.sh/", install_yaml)


def test_install_yaml_gives_a_working_operator(cluster: Cluster, api: Api, install_yaml: str, cleanup: ExitStack) -> None:
    cluster.kubectl("apply", "--server-side", "-f", "-", stdin=install_yaml)
    without_namespace = install_yaml.split("\n---\n", 1)[1]
    cleanup.callback(wait_until, "the API server to unload the region's deletion policy", retry=(AssertionError,),
                     attempt=lambda: cluster.kubectl("delete", "--wait=false", "--ignore-not-found", "-f", "-", stdin=without_namespace))
    assert schemas(api.items(CRD)) == schemas(load(*CRDS.glob("*.yaml")))
    wait_for_rollout(api, "Deployment", "rempart", NAMESPACE)
    cleanup.enter_context(cluster.start_operator(as_chart=True))
    api.apply(SAMPLES / "region-france.yaml")
    cleanup.callback(delete, api, "SovereignRegion", "france")
    wait_for_current(api, "SovereignRegion", "france")


def check_job_permissions(api: Api) -> None:
    def may(verb: str, name: str = "", resource: str = "customresourcedefinitions", group: str = "apiextensions.k8s.io") -> bool:
        review = {"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
                  "spec": {"resourceAttributes": {"verb": verb, "group": group, "resource": resource, "name": name}}}
        return api.as_user(f"system:serviceaccount:{NAMESPACE}:{JOB}").create(review)["status"]["allowed"]

    wait_until("the Job's RBAC permissions", lambda: may("patch", "airlocks.rempart.dev"))
    assert not may("patch", "others.example.org")
    assert not may("create")
    assert not may("delete", "airlocks.rempart.dev")
    assert not may("list", resource="sovereignregions", group="rempart.dev")
    assert not may("list", resource="secrets", group="")


def test_crd_upgrade_job_drops_no_field_and_leaves_nothing_behind(cluster: Cluster, api: Api, cleanup: ExitStack) -> None:
    current = schemas(load(*CRDS.glob("*.yaml")))
    if has_commit(FIRST_RELEASE):
        cluster.install_chart(chart=extract(FIRST_RELEASE, "charts") / "charts/rempart")
    else:
        cluster.install_chart()
        delete(api, CRD, "airlocks.rempart.dev")
    assert schemas(api.items(CRD)) != current

    # Simulated nodes run no containers. The Job's pod stays Pending while this test runs its command with its account.
    helm = cleanup.enter_context(Process("helm", "helm", "upgrade", "rempart", CHART, *WITH_JOB, "--set", "nodeSelector.job=done", env=cluster.env))
    container = field(helm.wait_until("the Job", lambda: api.find("Job", JOB, NAMESPACE)), "spec.template.spec.containers.0")
    program, *arguments = container["command"] + container["args"]
    check_job_permissions(api)

    def run_job(**options: Any) -> str:
        return run(BIN / program.removeprefix("/usr/bin/"), *arguments, env={"KUBECONFIG": cluster.account_kubeconfig(JOB)}, **options).output

    def edit_airlock_spec(op: str, path: str, **value: Object) -> None:
        pointer = f"/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/{path}"
        api.patch(CRD, "airlocks.rempart.dev", [{"op": op, "path": pointer, **value}])

    run_job()
    assert schemas(api.items(CRD)) == current
    edit_airlock_spec("add", "future", value={"type": "string"})
    newer = schemas(api.items(CRD))
    run_job()
    assert schemas(api.items(CRD)) == newer, "a downgrade dropped a field"
    edit_airlock_spec("remove", "waves/items/properties/namespaceSelector/properties/matchLabels")
    assert "would drop v1alpha1.spec.future" in run_job(fails=True)
    edit_airlock_spec("remove", "future")
    run_job()

    cluster.kubectl("label", "nodes", "--all", "job=done")
    assert helm.wait() == 0
    for kind in ("Job", "ServiceAccount", "ClusterRole", "ClusterRoleBinding"):
        assert not api.items(kind, labelSelector="app.kubernetes.io/component=crd-upgrade")
    size = len(base64.b64decode(api.get("Secret", "sh.helm.release.v1.rempart.v2", NAMESPACE)["data"]["release"]))
    assert size < 700 * 1024, "the Helm release is near a Secret's limit of 1 MiB"
    cluster.helm("rollback", "rempart", 1, "--namespace", NAMESPACE)
    assert schemas(api.items(CRD)) == current, "a rollback changed the CRDs"
    require_commit(FIRST_RELEASE)  # without it, the upgrade of old schemas was not tested


def test_one_helm_install_brings_region_keys_and_airlock(cluster: Cluster, api: Api, work: Path, cleanup: ExitStack) -> None:
    airlock = cleanup.enter_context(Supplier(cluster)).airlock([{"name": "all", "namespaceSelector": {}}])
    api.apply(key_volume(claimRef={"namespace": NAMESPACE, "name": "state-rempart-keys-0"}))
    values = work / "values.json"
    values.write_text(json.dumps({"region": {"name": "france", "spec": FRANCE}, "keys": {"enabled": True, "region": "france"},
                                  "airlock": {"enabled": True}, "airlocks": [{"name": "vendor", "spec": airlock["spec"]}]}))
    helm = cleanup.enter_context(Process("helm", "helm", "install", "rempart", CHART, *WITH_JOB, "--create-namespace", "-f", values, "--wait",
                                         env=cluster.env))
    helm.wait_until("the operator's Deployment", lambda: api.find("Deployment", "rempart", NAMESPACE))
    cleanup.enter_context(cluster.start_operator(as_chart=True))
    cleanup.callback(delete, api, "SovereignRegion", "france")
    cleanup.callback(delete, api, "Airlock", "vendor")
    cleanup.callback(cluster.kubectl, "delete", "deployments,statefulsets", "--all", "-n", NAMESPACE)  # their pods keep the region in use
    assert helm.wait() == 0
    wait_for_current(api, "SovereignRegion", "france")
    wait_for_current(api, "Airlock", "vendor")
    api.wait_for_field("StatefulSet", "rempart-keys", "status.readyReplicas", 1, NAMESPACE)


@pytest.mark.parametrize("newest", [False, True], ids=["helm3", "helm4"])
def test_helm_rollback_removes_the_allow_lists_of_a_later_revision(cluster: Cluster, api: Api, cleanup: ExitStack, newest: bool) -> None:
    def helm(*words: object, **spec: object) -> None:
        values = json.dumps({"region": {"name": "france", "spec": FRANCE | spec}})
        cluster.run(newest_helm() if newest else helm3(), *words, "-n", NAMESPACE, stdin=values)

    upgrade = ("upgrade", "--install", "rempart", CHART, "--create-namespace", "-f", "-")
    helm(*upgrade)
    cleanup.callback(delete, api, "SovereignRegion", "france")
    helm(*upgrade, images={"registries": ["registry.example"]}, access={"exec": ["nobody"]})
    helm("rollback", "rempart", 1)
    assert not {"images", "access"} & api.get("SovereignRegion", "france")["spec"].keys()
    helm("rollback", "rempart", 2)
    assert field(api.get("SovereignRegion", "france"), "spec.images.registries") == ["registry.example"]
    stored = api.get("SovereignRegion", "france")
    assert api.replace("SovereignRegion", "france", lambda current: current | {"spec": FRANCE}).denied("unrestricted")
    with pytest.raises(AssertionError, match="unrestricted"):
        helm(*upgrade)
    helm("uninstall", "rempart")
    helm(*upgrade, images={"registries": ["registry.example"]}, access={"exec": ["nobody"]})
    assert api.get("SovereignRegion", "france")["spec"]["helmRevision"] >= stored["spec"]["helmRevision"]
