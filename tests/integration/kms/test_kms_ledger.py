"""The KMS plugin with a torn, unwritable or changed ledger."""
from collections.abc import Callable

import pytest

from lib import ledger
from lib.kms_plugin import SEED, KmsPlugin
from lib.wait import wait_until

Decrypt = Callable[[str], list[bytes] | str]


def wait_for_record(plugin: KmsPlugin, uid: str) -> None:
    """A call waits only a second for its record."""
    wait_until(f"the record of {uid}", lambda: ledger.records(plugin.state, event="use", request=uid))


@pytest.fixture
def decrypt(plugin: KmsPlugin) -> Decrypt:
    """Starts the plugin and encrypts SEED. Returns a function that decrypts it, in a call with the given uid."""
    plugin.initialize()
    plugin.start()
    ciphertext, key = plugin.answer("Encrypt", SEED, b"first-call")
    wait_for_record(plugin, "first-call")
    return lambda uid: plugin.call("Decrypt", ciphertext, uid.encode(), key)


def test_ledger_continues_after_a_torn_record(plugin: KmsPlugin, decrypt: Decrypt) -> None:
    plugin.kill()
    with ledger.segments(plugin.state)[-1].open("a") as file:
        file.write('{"v":1,"numb')
    plugin.start()
    assert decrypt("after-the-cut") == [SEED]
    wait_for_record(plugin, "after-the-cut")
    assert ledger.records(plugin.state, request="first-call")
    assert ledger.records(plugin.state, event="cut")
    plugin.stop()
    plugin.verify_ledger()


def test_unwritable_ledger_delays_records_and_blocks_rotation(plugin: KmsPlugin, decrypt: Decrypt) -> None:
    (plugin.state / "ledger").rename(plugin.state / "unavailable")
    assert decrypt("meanwhile") == [SEED]
    assert "rempart_kms_ledger_writable 0" in plugin.get("/metrics")[1]
    assert "the ledger is unavailable" in plugin.failure("rotate")
    (plugin.state / "unavailable").rename(plugin.state / "ledger")
    wait_for_record(plugin, "meanwhile")
    plugin.stop()
    plugin.verify_ledger()


def test_changed_ledger_is_set_aside_unless_it_is_required(plugin: KmsPlugin, decrypt: Decrypt) -> None:
    plugin.stop()
    segment = ledger.segments(plugin.state)[-1]
    segment.write_text(segment.read_text().replace("first-call", "other-call"))
    plugin.start("--require-ledger")
    plugin.wait_for_error("REMPART_NEW_LEDGER=")
    assert "--require-ledger" in decrypt("strict")
    plugin.stop()

    plugin.start()
    assert decrypt("lenient") == [SEED]
    wait_for_record(plugin, "lenient")
    assert ledger.records(plugin.state, event="new-ledger")
    assert list(plugin.state.glob("former-ledger-*/*.jsonl"))
    plugin.stop()
    plugin.verify_ledger()
