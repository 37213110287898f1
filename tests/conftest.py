"""Fixtures and hooks of all pytest cases. The library is in integration/lib."""
import os
import random
import sys
from collections.abc import Generator, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

sys.dont_write_bytecode = True
pytest.register_assert_rewrite("lib")

from lib.api import Api  # noqa: E402
from lib.cluster import Cluster  # noqa: E402
from lib.paths import extend_path, temp_dir  # noqa: E402
from lib.process import Process, interrupt_on_sigterm  # noqa: E402
from lib.sampling import left_out, seed_of_run  # noqa: E402

SEED = int(os.environ.get("TEST_SEED") or random.randrange(1, 100_000))
FINISHED_LOGS = pytest.StashKey[dict[Path, int]]()


def pytest_configure() -> None:
    extend_path()
    interrupt_on_sigterm()
    # A command that is given no cluster must not reach the developer's.
    os.environ["KUBECONFIG"] = str(temp_dir() / "no-kubeconfig")
    os.environ.pop("KUBERNETES_SERVICE_HOST", None)


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """In `hack/test full`, deselects most cases of tests/variations.txt."""
    def name(item: pytest.Item) -> str:
        return f"{item.path.stem}/{item.name}"

    skipped = left_out(items[0].path.parent.name, map(name, items), seed_of_run()) if items else set()
    config.hook.pytest_deselected(items=[item for item in items if name(item) in skipped])
    items[:] = [item for item in items if name(item) not in skipped]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    item.stash[FINISHED_LOGS] = {one.log: one.log.stat().st_size for one in Process.started if not one.running() and one.log.exists()}


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any]:
    """Adds the logs of the processes that ran during a failed test to its report."""
    report = (yield).get_result()
    if not report.failed:
        return
    finished = item.stash.get(FINISHED_LOGS, {})
    for log, process in {one.log: one for one in Process.started}.items():
        if log.exists() and log.stat().st_size != finished.get(log):
            state = "running" if process.running() else f"exit status {process.popen.returncode}"
            report.sections.append((f"{log.name} ({state})", "\n".join(line[:500] for line in process.output().splitlines()[-20:])))


@pytest.fixture(scope="session")
def cluster() -> Iterator[Cluster]:
    """A shared control plane with nothing installed. A folder or module overrides this fixture for other options."""
    with Cluster() as started:
        yield started


@pytest.fixture
def api(cluster: Cluster) -> Api:
    return cluster.api


@pytest.fixture
def work() -> Path:
    """An empty folder. Unlike tmp_path, it is removed on exit."""
    return temp_dir()


@pytest.fixture
def cleanup() -> Iterator[ExitStack]:
    """Unwinds after the test: `cleanup.enter_context(Process(…))`, `cleanup.callback(api.delete, …)`."""
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def rng() -> random.Random:
    print(f"repeat this run with TEST_SEED={SEED}")
    return random.Random(SEED)
