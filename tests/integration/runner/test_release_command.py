"""hack/release refuses what it cannot release before it compiles, and changes the version everywhere."""
from pathlib import Path

import pytest

from lib.api import load
from lib.history import clone_into
from lib.paths import ROOT, optional_tool
from lib.process import run
from lib.release import VERSION

URL = ("--url", "https://git.example/rempart")


@pytest.fixture
def clone(work: Path) -> Path:
    return clone_into(work / "clone", "--depth=1")


@pytest.mark.parametrize(("arguments", "words"), [
    ((), "name the version"),
    (("99.0.0", "--key", "k", *URL), "--set-version 99.0.0"),
    ((VERSION, *URL), "give --key"),
    ((VERSION, "--key", "k"), "give --url"),
    ((VERSION, "--key", "k", "--url", "https://anne:secret@git.example/rempart"), "without a login"),
    ((VERSION, "--key", "k", *URL, "--output", "docs"), "not an empty folder"),
    (("--set-version", "1.2"), "three numbers"),
])
def test_bad_arguments_are_refused(clone: Path, arguments: tuple[str, ...], words: str) -> None:
    said = run(clone / "hack/release", *arguments, cwd=clone, status=1).output
    assert words in said and "secret" not in said
    assert not (clone / "build").exists()


def test_new_version_reaches_every_copy_and_must_be_committed(clone: Path) -> None:
    run(clone / "hack/release", "--set-version", "99.1.2")
    (chart,) = load(clone / "charts/rempart/Chart.yaml")
    assert chart["version"] == chart["appVersion"] == "99.1.2"
    assert not run("git", "grep", "-wF", VERSION, "CMakeLists.txt", "Dockerfile", "charts/*/*.yaml", "deploy", "docs/*quickstart*",
                   "docs/how-to/install/install.md",
                   cwd=clone, status=1).stdout
    assert "uncommitted changes" in run(clone / "hack/release", "99.1.2", "--key", "k", *URL, status=1).output
    run("git", "checkout", "Dockerfile", cwd=clone)
    assert "differ from CMakeLists.txt" in run(clone / "hack/release", "99.1.2", "--key", "k", *URL, status=1).output


def test_version_needs_a_date_and_must_not_be_tagged_on_another_commit(clone: Path) -> None:
    def release(*flags: str) -> str:
        return run(clone / "hack/release", "99.1.2", "--key", "LICENSE", *URL, *flags, cwd=clone, status=1).output

    def commit() -> None:
        run("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-qam", "release", "--allow-empty", cwd=clone)

    optional_tool("image-tools", "cosign")
    run(clone / "hack/release", "--set-version", "99.1.2")
    (clone / "CHANGELOG.md").write_text("## 99.1.2, unreleased\n")
    commit()
    assert "date the section" in release()
    (clone / "CHANGELOG.md").write_text("## 99.1.2, 2030-01-31\n")
    commit()
    run("git", "tag", "v99.1.2", cwd=clone)
    assert "cannot use the key" in release()  # the last check before the build
    commit()
    assert "is on another commit" in release()
    assert "cannot use the key" in release("--trial")


def test_private_key_in_the_checkout_is_not_committed(clone: Path) -> None:
    (clone / "cosign.key").write_text("secret")
    assert not run("git", "status", "--porcelain", cwd=clone).stdout


def test_workflow_calls_ci_and_passes_actionlint() -> None:
    workflow = ROOT / ".github/workflows/ci.yaml"
    run(optional_tool("actionlint", "actionlint"), workflow)
    assert {"run": ".ci/run"} in load(workflow)[0]["jobs"]["test"]["steps"]
