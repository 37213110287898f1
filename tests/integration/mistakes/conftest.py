"""All cases share one installation."""
from collections.abc import Iterator
from contextlib import closing

import pytest
from live_region import LiveRegion


@pytest.fixture(scope="session")
def installed() -> Iterator[LiveRegion]:
    with closing(LiveRegion()) as region:
        region.install()
        yield region


@pytest.fixture
def live(installed: LiveRegion) -> LiveRegion:
    try:
        installed.wait_until_green()
    except AssertionError:
        installed.install()  # for the next case
        raise
    return installed
