"""Writes a folder like tests/golden/wrapped-v1 with the rempart-keys in REMPART_BIN, for later versions to open.

Usage: PYTHONPATH=tests/integration python3 -B tests/integration/keys/write_golden_wrapped.py FOLDER
"""
import json
import shutil
import sys
from pathlib import Path

from write_golden_keys import KEYS, collect_requests, write_backup_and_certificate

from lib import etcd
from lib.cluster import Cluster
from lib.key_service import KeyService
from lib.nss import NssToken
from lib.paths import extend_path
from lib.process import interrupt_on_sigterm, run
from lib.tenant_keys import create_active_keys, create_tenant, wait_for_key


def write_golden(cluster: Cluster, service: KeyService, folder: Path) -> None:
    root = NssToken()
    service.flags["--root"] = root.uri.replace("?", ";object=root?")
    run("rempart-keys", "check-hsm", "--root", service.flags["--root"], "--create-root")
    service.start()
    create_active_keys(cluster.api, KEYS)
    service.login(cluster.api)
    requests = collect_requests(service)
    for name in KEYS:
        service.rotate(name)
        wait_for_key(cluster.api, name, 2)
    requests += collect_requests(service)
    write_backup_and_certificate(cluster, service, folder)
    service.stop()

    stored = {key: json.loads(value) for kind in ("tenantkeys", "wrappedkeys")
              for key, value in etcd.read(cluster, f"/registry/rempart.dev/{kind}/").items()}
    for one in stored.values():
        del one["metadata"]["managedFields"]
    shutil.copytree(root.folder, folder / "root")
    shutil.copytree(service.state, folder / "state")
    (folder / "etcd.json").write_text(json.dumps(stored, indent=1) + "\n")
    (folder / "requests.jsonl").write_text("".join(json.dumps(request) + "\n" for request in requests))


def main() -> None:
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    extend_path()
    interrupt_on_sigterm()
    with Cluster("golden", without=["scheduler"]) as cluster, KeyService(cluster.kubeconfig) as service:
        cluster.install_crds()
        create_tenant(cluster.api)
        write_golden(cluster, service, Path(sys.argv[1]))
    print(f"wrote {sys.argv[1]}")


if __name__ == "__main__":
    main()
