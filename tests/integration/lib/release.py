"""The files of hack/release, which `hack/test release` writes or is given."""
import os
import unittest
from pathlib import Path

from lib.api import load
from lib.paths import CHART

VERSION: str = load(CHART / "Chart.yaml")[0]["version"]
ARCHITECTURES = ("amd64", "arm64")
IMAGE_REPOSITORY, CHART_REPOSITORY = "rempart/rempart-operator", "rempart/charts/rempart"


def release_folder() -> Path:
    if not (folder := os.environ.get("REMPART_RELEASE")):
        raise unittest.SkipTest("REMPART_RELEASE names no release: run hack/test release")
    return Path(folder)
