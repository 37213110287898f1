"""An admin's mistakes with backups lose no key, and no recovery brings a destroyed key back into use."""
import shutil
from pathlib import Path

import pytest
from key_installation import PIN, Installation

from lib import ledger
from lib.api import VERSION, Api
from lib.key_client import KeyServiceError, Output
from lib.key_consents import Key, grant_roles
from lib.tenant_keys import SAMPLE_KEYS, configure_keys, wait_for_key
from lib.wait import wait_until


def test_alerts_show_keys_without_a_backup_and_missing_keys(site: Installation, backup: Path, work: Path) -> None:
    assert site.key_alerts() == {"RempartKeysNotBackedUp"}
    site.admin("key", "backup", "--out", backup)
    assert site.key_alerts() == set()
    site.service.rotate("payments")
    site.service.stop()
    site.service.start()
    assert "rempart_keys_versions_without_backup 1\n" in site.service.metrics()
    assert "acme/payments version 2" in site.admin("key", "backup", "--verify", backup, status=1).stderr
    site.admin("key", "backup", "--out", backup, "--force")

    site.lose_volume()  # and the service is ready all the same
    assert site.key_alerts() == {"RempartKeysMissing/local-keys"}
    dated = work / "tuesday.backup"
    assert "acme/receipts version 1" in site.admin("key", "backup", "--out", dated, status=1).stderr
    assert not dated.exists()
    site.admin("key", "backup", "--verify", *work.glob("tuesday.backup.*"), status=1)
    site.admin("key", "backup", "--verify", backup, status=0)
    site.restore(backup)
    assert site.key_alerts() == set()


def test_backup_tries_every_kind_of_key_and_misses_a_lost_file(api: Api, site: Installation, backup: Path) -> None:
    before = set(site.service.hsm.tokens.glob("*/*.object"))
    for algorithm, operation in (("hmac", "hmac"), ("rsa-2048", "sign")):
        spec = {"region": "france", "algorithm": algorithm, "operations": [operation]}
        api.create({"apiVersion": VERSION, "kind": "TenantKey", "metadata": {"name": algorithm}, "spec": spec}, "acme")
        wait_for_key(api, algorithm)
    site.admin("key", "backup", "--out", backup)
    assert "Key versions that work: 4." in site.admin("key", "backup", "--verify", backup).stdout
    max(set(site.service.hsm.tokens.glob("*/*.object")) - before, key=lambda file: file.stat().st_size).unlink()  # the private RSA key
    assert "acme/rsa-2048 version 1" in site.admin("key", "backup", "--out", backup, "--force", status=1).stderr
    assert not list(site.service.state.glob(".*"))


def test_backup_with_another_pin_is_refused(site: Installation, backup: Path) -> None:
    output = site.service.use("payments")
    site.admin("key", "backup", "--out", backup)
    site.service.hsm.pin_file.write_text("another")
    site.lose_volume()
    for command in (("restore", backup, "--force"), ("backup", "--verify", backup)):
        assert "does not open with the key service's PIN" in site.admin("key", *command, status=2).stderr
    assert site.service.is_ready() and not ledger.records(site.service.state, event="restore")

    site.service.hsm.pin_file.write_text(PIN)
    site.restore(backup)
    site.log_in()
    site.service.assert_valid(output)


def test_restore_can_be_undone_and_replaced_tokens_moved_away(site: Installation, backup: Path, work: Path) -> None:
    site.admin("key", "backup", "--out", backup)
    output = site.service.use("payments")
    site.lose_volume()
    assert "Would restore" in site.admin("key", "restore", backup, "--dry-run").stdout
    assert not ledger.records(site.service.state, event="restore")
    site.restore(backup)
    assert "would stop working: acme/payments version 1" in site.admin("key", "restore", "--undo", status=2).stderr
    site.restore("--undo", "--force")
    site.api.wait_for_condition("TenantKey", "payments", "Ready", "acme", reason="KeyMissing")
    site.restore("--undo")
    site.log_in()
    site.service.assert_valid(output)

    assert "Would move" in site.admin("key", "backup", "--replaced", "--out", work, "--dry-run").stdout
    assert list(site.service.state.glob("*.backup"))
    site.admin("key", "backup", "--replaced", "--out", work)
    assert not list(site.service.state.glob("*.backup"))
    assert {site.admin("key", "backup", "--verify", file, status=None).status for file in work.glob("replaced-token-*")} == {0, 1}


def recreate_with_former_key(site: Installation) -> Key:
    key = Key(site.api, "orders")
    configure_keys(site.api, returning=[{"createdUntil": key.read()["metadata"]["creationTimestamp"], "use": "FormerKey"}])
    return key


def assert_unusable(site: Installation, output: Output) -> None:
    site.api.wait_for_condition("TenantKey", "orders", "Ready", "acme", reason="KeyRestored")
    site.log_in()
    for attempt in (lambda: site.service.assert_valid(output), lambda: site.service.use("orders"), lambda: site.service.rotate("orders")):
        with pytest.raises(KeyServiceError, match=r": 403 .*destroyed"):
            attempt()


@pytest.mark.parametrize("witness", ["KeyDestruction", "volume", "certificate"])
def test_destroyed_key_from_an_old_backup_stays_unusable(api: Api, site: Installation, backup: Path, work: Path, witness: str) -> None:
    """Only the witness is left to tell of the destruction."""
    grant_roles(api)
    old = Key(api, "orders")
    output = wait_until("the key", lambda: site.service.use("orders"), retry=(KeyServiceError,))
    site.admin("key", "backup", "--out", backup)
    old.destroy()
    (work / "orders.json").write_text(old.approval()["status"]["certificate"])
    old.delete()
    if witness != "KeyDestruction":
        old.delete_approval()
    if witness != "volume":
        site.lose_volume()
    told = site.restore(backup, "--force", *(("--destroyed", work / "orders.json") if witness == "certificate" else ()))
    assert "destroy them again:\n  acme/orders" in told
    key = recreate_with_former_key(site)
    assert_unusable(site, output)
    wait_until("the record", lambda: ledger.records(site.service.state, event="destroyed-key-restored", key="orders"))
    if witness != "KeyDestruction":
        return

    old.wait_for_approval("Destroyed", "KeyRestored")
    site.admin("key", "backup", "--out", backup, "--force")  # it has the key, and says that it was destroyed
    old.delete_approval()
    site.lose_volume()
    site.restore(backup)
    assert_unusable(site, output)
    key.destroy()
    site.service.hsm.assert_one_key_per_version(dict.fromkeys(SAMPLE_KEYS, 1) | {"orders": 0})


def test_certificate_disables_a_key_that_a_volume_snapshot_brought_back(api: Api, site: Installation, work: Path) -> None:
    grant_roles(api)
    old, service = Key(api, "orders"), site.service
    output = wait_until("the key", lambda: service.use("orders"), retry=(KeyServiceError,))
    service.stop()
    for folder in (service.hsm.tokens, service.state):
        shutil.copytree(folder, work / folder.name)
    service.start()
    old.destroy()
    (work / "orders.json").write_text(old.approval()["status"]["certificate"])
    service.stop()
    old.delete()
    old.delete_approval()
    for folder in (service.hsm.tokens, service.state):
        shutil.rmtree(folder)
        shutil.copytree(work / folder.name, folder)
    service.start()
    site.admin("key", "restore", "--destroyed", work / "orders.json")
    wait_until("the record", lambda: ledger.records(service.state, event="destroyed-key-restored", key="orders"))
    recreate_with_former_key(site)
    assert_unusable(site, output)


def test_quota_stops_new_keys_and_loops_but_not_existing_keys(api: Api, site: Installation) -> None:
    configure_keys(api, quotas=[{"keys": 1, "versions": 1}, {"namespace": "acme", "keys": 2}])
    Key(api, "third")
    assert "quota of 2 keys" in api.wait_for_condition("TenantKey", "third", "Ready", "acme", reason="QuotaExceeded")["message"]
    for _ in range(3):
        site.service.rotate("payments")
    with pytest.raises(KeyServiceError, match=r": 400 .*at most 3 times a day"):
        site.service.rotate("payments")
    site.service.assert_valid(site.service.use("payments"))
    site.service.rotate("receipts")
    configure_keys(api, quotas=None)
    wait_for_key(api, "third")
