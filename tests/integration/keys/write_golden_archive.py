"""Writes a folder like tests/golden/archive-v1 with the rempart-keys in REMPART_BIN, for later versions to open.

Usage: PYTHONPATH=tests/integration python3 -B tests/integration/keys/write_golden_archive.py FOLDER
"""
import shutil
import sys
from pathlib import Path

from lib.api import Api
from lib.bucket import Bucket
from lib.cluster import Cluster
from lib.key_service import KeyService
from lib.paths import extend_path
from lib.process import interrupt_on_sigterm
from lib.tenant_keys import AES, create_active_keys, create_tenant
from lib.wait import wait_until


def write_golden(api: Api, service: KeyService, bucket: Bucket, folder: Path) -> None:
    service.env |= bucket.env
    service.flags["--ledger-segment-size"] = 2048
    # The first run prunes what it uploads, and the second does not.
    for keep, done in (("0s", "removed an archived"), ("24h", "archived a ledger segment")):
        service.flags["--archive-keep"] = keep
        service.start()
        if keep == "0s":
            create_active_keys(api, {"archived": AES})
        service.login(api)
        before = service.process.output().count(done)

        def two_more(done: str = done, before: int = before) -> bool:
            service.use("archived")
            return service.process.output().count(done) >= before + 2

        wait_until("two segments to be archived", two_more, interval=0.5)
        service.stop()
    assert list(service.state.glob("ledger/*.zst")), "all was pruned early: set TMPDIR to a file system with 25% free space"
    shutil.copytree(service.hsm.tokens, folder / "tokens")
    shutil.copytree(service.state, folder / "state")
    bucket.save(folder / "bucket")


def main() -> None:
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    extend_path()
    interrupt_on_sigterm()
    with Cluster("golden", without=["scheduler"]) as cluster, Bucket() as bucket, KeyService(cluster.kubeconfig) as service:
        cluster.install_crds()
        create_tenant(cluster.api)
        write_golden(cluster.api, service, bucket, Path(sys.argv[1]))
    print(f"wrote {sys.argv[1]}")


if __name__ == "__main__":
    main()
