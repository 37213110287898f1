"""The README's two commands, in a Debian 13 that has its base system and micromamba: no compiler, Python, Go or cache."""
import os
import shutil
from pathlib import Path

import pytest

from lib.history import clone_into
from lib.paths import bootstrap, log_dir, temp_dir
from lib.process import run

TIMEOUT = 2 * 3600
# The mounts end with the command. Its processes do too, because it is the first of their PID namespace.
ENTER = 'mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && exec chroot "$0" env -C /rempart "$@"'
MIRROR_SETTINGS = ("http_proxy", "https_proxy", "no_proxy", "GOPROXY", "PIP_INDEX_URL", "PIP_CERT", "CURL_CA_BUNDLE")


@pytest.fixture(scope="module")
def debian() -> Path:
    if os.geteuid() or run("unshare", "--mount", "--pid", "--fork", "true", status=None).status:
        pytest.skip("debootstrap and chroot need root, and mount and PID namespaces")
    micromamba = shutil.which("micromamba")
    if not micromamba:
        pytest.skip("Debian 13's GCC is too old, and there is no micromamba to install another")
    bootstrap("image-build")
    root = temp_dir() / "debian"
    run("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=ca-certificates", "trixie", root, timeout=TIMEOUT)
    # This machine's way to its package mirrors.
    run("cp", "-L", "/etc/resolv.conf", "/etc/hosts", root / "etc")
    run("cp", "-rL", "/usr/local/share/ca-certificates", root / "usr/local/share")
    shutil.copy("/etc/ssl/certs/ca-certificates.crt", root / "etc/ssl/certs")
    shutil.copy(micromamba, root / "usr/bin")
    clone_into(root / "rempart")
    return root


def run_inside(root: Path, command: str) -> str:
    settings = [f"{name}={os.environ[name]}" for name in MIRROR_SETTINGS if name in os.environ]
    done = run("env", "-i", "HOME=/root", "PATH=/usr/sbin:/usr/bin", *settings, "unshare", "--mount", "--pid", "--fork", "--kill-child",
               "sh", "-c", ENTER, root, "bash", "-c", f"{command} 2>&1; exit", status=None, timeout=TIMEOUT)
    (log_dir() / f"{Path(command).name}.log").write_text(done.output)
    assert done.status == 0, done.output[-8000:]
    return done.stdout


def test_demo(debian: Path) -> None:
    said = run_inside(debian, "hack/demo")
    assert "download from conda-forge: g++ cmake python3" in said and "denied request: RP-101" in said and "The report for auditors" in said


def test_tests_need_no_micromamba_where_the_tools_are(debian: Path) -> None:
    run_inside(debian, "hack/bootstrap cpp")
    (debian / "usr/bin/micromamba").unlink()
    assert " passed, 0 failed, " in run_inside(debian, "hack/test").splitlines()[-1]
