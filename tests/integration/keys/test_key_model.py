"""Random sequences of an admin's actions and disasters, against the real service.

The rule: if a key's material is in a store or a backup, and nobody destroyed it, documented commands make all its ciphertexts decrypt.
KEY_MODEL_SEEDS=1-300 runs more sequences than the default three.
"""
import json
import os
import random
import re
import shutil
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

import pytest
from key_installation import Installation

from lib.api import condition, field
from lib.cloud_kms import CloudKms, ScalewayKms
from lib.key_client import KeyServiceError, Output
from lib.key_consents import Key, grant_roles
from lib.nss import NssToken
from lib.process import run
from lib.tenant_keys import AES, ECDSA, configure_keys, wait_for_key
from lib.wait import wait_until

FIRST, LAST = map(int, os.environ.get("KEY_MODEL_SEEDS", "1-2").split("-"))
ROOT_AFTER_HSM_AND_LOST_VOLUME = 143  # the first root's anchor is outdated when the second root copies it
NAMES = {"orders": AES, "seals": ECDSA}
STEPS = 14


class Version(NamedTuple):
    name: str
    key_uid: str
    number: int
    created: str


class Model:
    """Knows where each version's material is. It asks the service only which version has encrypted, and which keys an admin could recover."""

    def __init__(self, site: Installation, rng: random.Random, work: Path, kms: CloudKms) -> None:
        self.kms = kms
        self.site, self.api, self.service, self.rng, self.work = site, site.api, site.service, rng, work
        self.keys: dict[str, Key] = {}
        self.outputs: list[tuple[Version, Output]] = []
        self.on_volume: set[Version] = set()
        self.elsewhere: set[Version] = set()
        self.destroyed: set[str] = set()
        self.backups: dict[Path, set[Version]] = {}
        self.serving: set[Version] = set()  # what must work without a further command
        self.pins: list[Path] = []
        self.stores: list[NssToken | str] = []  # after SoftHSM; a text is a root key

    def usable(self) -> list[str]:
        """Returns the names whose latest version works."""
        return [name for name in self.keys if self.latest(name) in self.serving]

    def latest(self, name: str) -> Version:
        status = self.keys[name].read()["status"]
        return Version(name, status["keyUID"], status["latestVersion"], status["versions"][0]["created"])

    def present(self) -> set[Version]:
        return {one for one in self.on_volume | self.elsewhere if one.key_uid not in self.destroyed}

    def note_new_version(self, name: str, number: int) -> None:
        wait_for_key(self.api, name, number)
        version = self.latest(name)
        (self.elsewhere if self.stores else self.on_volume).add(version)
        self.serving.add(version)
        self.outputs.append((version, self.service.use(name, NAMES[name])))

    def create(self) -> None:
        """Creates a new key, also for a name that has had one."""
        name = self.rng.choice(sorted(NAMES))
        self.recreate(name, {"use": "NewKey"})
        self.note_new_version(name, 1)

    def recreate(self, name: str, entry: dict[str, object]) -> None:
        """The admin removes the entry again."""
        self.api.delete("TenantKey", name, "acme", missing_ok=True)
        self.serving = {one for one in self.serving if one.name != name}
        configure_keys(self.api, returning=[{"namespace": "acme", "name": name, "createdUntil": "2100-01-01T00:00:00Z", **entry}])
        self.keys[name] = Key(self.api, name, NAMES[name])
        wait_for_key(self.api, name)
        configure_keys(self.api, returning=None)

    def encrypt(self) -> None:
        for name in self.usable():
            output = self.service.use(name, NAMES[name])
            same = [one for one in self.present() if (one.key_uid, one.number) == (self.latest(name).key_uid, output.version)]
            self.outputs.append((max(same), output))

    def rotate(self) -> None:
        for name in self.usable():
            self.note_new_version(name, self.service.rotate(name)["data"]["latest_version"])

    def back_up(self) -> None:
        if self.present() & self.on_volume or any(isinstance(one, str) for one in self.stores):
            output = self.site.admin("key", "backup", "--out", self.work / f"{len(self.backups)}.backup", status=None).output
            written = re.search(r"wrote (\S+):", output)
            assert written, output
            self.backups[Path(written[1])] = set(self.on_volume)

    def restore(self, file: Path | None = None) -> None:
        if self.backups:
            file = file or self.rng.choice(sorted(self.backups))
            self.site.restore(file, *self.rng.choice(([], ["--force"])))
            self.on_volume |= self.backups[file]
            self.service.login(self.api)

    def lose_volume(self) -> None:
        service, second = self.service, int(time.time())
        service.kill()
        self.on_volume, self.serving = set(), set()
        wait_until("the next second, which labels have", lambda: int(time.time()) > second)
        self.site.start_on_empty_volume(wait=False)
        wait_until("the start", lambda: service.is_ready() or "--new-ledger" in service.problem())
        if refused := re.search(r"--new-ledger (\S+)", service.problem()):
            service.flags["--new-ledger"] = refused[1]
            service.restart()
        service.login(self.api)
        if self.rng.random() < 0.7:
            self.restore()
            self.recover()

    def recover(self) -> None:
        """Recreates the TenantKeys, as in a rebuilt cluster, and gives each all keys of its name."""
        self.api.delete("TenantKey", "", "acme")
        self.keys = {}
        wanted = {one.key_uid for one in self.present()}

        def listed() -> set[str]:
            return {one["keyUID"] for one in json.loads(self.site.admin("key", "list", "--deleted", "-A", "-o", "json").stdout)["keys"]}

        wait_until("all keys to be listed", lambda: wanted <= listed(), 20)
        for name in NAMES:
            if uids := list(dict.fromkeys(one.key_uid for one, _ in self.outputs if one.name == name and one.key_uid in wanted)):
                self.rng.shuffle(uids)
                self.recreate(name, {"use": "FormerKey", "keyUID": uids[0], "otherKeyUIDs": uids[1:]})
        self.serving = self.present()

    def keep_pin(self) -> None:
        self.pins.append(Path(shutil.copy(self.service.hsm.pin_file, self.work / f"pin-{len(self.pins)}")))
        self.service.flags["--former-pin-file"] = self.pins

    def change_pin(self) -> None:
        if not self.stores:
            self.keep_pin()
            self.service.hsm.pin_file.write_text(f"PIN {len(self.pins)}")
            self.service.restart()

    def change_store(self) -> None:
        self.keep_pin()
        new: NssToken | str = NssToken() if self.rng.random() < 0.5 else self.kms.root_uri(self.kms.create_key())
        self.service.flags |= {"--hsm-module": [], "--root": new} if isinstance(new, str) else {**new.flags, "--root": []}
        self.service.flags |= {"--former-hsm": [one.uri for one in self.stores if isinstance(one, NssToken)],
                               "--former-root": [one for one in self.stores if isinstance(one, str)]}
        self.stores.append(new)
        self.service.restart()

    def destroy(self) -> None:
        for name in self.usable()[:1]:
            key = self.keys.pop(name)
            key.destroy()
            self.destroyed |= {one.key_uid for one in self.serving if one.name == name}
            self.serving &= self.present()
            key.delete()

    def restart(self) -> None:
        self.rng.choice((self.service.stop, self.service.kill))()
        self.service.start()

    def check(self) -> None:
        self.service.assert_valid(*(output for version, output in self.outputs if version in self.serving))

    def check_destroyed(self) -> None:
        """Even an admin's entry does not bring them back."""
        for uid, output in {version.key_uid: output for version, output in self.outputs if version.key_uid in self.destroyed}.items():
            self.api.delete("TenantKey", output.key, "acme", missing_ok=True)
            configure_keys(self.api, returning=[{"createdUntil": "2100-01-01T00:00:00Z", "use": "FormerKey", "keyUID": uid}])
            Key(self.api, output.key, output.algorithm)
            self.api.wait_for("TenantKey", output.key, lambda key: field(key, "status.state") in ("Destroyed", "Active")
                              or condition(key, "Ready").get("reason") == "FormerKeyMissing", "acme", what="to be decided")
            # It is Active with a new key if its name has none, and the service saw it before the entry.
            verb, body = (("decrypt", {"ciphertext": output.text}) if output.algorithm == AES
                          else ("verify", {"input": output.input, "signature": output.text}))
            with suppress(KeyServiceError):
                assert self.service.call(f"transit/{verb}/{output.key}", body)["data"].get("valid") is False


@pytest.mark.parametrize("seed", sorted({*range(FIRST, LAST + 1), ROOT_AFTER_HSM_AND_LOST_VOLUME}))
def test_what_was_encrypted_stays_readable(site: Installation, work: Path, cleanup: ExitStack, seed: int) -> None:
    grant_roles(site.api)
    rng = random.Random(seed)
    model = Model(site, rng, work, cleanup.enter_context(ScalewayKms()))
    weights = {model.create: 2, model.encrypt: 1, model.rotate: 5, model.back_up: 5, model.lose_volume: 3, model.restore: 2, model.recover: 1,
               model.change_pin: 1, model.change_store: 2, model.destroy: 1, model.restart: 1}
    for step in (model.create, model.back_up, *rng.choices(list(weights), list(weights.values()), k=STEPS)):
        print(step.__name__)
        step()
        model.check()
    for file in rng.sample(sorted(model.backups), len(model.backups)):
        model.restore(file)
        model.check()
    model.recover()
    model.check()
    model.check_destroyed()
    site.service.stop()
    run("kubectl-rempart", "ledger", "verify", site.service.state / "ledger", "--key", site.service.state / "ledger.pub.pem")
