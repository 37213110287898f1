"""The plugin moves to another HSM as docs/how-to/keys/kms.md says, and changes SoftHSM's PIN."""
import shutil

from lib.kms_plugin import SEED, KmsPlugin, documented
from lib.nss import NssToken
from lib.pages import printed_command
from lib.process import run


def test_plugin_changes_its_pin_and_moves_until_the_old_token_is_gone() -> None:
    def seal() -> tuple[bytes, bytes, bytes]:
        answer = plugin.call("Encrypt", SEED, b"uid")
        assert isinstance(answer, list), answer
        return answer[0], b"uid", answer[1]

    hsm = NssToken()
    with KmsPlugin(plain=True) as plugin:
        plugin.env["REMPART_KMS_EXPECT_KEY"] = plugin.initialize()
        shutil.copy(plugin.state / "ledger.pub.pem", plugin.folder)
        pin = plugin.folder / "pin"
        former_pin = pin.rename(plugin.folder / "former-pin")
        pin.write_text("another PIN")
        plugin.start(f"--former-pin-file={former_pin}")
        plugin.rotate()
        old = seal()
        plugin.command("retire", 1)  # its marker is in the old token
        plugin.stop()

        plugin.env |= {"REMPART" + flag[1:].upper().replace("-", "_"): str(value) for flag, value in hsm.flags.items()}
        plugin.env["REMPART_FORMER_HSM"] = documented("REMPART_FORMER_HSM").split("'")[1].replace("/etc/rempart-kms/pin", str(pin))
        plugin.start()
        plugin.rotate()
        new = seal()
        assert plugin.call("Decrypt", *old) == [SEED]
        plugin.command("retire", 2)
        plugin.stop()

        del plugin.env["REMPART_FORMER_HSM"]
        shutil.rmtree(plugin.tokens)
        plugin.start()
        assert plugin.call("Decrypt", *new) == [SEED]
        assert [one["state"] for one in plugin.versions()] == ["Gone", "Gone", "Current"]
        plugin.stop()
        verify = printed_command("reference/kms-plugin.md", "ledger verify").replace("/var/lib/rempart-kms", str(plugin.state))
        run("kubectl-rempart", *verify.split()[2:], cwd=plugin.folder)
        assert not list(plugin.state.glob("former-ledger-*"))
