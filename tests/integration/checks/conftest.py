from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from green_installation import Installation, wait_until_green

from lib.cluster import Cluster


@pytest.fixture(scope="session")
def site() -> Iterator[Installation]:
    with Cluster("checks", without=["scheduler"]) as cluster, ExitStack() as stack:
        installation = Installation(cluster, stack)
        wait_until_green(installation)
        yield installation
