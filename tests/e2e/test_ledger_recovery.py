"""The recoveries of docs/how-to/keys/ledger.md and docs/how-to/keys/ledger-archive.md, in the image, which has no shell.

Only the faults are made on the node. The recoveries use kubectl and Helm, except that the node's mount stands in for a volume that grows.
"""
import json
from contextlib import ExitStack
from pathlib import Path

import pytest

from framework.installation import Installation
from framework.key_volume import POD, Volume, wait_for_log
from framework.real_cluster import RealCluster
from framework.tenant import Tenant
from lib.chart import NAMESPACE
from lib.wait import wait_until


@pytest.fixture
def volume(cluster: RealCluster, installation: Installation) -> Volume:
    return Volume(cluster)


def test_damaged_segment_is_restored_and_a_full_volume_is_expanded(cluster: RealCluster, tenant: Tenant, ciphertext: str, volume: Volume,
                                                                   cleanup: ExitStack, work: Path) -> None:
    """Both share a case, because each stop of the service takes seconds."""
    def unmount() -> None:
        with volume.unused():
            cluster.paris.run("sh", "-ec", 'rm -f "$0/ballast"; cp -a "$0" "$0.copy"; umount "$0"; rm -r "$0"; mv "$0.copy" "$0"', volume.path)

    with volume.unused():
        name, copy = volume.damage_last_segment()
        shrink = 'mv "$0" "$0.copy"; mkdir "$0"; mount -t tmpfs -o size=16m tmpfs "$0"; cp -a "$0.copy/." "$0"; rm -r "$0.copy"'
        cluster.paris.run("sh", "-ec", shrink, volume.path)
    cleanup.callback(unmount)
    wait_for_log(cluster, "rempart-keys restore-segment")
    restore = ("exec", "-i", "-n", NAMESPACE, POD, "--", "rempart-keys", "restore-segment", name)
    assert "has records that the copy lacks" in cluster.kubectl(*restore, stdin=copy.partition("\n")[0] + "\n", status=1).stderr
    cluster.kubectl(*restore, stdin=copy)
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"

    decrypt = ("use-key", "decrypt", "payments", json.dumps({"ciphertext": ciphertext}))
    for restarts, size in ((False, "32m"), (True, "64m")):
        cluster.paris.run("dd", "if=/dev/zero", f"of={volume.path}/ballast", "bs=1M", "count=32", "oflag=append", "conv=notrunc", fails=True)
        wait_until("the segment's last block to fill", lambda: "503" in tenant.exec("web", *decrypt, status=None).stderr)
        if restarts:
            cluster.kubectl("delete", "pod", "-n", NAMESPACE, POD)
            wait_for_log(cluster, "serving keys")
        cluster.paris.run("mount", "-o", f"remount,size={size}", volume.path)
        assert tenant.decrypt("web", "payments", ciphertext) == "secret"
    cluster.rempart("ledger", "export", "--out", work / "audit")
    cluster.rempart("ledger", "verify", work / "audit/replica-0/ledger", "--key", work / "audit")


def test_new_ledger_replaces_a_damaged_one(cluster: RealCluster, installation: Installation, tenant: Tenant, ciphertext: str, volume: Volume,
                                           cleanup: ExitStack, work: Path) -> None:
    with volume.unused():
        name, copy = volume.damage_last_segment()
    value = wait_for_log(cluster, r"--new-ledger (\d+:[0-9a-f]{64})")
    cleanup.callback(installation.upgrade)
    installation.upgrade("--set", f"keys.ledger.startNewAfter={{{value}}}")
    assert tenant.decrypt("web", "payments", ciphertext) == "secret"
    former = max(volume.state.glob("former-ledger-*"))
    cleanup.callback((former / name).write_text, copy)  # other cases verify their exports

    cluster.rempart("ledger", "export", "--out", work / "audit")
    proof = json.loads(cluster.rempart("ledger", "verify", work / "audit", "--key", work / "audit", "-o", "json", status=1).stdout)
    assert any(one["file"].endswith(f"{former.name}/{name}") for one in proof["problems"])
    first = json.loads((work / "audit/replica-0/ledger/ledger-000000000001.jsonl").read_text().partition("\n")[0])
    assert (first["event"], first["former"]) == ("new-ledger", value)
