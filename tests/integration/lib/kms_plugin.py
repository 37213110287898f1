"""Runs `rempart-keys kms` with a SoftHSM of its own, and calls it over gRPC."""
import json
import os
import re
import shutil
import subprocess
import urllib.parse
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from socket import SocketType
from typing import Self

from lib.api import Object, Objects
from lib.net import http_get
from lib.pages import printed_command
from lib.paths import BIN, ROOT, temp_dir
from lib.process import Process, run
from lib.softhsm import MODULE
from lib.wait import wait_until

SHIPPED = ROOT / "deploy/kms"
SHIPPED_SOCKET = "/run/rempart/kms.sock"
SEED = bytes(range(32))  # the API server has the plugin encrypt a seed of this size


def documented(words: str) -> str:
    return printed_command("how-to/keys/kms.md", words)


def encode(*fields: bytes) -> bytes:
    """Returns a protobuf message whose fields 1, 2, … are these."""
    message = bytearray()
    for number, value in enumerate(fields, 1):
        message.append(number << 3 | 2)
        size = len(value)
        while size > 0x7F:
            message.append(size & 0x7F | 0x80)
            size >>= 7
        message += bytes([size]) + value
    return bytes(message)


def decode(message: bytes) -> list[bytes]:
    """Returns the fields of a message in which all are set, and shorter than 128 bytes."""
    fields: list[bytes] = []
    while message:
        assert message[0] == (len(fields) + 1) << 3 | 2 and message[1] < 0x80, f"unexpected field in {message!r}"
        fields.append(message[2 : 2 + message[1]])
        message = message[2 + message[1] :]
    return fields


class KmsPlugin:
    """It runs after `start`, and `with` stops it. Its HSM is SoftHSM behind tests/support/faulty_hsm.cc, which reads the file `faults`.

    The plugin takes that module for a network HSM. With `plain`, it gets SoftHSM's own. With `token_of`, it is another node of that plugin's cluster.
    """

    def __init__(self, pin: str = "12345678", *, plain: bool = False, node: str = "a", token_of: KmsPlugin | None = None) -> None:
        self.folder = folder = temp_dir("kms")
        self.program, self.socket, self.state = BIN / "rempart-keys", folder / "kms.sock", folder / "state"
        self.tokens, self.faults = folder / "tokens", folder / "faults/now"
        self.process: Process | None = None
        self.faults.parent.mkdir(parents=True)
        (folder / "pin").write_text(pin + "\n")
        (folder / "softhsm2.conf").write_text((SHIPPED / "softhsm2.conf").read_text().replace("/var/lib/rempart-kms-token", str(self.tokens)))
        # No kubeconfig and no home: it must need neither.
        self.env = {
            **{name: None for name in os.environ if not name.endswith("SAN_OPTIONS")},
            "SOFTHSM2_CONF": str(folder / "softhsm2.conf"),
            "FAULTY_HSM": str(self.faults),
            "REMPART_HSM_MODULE": MODULE if plain else str(BIN / "faulty_hsm.so"),
            "REMPART_NODE": node,
            "REMPART_HSM_TOKEN": "rempart-kms",
            "REMPART_HSM_PIN_FILE": str(folder / "pin"),
            "REMPART_STATE_DIR": str(self.state),
            "REMPART_KMS_SOCKET": str(self.socket),
            "REMPART_HEALTH_ADDR": "127.0.0.1:0",
            "REMPART_METRICS_ADDR": "127.0.0.1:0",
        }
        self.tokens.mkdir()
        if token_of:
            self.receive_token(token_of)
        else:
            run(self.program, "prepare-token", env=self.env)

    def start(self, *flags: str, activated: SocketType | None = None) -> None:
        """`activated` is a listening socket, which is passed as systemd does."""
        wrapper = ("/bin/bash", "-c", 'LISTEN_PID=$$ LISTEN_FDS=1 exec "$@" 3<&0 </dev/null', "-") if activated else ()
        starts = self.starts()
        self.process = Process("kms", *wrapper, self.program, "kms", *flags, env=self.env, log=self.process.log if self.process else None,
                               stdin=activated or subprocess.DEVNULL)
        self.process.wait_until("the plugin to serve", lambda: self.starts() > starts)

    def stop(self) -> None:
        assert self.process and self.process.stop() == 0, "the plugin did not exit cleanly after SIGTERM"

    def kill(self) -> None:
        assert self.process
        self.process.kill()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.faults.write_text("")
        if self.process:
            self.process.stop()

    def log(self) -> str:
        return self.process.output() if self.process else ""

    def starts(self) -> int:
        return self.log().count("serving KMS v2")

    def command(self, *words: object) -> str:
        return run(self.program, "kms", *words, env=self.env).stdout

    def failure(self, *words: object, status: int = 1) -> str:
        """Runs a command that must fail, and returns its message."""
        return run(self.program, "kms", *words, env=self.env, status=status).stderr

    def versions(self) -> Objects:
        return json.loads(self.command("list", "-o", "json"))["versions"]

    def problem(self) -> Object:
        """Returns the JSON of a `list` that must fail."""
        return json.loads(run(self.program, "kms", "list", "-o", "json", env=self.env, status=1).stdout)

    def initialize(self) -> str:
        """Returns the first key ID."""
        self.command("init")
        return self.versions()[-1]["keyID"]

    def rotate(self) -> str:
        """Returns the new key ID."""
        return json.loads(self.command("rotate", "-o", "json"))["versions"][-1]["keyID"]

    def port(self, server: str) -> int:
        """`server` is health or metrics."""
        return int(re.findall(rf'"what":"{server}","port":(\d+)', self.log())[-1])

    def get(self, path: str) -> tuple[int, str]:
        return http_get(self.port("metrics" if path == "/metrics" else "health"), path)

    def call(self, method: str, *fields: bytes, service: str = "KeyManagementService") -> list[bytes] | str:
        """Sends one gRPC call with curl. Returns the response's fields, or the error."""
        message = encode(*fields)
        done = subprocess.run(
            ["curl", "-sS", "-m", "120", "--noproxy", "*", "--http2-prior-knowledge", "--unix-socket", self.socket, "-D", "/dev/stderr",
             "-H", "content-type: application/grpc", "-H", "te: trailers", "--data-binary", "@-", f"http://localhost/v2.{service}/{method}"],
            input=b"\0" + len(message).to_bytes(4, "big") + message, capture_output=True, check=False)
        return decode(done.stdout[5:]) if b"grpc-status: 0\r\n" in done.stderr else urllib.parse.unquote(done.stderr.decode())

    def answer(self, method: str, *fields: bytes) -> list[bytes]:
        response = self.call(method, *fields)
        assert not isinstance(response, str), f"{method} failed: {response}"
        return response

    def wait_for_error(self, words: str) -> None:
        wait_until(f"Status to fail with '{words}'", lambda: isinstance(status := self.call("Status"), str) and words in status, interval=0.5)

    def wait_for_key(self, key_id: str) -> None:
        wait_until(f"Status to be healthy with {key_id}", lambda: self.call("Status") == [b"v2", b"ok", key_id.encode()], interval=0.5)

    def replace_token(self, source: Path) -> None:
        """Puts a copy of these SoftHSM tokens in place, while the plugin runs."""
        shutil.copytree(source, self.folder / "next")
        self.tokens.rename(self.folder / "former")
        (self.folder / "next").rename(self.tokens)
        shutil.rmtree(self.folder / "former")

    @contextmanager
    def stopped(self) -> Iterator[None]:
        running = self.process and self.process.running()
        if running:
            self.stop()
        yield
        if running:
            self.start()

    def receive_token(self, source: KmsPlugin) -> None:
        """Backs up the other node's token and adds it to this one, with the commands of docs/how-to/keys/kms.md."""
        back_up = documented("-czf") + "\narchive_kms && mv kms-token-*.tar.gz kms-token.tar.gz"
        for plugin, script in ((source, back_up), (self, documented("--skip-old-files"))):
            with plugin.stopped():
                run("sh", "-c", script.replace("/var/lib/rempart-kms-token", str(plugin.tokens)), cwd=self.folder)

    def copy_token(self, name: str) -> Path:
        return Path(shutil.copytree(self.tokens, self.folder / name))

    def verify_ledger(self) -> None:
        """Trusts all public keys in the state folder, since a new ledger has a new one."""
        run("kubectl-rempart", "ledger", "verify", self.state / "ledger", "--key", self.state)
