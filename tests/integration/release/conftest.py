"""These cases test the output of hack/release. That needs two more builds, so the suite runs only when named."""
from pathlib import Path

import pytest

from lib.release import release_folder


@pytest.fixture(scope="session")
def release() -> Path:
    return release_folder()
