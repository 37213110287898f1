"""A control plane with one real node in Paris and one in Frankfurt."""
import json
from pathlib import Path
from string import Template

from framework.node import CONTROL_PLANE, POD_TIMEOUT, Node
from framework.registries import Registries
from framework.sandbox import HERE
from lib.api import ApiError, Object, Objects, condition, field
from lib.chart import NAMESPACE
from lib.cluster import Cluster
from lib.paths import ROOT
from lib.wait import wait_until


def is_ready(resource: Object) -> bool:
    return condition(resource, "Ready").get("status") == "True" and "deletionTimestamp" not in resource["metadata"]


class RealCluster(Cluster):
    """It has cluster DNS, and a default StorageClass with volumes in Paris. Only one can run at a time."""

    def __init__(self, registries: Registries) -> None:
        super().__init__("e2e", nodes=False, audit_policy=ROOT / "deploy/audit/audit-policy.yaml", env={"CLUSTER_ADDRESS": CONTROL_PLANE})
        self.env |= registries.env
        addons = Template((HERE / "addons.yaml").read_text())
        self.api.apply(addons.substitute(image=registries.coredns_image, hosts=json.dumps(Path("/etc/hosts").read_text())))
        # A shipped hosting profile knows this provider ID, so the quick start's `init` needs no extra flag.
        self.paris = Node(self, registries, 1, "fr-par-1", "scaleway://instance")
        self.frankfurt = Node(self, registries, 2, "de-fra-1", "real://instance")
        self.nodes = {node.name: node for node in (self.paris, self.frankfurt)}
        for number in range(3):
            self.add_volume(self.paris, f"local-{number}")

    def add_volume(self, node: Node, name: str) -> None:
        (node.disk / "var/lib/volumes" / name).mkdir(parents=True)
        labels = {"kubernetes.io/hostname": node.name, "topology.kubernetes.io/region": node.region, "topology.kubernetes.io/zone": node.zone}
        term = {"matchExpressions": [{"key": key, "operator": "In", "values": [value]} for key, value in labels.items()]}
        volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {
            "storageClassName": "local", "capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"],
            "local": {"path": f"/var/lib/volumes/{name}"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}}
        # If the node's zone has just joined the region, the API server may still have the old policy.
        wait_until(f"the admission of volume {name}", lambda: self.api.create(volume), retry=(ApiError,))

    def start_nodes(self) -> None:
        """Starts whatever is stopped, and waits for the nodes and DNS."""
        for node in self.nodes.values():
            node.power_on()
        for name in self.nodes:
            self.api.wait_for_condition("Node", name, "Ready", timeout=POD_TIMEOUT)
        self.api.wait_for_field("DaemonSet", "coredns", "status.numberReady", len(self.nodes), "kube-system", POD_TIMEOUT)

    def destroy(self) -> None:
        for node in self.nodes.values():
            node.power_off()
        self.down()

    def pods_of(self, component: str) -> Objects:
        """Returns the pods of one of the chart's components, such as operator."""
        return self.api.items("Pod", NAMESPACE, labelSelector=f"app.kubernetes.io/component={component}")

    def leader(self) -> str:
        """Returns the name of the operator's pod that holds the Lease."""
        return field(self.api.get("Lease", "rempart-operator", NAMESPACE), "spec.holderIdentity", "").partition("_")[0]

    def describe(self) -> str:
        """Returns the pods, the last warnings and the end of Rempart's logs, for a failed test."""
        lines = [self.kubectl("get", "nodes,pods", "-A", "-o", "wide", status=None).output]
        warnings = sorted(self.api.items("Event", fieldSelector="type=Warning"), key=lambda one: int(one["metadata"]["resourceVersion"]))
        lines += [f"{field(one, 'involvedObject.name')}: {one.get('reason')}: {one.get('message')}" for one in warnings[-20:]]
        for node in self.nodes.values():
            for log in node.disk.glob("var/log/pods/*rempart*/*/*.log"):
                lines += [f"--- {log.relative_to(node.disk)}", *log.read_text(errors="replace").splitlines()[-10:]]
        return "\n".join(lines)
