"""Installs Rempart with the commands of docs/how-to/install/quickstart.md."""
import json
import re
import shutil
from typing import Any
from urllib.parse import urlsplit

from framework.node import CONTROL_PLANE, POD_TIMEOUT
from framework.real_cluster import RealCluster, is_ready
from framework.registries import Registries
from lib.api import Object, field, load
from lib.chart import NAMESPACE
from lib.cluster import ClusterClient
from lib.pages import Guide
from lib.paths import CHART, ROOT, temp_dir
from lib.process import Result
from lib.wait import wait_until

MOVE_RECORD = "rempart.dev/move-to-region"
INSTALL_COMMANDS, CHECK_COMMANDS = re.findall(r"```sh\n(.*?)```", (ROOT / "docs/how-to/install/quickstart.md").read_text(), re.DOTALL)[:2]


class Installation:
    """The region france in Enforce mode, the key service, and the airlock vendor with the approver alice."""

    def __init__(self, cluster: RealCluster, registries: Registries) -> None:
        self._cluster, self._registries, self.folder = cluster, registries, temp_dir("admin")
        self.image = registries.rempart_image
        # See boot-sandbox for the address.
        self.registry_egress = [{"to": [{"ipBlock": {"cidr": "10.77.0.5/32"}}], "ports": [{"port": port} for port in registries.ports]}]
        self.approver_key, self._values = self.folder / "alice.pem", self.folder / "rempart-values.yaml"
        (self.folder / "charts").symlink_to(ROOT / "charts")
        shutil.copy(registries.supplier_key, self.folder)
        for namespace in ("staging", "acme", NAMESPACE):
            cluster.api.create_namespace(namespace)
        for user in ("receiver", "evaluator"):
            cluster.api.create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": user}, "type": "kubernetes.io/dockerconfigjson",
                                "stringData": {".dockerconfigjson": registries.docker_config(user)}}, NAMESPACE)
        helm = INSTALL_COMMANDS.index("helm install")
        self.shell(INSTALL_COMMANDS[:helm])
        self._values.write_text(json.dumps(self._with_options(load(self._values)[0])))
        self.shell(INSTALL_COMMANDS[helm:])
        # Only now, because `enforce` asks for confirmation of a default-deny NetworkPolicy.
        cluster.api.patch("SovereignRegion", "france", {"spec": {"network": {"egress": []}}})

    def _with_options(self, values: Object) -> Object:
        """Adds the options that only real nodes can test to the values that `init` wrote."""
        region = values["region"]["spec"]
        region["hosting"]["onLoss"] = {"gracePeriod": "2s", "deadline": "60s"}
        region["images"]["released"] = [self._registries.app_image.partition("@")[2]]
        region["access"] = {"exec": ["group:system:masters"], "support": {"staff": ["group:support"], "approvers": ["group:tenant-admins"]}}
        values["airlocks"][0]["spec"]["registry"]["ca"] = self._registries.ca
        servers = self.registry_egress
        values["airlock"] = {"enabled": True} | {one: {"registryLoginSecretName": one, "egress": servers} for one in ("receiver", "evaluator")}
        api_server = {"cidrs": [f"{CONTROL_PLANE}/32"], "port": urlsplit(self._cluster.api.server).port}
        values["networkPolicy"] = {"enabled": True, "apiServer": api_server, "services": servers}
        values["keys"]["networkPolicy"] = {"enabled": True}
        return values

    def shell(self, commands: str, by: ClusterClient | None = None, **options: Any) -> Result:
        """Runs commands from the docs, in the folder that has rempart-values.yaml."""
        env = {"REGISTRY": self._registries.region.host}
        return (by or self._cluster).run("bash", "-eo", "pipefail", "-c", commands, cwd=self.folder, env=env, **options)

    def guide(self, page: str, values: dict[str, object] | None = None) -> Guide:
        return Guide(page, self.shell, values)

    def upgrade(self, *flags: object) -> None:
        """Without flags, it returns to the installed values."""
        self._cluster.helm("upgrade", "rempart", CHART, "-n", NAMESPACE, "-f", self._values, "--wait", *flags)

    def runs_in_the_region(self) -> bool:
        pods = self._cluster.api.items("Pod", NAMESPACE, fieldSelector="status.phase!=Failed,status.phase!=Succeeded")
        return all(is_ready(pod) and pod["spec"]["nodeName"] == self._cluster.paris.name for pod in pods)

    def wait_until_ready(self) -> None:
        api = self._cluster.api

        def has_moved() -> bool:
            for one in api.items("Deployment", NAMESPACE):  # an earlier case may have made a move fail
                if MOVE_RECORD in one["metadata"]["annotations"]:
                    api.patch("Deployment", one["metadata"]["name"], {"metadata": {"annotations": {MOVE_RECORD: None}}}, NAMESPACE)
            return self.runs_in_the_region()

        wait_until("Rempart's pods to run in the region", has_moved, POD_TIMEOUT, interval=5)
        for kind in ("Deployment", "StatefulSet"):
            for one in api.items(kind, NAMESPACE):
                api.wait_for_field(kind, one["metadata"]["name"], "status.readyReplicas", field(one, "spec.replicas"), NAMESPACE, POD_TIMEOUT)
        api.wait_for_condition("SovereignRegion", "france", "Ready")
