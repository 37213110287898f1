"""`key backup`, `key restore`, `key uses` and `ledger export`. The service, an admin and a tenant have only the chart's RBAC permissions."""
import hashlib
import json
import re
import unittest
from contextlib import ExitStack
from pathlib import Path

import pytest
from key_installation import Installation

from lib import ledger
from lib.api import Api, Objects
from lib.chart import NAMESPACE, RBAC_KINDS
from lib.cluster import Cluster
from lib.key_client import RETRIABLE, KeyServiceError
from lib.key_consents import Key, grant_roles
from lib.network_namespace import network_namespace
from lib.process import run
from lib.tenant_keys import ECDSA, SAMPLE_KEYS, configure_keys, create_tenant, wait_for_key
from lib.wait import wait_until

POD_ADDRESS = "192.0.2.10"  # exists only in the test's network namespace
AS_TENANT_ACCOUNT = ("--service-account", "acme/default")


def test_tenant_gets_no_backup_no_export_and_no_foreign_records(site: Installation, backup: Path, work: Path) -> None:
    assert "serviceaccounts/token" in site.tenant("key", "backup", "--out", backup, fails=True).output
    assert "may not get sovereignregions/backup" in site.tenant("key", "backup", "--out", backup, *AS_TENANT_ACCOUNT, fails=True).output
    for command in (("ledger", "export", "--out", work / "export"), ("key", "uses", "payments", "-n", "default")):
        assert "may not get sovereignregions/ledger" in site.tenant(*command, *AS_TENANT_ACCOUNT, fails=True).output


def test_backup_is_recorded_and_a_tenant_cannot_restore_it(site: Installation, backup: Path) -> None:
    site.admin("key", "backup", "--out", backup)
    (record,) = ledger.records(site.service.state, event="backup", serviceAccount="rempart-keys-admin")
    assert f"sha256:{hashlib.sha256(backup.read_bytes()).hexdigest()}" in json.dumps(record)
    assert "may not create sovereignregions/restore" in site.tenant("key", "restore", backup, "--force", *AS_TENANT_ACCOUNT, fails=True).output


def test_tenant_sees_each_use_of_its_key(site: Installation) -> None:
    site.service.use("payments")
    site.service.rotate("payments")
    for _ in range(30):  # several segments
        site.service.use("payments")
    site.service.use("receipts", ECDSA)
    uses = json.loads(site.tenant("key", "uses", "payments", "-n", "acme", "--since", "1h", "-o", "json").stdout)
    assert uses["complete"]
    assert {(one["namespace"], one["key"]) for one in uses["records"]} == {("acme", "payments")}
    assert sum(one["event"] == "use" and one["operation"] == "encrypt" for one in uses["records"]) == 31


def test_two_exports_into_one_folder_give_a_ledger_that_verifies(site: Installation, work: Path) -> None:
    for _ in range(30):  # several segments
        site.service.use("payments")
    site.admin("ledger", "export", "--out", work / "export")
    site.service.stop()  # signs the ledger's end
    site.service.flags["--ledger-compress"] = "on"
    site.service.start()
    site.admin("ledger", "export", "--out", work / "export")
    run("kubectl-rempart", "ledger", "verify", work / "export", "--key", work / "export", status=0)


def test_forced_backup_after_a_lost_volume_keeps_the_good_backup(site: Installation, backup: Path) -> None:
    outputs = [site.service.use(*key) for key in SAMPLE_KEYS.items()]
    site.admin("key", "backup", "--out", backup, "--force")
    good = backup.read_bytes()
    site.lose_volume()

    result = site.admin("key", "backup", "--out", backup, "--force", status=1)
    assert backup.read_bytes() == good
    for words in ("acme/payments version 1", "acme/receipts version 1", f"key restore {backup}"):
        assert words in result.stderr
    (beside,) = backup.parent.glob("keys.backup.*")
    assert f"wrote {beside}:" in result.stdout

    site.restore(backup)  # the command that the message suggests
    site.log_in()
    site.service.assert_valid(*outputs)
    assert_forced_backup_replaces(site, backup)


def assert_forced_backup_replaces(site: Installation, backup: Path) -> None:
    before, files = backup.read_bytes(), set(backup.parent.iterdir())
    result = site.admin("key", "backup", "--out", backup, "--force", status=0)
    assert backup.read_bytes() != before
    assert hashlib.sha256(backup.read_bytes()).hexdigest() in result.stdout
    assert set(backup.parent.iterdir()) == files


def test_forced_backup_after_a_rotation_replaces_the_file(site: Installation, backup: Path) -> None:
    first = site.service.use("payments")
    site.admin("key", "backup", "--out", backup)
    site.service.rotate("payments")
    second = site.service.use("payments")
    assert second.version == 2
    assert_forced_backup_replaces(site, backup)
    site.lose_volume()
    site.restore(backup)
    site.log_in()
    site.service.assert_valid(first, second)


@pytest.mark.parametrize("afterwards", ["kept", "deleted"])
def test_forced_backup_after_a_destruction_replaces_the_file(api: Api, site: Installation, backup: Path, afterwards: str) -> None:
    """The TenantKey and its KeyDestruction may be deleted before the next backup."""
    grant_roles(api)
    key = Key(api, "seals", ECDSA)
    api.wait_for_condition("TenantKey", key.name, "Ready", "acme")
    wait_until("a rotation", lambda: site.service.rotate(key.name), retry=RETRIABLE)
    site.admin("key", "backup", "--out", backup)
    key.destroy()
    if afterwards == "deleted":
        key.delete()
        key.delete_approval()
        site.service.stop()
        site.service.start()
        Key(api, "control").destroy()  # by now the service has reconciled the deletion
    assert_forced_backup_replaces(site, backup)
    site.lose_volume()
    site.restore(backup)
    site.service.stop()
    site.service.hsm.assert_one_key_per_version({"payments": 1, "receipts": 1, "seals": 0})


def test_restore_in_a_new_cluster_through_the_api_server_proxy(site: Installation, permissions: Objects, backup: Path, work: Path) -> None:
    outputs = [site.service.use(*key) for key in SAMPLE_KEYS.items()]
    site.service.rotate("payments")
    outputs.append(site.service.use("payments"))
    site.admin("key", "backup", "--out", backup)
    site.service.kill()

    with ExitStack() as stack:
        # The API server does not proxy to a pod on loopback.
        try:
            stack.enter_context(network_namespace(POD_ADDRESS))
            host, no_namespace = POD_ADDRESS, ""
        except unittest.SkipTest as reason:
            host, no_namespace = "127.0.0.1", str(reason)
        cluster = stack.enter_context(Cluster("restored", without=["scheduler"]))
        api, rbac = cluster.api, [one for one in permissions if one["kind"] in RBAC_KINDS]
        cluster.install_crds()
        api.create_namespace(NAMESPACE)
        api.apply(*rbac, namespace=NAMESPACE)
        create_tenant(api, host)
        new = Installation(cluster, cluster.account_kubeconfig("rempart-keys"), stack, host, compress="on")
        if not no_namespace:
            new.use_api_server_proxy(rbac)

        with pytest.raises(KeyServiceError, match="cannot decrypt"):
            new.service.assert_valid(outputs[0])
        outputs.append(new.service.use("payments"))
        new.restore(backup)
        until = max(key["metadata"]["creationTimestamp"] for key in api.items("TenantKey", "acme"))
        configure_keys(api, returning=[{"namespace": "acme", "name": name, "createdUntil": until, "use": "FormerKey"} for name in SAMPLE_KEYS])
        wait_for_key(api, "payments", 2)
        new.log_in()
        new.service.assert_valid(*outputs)

        assert len(re.findall("use +decrypt", new.tenant("key", "uses", "payments", "-n", "acme").stdout)) == 3
        new.admin("ledger", "export", "--out", work / "export")
        assert list(work.glob("export/replica-0/ledger/ledger-*"))
    if no_namespace:
        pytest.skip(f"the restore passed with --address, but the proxy was not tested: {no_namespace}")
