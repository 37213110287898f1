"""Each module follows its guides on an installation of its own."""
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from manual_site import Site


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    with ExitStack() as stack:
        yield Site(stack)
