"""The KMS plugin with an empty, wrong, older or failing token."""
import json
import time
from concurrent.futures import ThreadPoolExecutor

from lib import ledger
from lib.kms_plugin import SEED, KmsPlugin, documented
from lib.process import run
from lib.softhsm import MODULE
from lib.wait import wait_until

LOGIN_SECONDS = 4  # longer than the plugin waits for a call, and than the API server waits for Status


def objects(plugin: KmsPlugin) -> set[str]:
    return {file.name for file in plugin.tokens.glob("*/*.object")}


def test_serving_creates_no_key_and_init_does(plugin: KmsPlugin) -> None:
    before = objects(plugin)
    plugin.start()
    plugin.wait_for_error("rempart-keys kms init")
    assert "grpc-status" in plugin.call("Encrypt", SEED, b"uid")
    assert objects(plugin) == before
    key = plugin.initialize()
    plugin.wait_for_key(key)
    assert plugin.answer("Encrypt", SEED, b"uid")[1] == key.encode()


def test_backup_saves_no_lost_token_and_overwrites_nothing(plugin: KmsPlugin) -> None:
    def back_up(status: int, time: str) -> None:
        lines = ["stop_kms() { :; }", "start_kms() { :; }", f'rempart-keys() {{ {plugin.program} "$@"; }}', f"date() {{ echo {time}; }}",
                 *map(documented, ("archive_kms() (", "back_up_kms() {", "&& back_up_kms"))]
        script = "\n".join(lines).replace("/var/lib/rempart-kms-token", str(plugin.tokens))
        run("bash", "-c", f"PATH=/usr/bin:/bin\n{script}", env=plugin.env, cwd=plugin.folder, status=status)

    plugin.initialize()
    back_up(0, "first")
    (archive,) = plugin.folder.glob("*.tar.gz")
    saved = archive.read_bytes()
    assert archive.stat().st_mode & 0o777 == 0o600
    plugin.rotate()
    back_up(1, "first")
    plugin.tokens.rename(plugin.folder / "lost")
    plugin.tokens.mkdir()
    back_up(1, "later")
    assert [one.read_bytes() for one in plugin.folder.glob("*.tar.gz")] == [saved]


def test_softhsm_is_recognized_under_its_other_name() -> None:
    first = KmsPlugin(plain=True)
    first.initialize()
    second = KmsPlugin(plain=True, node="b", token_of=first)
    (second.folder / "libsofthsm.so").symlink_to(MODULE)
    second.env["REMPART_HSM_MODULE"] = str(second.folder / "libsofthsm.so")
    assert "is a copy" in second.failure("rotate")


def test_locked_user_and_changed_pin_file_are_warnings(plugin: KmsPlugin) -> None:
    def warning() -> str:
        return json.loads(plugin.command("list", "-o", "json"))["hsmWarning"]

    plugin.initialize()
    plugin.start()
    assert warning() == "" and "rempart_kms_at_risk 0" in plugin.get("/metrics")[1]
    plugin.faults.write_text("token-flags 0x40000\n")
    wait_until("the warning", lambda: "is locked" in warning(), interval=1)
    assert "rempart_kms_at_risk 1" in plugin.get("/metrics")[1]
    (plugin.folder / "pin").write_text("another\n")
    assert "the PIN in use is no longer in" in run(plugin.program, "kms", "list", env=plugin.env).stderr


def test_unretire_works_on_a_full_hsm(plugin: KmsPlugin) -> None:
    first = plugin.initialize()
    plugin.start()
    ciphertext = plugin.answer("Encrypt", SEED, b"uid")[0]
    plugin.rotate()
    plugin.command("retire", 1, "--force")
    plugin.stop()
    plugin.faults.write_text("hardware\nmax-objects 1\n")
    plugin.start()
    plugin.command("unretire", 1)
    assert [one["state"] for one in plugin.versions()] == ["DecryptOnly", "Current"]
    assert plugin.answer("Decrypt", ciphertext, b"uid", first.encode()) == [SEED]


def test_empty_wrong_and_older_tokens_fail_until_the_right_one_is_back(plugin: KmsPlugin) -> None:
    plugin.initialize()
    older = plugin.copy_token("older")
    plugin.start()
    second = plugin.rotate()
    right = plugin.copy_token("right")
    empty, wrong = KmsPlugin(), KmsPlugin()  # with the same label and PIN
    wrong.initialize()
    for words, token in (("the token is empty", empty.tokens), ("another token", wrong.tokens), ("an older copy", older)):
        plugin.replace_token(token)
        before = objects(plugin)
        plugin.wait_for_error(words)
        for command in ("init", "rotate --force", "retire 1 --force", "unretire 1", "list"):
            assert words in plugin.failure(*command.split())
        listed = plugin.problem()
        assert words in listed["problem"] and not listed["healthy"]
        assert {one["keyID"]: one["state"] for one in listed["versions"]}[second] == "Missing"
        assert words in plugin.log()
        assert words in plugin.get("/readyz")[1]
        assert objects(plugin) == before
    plugin.replace_token(right)
    plugin.wait_for_key(second)


def test_recover_accepts_an_older_token_with_a_new_version(plugin: KmsPlugin) -> None:
    first = plugin.initialize()
    plugin.start()
    ciphertext = plugin.answer("Encrypt", SEED, b"uid")[0]
    older = plugin.copy_token("older")
    second = plugin.rotate()
    plugin.stop()
    plugin.replace_token(older)
    assert f"recover {second}" in plugin.failure("recover")
    assert f"without {second}" in plugin.command("recover", second)
    plugin.start()
    assert plugin.answer("Status")[2].startswith(b"rempart-v3-")
    assert plugin.answer("Decrypt", ciphertext, b"uid", first.encode()) == [SEED]


def test_rebuilt_node_learns_from_the_api_server_that_its_backup_lacks_a_key(plugin: KmsPlugin) -> None:
    plugin.initialize()
    with KmsPlugin(token_of=plugin) as rebuilt:
        second = plugin.rotate()
        rebuilt.start()
        assert "has no key" in rebuilt.call("Decrypt", bytes(60), b"uid", second.encode())
        listed = rebuilt.problem()
        assert not listed["healthy"] and second in listed["problem"]
        assert [one["state"] for one in listed["versions"]] == ["DecryptOnly", "Missing"]
        for command in ("list", "init", "rotate", "recover"):
            assert second in rebuilt.failure(command)
        rebuilt.command("recover", second)
        assert rebuilt.answer("Status")[2].startswith(b"rempart-v3-")
        assert "the token lacks the retired key" in rebuilt.call("Decrypt", bytes(60), b"uid", second.encode())

        rebuilt.receive_token(plugin)  # the newer backup is found after all
        rebuilt.command("unretire", second)
        assert [one["state"] for one in rebuilt.versions()] == ["DecryptOnly", "DecryptOnly", "Current"]


def test_playbook_on_every_node_creates_one_key_at_a_time() -> None:
    with KmsPlugin(plain=True) as a, KmsPlugin(plain=True, node="c") as own_token:
        first = a.initialize()
        own_token.env["REMPART_KMS_EXPECT_KEY"] = first
        assert f"lacks the cluster's key {first}" in own_token.failure("init")
        own_token.start()
        own_token.wait_for_error("lacks the cluster's key")

        b = KmsPlugin(plain=True, node="b", token_of=a)
        b.env["REMPART_KMS_EXPECT_KEY"] = first
        assert f"already has the key {first}" in b.command("init")
        for _ in range(2):
            assert "is a copy, also used on a" in b.failure("rotate")
            current = a.rotate()
            b.receive_token(a)
            assert b.versions()[-1]["keyID"] == current
            for node in (a, b):
                node.command("retire", 1, "--force")
        assert [one["state"] for one in b.versions()] == ["Retired", "DecryptOnly", "Current"]
        assert not ledger.records(b.state, event="new-ledger")
        b.verify_ledger()

        b.command("rotate", "--force")  # it takes the place of a
        a.receive_token(b)
        assert "is a copy, also used on b" in a.failure("rotate")
        b.command("rotate")


def test_retire_is_refused_until_the_new_version_has_encrypted(plugin: KmsPlugin) -> None:
    plugin.initialize()
    plugin.start()
    ciphertext, first = plugin.answer("Encrypt", SEED, b"uid")
    plugin.rotate()
    assert "no newer version has been used to encrypt" in plugin.failure("retire", 1)
    assert plugin.answer("Decrypt", ciphertext, b"uid", first) == [SEED]
    plugin.command("retire", 1, "--force")
    assert "is retired" in plugin.call("Decrypt", ciphertext, b"uid", first)
    plugin.command("unretire", 1)
    plugin.answer("Encrypt", SEED, b"uid")
    assert json.loads(plugin.command("retire", 1, "-o", "json"))["problem"] == ""


def wait_for_login(plugin: KmsPlugin, count: int) -> None:
    calls = plugin.faults.with_suffix(".calls")
    wait_until("a login to begin", lambda: calls.read_text().count("C_Login hangs") >= count)


def test_slow_login_fails_neither_a_command_nor_status(plugin: KmsPlugin) -> None:
    def stays_healthy_during_login(count: int) -> None:
        wait_for_login(plugin, count)
        end = time.monotonic() + LOGIN_SECONDS
        while time.monotonic() < end:
            assert plugin.answer("Status")[2] == key.encode()
            time.sleep(0.5)  # paces the calls; the login's length is what is tested
        plugin.faults.write_text("")
        assert plugin.answer("Status")[2] == key.encode()

    with ThreadPoolExecutor() as threads:
        plugin.faults.write_text("hang C_Login\n")
        init = threads.submit(plugin.command, "init")
        wait_for_login(plugin, 1)
        time.sleep(LOGIN_SECONDS)  # the login's length
        plugin.faults.write_text("")
        key = init.result().split()[1].rstrip(".")
        plugin.start()

        plugin.faults.write_text("hang C_Login\n")
        threads.submit(plugin.call, "Decrypt", bytes(60), b"uid", b"rempart-v7-0123456789abcdef")
        stays_healthy_during_login(2)
        wait_until("the login to end", lambda: "has no key" in plugin.call("Decrypt", bytes(60), b"uid", b"rempart-v7-0123456789abcdef"))

        plugin.faults.write_text("hang C_Login\nfail 0xb3 C_EncryptInit\n")  # the HSM has dropped the sessions
        threads.submit(plugin.call, "Encrypt", SEED, b"uid")
        stays_healthy_during_login(3)
    assert "is unhealthy" not in plugin.log()


def test_status_fails_while_the_hsm_cannot_decrypt_or_hangs(plugin: KmsPlugin) -> None:
    key = plugin.initialize()
    plugin.start()
    plugin.wait_for_key(key)
    plugin.faults.write_text("fail 0x68 C_DecryptInit\n")
    plugin.wait_for_error("grpc-status: 14")
    plugin.faults.write_text("hang\n")
    plugin.wait_for_error("has not answered")
    plugin.faults.write_text("")
    plugin.wait_for_key(key)


def test_plugin_recovers_from_a_softhsm_token_with_another_pin(plugin: KmsPlugin) -> None:
    key = plugin.initialize()
    right = plugin.copy_token("right")
    plugin.replace_token(KmsPlugin(pin="87654321").tokens)
    plugin.start("--hsm-module", MODULE)
    plugin.wait_for_error("refused the PIN")
    plugin.replace_token(right)
    plugin.wait_for_key(key)
