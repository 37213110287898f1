"""A region under Enforce with a supplier's airlock, and tenants who have only the role rempart-tenant."""
import hashlib
import json
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from lib.api import Object, condition, field
from lib.cluster import Cluster, ClusterClient
from lib.paths import SAMPLES, temp_dir
from lib.process import Result
from lib.registry import ReferrersRegistry
from lib.supplier import Supplier
from lib.wait import wait_until
from lib.workloads import wait_for_current, wait_for_policies

IMAGE = "spec.template.spec.containers.0.image"
MUTATING = ("mutatingadmissionpolicies", "mutatingadmissionpolicybindings")


def push_image(registry: str, repository: str, tag: str) -> str:
    """Pushes an image without layers, and returns its digest."""
    def send(method: str, path: str, data: bytes, media_type: str) -> str:
        digest = "sha256:" + hashlib.sha256(data).hexdigest()
        url = f"http://{registry}/v2/{repository}/{path.format(digest)}"
        request = urllib.request.Request(url, data, {"Content-Type": media_type}, method=method)
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()
        return digest

    config = json.dumps({"architecture": "amd64", "os": "linux", "config": {"Labels": {"name": f"{repository}:{tag}"}}}).encode()
    descriptor = {"mediaType": "application/vnd.oci.image.config.v1+json", "size": len(config),
                  "digest": send("POST", "blobs/uploads/?digest={}", config, "application/octet-stream")}
    manifest: Object = {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": descriptor, "layers": []}
    return send("PUT", f"manifests/{tag}", json.dumps(manifest).encode(), manifest["mediaType"])


def deployment(name: str, image: str, channel: str = "", level: str = "info", **spec: object) -> Object:
    container = {"name": "app", "image": image, "env": [{"name": "LOG_LEVEL", "value": level}]}
    return {"apiVersion": "apps/v1", "kind": "Deployment",
            "metadata": {"name": name, "labels": {"rempart.dev/channel": channel} if channel else {}},
            "spec": {"selector": {"matchLabels": {"app": name}},
                     "template": {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}, **spec}}


class Tenant(ClusterClient):
    """Its kubeconfig's namespace is its own."""

    def __init__(self, site: Site, namespace: str, labels: dict[str, str]) -> None:
        self.namespace, self._admin = namespace, site.api
        site.api.create_namespace(namespace, labels)
        site.api.create({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding", "metadata": {"name": "tenant"},
                         "roleRef": {"kind": "ClusterRole", "name": "rempart-tenant"}, "subjects": [{"kind": "User", "name": namespace}]}, namespace)
        certificate, key = site.cluster.certificate(namespace)
        super().__init__(site.cluster.write_kubeconfig({"client-certificate": str(certificate), "client-key": str(key)}, namespace))
        wait_until("the tenant's role", lambda: self.api.send("GET", self.api.path("TenantNamespace", "", namespace)).ok)

    def apply(self, manifest: Object, *flags: str, **options: Any) -> Result:
        __tracebackhide__ = True
        return self.kubectl("apply", "-f", "-", *flags, stdin=json.dumps(manifest), **options)

    def wait_for_pods(self, app: str, image: str) -> None:
        """Until the Deployment's template and all its pods have the image, and are ready."""
        def states() -> set[tuple[str, str | None]]:
            pods = self._admin.items("Pod", self.namespace, labelSelector=f"app={app}")
            template = field(self._admin.find("Deployment", app, self.namespace), IMAGE)
            of_pods = {(field(one, "spec.containers.0.image"), condition(one, "Ready").get("status")) for one in pods}
            return {(template, "True"), *of_pods} if pods else set()

        wait_until(lambda: f"ready pods of {self.namespace}/{app} with {image}: {states()}", lambda: states() == {(image, "True")})

    def status(self) -> Object:
        return dict(json.loads(self.rempart("status", "-o", "json", status=None).stdout))

    def wait_for_wait(self, name: str, words: str) -> Object:
        """Returns the line of `status` about this object, once its cause has these words."""
        def find() -> Object | None:
            return next((one for one in self.status()["waiting"] if one["object"] == name and words in one["cause"]), None)

        return wait_until(lambda: f"{name} to wait for {words!r}: {self.status()['waiting']}", find, interval=1)


class Site:
    def __init__(self, stack: ExitStack) -> None:
        self.cluster = stack.enter_context(Cluster("tenant"))
        self.api, self.folder = self.cluster.api, temp_dir()
        self.supplier = stack.enter_context(Supplier(self.cluster))
        self.builds = stack.enter_context(Supplier(self.cluster, repository="shop/api"))  # a tenant's pipeline
        self.registry, self.upstream = (stack.enter_context(ReferrersRegistry()).host for _ in range(2))
        self.cluster.install_chart()
        self.api.apply(SAMPLES / "region-france.yaml")
        self.api.patch("SovereignRegion", "france", {"spec": {
            "enforcement": "Enforce", "podSecurity": "Baseline", "hosting": {"taintOutsideNodes": True},
            "images": {"requireRelease": True, "registries": [self.registry, self.supplier.host, self.builds.host]}}})
        self.set_waves()
        self.operator = stack.enter_context(self.cluster.start_operator("--check-interval=2s", as_chart=True))
        self._minor = 0

    def set_waves(self, *before: Object) -> None:
        self.api.apply(self.supplier.airlock([*before, {"name": "all", "namespaceSelector": {}, "maxUnavailable": "100%"}]))

    def tenant(self, namespace: str, **labels: str) -> Tenant:
        tenant = Tenant(self, namespace, {"rempart.dev/region": "france", **labels})
        wait_for_policies(self.api)
        return tenant

    def next_version(self) -> str:
        self._minor += 1
        return f"1.{self._minor}.0"

    def release(self) -> str:
        """Ships the channel's next version, and returns it once it has rolled out. A workload must follow the channel."""
        version = self.next_version()
        self.supplier.ship(version)
        wait_for_current(self.api, "Release", f"web-{version}")
        return version

    def tag(self, version: str) -> str:
        return f"{self.supplier.host}/acme/web:{version}"

    @contextmanager
    def without_mutating_policies(self) -> Iterator[None]:
        """As before Kubernetes 1.36: the operator does without what it is denied."""
        def restart_with(rules: list[Object]) -> None:
            self.operator.kill()
            self.api.patch("ClusterRole", "rempart", {"rules": rules})
            if self.api.mutates():
                self.cluster.kubectl("delete", ",".join(MUTATING), "--all")
            # A new generation, so that the region's status tells when this operator's policies are in effect.
            self.api.patch("SovereignRegion", "france", {"spec": {"exemptNamespaces": [f"restart-{self.next_version().split('.')[1]}"]}})
            self.operator.start()
            wait_for_policies(self.api)

        rules = self.api.get("ClusterRole", "rempart")["rules"]
        restart_with([one | {"resources": [name for name in one["resources"] if name not in MUTATING]} for one in rules])
        yield
        restart_with(rules)
