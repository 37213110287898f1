"""Installs and updates Rempart as install.md and upgrading.md in the manual say. `hack/test release` runs this file; `hack/test full` does not."""
import json
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from framework.installation import CHECK_COMMANDS, Installation
from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster, is_ready
from framework.registries import Registries
from framework.tenant import Tenant
from lib.api import Object, condition, field, load
from lib.chart import NAMESPACE
from lib.history import clone_into
from lib.pages import code_blocks, yaml_block
from lib.paths import CACHE, ROOT, shell_path, temp_dir
from lib.process import Result, run
from lib.release import CHART_REPOSITORY, IMAGE_REPOSITORY, VERSION, release_folder
from lib.supplier import public_key
from lib.wait import wait_until

VERIFY, FROM_RELEASE, FROM_GIT = code_blocks("how-to/install/install.md", "sh")
FOLLOW, ADOPT, REVIEW, INSTALL = code_blocks("how-to/install/upgrading.md", "sh")
(PUBLISH,) = (one for one in code_blocks("../RELEASE.md", "sh") if "oras cp" in one)
NEXT = f"{VERSION.rpartition('.')[0]}.{int(VERSION.rpartition('.')[2]) + 1}"
NEW_PERMISSION = """\
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: rempart-quotas}
rules: [{apiGroups: [""], resources: [resourcequotas], verbs: [list]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: rempart-quotas}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: rempart-quotas}
subjects: [{kind: ServiceAccount, name: {{ include "rempart.serviceAccount" . }}, namespace: {{ .Release.Namespace }}}]
"""


class Admin:
    """Has kubectl, Helm and the image tools, and no program from the checkout."""

    def __init__(self, cluster: RealCluster, registries: Registries, folder: Path) -> None:
        self._cluster, self.folder, home = cluster, folder, temp_dir("home")
        path = (home / ".local/bin", shell_path("tools_dir") / "bin", "/usr/bin", "/usr/sbin", shell_path("image_tools_dir") / "bin")
        self._env = {"HOME": home, "PATH": os.pathsep.join(map(str, path)), "REGISTRY": registries.region.host, "VERSION": VERSION}

    def shell(self, commands: str, folder: Path | None = None, status: int = 0, **env: object) -> Result:
        return self._cluster.run("bash", "-exo", "pipefail", "-c", commands, cwd=folder or self.folder, env=self._env | env, status=status,
                                 timeout=3 * 3600)


class AdminsInstallation(Installation):
    """The quick start, with the plugin, the image and the chart that the admin has."""

    def __init__(self, admin: Admin, cluster: RealCluster, registries: Registries) -> None:
        self.admin = admin
        tagged = f"{registries.region.host}/{IMAGE_REPOSITORY}:{VERSION}"
        registries.rempart_image = registries.run("crane", "digest", "--full-ref", tagged)
        super().__init__(cluster, registries)
        self.wait_until_ready()
        wait_until("the quick start's checks", lambda: self.shell(CHECK_COMMANDS), retry=(AssertionError,), interval=2)

    def shell(self, commands: str, status: int = 0, **env: object) -> Result:
        (self.folder / "charts").unlink()
        (self.folder / "charts").symlink_to(self.admin.folder / "charts")
        return self.admin.shell(commands, self.folder, status, **env)


@pytest.fixture
def cluster(registries: Registries) -> Iterator[RealCluster]:
    """Each case installs Rempart in its own way, so it has a cluster of its own."""
    started = RealCluster(registries)
    try:
        started.start_nodes()
        yield started
    finally:
        print(started.describe())  # pytest shows it after a failure
        started.destroy()


def running_images(cluster: RealCluster, path: str = "spec.containers.0.image") -> set[str]:
    return {field(pod, path) for pod in cluster.api.items("Pod", NAMESPACE) if is_ready(pod)}


def documented_airlock(registries: Registries, release: Path, approver_key: Path) -> Object:
    (airlock,) = load(yaml_block("how-to/install/upgrading.md", "kind: Airlock"))
    spec = airlock["spec"]
    for owner, registry in ((spec, registries.region), (spec["quarantine"], registries.quarantine), (spec["source"], registries.supplier)):
        owner["registry"] = {"host": registry.host, "ca": registries.ca}
    spec["source"]["every"], spec["waves"][0]["soak"] = "5s", "1s"
    spec["approvals"]["approvers"][0]["publicKey"] = public_key(approver_key)
    # The test lacks the release's private key, so it signs the next version with another.
    (signer,) = spec["signatures"]
    spec["signatures"] = [signer | {"publicKey": (release / "rempart-release.pub").read_text()},
                          signer | {"name": "next", "publicKey": registries.supplier_key.read_text()}]
    return airlock


def write_next_release(registries: Registries, release: Path) -> Path:
    """Its image has the same programs under a new digest. Its chart asks for one more permission."""
    work, out = temp_dir("next"), temp_dir("next")
    run("tar", "-C", work, "-xzf", release / f"rempart-{VERSION}.tgz")
    # Only with the CRD Job, so a review that leaves the Job out misses it.
    (work / "rempart/templates/quotas.yaml").write_text("{{- if .Values.crds.upgradeJob.enabled }}\n" + NEW_PERMISSION + "{{- end }}\n")
    run("helm", "package", "rempart", "--version", NEXT, "--app-version", NEXT, cwd=work)
    platform = registries.run("crane", "digest", "--full-ref", "--platform=linux/amd64", f"{registries.supplier.host}/{IMAGE_REPOSITORY}:{VERSION}")
    changed = registries.run("crane", "mutate", platform, f"--label=org.opencontainers.image.version={NEXT}",
                             "--repo", f"{registries.supplier.host}/scratch")
    registries.run("crane", "pull", "--format=oci", changed, work / "layout")
    run("tar", "-C", work / "layout", "-cf", work / "image.tar", ".")
    shutil.copy(release / f"rempart-operator_{VERSION}_linux_amd64.spdx.json", work / "image.spdx.json")
    (work / "provenance.json").write_text(json.dumps(json.loads((release / "provenance.intoto.json").read_text())["predicate"]))
    run(ROOT / "hack/release.d/oci.sh", registries.supplier_key.with_suffix(".key"), NEXT, out, work / "provenance.json",
        work / f"rempart-{NEXT}.tgz", work / "image", env={"COSIGN_PASSWORD": ""})
    return out


def test_release_runs_the_quick_start_and_updates_through_its_own_airlock(cluster: RealCluster, registries: Registries) -> None:
    api, release = cluster.api, release_folder()
    admin = Admin(cluster, registries, shutil.copytree(release, temp_dir("download") / "release"))
    admin.shell(VERIFY + FROM_RELEASE, REMPART_KEY=release / "rempart-release.pub")
    installation = AdminsInstallation(admin, cluster, registries)
    assert running_images(cluster, "status.containerStatuses.0.imageID") == {installation.image}
    tenant = Tenant(cluster, registries.app_image, "shop")
    tenant.create_key("payments", "web")
    tenant.deploy("web", keys=["payments"])
    ciphertext, tenant_pod = tenant.encrypt("web", "payments", "secret"), tenant.ready_pod("web")["metadata"]["uid"]

    def receive(folder: Path, version: str) -> tuple[str, str]:
        """Returns the digests of the image and the chart."""
        admin.shell(PUBLISH, folder, REGISTRY=registries.supplier.host, VERSION=version)
        api.wait_for_condition("Release", f"rempart-{version}", "Evaluated", timeout=POD_TIMEOUT)
        evaluated = api.get("Release", f"rempart-{version}")
        passed = {one["name"] for one in field(evaluated, "status.evaluation.checks") if one["result"] == "Passed"}
        assert passed >= {"signature", "sbom", "provenance"}
        image, chart = (field(evaluated, path).partition("@")[2] for path in ("spec.images.0.ref", "spec.chart.ref"))
        assert registries.quarantine.has_manifest(CHART_REPOSITORY, chart) and not registries.region.has_manifest(CHART_REPOSITORY, chart)
        return image, chart

    def install(version: str, image: str) -> None:
        installation.shell(INSTALL, VERSION=version)
        assert condition(api.get("Release", f"rempart-{version}"), "RolledOut")["status"] == "True"
        wait_until("all pods to run the release", lambda: running_images(cluster) == {f"{registries.region.host}/{IMAGE_REPOSITORY}@{image}"},
                   POD_TIMEOUT)

    api.create(documented_airlock(registries, release, installation.approver_key))
    installation.shell(FOLLOW)
    first, _ = receive(release, VERSION)
    installation.shell(ADOPT)
    install(VERSION, first)

    second, _ = receive(write_next_release(registries, release), NEXT)
    assert second != first and not registries.region.has_manifest(IMAGE_REPOSITORY, second)
    review = installation.shell(REVIEW, status=1, VERSION=NEXT).output
    assert "New permissions: 1" in review and "--accept ClusterRole/rempart-quotas" in review, review
    installation.shell(f"{REVIEW.rstrip()} --accept ClusterRole/rempart-quotas --reason 'lists quotas'", VERSION=NEXT)
    install(NEXT, second)
    assert api.find("ClusterRole", "rempart-quotas")
    assert "crd-upgrade" in installation.shell(f"helm get hooks rempart -n {NAMESPACE}").stdout
    assert field(api.get("SovereignRegion", "france"), "spec.enforcement") == "Enforce"
    assert tenant.ready_pod("web")["metadata"]["uid"] == tenant_pod
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"
    wait_until("the quick start's checks", lambda: installation.shell(CHECK_COMMANDS), retry=(AssertionError,), interval=2)

    installation.shell(f"helm rollback rempart -n {NAMESPACE} --wait && kubectl rempart release abort rempart-{NEXT}")
    api.wait_for_field("Release", f"rempart-{NEXT}", "status.state", "Aborted", timeout=POD_TIMEOUT)
    api.wait_for("ConfigMap", "rempart-images", lambda one: one["data"]["rempart.rempart.version"] == VERSION, NAMESPACE)
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"


def test_clone_of_a_git_url_runs_the_quick_start(cluster: RealCluster, registries: Registries) -> None:
    clone = clone_into(temp_dir("clone") / "rempart")
    admin = Admin(cluster, registries, clone)
    # The build needs this machine's compiler, and reuses what was compiled for the release.
    admin.shell(FROM_GIT, PATH=f"{shell_path('image_tools_dir')}/bin:{os.environ['PATH']}", XDG_CACHE_HOME=CACHE.parent)
    installation = AdminsInstallation(admin, cluster, registries)
    assert running_images(cluster, "status.containerStatuses.0.imageID") == {installation.image}
    assert run("git", "rev-parse", "--short=12", "HEAD", cwd=clone).stdout.strip() in installation.shell("kubectl rempart --version").stdout
