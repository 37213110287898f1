"""What the scripts say before they install anything, and on a system without apt-get."""
import shutil
from pathlib import Path

import pytest

from lib.paths import ROOT
from lib.process import run


def script(path: Path, text: str) -> None:
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


@pytest.fixture
def env(work: Path) -> dict[str, object]:
    """A copy of hack/ that needs one header which is not there, and a PATH without apt-get, Clang or micromamba."""
    shutil.copytree(ROOT / "hack", work / "hack")
    (work / "hack/packages").write_text("base git git versions\ncpp libplan-dev <plan/plan.h> makes plans\nclang clang-22 clang++-22 faster\n")
    (work / "bin").mkdir()
    for program in Path("/usr/bin").iterdir():
        if not program.name.startswith(("apt", "clang", "dpkg", "micromamba")):
            (work / "bin" / program.name).symlink_to(program)
    return {"PATH": work / "bin", "XDG_CACHE_HOME": work / "cache", "CPATH": work / "include", "REMPART_BUILT": None, "CLUSTER_PREBUILT": None}


@pytest.mark.parametrize("command", ["hack/demo", "hack/build"])
def test_without_apt_get_it_names_what_is_missing(work: Path, env: dict[str, object], command: str) -> None:
    said = run(work / command, env=env, status=1).output
    assert "<plan/plan.h> (makes plans). Debian's package: libplan-dev" in said and "clang" not in said


def test_without_apt_get_it_goes_on_if_nothing_is_missing(work: Path, env: dict[str, object]) -> None:
    (work / "include/plan").mkdir(parents=True)
    (work / "include/plan/plan.h").touch()
    assert "ready: cpp clang" in run(work / "hack/bootstrap", "cpp", "clang", env=env).stdout


def test_a_tool_that_is_too_old_is_named_or_comes_from_conda_forge(work: Path, env: dict[str, object]) -> None:
    (work / "hack/packages").write_text("cpp - plan>=4.4 makes plans\n")
    script(work / "bin/plan", "echo plan version 4.3.12")
    assert "plan 4.4 or newer (makes plans). If there is micromamba" in run(work / "hack/bootstrap", "cpp", env=env, status=1).output

    script(work / "bin/micromamba", "exit 1")
    script(work / "newer", "echo plan version 4.10.0")
    script(work / "hack/toolchain", f'install -D {work}/newer "$1/bin/$2"')
    assert "installing from conda-forge: plan" in run(work / "hack/bootstrap", "cpp", env=env).stdout
    assert "installing" not in run(work / "hack/bootstrap", "cpp", env=env).stdout


def test_demo_first_says_what_it_will_install_and_how_long_that_takes(work: Path, env: dict[str, object]) -> None:
    (work / "bin/apt-get").symlink_to("/usr/bin/false")
    script(work / "hack/bootstrap", "echo installing; exit 1")
    said, _, _ = run(work / "hack/demo", env=env, status=1).stdout.partition("installing")
    for words in ("install with apt-get, as root: libplan-dev clang-22", "compile kwok", "compile Kubernetes", "compile Rempart", "should take"):
        assert words in said
