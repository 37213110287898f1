"""Takes public charts from reception to rollback, with stand-in images and no value mapped by hand.

REMPART_PUBLIC_CHARTS names a folder with two versions of each chart, as `helm pull` writes them, and NAME.values.yaml for a chart
that needs values. The region enforces its rules, unless REMPART_PUBLIC_CHARTS_MODE is Audit: some charts need host paths.
"""
import json
import os
import re
from collections.abc import Iterator
from contextlib import ExitStack
from functools import reduce
from pathlib import Path

import pytest

from lib.api import Object, field
from lib.chart_tenants import App, Region, reviewed_permissions
from lib.process import Process
from lib.registry import ReferrersRegistry

FOLDER = os.environ.get("REMPART_PUBLIC_CHARTS")
Version = tuple[str, Path]


def find_charts() -> dict[str, list[Version]]:
    """Returns the versions of each chart, the older first."""
    charts: dict[str, list[Version]] = {}
    for path in Path(FOLDER).glob("*.tgz") if FOLDER else []:
        ((name, version),) = re.findall(r"(.+)-(v?[\d.]+)\.tgz", path.name)
        charts.setdefault(name, []).append((version, path))
    for versions in charts.values():
        versions.sort(key=lambda one: [int(part) for part in one[0].lstrip("v").split(".")])
    return dict(sorted(charts.items()))


CHARTS = find_charts()
pytestmark = pytest.mark.skipif(not FOLDER, reason="set REMPART_PUBLIC_CHARTS to a folder with two versions of each chart")


@pytest.fixture(scope="module")
def region() -> Iterator[Region]:
    spec = {"enforcement": os.environ.get("REMPART_PUBLIC_CHARTS_MODE", "Enforce"), "podSecurity": "Baseline", "images": {"requireRelease": True}}
    with ExitStack() as stack:
        started = Region(stack, "charts-public", spec)
        stack.enter_context(started.cluster.start_operator(as_chart=True))
        for command in (["receive"], ["evaluate", "--interval", "1s"]):
            stack.enter_context(Process(command[0], "rempart-airlock", *command, "--metrics-addr", 0, "--health-addr", 0, env=started.cluster.env))
        for node in started.api.items("Node"):  # Bitnami's charts request it
            started.api.patch("Node", node["metadata"]["name"] + "/status", {"status": {"allocatable": {"ephemeral-storage": "100Gi"}}})
        for number in range(12):
            started.api.create({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"volume-{number}"},
                                "spec": {"capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/volume"}}})
        yield started


def without_pins(channel: Object) -> Object:
    """Empties the chart's own digests, which no stand-in can have."""
    for image in channel["images"]:
        for path, text in image["values"].items():
            *parents, key = path.split(".")
            if text in ("{digest}", "{sha256}") and key != "tag":
                reduce(lambda at, name: at.setdefault(name, {}), parents, channel["chart"].setdefault("values", {}))[key] = ""
    return channel


def publish(app: App, version: str, archive: Path) -> set[str]:
    """Pushes the chart, and a stand-in under each tag that it renders. Returns their digests."""
    values = archive.with_name(f"{app.name}.values.yaml")
    proposed = app.release("channel", archive, "-o", "json", *(["-f", values] if values.exists() else []))
    app.channel = app.channel or without_pins(json.loads(proposed.stdout)[0])
    tags = dict(re.findall(r"^(\S+)  [^@\s]+:([^@\s]+)", proposed.stderr, re.MULTILINE))
    images = {app.region.push_image(one["repository"], tags[one["name"]]) for one in app.channel["images"]}
    app.region.push_chart(archive, app.name)
    app.configure()
    app.api.wait_for_condition("Release", f"{app.name}-{version}", "Evaluated")
    return {one.partition("@")[2] for one in images}


def template_images(app: App) -> set[str]:
    specs = [field(one, "spec.template.spec") for kind in ("Deployment", "StatefulSet", "DaemonSet") for one in app.api.items(kind, f"{app.name}-a")]
    return {one["image"] for spec in specs for one in spec["containers"] + spec.get("initContainers", [])}


@pytest.mark.parametrize("name", CHARTS or ["none"])
def test_chart_is_received_rolled_out_and_rolled_back(region: Region, cleanup: ExitStack, name: str) -> None:
    (old, old_archive), (new, new_archive) = CHARTS[name]
    app, own = App(region, name, "a"), cleanup.enter_context(ReferrersRegistry())
    app.as_user = []
    app.spec = {"registry": {"host": own.host}, "quarantine": {"registry": {"host": own.host, "prefix": "quarantine"}},
                "source": {"registry": {"host": region.supplier.host}, "every": "1s"}}
    cleanup.callback(app.api.delete, "Airlock", name, missing_ok=True)
    cleanup.callback(region.cluster.helm, "uninstall", name, "-n", f"{name}-a", "--no-hooks", "--ignore-not-found")

    def assert_runs(digests: set[str]) -> None:
        images = template_images(app)
        assert all(one.startswith(f"{own.host}/") and one.partition("@")[2] in digests for one in images), images

    old_digests = publish(app, old, old_archive)
    review = app.approve(old)
    assert "! images" not in review, review
    app.deploy("a", old)
    app.wait_for(old, "RolledOut")
    assert_runs(old_digests)
    before = app.permissions("a")
    assert before <= reviewed_permissions(review)

    app.waves[0]["soak"] = "1h"
    new_digests = publish(app, new, new_archive)
    review = app.approve(new)
    print(review)
    assert "! images" not in review and "Images missing" not in review
    follow = cleanup.enter_context(app.start_deploy("a", new, "--follow"))
    app.wait_for_soak(new)
    assert_runs(new_digests)
    assert app.permissions("a") - before <= reviewed_permissions(review)
    claims = {one["metadata"]["uid"] for one in app.api.items("PersistentVolumeClaim", f"{name}-a")}

    changed = sorted(app.ready_images("a").items(), key=lambda one: one[0] in old_digests)
    app.crash("a", changed[0][1])
    app.configure(failAfter="5s")
    app.wait_for(new, "GoingBack", "failed")
    app.configure()
    assert follow.wait(300) == 1
    assert f"has rolled back to {old}" in follow.output(), follow.output()
    app.wait_for(new, "WentBack")
    assert_runs(old_digests)
    assert claims == {one["metadata"]["uid"] for one in app.api.items("PersistentVolumeClaim", f"{name}-a")}
