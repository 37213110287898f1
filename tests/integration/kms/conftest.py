"""Fixtures of the KMS plugin's cases."""
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import ExitStack

import pytest

pytest.register_assert_rewrite("kms_control_plane", "kms_status", "kms_two_api_servers")

from kms_control_plane import ControlPlane, Scenario  # noqa: E402

from lib.kms_plugin import KmsPlugin  # noqa: E402


@pytest.fixture
def plugin() -> Iterator[KmsPlugin]:
    """A plugin that has not started, with an empty token."""
    with KmsPlugin() as created:
        yield created


@pytest.fixture(scope="session", autouse=True)
def scenario_results(request: pytest.FixtureRequest) -> Iterator[dict[Scenario, Future[None]]]:
    """Starts the selected cases that have a Scenario as a parameter, each on a thread with a control plane of its own.

    They wait minutes for kube-apiserver's fixed timers, so they overlap with each other and with the other cases.
    """
    def run(scenario: Scenario, plane: ControlPlane) -> None:
        try:
            with plane:
                scenario.run(plane.plugin, plane)
            results[scenario].set_result(None)
        except BaseException as error:
            results[scenario].set_exception(error)

    parameters = [one for item in request.session.items if hasattr(item, "callspec") for one in item.callspec.params.values()]
    results: dict[Scenario, Future[None]] = {one: Future() for one in parameters if isinstance(one, Scenario)}
    with ExitStack() as stack:
        for scenario in results:
            plane = stack.enter_context(ControlPlane(stack.enter_context(KmsPlugin(plain=scenario.plain)), scenario.encrypted))
            threading.Thread(target=run, args=(scenario, plane), daemon=True).start()  # SIGTERM must not wait for it
        yield results
