"""Leaving a field out resets nothing that a command has set: not by a replace, and not when the region is created again."""
import json
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from manifests import FRANCE

from lib.api import Object, field, load
from lib.chart import NAMESPACE
from lib.cluster import Cluster
from lib.helm import has_helm4, helm3, newest_helm
from lib.paths import CHART
from lib.process import Result
from lib.supplier import custom_resource
from lib.workloads import dry_run, pod, pod_spec, wait_for_current

SPEC = {"country": "FR", "hosting": FRANCE["hosting"], "images": {"registries": ["registry.example"]}}
VALUES = f"# Reviewed.\nregion:\n  name: france\n  spec: {json.dumps(SPEC)}\n"
EXCEPTION = ("exception", "add", "france", "--rule", "RP-301", "-n", "acme", "--workload", "db", "--for", "30d", "--reason", "mirror pending")
KEY = custom_resource("TenantKey", "payments", {"operations": ["encrypt"]})
RELEASE = custom_resource("Release", "web", {"airlock": "none", "channel": "web", "version": "1.0.0",
                                             "images": [{"name": "web", "ref": "web@sha256:" + "a" * 64}]})
SUPPORT = custom_resource("SupportAccess", "ticket", {"person": "sam", "reason": "a ticket", "level": "Look", "until": "2100-01-01T00:00:00Z"})
DESTROY = {"uid": "other", "keyUID": "other", "request": "12345678", "requestedBy": "tina"}
IDENTITY = {"issuers": [{"name": "id", "url": "https://id.example", "usernamePrefix": "id:"}], "except": ["group:system:masters"]}
ITALY = custom_resource("SovereignRegion", "italy", {"country": "IT", "access": {"identity": IDENTITY},
                                                     "hosting": {"locations": [{"region": "it", "zones": ["it-1"], "country": "IT"}]}})


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster("replace", without=["scheduler"]) as started:
        started.install_crds()
        started.api.create_namespace("acme", {"rempart.dev/region": "france"})
        with started.start_operator():
            yield started


class Installation:
    """The chart with a values file, in a region that `enforce` has switched."""

    def __init__(self, cluster: Cluster, helm: Path, work: Path, cleanup: ExitStack) -> None:
        self.cluster, self.helm, self.work, self.values = cluster, helm, work, work / "rempart-values.yaml"
        self.force = ("--force",) if helm == helm3() else ("--force-replace", "--server-side=false")
        self.values.write_text(VALUES)
        cleanup.callback(self.remove)
        self.upgrade()
        wait_for_current(cluster.api, "SovereignRegion", "france")
        assert "Audit mode" in self.status()
        self.said = cluster.rempart("enforce", "france", "--yes", cwd=work).output

    def run(self, *words: object, status: int = 0) -> Result:
        return self.cluster.run(self.helm, *words, "-n", NAMESPACE, status=status)

    def upgrade(self, *flags: object, status: int = 0) -> Result:
        return self.run("upgrade", "--install", "rempart", CHART, "--create-namespace", "--skip-crds", "-f", self.values, *flags, status=status)

    def remove(self) -> None:
        self.run("uninstall", "rempart")
        self.cluster.kubectl("annotate", "sovereignregion", "france", "rempart.dev/allow-deletion=true")
        self.cluster.kubectl("delete", "sovereignregion", "france")

    def spec(self) -> Object:
        return self.cluster.api.get("SovereignRegion", "france")["spec"]

    def status(self) -> str:
        return " ".join(self.cluster.rempart("status", "france", "--secrets-timeout=0", status=None).stdout.split())


@pytest.fixture(params=["helm3", "helm4"])
def helm(request: pytest.FixtureRequest) -> Path:
    if request.param == "helm4" and not has_helm4():
        pytest.skip("Helm 4 comes from conda-forge, and there is no micromamba")
    return helm3() if request.param == "helm3" else newest_helm()


def test_forced_upgrade_resets_only_what_the_values_name(cluster: Cluster, helm: Path, work: Path, cleanup: ExitStack) -> None:
    chart = Installation(cluster, helm, work, cleanup)
    cluster.rempart(*EXCEPTION)
    assert "a command has set: spec.enforcement, spec.exceptions[acme.db.rp-301]." in chart.upgrade(*chart.force, status=1).stderr
    chart.upgrade()
    chart.run("rollback", "rempart", 1)
    assert chart.spec()["enforcement"] == "Enforce" and len(chart.spec()["exceptions"]) == 1

    added = chart.spec()["exceptions"]
    from_git = [*added, added[0] | {"name": "from-git", "workload": "web"}]
    for exceptions in (from_git, added):  # the second is an edit in Git, which removes the entry that Git had added
        chart.upgrade(*chart.force, "--set", "region.spec.enforcement=Enforce", "--set-json", f"region.spec.exceptions={json.dumps(exceptions)}")
        assert chart.spec()["exceptions"] == exceptions
    cluster.rempart("exception", "remove", "france", added[0]["name"])
    chart.upgrade(*chart.force, "--set", "region.spec.enforcement=Audit")
    assert chart.spec()["enforcement"] == "Audit"
    chart.upgrade(*chart.force)
    assert "Audit mode" in chart.status(), "the saved mode applies only when the region is created"


def test_region_that_is_created_from_the_saved_values_enforces(cluster: Cluster, helm: Path, work: Path, cleanup: ExitStack) -> None:
    chart = Installation(cluster, helm, work, cleanup)
    assert "Saved region.initialEnforcement in rempart-values.yaml" in chart.said and "rebuilt" not in chart.status()
    saved = chart.values.read_text()
    assert saved.startswith("# Reviewed.\n") and field(load(saved)[0], "region.initialEnforcement") == "Enforce"
    chart.values.write_text(VALUES)  # nobody has committed the file
    chart.upgrade()
    assert "A rebuilt cluster would start this region in Audit mode" in chart.status()

    chart.remove()
    chart.values.write_text(saved)
    chart.upgrade()
    cluster.kubectl("wait", "--for=condition=Ready", "sovereignregion/france", "--timeout=3m")
    assert dry_run(cluster.api, pod("spy", pod_spec(nodeName="de-fra-1-a")), "acme").denied("RP-101")
    assert "rebuilt" not in chart.status()
    chart.values.write_text(VALUES)
    chart.upgrade()
    assert chart.spec()["enforcement"] == "Enforce"


@pytest.fixture(scope="module")
def any_region(cluster: Cluster) -> None:
    """Any region has the admission policy, in any mode."""
    hosting = {"locations": [{"region": "de-fra", "zones": ["de-fra-1"], "country": "DE"}]}
    cluster.api.create(custom_resource("SovereignRegion", "germany", {"country": "DE", "hosting": hosting}))
    wait_for_current(cluster.api, "SovereignRegion", "germany")


@pytest.mark.usefixtures("any_region")
def test_replace_keeps_each_field_of_each_kind(cluster: Cluster, cleanup: ExitStack) -> None:
    def kubectl(verb: str, manifest: Object, *flags: str, status: int = 0) -> Result:
        return cluster.kubectl(verb, "-n", "acme", "-f", "-", *flags, stdin=json.dumps(manifest), status=status)

    cases: list[tuple[Object, list[tuple[str, Object]]]] = [
        (ITALY, [("spec.enforcement", {"enforcement": "Warn"}),
                 ("spec.access.identity.enforcement", {"access": {"identity": {"enforcement": "Warn"}}}),
                 ("spec.hosting.nodeSelector", {"hosting": {"nodeSelector": False}}),
                 ("spec.hosting.onLoss.confirmedUntil", {"hosting": {"onLoss": {"confirmedUntil": "2000-01-01T00:00:00Z"}}})]),
        (RELEASE, [("spec.aborted", {"aborted": True}), ("spec.paused", {"paused": True}), ("spec.onFailure", {"onFailure": "Stop"}),
                   ("spec.rollback.force", {"rollback": {"force": True}}), ("spec.rollback.except[acme]", {"rollback": {"except": ["acme"]}})]),
        (KEY, [("spec.minVersion", {"minVersion": 2}), ("spec.disabledVersions[3]", {"disabledVersions": [3]}),
               ("spec.destroy", {"destroy": DESTROY})]),
    ]
    for manifest, settings in cases:
        kubectl("create", manifest)
        cleanup.callback(kubectl, "delete", manifest)
        kubectl("replace", manifest, "--dry-run=server")
        for name, spec in settings:
            kubectl("patch", manifest, "--type=merge", "--field-manager=rempart-plugin", "-p", json.dumps({"spec": spec}))
            assert name in kubectl("replace", manifest, "--dry-run=server", status=1).stderr
        kubectl("apply", manifest, "--dry-run=server")

    explicit = {"minVersion": 1, "disabledVersions": [1, 3], "destroy": DESTROY}
    kubectl("replace", KEY | {"spec": KEY["spec"] | explicit})
    kubectl("patch", KEY, "--type=merge", "-p", '{"spec": {"disabledVersions": null, "destroy": null}}')
    kubectl("replace", KEY)

    kubectl("create", SUPPORT)
    kubectl("annotate", SUPPORT, "--field-manager=rempart", "rempart.dev/revoked-by=tina")
    assert "rempart.dev/revoked-by" in kubectl("replace", SUPPORT, status=1).stderr


@pytest.mark.usefixtures("any_region")
@pytest.mark.parametrize("marks", [{}, {"rempart.dev/set-by-command": "true"}], ids=["unmarked", "marked"])
def test_tenants_forced_upgrade_enables_no_key_version(cluster: Cluster, work: Path, cleanup: ExitStack, marks: Object) -> None:
    def helm(*words: object, status: int = 0) -> Result:
        return cluster.run(helm3(), *words, "-n", "acme", status=status)

    (work / "app/templates").mkdir(parents=True)
    (work / "app/Chart.yaml").write_text("{apiVersion: v2, name: app, version: 1.0.0}")
    (work / "app/templates/key.yaml").write_text(json.dumps(KEY))
    helm("install", "app", work / "app")
    cleanup.callback(helm, "uninstall", "app")
    patch = {"metadata": {"annotations": marks}, "spec": {"disabledVersions": [2]}}
    cluster.kubectl("patch", "tenantkey/payments", "-n", "acme", "--type=merge", "--field-manager=rempart-plugin", "-p", json.dumps(patch))
    assert "spec.disabledVersions[2]" in helm("upgrade", "app", work / "app", "--force", status=1).stderr
    (work / "app/templates/key.yaml").write_text(json.dumps(KEY | {"spec": {"operations": ["encrypt", "decrypt"]}}))
    helm("upgrade", "app", work / "app")
    helm("rollback", "app", 1)
    assert cluster.api.get("TenantKey", "payments", "acme")["spec"]["disabledVersions"] == [2]
