"""Runs the remaining commands of the references, of troubleshooting.md, and of the guides for monitoring and Argo CD."""
import json
import re
import textwrap
from contextlib import ExitStack

import yaml
from manual_site import Site

from lib.api import field, load
from lib.chart import NAMESPACE, render
from lib.monitoring import create_prometheus_crds
from lib.net import free_port
from lib.pages import yaml_block
from lib.paths import ROOT
from lib.process import Process
from lib.wait import wait_until
from lib.workloads import inject_sidecar, pod_spec, workload


def test_checks(site: Site) -> None:
    site.cluster.kubectl("create", "clusterrolebinding", "ingress-nginx", "--clusterrole=cluster-admin", "--serviceaccount=acme:ingress")
    site.api.wait_for_condition("SovereignRegion", "france", "ChecksPassed", status="False")
    with site.guide("reference/checks.md") as guide:
        assert "ingress-nginx" in guide.run("status --all")
        guide.run("label clusterrolebinding")
        wait_until("the finding to end", lambda: "VIOLATED" not in guide.run("status --all"))
        guide.run("kubectl wait")


def test_role_to_see_the_encryption_of_secrets(site: Site) -> None:
    guide, viewer = site.guide("reference/kubectl.md", {"USER": "vera"}), site.cluster.login("vera")
    site.cluster.kubectl("create", "clusterrolebinding", "vera", "--clusterrole=rempart-auditor", "--user=vera")
    guide.run("create clusterrole ", "create clusterrolebinding")
    assert guide.run("secretsEncryption", by=viewer, status=1).strip() == "false"
    states = {json.loads(one.rempart("status", "-o", "json", status=None).stdout)["secretsEncryption"]["state"] for one in (viewer, site.cluster)}
    assert len(states) == 1, states


def test_policies_and_their_parameters(site: Site) -> None:
    with site.guide("../crds/perimeterparameters.md") as guide:
        assert re.search(r"france\.pods\.rempart\.dev +ValidatingAdmissionPolicyBinding", guide.run("get validating"))
    with site.guide("../crds/keydestruction.md") as guide:
        assert "validatingadmissionpolicybinding" in guide.run("helm template")


def test_denied_pods_are_in_the_events(site: Site, cleanup: ExitStack) -> None:
    site.restrict_images(cleanup)
    inject_sidecar(site.api, "docker.io/mesh/proxy:1", {"app": "meshed"})
    meshed = workload("Deployment", "meshed", pod_spec("registry.example/app@sha256:" + "1" * 64))
    meshed["spec"]["replicas"] = 0
    site.api.create(meshed, "acme")
    cleanup.callback(site.api.delete, "Deployment", "meshed", "acme")
    replicas = iter(range(1, 1000))

    def denied() -> bool:  # the API server loads the injector a moment later
        site.api.patch("Deployment", "meshed", {"spec": {"replicas": next(replicas)}}, "acme")
        return "RP-301" in site.guide("troubleshooting.md").run("FailedCreate")

    wait_until("the event", denied, interval=1)


def test_key_service_runs_without_the_chart(site: Site, cleanup: ExitStack) -> None:
    (block,) = re.findall(r"(?m)^    mkdir tokens state\n(?:    .*\n)+", (ROOT / "docs/reference/key-service.md").read_text())
    commands = textwrap.dedent(block).replace("8200", str(free_port())).replace("rempart-keys serve", "exec rempart-keys serve")
    cleanup.enter_context(Process("keys", "bash", "-ec", commands, env=site.cluster.env, cwd=site.folder))
    site.api.apply(yaml_block("how-to/keys/keys.md", "kind: TenantKey"))
    site.api.wait_for_condition("TenantKey", "payments", "Ready", "acme")
    site.api.delete("TenantKey", "payments", "acme")


def test_monitoring(site: Site) -> None:
    page = "how-to/operate/monitoring.md"
    create_prometheus_crds(site.api)
    site.write("rempart-values.yaml", (site.folder / "rempart-values.yaml").read_text() + yaml_block(page, "serviceMonitor"))
    with site.guide(page) as guide:
        listed = guide.run("helm upgrade", "get servicemonitors")
    assert "servicemonitor.monitoring.coreos.com/rempart" in listed and "prometheusrule.monitoring.coreos.com/rempart" in listed


def test_values_for_argo_cd_render_the_same_objects_each_time(site: Site) -> None:
    page = "how-to/install/gitops.md"
    site.write("pin", "0123456789abcdef")
    site.guide(page).run("create secret", "kubectl wait")
    (values,) = load(site.folder / "rempart-values.yaml")
    values["keys"] = yaml.safe_load(yaml_block(page, "pinSecretName"))["keys"] | {"enabled": True, "region": "france"}
    source = yaml.safe_load(yaml_block(page, "kind: Application"))["spec"]["source"]
    assert (ROOT / source["path"] / field(source, "helm.valueFiles.0")).resolve() == ROOT / "rempart-values.yaml"
    flags = ("--api-versions", "cert-manager.io/v1")
    objects = render(*flags, values=values, chart=ROOT / source["path"])
    assert objects == render(*flags, values=values)
    assert site.api.find("Secret", "hsm-pin", NAMESPACE) and "hsm-pin" in json.dumps(objects)
