"""The KMS plugin opens the token, state, ciphertexts and ledger that an earlier version wrote."""
import json
import shutil

import pytest

from lib import ledger
from lib.kms_plugin import KmsPlugin
from lib.paths import ROOT

GOLDEN = ROOT / "tests/golden"


@pytest.mark.parametrize("name", sorted({"kms-v1", *(one.name for one in GOLDEN.glob("kms-v*"))}))
def test_old_token_decrypts_and_rotates_and_its_ledger_continues(name: str) -> None:
    folder = GOLDEN / name
    expected = json.loads((folder / "expected.json").read_text())
    seed, (first, second, third) = bytes.fromhex(expected["seed"]), expected["ciphertexts"]
    before = b"".join(file.read_bytes() for file in ledger.segments(folder / "state"))
    with KmsPlugin(plain=True) as plugin:
        def decrypt(key: str) -> list[bytes] | str:
            return plugin.call("Decrypt", bytes.fromhex(expected["ciphertexts"][key]), b"uid", key.encode())

        plugin.replace_token(folder / "tokens")
        shutil.copytree(folder / "state", plugin.state)
        plugin.verify_ledger()
        plugin.start("--require-ledger", "--expect-key", first)
        plugin.wait_for_key(third)
        for now, old in zip(plugin.versions(), expected["versions"], strict=True):
            assert old.items() <= now.items()
        assert decrypt(second) == decrypt(third) == [seed]
        assert "is retired" in decrypt(first)
        plugin.command("unretire", 1)
        assert decrypt(first) == [seed]
        plugin.command("retire", 2)  # the old state says that version 3 has encrypted
        assert plugin.rotate().startswith("rempart-v4-")
        assert decrypt(third) == [seed]
        plugin.stop()

    after = b"".join(file.read_bytes() for file in ledger.segments(plugin.state))
    assert after.startswith(before)
    assert (plugin.state / "ledger.pub.pem").read_bytes() == (folder / "state/ledger.pub.pem").read_bytes()
    proof = json.loads(ledger.verify(plugin.state, flags=("-o", "json")).stdout)
    assert proof["first"] == 1 and proof["signed"]["number"] > before.count(b"\n")
