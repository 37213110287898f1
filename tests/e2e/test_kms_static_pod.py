"""A kubelet runs deploy/kms/static-pod.yaml. The node's shell installs and repairs it with the commands of docs/how-to/keys/kms.md."""
import base64
import json
import re
import shutil
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import pytest

from framework.node import POD_TIMEOUT, Node
from framework.real_cluster import RealCluster, is_ready
from framework.registries import Registries
from lib import etcd
from lib.api import Api, ApiError, field, load
from lib.cluster import Cluster
from lib.kms_plugin import SHIPPED, documented
from lib.process import Result
from lib.softhsm import MODULE
from lib.wait import wait_until

# The nodes have no crictl. This does its two jobs with containerd's own client.
CRICTL = """crictl() {
  local ctr='ctr --namespace k8s.io'
  if [ "$1" = exec ]; then $ctr tasks exec --exec-id "kms-$RANDOM$RANDOM" -- "${@:2}"; return; fi
  $ctr containers ls -q "labels.\\"io.kubernetes.container.name\\"==$4" | grep -Fxf <($ctr tasks ls | awk '$3 == "RUNNING" {print $1}') || true
}"""
FUNCTIONS = ("kms_id() {", "start_kms() { cp", "stop_kms() { rm", "rempart-keys() {", "archive_kms() (", "back_up_kms() {")
HOME = "/var/lib/kms-admin"  # the working directory of the node's shell
BACK_UP = (documented("&& back_up_kms"), "mv kms-token-*.tar.gz kms-token.tar.gz")
RESTORE = (documented("former-token"), documented("-token -xzf"))


class StaticPod:
    """Installs the plugin's files on a node, and does not start it."""

    def __init__(self, node: Node, image: str, **settings: str) -> None:
        self.node, self.home = node, node.disk / HOME.lstrip("/")
        shutil.copytree(SHIPPED, self.home)
        self.manifest = load(SHIPPED / "static-pod.yaml")[0]
        self.manifest["spec"]["containers"][0]["image"] = image
        self.shell(documented("install -d"), documented("for f in"))
        self.configure(**settings)

    def configure(self, **settings: str) -> None:
        container = self.manifest["spec"]["containers"][0]
        values = {one["name"]: one["value"] for one in container["env"]} | settings
        container["env"] = [{"name": name, "value": value} for name, value in values.items()]
        self.node.write("/etc/rempart-kms/static-pod.yaml", self.manifest)

    def shell(self, *lines: str, status: int | None = 0) -> Result:
        script = "\n".join(["set -e", CRICTL, *map(documented, FUNCTIONS), f"cd {HOME}", *lines])
        return self.node.run("bash", "-c", script, status=status, timeout=POD_TIMEOUT)

    def kms(self, command: str, status: int | None = 0) -> str:
        return self.shell(f"rempart-keys kms {command}", status=status).output

    def create_key(self) -> str:
        self.shell(documented("openssl rand"), "start_kms", documented("prepare-token"))
        return wait_until("the plugin to open the token", lambda: self.kms("init"), retry=(AssertionError,), interval=1).split()[1].rstrip(".")

    def wait_for_error(self, words: str) -> str:
        return wait_until(f"list to say '{words}'", lambda: words in (text := self.kms("list", None)) and text, interval=1)

    def states(self) -> list[str]:
        """Waits until the plugin is healthy."""
        listed = wait_until("list to succeed", lambda: self.shell("rempart-keys kms list -o json"), retry=(AssertionError,), interval=1)
        return [one["state"] for one in json.loads(listed.stdout)["versions"]]

    def send_backup(self, to: StaticPod) -> None:
        self.shell(*BACK_UP, "cp /etc/rempart-kms/pin .")
        for name in ("pin", "kms-token.tar.gz"):
            shutil.copy(self.home / name, to.home)

    def remove(self) -> None:
        self.shell("stop_kms", f"rm -r {HOME} /etc/rempart-kms /var/lib/rempart-kms /var/lib/rempart-kms-token")


Install = Callable[..., StaticPod]


@pytest.fixture
def install(cluster: RealCluster, registries: Registries, cleanup: ExitStack) -> Install:
    def on(node: Node, **settings: str) -> StaticPod:
        pod = StaticPod(node, registries.rempart_image, **settings)
        cleanup.callback(pod.remove)
        return pod

    return on


def test_static_pod_encrypts_secrets_in_etcd(cluster: RealCluster, api: Api, install: Install, work: Path, cleanup: ExitStack) -> None:
    node, name = cluster.paris, f"rempart-kms-{cluster.paris.name}"
    key = install(node).create_key()
    api.wait_for("Pod", name, is_ready, "kube-system", timeout=POD_TIMEOUT)
    assert key in cluster.kubectl("exec", "-n", "kube-system", name, "--", "rempart-keys", "kms", "list").stdout

    # A second API server uses the plugin, so that the shared cluster never depends on it.
    config = work / "encryption-config.yaml"
    config.write_text((SHIPPED / config.name).read_text().replace("/run/rempart", f"{node.disk}/run/rempart"))
    encrypted = cleanup.enter_context(Cluster("kms", nodes=False, without=("scheduler", "controller-manager"), encryption=config))
    encrypted.api.create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "bank"}, "stringData": {"password": "bonjour-paris"}})
    (stored,) = etcd.read(encrypted, "/registry/secrets/default/bank").values()
    assert stored.startswith(b"k8s:enc:kms:v2:rempart:")
    assert b"bonjour-paris" not in stored

    # After both have restarted, only the token on the node's disk can decrypt it.
    node.kill_container(api.wait_for("Pod", name, is_ready, "kube-system"))
    api.wait_for("Pod", name, lambda pod: field(pod, "status.containerStatuses.0.restartCount") and is_ready(pod), "kube-system")
    encrypted.restart_api_server()
    secret = wait_until("the Secret", lambda: encrypted.api.get("Secret", "bank", "default"), retry=(ApiError,))
    assert base64.b64decode(secret["data"]["password"]) == b"bonjour-paris"


def test_second_node_gets_the_key_of_the_first_and_creates_none(cluster: RealCluster, install: Install) -> None:
    first = install(cluster.paris)
    key = first.create_key()
    second = install(cluster.frankfurt, REMPART_KMS_EXPECT_KEY=key)
    first.send_backup(second)
    second.shell("install -m 600 pin /etc/rempart-kms/", "start_kms", documented("prepare-token"))  # as a careless playbook would
    second.wait_for_error("lacks the cluster's key")
    assert "lacks the cluster's key" in second.kms("init", 1)
    second.shell(*RESTORE)
    assert second.states() == ["Current"]

    assert "is a copy" in second.kms("rotate", 1)
    first.kms("rotate")
    first.send_backup(second)
    second.shell("stop_kms", documented("--skip-old-files"), "start_kms")
    assert second.states() == ["DecryptOnly", "Current"]
    assert "too early" in second.kms("retire 1", 1)
    second.kms("retire 1 --force")
    second.kms("unretire 1")
    assert second.states() == ["DecryptOnly", "Current"]


def test_lost_token_is_restored_recovered_or_started_again(cluster: RealCluster, install: Install) -> None:
    pod = install(cluster.paris)
    pod.create_key()
    pod.shell(*BACK_UP)
    lost = pod.kms("rotate").split()[1].rstrip(".")
    pod.shell(*RESTORE)
    pod.wait_for_error("the token is an older copy")
    assert f"rempart-keys kms recover {lost}" in pod.kms("recover", 1)
    pod.kms(f"recover {lost}")
    assert pod.states() == ["DecryptOnly", "Gone", "Current"]

    pod.shell("stop_kms", RESTORE[0], "start_kms", documented("prepare-token"))
    pod.wait_for_error("the token is empty")
    pod.shell("stop_kms", "echo damaged >/var/lib/rempart-kms/known-keys.json", "start_kms")
    assert "delete that file" in pod.kms("init", 1)
    pod.shell("rm /var/lib/rempart-kms/known-keys.json")
    pod.kms("init")
    assert pod.states() == ["Current"]


def test_refused_pin_and_required_ledger_are_repaired(cluster: RealCluster, install: Install) -> None:
    # Under another name, the plugin does not know that this module never locks.
    pod = install(cluster.paris, REMPART_HSM_MODULE="/etc/rempart-kms/vendor.so", REMPART_REQUIRE_LEDGER="true")
    pod.shell(f"ln -s {MODULE} /etc/rempart-kms/vendor.so")
    pod.create_key()
    pod.shell(*BACK_UP, "stop_kms", "mv /etc/rempart-kms/pin .", "echo another-pin >/etc/rempart-kms/pin", "start_kms")
    pod.wait_for_error("refused the PIN")
    pod.shell("mv pin /etc/rempart-kms/")
    assert pod.states() == ["Current"]

    # The HSM refuses the right PIN for a while: here, because it has another token.
    pod.shell(*BACK_UP, "stop_kms", RESTORE[0], "start_kms", "echo another-pin >/etc/rempart-kms/other",
              "rempart-keys prepare-token --hsm-pin-file /etc/rempart-kms/other")
    pod.wait_for_error("refused the PIN")
    pod.shell(*RESTORE)
    assert "refused the PIN" in pod.kms("list", 1)
    pod.shell("rm /var/lib/rempart-kms/refused-pin")
    assert pod.states() == ["Current"]

    pod.shell("stop_kms", "rm -r /var/lib/rempart-kms/ledger", "start_kms")
    (refused,) = set(re.findall(r"REMPART_NEW_LEDGER=(\S+)", pod.wait_for_error("REMPART_NEW_LEDGER=")))
    pod.configure(REMPART_NEW_LEDGER=refused)
    pod.shell("stop_kms", "start_kms")
    pod.kms("rotate")  # is refused unless it can be recorded
    assert pod.states() == ["DecryptOnly", "Current"]
