"""The installation on which the guides are followed. Its nodes are simulated, so the operator runs beside the cluster."""
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import yaml

from lib.api import Object
from lib.chart import NAMESPACE
from lib.cluster import Cluster, ClusterClient
from lib.pages import Guide
from lib.paths import ROOT, temp_dir
from lib.process import Result
from lib.supplier import Supplier
from lib.workloads import wait_for_current, wait_for_policies

REGION = {"country": "FR", "podSecurity": "Baseline",
          "hosting": {"locations": [{"region": "fr-par", "zones": ["fr-par-1", "fr-par-2", "fr-par-3"], "country": "FR"}]}}
# In place of the person who types a passphrase.
PRELUDE = """kubectl() { case "$*" in
  *--encrypt* | *'--key hebergeur.pem'*) command kubectl "$@" --passphrase-file passphrase ;;
  *) command kubectl "$@" ;;
esac; }"""


class Site:
    """The region france in Enforce mode, with the namespace acme. Its French nodes have the pages' names."""

    def __init__(self, stack: ExitStack) -> None:
        self.folder = temp_dir("manual")
        nodes = (ROOT / "hack/control-plane/nodes.yaml").read_text()
        for zone in ("fr-par-1", "fr-par-2", "fr-par-3"):
            nodes = nodes.replace(f"{zone}-a", zone)
        audit_policy = ROOT / "deploy/audit/audit-policy.yaml"
        self.cluster = stack.enter_context(Cluster("manual", nodes=self.write("nodes.yaml", nodes), audit_policy=audit_policy))
        self.api, self.supplier = self.cluster.api, stack.enter_context(Supplier(self.cluster))
        (self.folder / "charts").symlink_to(ROOT / "charts")
        self.write("passphrase", "correct horse\n").chmod(0o600)
        values = {"region": {"name": "france", "spec": REGION}}
        self.write("rempart-values.yaml", yaml.safe_dump(values))
        self.cluster.install_chart(values=values)
        stack.enter_context(self.cluster.start_operator("--check-interval=1s", env={"POD_NAMESPACE": NAMESPACE}))
        self.api.create_namespace("acme", {"rempart.dev/region": "france"})
        self.cluster.rempart("enforce", "france")

    def write(self, name: str, text: str) -> Path:
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return path

    def shell(self, commands: str, by: ClusterClient | None = None, **options: Any) -> Result:
        __tracebackhide__ = True
        return (by or self.cluster).run("bash", "-eo", "pipefail", "-c", f"{PRELUDE}\n{commands}", cwd=self.folder, **options)

    def guide(self, page: str, values: dict[str, object] | None = None) -> Guide:
        return Guide(page, self.shell, values)

    def patch_region(self, spec: Object) -> None:
        self.api.patch("SovereignRegion", "france", {"spec": spec})
        wait_for_policies(self.api)

    def restrict_images(self, cleanup: ExitStack, registry: str = "registry.example") -> None:
        self.patch_region({"images": {"registries": [registry]}, "unrestricted": None})
        cleanup.callback(self.patch_region, {"images": None, "unrestricted": ["images", "images.registries"]})
        wait_for_current(self.api, "SovereignRegion", "france")

    def bind(self, name: str, role: str, subject: str, namespace: str = "acme") -> None:
        """`role` and `subject` are flags of `kubectl create rolebinding`."""
        self.cluster.kubectl("create", "rolebinding", name, "-n", namespace, role, subject)
