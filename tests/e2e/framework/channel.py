"""A release channel of the quick start's airlock, with one image: the app."""
from framework.installation import Installation
from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster
from framework.registries import Registries
from framework.tenant import Tenant
from lib.api import Object
from lib.supplier import custom_resource


def wave(name: str, tenant: Tenant, **fields: object) -> Object:
    return {"name": name, "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": tenant.name}}, **fields}


class Channel:
    def __init__(self, cluster: RealCluster, registries: Registries, installation: Installation, name: str) -> None:
        self._cluster, self._api, self._registries, self._key = cluster, cluster.api, registries, installation.approver_key
        self.name, self.repository = name, f"acme/{name}"
        self._installed_spec = self._api.get("Airlock", "vendor")["spec"]

    def configure_airlock(self, **spec: object) -> None:
        """Replaces these fields of the installed spec. A change voids the approvals of unfinished releases."""
        self._api.patch("Airlock", "vendor", [{"op": "replace", "path": "/spec", "value": self._installed_spec | spec}])

    def add_workload(self, tenant: Tenant, workload: str, spec: Object | None = None, **container: object) -> None:
        tenant.apply(workload, {"image": None, **container}, update={"airlock": "vendor", "channel": self.name, "images": {"app": "app"}},
                     **(spec or {}))

    def release(self, version: str) -> str:
        return f"{self.name}-{version}"

    def ship(self, version: str, **env: object) -> str:
        """Publishes a version in the region's registry, creates its Release and approves it. Returns the digest."""
        digest = self._registries.publish(self._registries.region, self.repository, version, **env)
        spec = {"airlock": "vendor", "channel": self.name, "version": version, "images": [{"name": "app", "ref": f"{self.repository}@{digest}"}]}
        self._api.create(custom_resource("Release", self.release(version), spec))
        self.approve(version)
        return digest

    def approve(self, version: str) -> None:
        self._api.wait_for_condition("Release", self.release(version), "Verified")
        self._cluster.rempart("release", "approve", self.release(version), "--key", self._key)

    def wait_for_state(self, version: str, state: str) -> Object:
        return self._api.wait_for_field("Release", self.release(version), "status.state", state, timeout=POD_TIMEOUT)

    def remove(self) -> None:
        self.configure_airlock()
        for release in self._api.items("Release"):
            if release["spec"]["channel"] == self.name:
                self._api.delete("Release", release["metadata"]["name"], missing_ok=True)
