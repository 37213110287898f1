"""Fixtures for cases on real nodes. README.md describes them."""
import itertools
import os
import shlex
import signal
from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import pytest

from framework.channel import Channel
from framework.installation import Installation
from framework.real_cluster import RealCluster
from framework.registries import Registries
from framework.shared import SHARED
from framework.tenant import Tenant
from lib.api import ApiError
from lib.net import NO_ANSWER

NUMBERS = itertools.count(1)
KEEP = "E2E_KEEP" in os.environ


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "destructive: runs last, and the next case gets a new cluster")


def pytest_report_header() -> str:
    return f"cgroup: {os.environ.get('E2E_CGROUP')}"


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items.sort(key=lambda item: item.get_closest_marker("destructive") is not None)


def pytest_runtest_setup(item: pytest.Item) -> None:
    if "E2E_SANDBOX_PID" not in os.environ:
        pytest.skip("real nodes run only inside the namespaces that hack/e2e creates")
    if KEEP and item.get_closest_marker("destructive") and len(item.session.items) > 1:
        pytest.skip("it would spoil the cluster that --keep keeps")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> Iterator[None]:
    yield
    if nextitem and not KEEP and item.get_closest_marker("destructive"):
        SHARED.discard()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport() -> Generator[None, Any]:
    report = (yield).get_result()
    if report.failed and SHARED.cluster:
        with suppress(ApiError, AssertionError, *NO_ANSWER):
            report.sections.append(("cluster", SHARED.cluster.describe()))


def pytest_unconfigure() -> None:
    if not (KEEP and SHARED.cluster):
        return
    settings = shlex.join(f"{name}={value}" for name, value in {**SHARED.cluster.env, "PATH": os.environ["PATH"]}.items())
    Path("/run/enter").write_text(f'exec env {settings} no_proxy="*" NO_PROXY="*" "${{@:-bash}}"\n')
    print(f"The cluster stays until Ctrl-C. Enter: nsenter -t {os.environ['E2E_SANDBOX_PID']} -n -m -p -w bash /run/enter [COMMAND...]", flush=True)
    with suppress(KeyboardInterrupt):
        signal.pause()


@pytest.fixture(scope="session")
def registries() -> Registries:
    return Registries()


@pytest.fixture
def cluster(registries: Registries) -> RealCluster:
    return SHARED.ready_cluster(registries)


@pytest.fixture
def installation(cluster: RealCluster, registries: Registries) -> Installation:
    return SHARED.ready_installation(cluster, registries)


@pytest.fixture
def new_tenant(cluster: RealCluster, registries: Registries, installation: Installation, cleanup: ExitStack) -> Callable[..., Tenant]:
    def create(in_region: bool = True) -> Tenant:
        name = f"tenant-{next(NUMBERS)}"
        if not KEEP:
            cleanup.callback(cluster.api.delete, "Namespace", name, missing_ok=True)
        return Tenant(cluster, registries.app_image, name, in_region)

    return create


@pytest.fixture
def tenant(new_tenant: Callable[..., Tenant]) -> Tenant:
    return new_tenant()


@pytest.fixture
def ciphertext(tenant: Tenant) -> str:
    """The text "secret", which the tenant's workload web has encrypted with the key payments."""
    tenant.create_key("payments", "web")
    tenant.deploy("web", keys=["payments"])
    return tenant.encrypt("web", "payments", "secret")


@pytest.fixture
def new_channel(cluster: RealCluster, registries: Registries, installation: Installation, cleanup: ExitStack) -> Callable[[], Channel]:
    def create() -> Channel:
        created = Channel(cluster, registries, installation, f"shop{next(NUMBERS)}")
        cleanup.callback(created.remove)
        return created

    return create


@pytest.fixture
def channel(new_channel: Callable[[], Channel]) -> Channel:
    return new_channel()
