"""Tests the file system that the Dockerfile and hack/package put into the image, under chroot."""
import json
import os
import shutil
import stat
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from lib.paths import BIN, ROOT, temp_dir
from lib.process import run

SOFTHSM = Path("/usr/lib/softhsm/libsofthsm2.so")
PUBLIC_CAS = Path("/usr/share/ca-certificates/mozilla")
PROGRAMS = ("rempart-operator", "rempart-keys", "rempart-airlock")
PIN = ("--hsm-pin-file", "/tmp/pin")
InImage = Callable[..., str]


@pytest.fixture(scope="module")
def root() -> Path:
    folder = temp_dir("image") / "root"
    # openssl is added for these tests: it loads the same libcrypto as the programs, with the same default paths.
    run(ROOT / "hack/image-root", folder, *(BIN / name for name in PROGRAMS), SOFTHSM, "/usr/bin/openssl")
    for name in ("etc/softhsm", "tmp/tokens"):
        (folder / name).mkdir(parents=True, exist_ok=True)
    (folder / "etc/softhsm/softhsm2.conf").write_text("directories.tokendir = /tmp/tokens\n")
    (folder / "tmp/pin").write_text("12345678\n")
    return folder


@pytest.fixture(scope="module")
def in_image(root: Path) -> InImage:
    chroot = [*(("unshare", "--map-root-user") if os.geteuid() else ()), shutil.which("chroot")]
    if run(*chroot, "/", "true", status=None).status:
        pytest.skip("chroot needs root or user namespaces")
    return lambda program, *arguments: run("env", "-i", *chroot, root, f"/usr/bin/{program}", *arguments).output


@pytest.mark.parametrize("program", PROGRAMS)
def test_program_starts(in_image: InImage, program: str) -> None:
    assert in_image(program, "--version") == run(BIN / program, "--version").output


def test_kms_plugin_needs_no_shell_or_api_server(in_image: InImage) -> None:
    flags = ("--hsm-token", "rempart", *PIN, "--state-dir", "/tmp/kms")
    in_image("rempart-keys", "prepare-token", *PIN)
    in_image("rempart-keys", "kms", "init", *flags)
    assert "Current" in in_image("rempart-keys", "kms", "list", *flags)


def test_pkcs11_module_for_an_older_glibc_loads(root: Path, in_image: InImage) -> None:
    # Like a vendor's module from RHEL 8, this one links the separate libraries of glibc. SoftHSM serves its calls.
    libraries = ("anl.so.1", "crypt.so.1", "dl.so.2", "m.so.6", "nsl.so.1", "pthread.so.0", "resolv.so.2", "rt.so.1", "util.so.1",
                 "stdc++.so.6", "gcc_s.so.1")
    run("cc", "-shared", "-x", "c", "/dev/null", "-x", "none", "-o", root / "usr/lib/vendor.so", f"-Wl,--no-as-needed,-rpath,{SOFTHSM.parent}",
        SOFTHSM, *(f"-l:lib{name}" for name in libraries))
    in_image("rempart-keys", "prepare-token", *PIN, "--hsm-module", "/usr/lib/vendor.so")
    assert any((root / "tmp/tokens").iterdir())


def test_openssl_trusts_lets_encrypt(root: Path, in_image: InImage) -> None:
    shutil.copy(PUBLIC_CAS / "ISRG_Root_X1.crt", root / "tmp/root.pem")
    assert "OK" in in_image("openssl", "verify", "/tmp/root.pem")


def test_only_public_cas_are_trusted(root: Path) -> None:
    assert (root / "etc/ssl/certs/ca-certificates.crt").read_text().count("BEGIN CERTIFICATE") == len(list(PUBLIC_CAS.glob("*.crt")))


@pytest.mark.parametrize("folder", ["etc/ssl", "usr/lib/ssl"])
def test_any_user_can_read_the_cas(root: Path, folder: str) -> None:
    assert not [path for path in (root / folder, *(root / folder).rglob("*")) if not path.lstat().st_mode & stat.S_IROTH]


@pytest.mark.parametrize("zone", ["Europe/Paris", "UTC"])
def test_time_zone_is_present(root: Path, zone: str) -> None:
    assert (root / "usr/share/zoneinfo" / zone).read_bytes() == Path("/usr/share/zoneinfo", zone).read_bytes()


def test_sbom_lists_the_cas_and_the_compilers_library(root: Path, work: Path) -> None:
    # The SBOM comes from dpkg's entries. Compressing the binaries too would take most of this suite's time.
    small = shutil.copytree(root, work / "root", symlinks=True, ignore=shutil.ignore_patterns("*.so*", *PROGRAMS))
    run(sys.executable, "-B", ROOT / "hack/package.d/image.py", "--root", small, "--dockerfile", ROOT / "Dockerfile", "--version", 0,
        "--commit", 0, "--gcc", "16.1.0", "--name", "test:0", "--out", work / "image", env={"SOURCE_DATE_EPOCH": 0})
    versions = {one["name"]: one["versionInfo"] for one in json.loads((work / "image.spdx.json").read_text())["packages"]}
    assert "ca-certificates" in versions and versions["libstdc++"] == "16.1.0" and "libstdc++6" not in versions
