"""Runs etcd and kube-apiserver with the shipped EncryptionConfiguration. Only the socket's path differs."""
import base64
import json
import os
import re
import threading
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from lib import etcd
from lib.api import Object, load
from lib.cluster import Cluster, ClusterClient
from lib.kms_plugin import SHIPPED, SHIPPED_SOCKET, KmsPlugin, documented
from lib.net import NO_ANSWER
from lib.paths import optional_tool
from lib.process import Process
from lib.wait import wait_until

KEY_ID = re.compile(documented("etcdctl get /registry/ ").split("'")[1].encode())
ENCRYPTED_PREFIX = b"k8s:enc:kms:v2:rempart:"


class ControlPlane(Cluster):
    """Initializes and starts the plugin first. Remembers the Secrets that it has written."""

    def __init__(self, plugin: KmsPlugin, encrypted: bool) -> None:
        self.plugin, self.config = plugin, plugin.folder / "encryption-config.yaml"
        self.shipped = (SHIPPED / "encryption-config.yaml").read_text().replace(SHIPPED_SOCKET, str(plugin.socket))
        self.kms, self.identity = load(self.shipped)[0]["resources"][0]["providers"]
        self.written: dict[str, str] = {}
        self._lifecycle = threading.Lock()  # a restart during `down` would leave processes behind
        self.first_key = plugin.initialize()
        plugin.start()
        if encrypted:
            self.config.write_text(self.shipped)
        else:
            self.configure("configmaps", self.identity)
        super().__init__("kms", nodes=False, without=["scheduler", "controller-manager"], encryption=self.config)

    def configure(self, resource: str, *providers: Object) -> None:
        """Takes effect at the next restart."""
        self.config.write_text(json.dumps({**load(self.shipped)[0], "resources": [{"resources": [resource], "providers": providers}]}))

    def restart_api_server(self) -> None:
        with self._lifecycle:
            super().restart_api_server()

    def down(self) -> None:
        with self._lifecycle:
            super().down()

    def restart_until_ready(self) -> None:
        self.restart_api_server()
        self.wait_until_ready()

    def wait_until_ready(self) -> None:
        # Its gRPC client backs off for up to two minutes.
        wait_until("the API server to be ready", lambda: self.api.send("GET", "/readyz").ok, 240, retry=NO_ANSWER, interval=0.5)

    def kms_is_healthy(self) -> bool:
        return self.api.send("GET", "/readyz/kms-providers").ok

    def write(self, name: str, through: ClusterClient | None = None, **query: object) -> None:
        value = "plain-" + os.urandom(12).hex()
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": {"password": value}}
        (through or self).api.create(secret, "default", **query)
        if "dryRun" not in query:
            self.written[name] = value

    def assert_all_readable(self, through: ClusterClient | None = None) -> None:
        secrets = (through or self).api.items("Secret", "default")
        assert {one["metadata"]["name"]: base64.b64decode(one["data"]["password"]).decode() for one in secrets} == self.written

    def migrate(self) -> None:
        self.run("bash", "-eo", "pipefail", "-c", documented("kubectl patch -f -"))

    def run_on_etcd(self, command: str) -> list[str]:
        """Returns the words that a command with etcdctl prints. Skips the case without etcdctl."""
        path = f"{os.environ['PATH']}:{optional_tool('prebuilt', 'etcdctl').parent}"
        return self.run("bash", "-c", command, env={"PATH": path, "ETCDCTL_ENDPOINTS": f"http://127.0.0.1:{self.first_port}"}).stdout.split()

    def stored(self) -> dict[str, bytes]:
        """Returns the Secrets of the namespace default as etcd has them."""
        return {path.rpartition("/")[2]: value for path, value in etcd.read(self, "/registry/secrets/default/").items()}

    def key_ids(self) -> dict[str, int]:
        return Counter(found.decode() for value in etcd.read(self, "/registry/").values() for found in KEY_ID.findall(value))


class SecondApiServer(ClusterClient):
    """Another kube-apiserver on the control plane's etcd, with the same flags and a plugin of its own. `process` runs at once."""

    def __init__(self, plane: ControlPlane, plugin: KmsPlugin) -> None:
        first, port = plane.api.server.rpartition(":")[2], plane.first_port + 6  # a cluster reserves ten ports, and uses six
        config, kubeconfig = plugin.folder / "encryption-config.yaml", plugin.folder / "kubeconfig"
        config.write_text(plane.shipped.replace(str(plane.plugin.socket), str(plugin.socket)))
        kubeconfig.write_text(plane.kubeconfig.read_text().replace(f":{first}\n", f":{port}\n"))
        pid = int((plane.state / "pids/kube-apiserver.pid").read_text())
        command = Path(f"/proc/{pid}/cmdline").read_text().split("\0")[:-1]
        # Of a flag that is given twice, the last counts.
        self.process = Process("second-apiserver", *command, f"--secure-port={port}", f"--encryption-provider-config={config}")
        super().__init__(kubeconfig)
        assert self.api.server != plane.api.server

    def wait_until_ready(self) -> None:
        def is_ready() -> bool:
            if not self.process.running():  # it exits if a post-start hook times out, which happens on a busy machine
                self.process.start()
            return self.api.send("GET", "/readyz").ok

        wait_until("the second API server to be ready", is_ready, 240, retry=NO_ANSWER, interval=0.5)


@dataclass(frozen=True)
class Scenario:
    """A case that runs in the background: see conftest.py."""

    run: Callable[[KmsPlugin, ControlPlane], None]
    encrypted: bool  # whether the API server uses the plugin from the start
    plain: bool = False  # see KmsPlugin
