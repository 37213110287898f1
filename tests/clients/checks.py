"""Shared by the client tests: the service under test, and the reporting of checks."""
import json
import shlex
import subprocess
import traceback
from base64 import b64encode
from collections.abc import Callable
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Service:
    """A running key service, and two pods' accounts in one namespace of its region."""

    address: str  # https://127.0.0.1:8200
    ca: str  # PEM file
    tokens: str  # command; with "friend" or "stranger" behind it, it prints a service account token of that pod
    cipher: str  # name of an aes256-gcm key: friend may encrypt and decrypt
    signer: str  # name of an ecdsa-p256 key: friend may sign and verify
    can_restart: bool  # whether restart() works

    def restart(self) -> None:
        """Returns when hack/clients has started a new process, and that is ready."""
        print("restart the service", flush=True)
        input()

    def jwt(self, who: str) -> str:
        return subprocess.run([*shlex.split(self.tokens), who], capture_output=True, text=True, check=True, timeout=60).stdout.strip()


@dataclass
class Checks:
    """Counts checks, and prints a line for each."""

    passed: int = 0
    failed: int = 0
    part: str = field(default="")

    def that(self, name: str, holds: bool, seen: object = "") -> None:
        if holds:
            self.passed += 1
            print(f"ok    {self.part}: {name}", flush=True)
        else:
            self.failed += 1
            print(f"FAIL  {self.part}: {name}: {short(seen)}", flush=True)

    def equal(self, name: str, seen: object, wanted: object) -> None:
        self.that(name, seen == wanted, f"{short(seen)} instead of {short(wanted)}")

    def refused(self, name: str, kind: type[Exception], words: str, call: Callable[[], object]) -> None:
        """The call fails with just this kind of error, whose text has these words."""
        try:
            self.that(name, False, f"it was answered: {short(call())}")
        except Exception as error:
            self.that(name, type(error) is kind and words in str(error), repr(error))

    def run(self, part: str, test: Callable[[Checks, Service], None], service: Service) -> None:
        """A test that ends with an error of its own is one failure, and the next one runs."""
        self.part = part
        try:
            test(self, service)
        except Exception as error:
            traceback.print_exc()
            self.that("runs to its end", False, repr(error))


def short(seen: object) -> str:
    text = seen if isinstance(seen, str) else json.dumps(seen, default=repr)
    return text if len(text) < 600 else text[:600] + "…"


def base64(text: str | bytes) -> str:
    return b64encode(text.encode() if isinstance(text, str) else text).decode()
