"""The key service, the KMS plugin and check-hsm on HSMs with the limits of tests/support/faulty_hsm_limits.h."""
import os
from contextlib import ExitStack
from pathlib import Path

import pytest
from key_warnings import wait_for_warning

from lib import ledger
from lib.api import VERSION, Api, field
from lib.key_client import RETRIABLE, KeyServiceError, Output, b64
from lib.key_consents import Key, grant_roles
from lib.key_service import KeyService
from lib.kms_plugin import SEED, KmsPlugin
from lib.net import NO_ANSWER, http_get
from lib.paths import BIN, optional_tool
from lib.process import Process, Result, run
from lib.softhsm import MODULE, SoftHsm
from lib.tenant_keys import AES, ECDSA, SAMPLE_KEYS, configure_keys, create_active_keys, create_key, wait_for_key
from lib.wait import wait_until

FAULTY = BIN / "faulty_hsm.so"
LIMITS = {
    "labels": ("max-label 127",),
    "sessions": ("hidden-max-sessions 3",),
    "storage": ("max-objects 20",),
    "templates": ("no-session-keys", "no-secret-id", "max-find 64"),
}
each_limit = pytest.mark.parametrize("limits", LIMITS.values(), ids=list(LIMITS))


class HmacKey(Key):
    def __init__(self, api: Api, name: str) -> None:
        self.api, self.name, self.algorithm, self.namespace = api, name, "hmac", "acme"
        spec = {"region": "france", "algorithm": "hmac", "operations": ["hmac", "verify", "rotate"], "allow": [{"serviceAccount": "friend"}]}
        api.create({"apiVersion": VERSION, "kind": "TenantKey", "metadata": {"name": name}, "spec": spec}, "acme")


def limit(service: KeyService, *lines: str) -> None:
    """The first call takes effect at the next start, later ones at once."""
    faults = service.hsm.folder / "faults"
    faults.with_suffix(".new").write_text("\n".join(("hardware", *lines, "")))
    faults.with_suffix(".new").rename(faults)
    service.flags["--hsm-module"], service.env["FAULTY_HSM"] = FAULTY, faults


def logins(service: KeyService) -> int:
    return (service.hsm.folder / "faults.calls").read_text().count("C_Login\n")


def restart(service: KeyService) -> None:
    service.stop()
    service.start()


def start_unready(service: KeyService, words: str) -> None:
    def reason() -> bool:
        return words in http_get(service.health_port, "/readyz")[1]

    flags = [word for pair in service.flags.items() for word in pair]
    service.process = Process(service.name, "rempart-keys", "serve", *flags, env=service.env, log=service.process.log)
    service.process.wait_until(f"/readyz to say {words!r}", reason, retry=NO_ANSWER)


def longest_name(algorithm: str) -> str:
    return algorithm.ljust(63, "x")


def use(service: KeyService, key: Key) -> Output:
    def once() -> Output:
        if key.algorithm != "hmac":
            return service.use(key.name, key.algorithm)
        data = b64(os.urandom(16))
        return Output(key.name, "hmac", data, service.call(f"transit/hmac/{key.name}", {"input": data})["data"]["hmac"])

    return wait_until(f"{key.name} to work", once, retry=RETRIABLE)


def assert_valid(service: KeyService, output: Output) -> None:
    if output.algorithm != "hmac":
        service.assert_valid(output)
    else:
        assert service.call(f"transit/verify/{output.key}", {"input": output.input, "hmac": output.text})["data"]["valid"] is True


def check_hsm(service: KeyService, status: int) -> Result:
    return run("rempart-keys", "check-hsm", "--hsm-module", FAULTY, "--hsm-pin-file", service.hsm.pin_file, env=service.env, status=status)


@each_limit
def test_life_cycle_of_keys(api: Api, stopped_service: KeyService, limits: tuple[str, ...]) -> None:
    service = stopped_service
    grant_roles(api)
    configure_keys(api, destructionDelay="1s")
    limit(service, *limits)
    service.start()
    service.login(api)
    keys = [HmacKey(api, longest_name("hmac")), *(Key(api, longest_name(one), one) for one in (AES, ECDSA, "rsa-2048"))]
    outputs = []
    for key in keys:
        wait_for_key(api, key.name)
        outputs.append(use(service, key))
        service.rotate(key.name)
        outputs.append(use(service, key))
    assert [one.version for one in outputs] == [1, 2] * len(keys)
    assert (max(map(len, service.hsm.labels())) <= 127) == ("max-label 127" in limits)

    restart(service)
    for one in outputs:
        assert_valid(service, one)
    for key in keys:
        key.request()
        key.approve()
    for key in keys:
        key.wait_for_approval("Destroyed", "Destroyed")
    service.stop()
    kinds = [label.partition("/")[0] for label in service.hsm.labels(public_too=True)]
    assert kinds == ["rempart-anchor"] * 2 + ["rempart-ledger"] * 2 + ["rempart-login"]
    ledger.verify(service.state)


@each_limit
def test_life_cycle_of_the_kms_key(limits: tuple[str, ...]) -> None:
    with KmsPlugin() as plugin:
        plugin.faults.write_text("\n".join(("hardware", *limits)))
        plugin.env |= {"REMPART_NODE": "n" * 64, "REMPART_REQUIRE_LEDGER": "true"}
        first = plugin.initialize()
        plugin.start()
        plugin.wait_for_key(first)
        ciphertext = plugin.answer("Encrypt", SEED, b"uid")[0]
        second = plugin.rotate()
        plugin.stop()
        plugin.faults.write_text("\n".join(("hardware", "max-objects 1", *limits)))  # it has filled up meanwhile
        plugin.start()
        plugin.wait_for_key(second)
        assert plugin.answer("Decrypt", ciphertext, b"uid", first.encode()) == [SEED]
        assert "the HSM is full" in plugin.failure("rotate")
        plugin.stop()
        plugin.verify_ledger()


def test_full_hsm_serves_its_keys_after_a_restart(api: Api, stopped_service: KeyService) -> None:
    service = stopped_service
    limit(service, "max-objects 12")
    service.start()
    service.login(api)
    create_active_keys(api, SAMPLE_KEYS)
    outputs = [service.use(name, algorithm) for name, algorithm in SAMPLE_KEYS.items()]
    with pytest.raises(KeyServiceError, match="the HSM is full"):
        for _ in range(12):
            service.rotate("payments")
    create_key(api, "late")
    api.wait_for("TenantKey", "late", lambda key: "the HSM is full" in field(key, "status.conditions.0.message", ""), "acme")
    assert "the HSM is full" in wait_for_warning(api, service, "hsm")

    service.kill()
    limit(service, "max-objects 11")  # another replica took the room of the self-test's key
    service.start()
    service.login(api)
    service.assert_valid(*outputs, service.use("payments"))
    limit(service)
    wait_for_key(api, "late")
    service.stop()
    ledger.verify(service.state)


def test_anchor_with_one_marker_is_saved_on_a_full_hsm(stopped_service: KeyService) -> None:
    service = stopped_service
    limit(service, "max-objects 5")  # the self-test's key, the login key, the ledger's pair, and one marker
    service.start()
    restart(service)
    service.stop()
    (marker,) = (label for label in service.hsm.labels() if label.startswith("rempart-anchor/"))
    assert "/closed/" in marker
    ledger.verify(service.state)


def test_replicas_share_keys_with_short_labels(api: Api, service_kubeconfig: Path, cleanup: ExitStack) -> None:
    p11_kit, hsm = optional_tool("p11-kit", "p11-kit").parents[1], SoftHsm()
    socket = hsm.folder / "hsm.socket"
    server = Process("p11-kit", p11_kit / "libexec/p11-kit/p11-kit-server", "-f", "--provider", MODULE, "-n", socket, "pkcs11:token=rempart",
                     env=hsm.env)
    cleanup.enter_context(server).wait_until("p11-kit's socket", socket.exists)
    env = {"P11_KIT_SERVER_ADDRESS": f"unix:path={socket}", "SOFTHSM2_CONF": os.devnull,
           "FAULTY_HSM_MODULE": p11_kit / "lib/pkcs11/p11-kit-client.so"}
    replicas = [cleanup.enter_context(KeyService(service_kubeconfig, hsm, name=name, env={**env, "REMPART_REPLICA": name}))
                for name in ("rempart-keys-0", "rempart-keys-1")]
    for replica in replicas:
        limit(replica, "max-label 127")
        replica.start()
        replica.login(api)
    key = Key(api, longest_name(AES))
    outputs = []
    for version, replica in enumerate(replicas, 1):
        wait_for_key(api, key.name, version)
        outputs.append(use(replica, key))
        replica.rotate(key.name)
        outputs.append(use(replica, key))
    assert outputs[-1].version == 3
    for replica in replicas:
        replica.assert_valid(*outputs)
    assert max(map(len, hsm.labels())) <= 127


def test_service_recovers_from_a_locked_user_and_a_refused_pin(stopped_service: KeyService) -> None:
    service = stopped_service
    limit(service)
    service.start()
    service.stop()
    limit(service, "token-flags 0x40000", "fail 0xa4 C_Login")
    start_unready(service, "is locked")
    limit(service)
    service.wait_until_ready()
    service.stop()

    limit(service, "refuse-pin")
    before = logins(service)
    start_unready(service, "--hsm-pin-retry=1")
    service.stop()
    limit(service)  # the PIN is right again
    start_unready(service, "--hsm-pin-retry=1")
    service.stop()
    assert logins(service) == before + 1
    service.flags["--hsm-pin-retry"] = 1
    service.start()


def test_check_hsm_beside_a_running_service(api: Api, stopped_service: KeyService) -> None:
    service = stopped_service
    limit(service, "max-label 127", "max-sessions 10")
    service.start()
    service.login(api)
    name = longest_name(AES)
    create_active_keys(api, {name: AES})
    output = service.use(name)

    def keys() -> list[str]:
        return [label for label in service.hsm.labels(public_too=True) if not label.startswith("rempart-anchor/")]

    before = keys()
    flags = ("--hsm-module", FAULTY, "--hsm-pin-file", service.hsm.pin_file)
    own_faults = service.hsm.folder / "check-faults"
    own_faults.write_text("hang C_SetAttributeValue\n")
    with Process("check-hsm", "rempart-keys", "check-hsm", *flags, env={**service.env, "FAULTY_HSM": own_faults}) as interrupted:
        interrupted.wait_until("its first key", lambda: "rempart-check/staged" in keys())
        interrupted.kill()

    report = check_hsm(service, 0).stdout
    assert all(words in report for words in ("rsa-4096", "short form", "allows 10", "passed")), report
    assert keys() == before
    service.assert_valid(output)


def test_check_hsm_fails_and_names_the_flag_to_set(stopped_service: KeyService) -> None:
    limit(stopped_service, "iv-at-end", "fail 0x54 C_SetAttributeValue", "max-objects 2")
    report = check_hsm(stopped_service, 1).stdout
    assert "Set --hsm-iv=theirs-at-end" in report and "rename a key" in report and "passed" not in report, report
