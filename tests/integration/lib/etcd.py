"""Reads, writes, saves and restores a test cluster's etcd."""
import base64
import json
import os
import shutil
import signal
from pathlib import Path

from lib import etcd_client
from lib.cluster import Cluster
from lib.paths import bootstrap, shell_path, temp_dir
from lib.process import run
from lib.wait import wait_until


def read(cluster: Cluster, prefix: str) -> dict[str, bytes]:
    return etcd_client.read(cluster.first_port, prefix)


def write(cluster: Cluster, values: dict[str, bytes]) -> None:
    """Objects keep their uids, as in a restore with a bumped revision."""
    etcd_client.write(cluster.first_port, values)


def _revision(cluster: Cluster) -> int:
    return int(etcd_client.call(cluster.first_port, "range", {"key": b"none"})["header"]["revision"])


def save(cluster: Cluster) -> Path:
    """Returns the file that `etcdctl snapshot save` would write. Its name is its revision."""
    file = temp_dir("etcd") / f"{_revision(cluster)}.db"
    pieces = [json.loads(line)["result"] for line in etcd_client.post(cluster.first_port, "maintenance/snapshot", {}).splitlines() if line]
    file.write_bytes(b"".join(base64.b64decode(one["blob"]) for one in pieces))
    return file


def restore(cluster: Cluster, snapshot: Path) -> None:
    """Restores with the flags that etcd recommends for Kubernetes, and restarts the API server."""
    bootstrap("etcdutl")
    pid_file, data, peer = cluster.state / "pids/etcd.pid", cluster.state / "etcd", f"http://127.0.0.1:{cluster.first_port + 1}"
    pid, lost = int(pid_file.read_text()), _revision(cluster) - int(snapshot.stem)
    os.kill(pid, signal.SIGKILL)
    wait_until("etcd to exit", lambda: not Path(f"/proc/{pid}/cwd").exists(), interval=0.05)
    pid_file.unlink()
    shutil.rmtree(data)
    # An earlier restore has bumped the revision too, so a fixed amount could lie below the current one.
    run(shell_path("etcdutl_program"), "snapshot", "restore", snapshot, "--data-dir", data, "--name", "node0", "--initial-cluster", f"node0={peer}",
        "--initial-advertise-peer-urls", peer, "--bump-revision", lost + 1000, "--mark-compacted")
    cluster.restart_api_server()
