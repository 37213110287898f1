"""All cases share one installation."""
from collections.abc import Iterator
from contextlib import closing

import pytest
from live_region import LiveRegion

from lib.shared_control_planes import FOLDER_SCOPE


@pytest.fixture(scope=FOLDER_SCOPE)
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
