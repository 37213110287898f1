"""cert-manager's controllers run in an enforcing region. `hack/test operators` runs this file; `hack/test full` does not."""
import base64

import pytest

from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster
from framework.registries import Registries
from framework.tenant import Tenant
from framework.third_party import allow_operator
from lib.api import Api, field, load
from lib.paths import shell_path
from lib.process import run
from lib.wait import wait_until


def install(cluster: RealCluster, namespace: str, image: str) -> None:
    """Applies cert-manager's chart without the webhook and its helpers, for which there is no program."""
    repository, _, digest = image.partition("@")
    values = f"crds.enabled=true,livenessProbe.enabled=false,image.repository={repository},image.digest={digest}"
    templates = [f"--show-only=templates/{name}.yaml" for name in ("crd-*", "serviceaccount", "rbac", "deployment")]
    chart = cluster.helm("template", "cert-manager", shell_path("operators_dir") / "cert-manager-chart", "-n", namespace, "--set", values, *templates)
    cluster.api.apply(*load(chart.stdout), namespace=namespace)
    cluster.api.wait_for_field("Deployment", "cert-manager", "status.readyReplicas", 1, namespace, POD_TIMEOUT)


def serial_number(api: Api, namespace: str) -> str:
    certificate = base64.b64decode(api.get("Secret", "shop-tls", namespace)["data"]["tls.crt"]).decode()
    return run("openssl", "x509", "-noout", "-serial", stdin=certificate).stdout


@pytest.mark.destructive
def test_certificate_is_issued_and_renewed(cluster: RealCluster, api: Api, registries: Registries, tenant: Tenant) -> None:
    image = registries.push_static(shell_path("operators_dir") / "cert-manager")
    allow_operator(cluster, tenant.name, image)
    install(cluster, tenant.name, image)
    assert [one["spec"]["nodeName"] for one in api.items("Pod", tenant.name)] == [cluster.paris.name]

    spec = {"secretName": "shop-tls", "dnsNames": ["shop.example"], "issuerRef": {"name": "own"}, "duration": "1h", "renewBefore": "59m45s"}
    api.apply({"apiVersion": "cert-manager.io/v1", "kind": "Issuer", "metadata": {"name": "own"}, "spec": {"selfSigned": {}}},
              {"apiVersion": "cert-manager.io/v1", "kind": "Certificate", "metadata": {"name": "shop"}, "spec": spec}, namespace=tenant.name)
    api.wait_for_condition("Certificate", "shop", "Ready", tenant.name)
    first = serial_number(api, tenant.name)
    wait_until("the renewal", lambda: serial_number(api, tenant.name) != first, interval=1)
    api.wait_for("Certificate", "shop", lambda one: field(one, "status.revision") > 1, tenant.name)
    assert field(api.get("SovereignRegion", "france"), "spec.enforcement") == "Enforce"
    api.wait_for_condition("SovereignRegion", "france", "Ready")
