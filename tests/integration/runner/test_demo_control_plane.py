"""Which control plane hack/demo takes."""

import shutil
import subprocess
from pathlib import Path

import pytest

from lib.cluster import Cluster
from lib.paths import ROOT, shell_path

ENVTEST = ("etcd", "kube-apiserver", "kubectl")
MINOR = int(str(shell_path("module_version", "k8s.io/kubernetes")).split(".")[1])


def program(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/bash\n{text}\n")
    path.chmod(0o755)


def choose(work: Path, *, bootstrap: str = "", minor: int | None = None, names: tuple[str, ...] = ENVTEST) -> tuple[str, str]:
    """Returns the chosen folder and what was said, with an empty cache. `minor` is the version in KUBEBUILDER_ASSETS."""
    shutil.copytree(ROOT / "hack", work / "hack")
    program(work / "hack/bootstrap", f"source {work}/hack/lib.sh\n{bootstrap}")
    env = {"PATH": "/usr/bin:/bin", "HOME": str(work)}
    if minor:
        env["KUBEBUILDER_ASSETS"] = str(work / "envtest")
        for name in names:
            program(work / "envtest" / name, f"echo Kubernetes v1.{minor}.0")
    script = 'set -eu; . hack/lib.sh; . hack/demo.d/control_plane.sh; choose_control_plane >&2; printf %s "${CLUSTER_PREBUILT:-}"'
    done = subprocess.run(["bash", "-c", script], cwd=work, env=env, capture_output=True, text=True, check=True)
    return done.stdout, done.stderr


def test_conda_forge_comes_first(work: Path) -> None:
    folder, _ = choose(work, bootstrap='install -D /bin/true "$(prebuilt_dir)/bin/kube-apiserver"', minor=MINOR)
    assert "/conda/control-plane-" in folder


def test_envtest_is_taken_if_conda_forge_is_unavailable(work: Path) -> None:
    assert choose(work, bootstrap="exit 1", minor=MINOR)[0] == str(work / "envtest")


def test_an_older_folder_with_its_own_controllers_is_taken(work: Path) -> None:
    assert choose(work, minor=MINOR - 2, names=(*ENVTEST, "kube-controller-manager", "kube-scheduler"))[0] == str(work / "envtest")


@pytest.mark.parametrize(("minor", "names", "reason"), [
    (None, (), "With micromamba or KUBEBUILDER_ASSETS"),
    (MINOR - 1, ENVTEST, f"setup-envtest use 1.{MINOR}"),
    (MINOR, ENVTEST[1:], "has no etcd"),
])
def test_otherwise_it_compiles_and_says_why(work: Path, minor: int | None, names: tuple[str, ...], reason: str) -> None:
    folder, said = choose(work, minor=minor, names=names)
    assert "/rempart/tools/" in folder
    assert reason in said


def test_a_cluster_runs_envtests_programs_beside_compiled_controllers(work: Path) -> None:
    for name in ENVTEST:
        shutil.copy(shell_path("tools_dir") / "bin" / name, work)
    with Cluster(nodes=False, without=["scheduler"], env={"CLUSTER_PREBUILT": work}) as cluster:
        running = {Path("/proc", file.read_text().strip(), "exe").resolve() for file in cluster.kubeconfig.parent.glob("pids/*.pid")}
        assert {work / "etcd", work / "kube-apiserver"} <= running
        assert cluster.api.get("ServiceAccount", "default", "default")
