"""zot on loopback, in the place of CNCF Distribution: REMPART_ZOT=PROGRAM hack/test airlock/reception.

It has TLS, logins by password, the referrers API, and a stricter garbage collector.
"""
import json
import re
from pathlib import Path
from typing import Self

from lib.api import Object
from lib.paths import temp_dir
from lib.process import Process, run
from lib.registry import KeyPair


class Zot:
    """Has the methods of Registry. `actions` has "pull" or "pull,push" by user; see basic_auth for the passwords."""

    def __init__(self, program: str, tls: KeyPair, actions: dict[str, str], hostname: str = "127.0.0.1") -> None:
        self._program, self._folder = program, temp_dir("zot")
        self._data, passwords = self._folder / "data", self._folder / "htpasswd"
        hashed = {user: run("openssl", "passwd", "-5", f"{user}-secret").stdout for user in actions}
        passwords.write_text("".join(f"{user}:{one}" for user, one in hashed.items()))
        policies = [{"users": [user], "actions": ["read", *(["create", "update", "delete"] if "push" in one else [])]}
                    for user, one in actions.items()]
        self._http = {"address": "127.0.0.1", "tls": {"cert": str(tls[0]), "key": str(tls[1])}, "compat": ["docker2s2"],
                      "auth": {"htpasswd": {"path": str(passwords)}}, "accessControl": {"repositories": {"**": {"policies": policies}}}}
        self._start(0, {"gc": False})
        chosen = self._process.wait_until("its port", lambda: re.search(r'.*kernel chosen port.*', self._process.output()))
        self.port = int(json.loads(chosen[0])["port"])
        self.host = f"{hostname}:{self.port}"

    def _start(self, port: int, storage: Object) -> None:
        config = self._folder / "config.json"
        config.write_text(json.dumps({"storage": {"rootDirectory": str(self._data), "dedupe": False} | storage,
                                      "http": self._http | {"port": str(port)}, "log": {"level": "info"}}))
        self._process = Process("zot", self._program, "serve", config)

    def blob(self, digest: str) -> Path:
        return next(self._data.glob(f"**/blobs/sha256/{digest[7:]}"))

    def has_repository(self, repository: str) -> bool:
        return (self._data / repository).exists()

    def has_manifest(self, repository: str, digest: str) -> bool:
        return (self._data / repository / "blobs/sha256" / digest[7:]).exists()

    has_layer = has_manifest

    def collect_garbage(self) -> None:
        """zot then deletes each manifest that has neither a tag nor a subject."""
        self._process.kill()
        self._start(self.port, {"gc": True, "gcDelay": "1s", "gcInterval": "1h", "gcMaxSchedulerDelay": "1ms", "retention": {"delay": "1s"}})
        for index in self._data.glob("**/index.json"):
            self._process.wait_for_log(f'gc successfully completed for {index.parent}"')

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
