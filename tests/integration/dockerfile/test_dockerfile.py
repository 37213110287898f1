"""The Dockerfile builds an image whose programs run. It compiles them and downloads Debian's packages, so this suite runs only when named."""
import json
import os
import shutil
from contextlib import ExitStack
from pathlib import Path

import pytest

from lib.paths import CACHE, ROOT, bootstrap, shell_path
from lib.process import run

BASE = "docker.io/library/debian:bookworm-slim"
MICROMAMBA = "docker.io/mambaorg/micromamba:2"
IMAGE = "registry.example/rempart/rempart-operator:test"
STORE = CACHE / "dockerfile"  # keeps the base and the layers for the next run
GIT = ("git", "-c", f"safe.directory={ROOT}", "-C", ROOT)


class Buildah:
    def __init__(self, work: Path) -> None:
        self._work, self._policy = work, work / "policy.json"
        self._policy.write_text('{"default": [{"type": "insecureAcceptAnything"}]}')  # all images are local

    def __call__(self, verb: str, *arguments: object) -> str:
        policy = ("--signature-policy", self._policy) if verb in ("from", "commit", "bud") else ()
        return run("buildah", "--root", STORE / "root", "--runroot", STORE / "run", "--storage-driver", "overlay", verb, *policy, *arguments,
                   timeout=3 * 3600).stdout.strip()

    def create_base(self) -> None:
        """Uses debootstrap, so that the test needs no image registry."""
        if BASE in self("images", "--format", "{{.Name}}:{{.Tag}}").split():
            return
        run("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=ca-certificates", "bookworm", self._work / "debian", timeout=3600)
        container = self("from", "scratch")
        self("add", container, self._work / "debian", "/")
        self("config", "--cmd", "bash", container)
        self("commit", "--rm", container, BASE)

    def create_micromamba(self) -> None:
        """Has this machine's program where its makers' image has it."""
        container = self("from", "scratch")
        self("add", container, os.path.realpath(shutil.which("micromamba") or ""), "/bin/micromamba")
        self("commit", "--rm", container, MICROMAMBA)


@pytest.fixture
def buildah(work: Path) -> Buildah:
    if os.geteuid():
        pytest.skip("buildah and debootstrap need root")
    if not shutil.which("micromamba"):
        pytest.skip("the build takes GCC from conda-forge, and there is no micromamba")
    for name in ("lower", "upper", "work"):
        (STORE / "probe" / name).mkdir(parents=True, exist_ok=True)
    probe = run("unshare", "--mount", "--net", "--pid", "--fork", "mount", "-t", "overlay", "overlay", "-o",
                "lowerdir=lower,upperdir=upper,workdir=work", "lower", cwd=STORE / "probe", status=None)
    if probe.status:
        pytest.skip(f"buildah needs namespaces and overlayfs: {probe.stderr.strip()}")
    bootstrap("cpp", "image-build")
    return Buildah(work)


def test_dockerfile_builds_an_image_whose_programs_run(buildah: Buildah, work: Path, cleanup: ExitStack) -> None:
    buildah.create_base()
    buildah.create_micromamba()
    context, ccache = work / "context", Path(run("ccache", "--get-config", "cache_dir").stdout.strip())
    for folder in (context, ccache):
        folder.mkdir(parents=True, exist_ok=True)
    run("tar", "-C", ROOT, "--ignore-failed-read", "-cf", work / "tracked.tar", "--null", "-T", "-", stdin=run(*GIT, "ls-files", "-z").stdout)
    run("tar", "-C", context, "-xf", work / "tracked.tar")
    commit = run(*GIT, "rev-parse", "--short", "HEAD").stdout.strip()

    # apt and micromamba in the build use this machine's mirror and CA certificates. The bundle is not mounted at its usual path, because an
    # upgrade of the package ca-certificates must be able to replace that file.
    apt = work / "apt"
    run("cp", "-rL", "/etc/apt", apt)
    shutil.copy("/etc/ssl/certs/ca-certificates.crt", apt / "mirror-ca.crt")
    (apt / "apt.conf.d/zz-mirror-ca").write_text('Acquire::https::CaInfo "/etc/apt/mirror-ca.crt";\n')
    (work / "condarc").write_text("ssl_verify: /etc/apt/mirror-ca.crt\n")
    buildah("bud", "--pull=never", "--network", "host", "--isolation", "oci", "--layers", "--build-arg", f"COMMIT={commit}",
            "--build-arg", f"JOBS={shell_path('build_jobs')}", "-v", f"{ccache}:/ccache", "-v", f"{apt}:/etc/apt:ro",
            "-v", f"{work}/condarc:/root/.condarc:ro", "-t", IMAGE, context)

    config = json.loads(buildah("inspect", "--type", "image", IMAGE))["OCIv1"]["config"]
    assert (config["User"], config["Entrypoint"]) == ("65532:65532", ["/usr/bin/rempart-operator"])
    container = buildah("from", "--pull=never", IMAGE)
    cleanup.callback(buildah, "rm", container)
    for program in ("rempart-operator", "rempart-keys", "rempart-airlock"):
        assert commit in buildah("run", "--network", "none", "--isolation", "oci", container, "--", f"/usr/bin/{program}", "--version")
