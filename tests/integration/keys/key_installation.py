"""A key service as the chart installs it, with an admin and a tenant who have only the chart's RBAC permissions."""
import json
import secrets
import shutil
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from lib.api import Api, Objects
from lib.chart import NAMESPACE
from lib.checks import firing_alerts
from lib.cluster import Cluster
from lib.key_service import KeyService
from lib.process import Result, run
from lib.softhsm import SoftHsm
from lib.tenant_keys import SAMPLE_KEYS, create_active_keys, set_pod_address
from lib.wait import wait_until

PIN = secrets.token_hex(12)


def remove_wrapped_keys(api: Api, **query: Any) -> None:
    api.as_user(f"system:serviceaccount:{NAMESPACE}:rempart-keys", "system:masters").delete("WrappedKey", "", **query)


class Installation:
    """A running key service with the sample keys, its admin, and a tenant."""

    def __init__(self, cluster: Cluster, kubeconfig: Path, cleanup: ExitStack, host: str = "127.0.0.1", compress: str = "off",
                 root: str = "") -> None:
        self.api = cluster.api
        flags = {"--ledger-segment-size": 4096, "--ledger-compress": compress}
        flags |= {"--root": root, "--root-grace": "10s", "--replica": 0} if root else {}
        self.service = cleanup.enter_context(KeyService(kubeconfig, SoftHsm(PIN, initialize=False), host=host, flags=flags))
        self.connection_flags: tuple[object, ...] = ("--address", f"https://{host}:{self.service.port}", "--ca-file", self.service.ca)
        for user, namespace, kind, role in (("key-admin", NAMESPACE, "Role", "rempart-keys-admin"), ("tenant", "acme", "ClusterRole", "edit")):
            self.api.apply({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding", "metadata": {"name": user, "namespace": namespace},
                            "roleRef": {"kind": kind, "name": role}, "subjects": [{"kind": "User", "name": user}]})
        self._admin, self._tenant = cluster.login("key-admin"), cluster.login("tenant")
        self.start_on_empty_volume()
        create_active_keys(self.api, SAMPLE_KEYS)
        self.log_in()

    def start_on_empty_volume(self, wait: bool = True) -> None:
        for folder in (self.service.hsm.tokens, self.service.state):
            shutil.rmtree(folder)
            folder.mkdir()
        run("rempart-keys", "prepare-token", "--hsm-pin-file", self.service.hsm.pin_file, env=self.service.hsm.env)  # the init container
        self.service.start(wait)

    def lose_volume(self) -> None:
        self.service.kill()
        self.start_on_empty_volume()
        for name in SAMPLE_KEYS:
            self.api.wait_for_condition("TenantKey", name, "Ready", "acme", reason="KeyMissing")

    def log_in(self) -> None:
        for name in SAMPLE_KEYS:
            self.api.wait_for_condition("TenantKey", name, "Ready", "acme")
        self.service.login(self.api)

    def admin(self, *arguments: object, **options: Any) -> Result:
        return self._admin.rempart(*arguments, *self.connection_flags, **options)

    def tenant(self, *arguments: object, **options: Any) -> Result:
        return self._tenant.rempart(*arguments, *self.connection_flags, **options)

    def key_alerts(self) -> set[str]:
        """Returns the alerts on keys that fire if the metrics stay as they are."""
        metrics = self.service.metrics()
        return {name for name in firing_alerts(metrics, metrics, "keys", minutes=35) if name.startswith("RempartKeys")}

    def restore(self, *arguments: object) -> str:
        return self.change_stores("restore", *arguments)

    def change_stores(self, *arguments: object) -> str:
        """Runs a `key` command that restarts the service, and returns its output."""
        starts = self.service.process.output().count("serving keys")
        output = self.admin("key", *arguments).stdout
        wait_until("the restart", lambda: self.service.process.output().count("serving keys") > starts)
        self.service.wait_until_ready()
        return output

    def use_api_server_proxy(self, rbac: Objects) -> None:
        self.api.apply(*json.loads(json.dumps(rbac).replace(":8200", f":{self.service.port}")), namespace=NAMESPACE)
        spec = {"schedulerName": "none", "serviceAccountName": "rempart-keys", "containers": [{"name": "keys", "image": "keys"}]}
        self.api.create({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "rempart-keys-0"}, "spec": spec}, NAMESPACE)
        set_pod_address(self.api, "rempart-keys-0", NAMESPACE, self.service.host)
        self.connection_flags = ("--service-port", self.service.port)
