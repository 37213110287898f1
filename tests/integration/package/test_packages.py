"""Installs the output of hack/package without the checkout: into a minimal Debian 12, and from a clone's URL."""
import os
import shutil
from contextlib import ExitStack
from pathlib import Path

import pytest
from old_programs import BUILD_TIMEOUT

from lib.chart import NAMESPACE
from lib.cluster import Cluster
from lib.history import clone_into, git
from lib.paths import ROOT, bootstrap, temp_dir
from lib.process import Process, run
from lib.workloads import wait_for_current

PROGRAMS = ("rempart-operator", "rempart-keys", "rempart-airlock", "kubectl-rempart")


def package(checkout: Path, **env: object) -> Path:
    output = temp_dir("dist")
    run(checkout / "hack/package", "--output", output, env=env, timeout=BUILD_TIMEOUT)
    return output


def chroot(root: Path) -> tuple[object, ...]:
    """Returns a command prefix. /proc is mounted in a mount namespace, so that no mount outlives the command."""
    return "unshare", "--mount", "sh", "-c", 'mount -t proc proc "$0/proc" && exec env -u TMPDIR chroot "$0" "$@"', root


@pytest.fixture(scope="module")
def dist() -> Path:
    return package(ROOT)


@pytest.fixture(scope="module")
def clone() -> Path:
    return clone_into(temp_dir() / "clone")


@pytest.fixture(scope="module")
def debian(dist: Path) -> Path:
    """A minimal Debian root, with the packages and their declared dependencies."""
    if os.geteuid() or run("unshare", "--mount", "true", status=None).status:
        pytest.skip("debootstrap and chroot need root and mount namespaces")
    bootstrap("image-build")
    root = temp_dir() / "debian"
    run("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=ca-certificates", "bookworm", root, timeout=BUILD_TIMEOUT)
    run("cp", "-rL", "/etc/apt", "/etc/resolv.conf", root / "etc")
    shutil.copy("/etc/ssl/certs/ca-certificates.crt", root / "etc/ssl/certs")
    for deb in dist.glob("*.deb"):
        shutil.copy(deb, root / "tmp")
    run(*chroot(root), "sh", "-c", "apt-get update -q && apt-get install -qy --no-install-recommends /tmp/*.deb", timeout=BUILD_TIMEOUT)
    return root


def test_build_in_another_folder_gives_the_same_bytes(clone: Path, dist: Path) -> None:
    if git("status", "--porcelain").stdout:
        pytest.skip("the checkout has uncommitted changes, which a clone lacks")
    other = package(clone, CCACHE_RECACHE=1)  # else ccache would hand out the objects of the first build
    shutil.rmtree(clone / "build")
    assert (other / "SHA256SUMS").read_text() == (dist / "SHA256SUMS").read_text()


@pytest.mark.parametrize("program", PROGRAMS)
def test_program_runs_without_the_checkout(debian: Path, program: str) -> None:
    assert run(*chroot(debian), program, "--version").output
    occurrences = (debian / "usr/bin" / program).read_bytes().count(f"{ROOT}/".encode())
    assert occurrences == 0, "the program contains the checkout's path"


def test_plugin_package_has_manual_completion_and_copyright(dist: Path) -> None:
    (deb,) = dist.glob("kubectl-rempart_*.deb")
    contents = run("dpkg-deb", "--contents", deb).stdout
    for path in ("man1/kubectl-rempart.1.gz", "completions/kubectl-rempart", "copyright"):
        assert f"/{path}\n" in contents


def test_installed_operator_places_pods_in_the_region(debian: Path, dist: Path, clone: Path, cleanup: ExitStack) -> None:
    cluster = cleanup.enter_context(Cluster("installed"))
    api, samples = cluster.api, clone / "crds/samples"
    (chart,) = dist.glob("rempart-*.tgz")
    cluster.kubectl("apply", "--server-side", "-k", f"file://{clone}//crds")
    cluster.install_chart(chart=chart)
    cluster.helm("upgrade", "rempart", clone / "charts/rempart", "--namespace", NAMESPACE)
    cluster.kubectl("apply", "--server-side", "-f", debian / "usr/share/rempart/crds")
    account = api.get("Deployment", "rempart", NAMESPACE)["spec"]["template"]["spec"]["serviceAccountName"]
    shutil.copy(cluster.account_kubeconfig(account), debian / "root/kubeconfig")
    cleanup.enter_context(Process("operator", *chroot(debian), "rempart-operator", "--leader-elect=false", "--metrics-addr=0", "--health-addr=0",
                                  env={"POD_NAMESPACE": NAMESPACE, "KUBECONFIG": "/root/kubeconfig"}))

    api.apply(samples / "namespace-acme.yaml", samples / "region-france.yaml")
    wait_for_current(api, "SovereignRegion", "france")
    api.apply(samples / "workload-deployment.yaml")
    wait_for_current(api, "TenantWorkload", "web", namespace="acme")
    nodes = {one["spec"]["nodeName"] for one in api.items("Pod", "acme") if "nodeName" in one["spec"]}
    assert nodes and all(node.startswith("fr-par-") for node in nodes)
    (debian / "root/admin").write_text(cluster.kubectl("config", "view", "--raw", "--flatten").stdout)
    assert "france" in run(*chroot(debian), "kubectl-rempart", "status", env={"KUBECONFIG": "/root/admin"}).stdout
