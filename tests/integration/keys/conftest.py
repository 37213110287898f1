"""The cases share one control plane. Each starts without TenantKeys, and has a key service and a token of its own."""
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from key_installation import Installation, remove_wrapped_keys

from lib.api import Api, Objects
from lib.chart import NAMESPACE, RBAC_KINDS, render
from lib.cluster import Cluster
from lib.key_service import KeyService
from lib.paths import SAMPLES
from lib.tenant_keys import configure_keys, create_tenant


@pytest.fixture(scope="session")
def cluster() -> Iterator[Cluster]:
    with Cluster("keys") as started:
        started.install_crds()
        started.api.create_namespace(NAMESPACE)
        create_tenant(started.api)
        yield started


@pytest.fixture
def api(cluster: Cluster) -> Api:
    """Removes what an earlier case has left."""
    api = cluster.api
    api.delete("SovereignRegion", "france")
    api.create(SAMPLES / "region-france.yaml")
    for namespace in {key["metadata"]["namespace"] for key in api.items("TenantKey")}:
        api.delete("TenantKey", "", namespace)
    api.delete("KeyDestruction", "")
    remove_wrapped_keys(api)
    api.delete("ConfigMap", "", NAMESPACE, labelSelector="rempart.dev/revoked-logins")
    return api


@pytest.fixture(scope="session")
def permissions() -> Objects:
    """The chart's RBAC objects and admission policies."""
    kinds = (*RBAC_KINDS, "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding")
    values = {"keys": {"enabled": True, "region": "france", "root": {"uri": "pkcs11:token=any?module-path=any", "secretName": "any"}}}
    return [one for one in render(values=values) if one["kind"] in kinds]


@pytest.fixture(scope="module")
def service_kubeconfig(cluster: Cluster, permissions: Objects) -> Iterator[Path]:
    """Has the chart's permissions. They are deleted after each module, because Helm could not install over them."""
    cluster.api.apply(*permissions, namespace=NAMESPACE)
    yield cluster.account_kubeconfig("rempart-keys")
    for one in permissions:
        if one["kind"] != "ServiceAccount":
            cluster.api.delete(one["kind"], one["metadata"]["name"], one["metadata"].get("namespace", NAMESPACE))


@pytest.fixture
def stopped_service(api: Api, service_kubeconfig: Path) -> Iterator[KeyService]:
    with KeyService(service_kubeconfig) as service:
        yield service


@pytest.fixture
def service(api: Api, stopped_service: KeyService) -> KeyService:
    """A running key service, with a login of the pod acme/friend."""
    stopped_service.start()
    stopped_service.login(api)
    return stopped_service


@pytest.fixture
def site(cluster: Cluster, api: Api, service_kubeconfig: Path, cleanup: ExitStack) -> Installation:
    configure_keys(api, destructionDelay="1s")
    return Installation(cluster, service_kubeconfig, cleanup)


@pytest.fixture
def backup(work: Path) -> Path:
    return work / "keys.backup"
