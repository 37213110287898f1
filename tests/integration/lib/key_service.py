"""Runs `rempart-keys serve`."""
from pathlib import Path
from typing import Self

from lib.key_client import KeyClient
from lib.net import NO_ANSWER, create_certificate, free_port, http_get
from lib.paths import temp_dir
from lib.process import Env, Process
from lib.softhsm import SoftHsm


class KeyService(KeyClient):
    """One replica for the region france, and a client of it. It runs after `start`, and `with` stops it.

    It keeps its ports and its state folder over restarts. Changes of `flags` and `env` apply at the next start. A list repeats its flag.
    """

    process: Process

    def __init__(self, kubeconfig: Path, hsm: SoftHsm | None = None, *, name: str = "keys", host: str = "127.0.0.1",
                 flags: dict[str, object] | None = None, env: Env | None = None) -> None:
        tls = temp_dir("tls")
        certificate, key = create_certificate(tls / "tls.crt", tls / "tls.key")
        super().__init__(host, free_port(), certificate)
        self.name, self.hsm, self.state, self.health_port = name, hsm or SoftHsm(), temp_dir("state"), free_port()
        self.metrics_port = free_port()
        self.env = {**self.hsm.env, "KUBECONFIG": kubeconfig, **(env or {})}
        self.flags = {
            "--region": "france", "--listen": f"{host}:{self.port}", "--tls-cert-file": certificate, "--tls-key-file": key,
            "--state-dir": self.state, "--hsm-pin-file": self.hsm.pin_file, "--metrics-addr": f"127.0.0.1:{self.metrics_port}",
            "--health-addr": f"127.0.0.1:{self.health_port}", **(flags or {}),
        }
        self._log: Path | None = None

    def start(self, wait: bool = True) -> None:
        flags = [f"{flag}={one}" for flag, value in self.flags.items() for one in (value if isinstance(value, list) else [value])]
        self.process = Process(self.name, "rempart-keys", "serve", *flags, env=self.env, log=self._log)
        self._log = self.process.log
        if wait:
            self.wait_until_ready()

    def restart(self, wait: bool = True) -> None:
        self.stop()
        self.start(wait)

    def problem(self) -> str:
        """Returns why it is not ready, or ""."""
        try:
            status, text = http_get(self.health_port, "/readyz")
        except NO_ANSWER:
            return "no answer"
        return "" if status == 200 else text

    def is_ready(self) -> bool:
        return not self.problem()

    def metrics(self) -> str:
        return http_get(self.metrics_port, "/metrics")[1]

    def wait_until_ready(self) -> None:
        self.process.wait_until(f"{self.name} to be ready", self.is_ready, interval=0.05)

    def stop(self) -> None:
        assert self.process.stop() == 0, f"{self.name} did not exit cleanly after SIGTERM"

    def kill(self) -> None:
        self.process.kill()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._log:
            self.process.stop()
