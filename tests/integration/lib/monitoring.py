"""Extracts alerts, the dashboard and scrape targets from the rendered chart."""
import json

import yaml

from lib.api import Api, Object
from lib.paths import ROOT

ON: Object = {"enabled": True}
EVERYTHING: Object = {
    "keys": ON | {"region": "france", "replicas": 2, "hsm": {"module": "/usr/lib/libnethsm.so", "pinSecretName": "pin"}},
    "airlock": ON,
    "metrics": {"serviceMonitor": ON, "prometheusRule": ON, "dashboard": ON, "kms": ON},
}


def create_prometheus_crds(api: Api) -> None:
    """Stands in for the Prometheus operator's CRDs, without their schemas."""
    for kind in ("ServiceMonitor", "PrometheusRule"):
        plural, schema = f"{kind.lower()}s", {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        name = f"{plural}.monitoring.coreos.com"
        api.apply({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": name}, "spec": {
            "group": "monitoring.coreos.com", "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}})
        api.wait_for_condition("CustomResourceDefinition", name, "Established")


def of_kind(objects: list[Object], *kinds: str) -> list[Object]:
    return [one for one in objects if one["kind"] in kinds]


def rule_file(objects: list[Object]) -> Object:
    return of_kind(objects, "PrometheusRule")[0]["spec"]


def alerts_of(objects: list[Object]) -> dict[str, Object]:
    return {rule["alert"]: rule for group in rule_file(objects)["groups"] for rule in group["rules"]}


def dashboard_of(objects: list[Object]) -> Object:
    (config,) = (one for one in of_kind(objects, "ConfigMap") if one["metadata"]["labels"].get("grafana_dashboard") == "1")
    (text,) = config["data"].values()
    return json.loads(text)


def target_labels(objects: list[Object]) -> dict[str, dict[str, str]]:
    """Follows each ServiceMonitor to its Service and pods. Returns, by component, the labels that the Prometheus operator adds."""
    pods = [(one["metadata"]["namespace"], one["spec"]["template"]) for one in of_kind(objects, "Deployment", "StatefulSet")]
    static = yaml.safe_load((ROOT / "deploy/kms/static-pod.yaml").read_text())
    pods.append((static["metadata"]["namespace"], static))
    targets = {}
    for monitor in of_kind(objects, "ServiceMonitor"):
        name, spec = monitor["metadata"]["name"], monitor["spec"]
        (namespace,) = spec.get("namespaceSelector", {}).get("matchNames", [monitor["metadata"]["namespace"]])
        found = [(service, port) for service in of_kind(objects, "Service") for port in service["spec"]["ports"]
                 if service["metadata"]["namespace"] == namespace and port["name"] == spec["endpoints"][0]["port"]
                 and spec["selector"]["matchLabels"].items() <= service["metadata"]["labels"].items()]
        assert len(found) == 1, f"the ServiceMonitor {name} selects {len(found)} ports"
        service, port = found[0]
        selected = [pod for where, pod in pods if where == namespace and service["spec"]["selector"].items() <= pod["metadata"]["labels"].items()]
        assert len(selected) == 1, f"the Service of {name} selects {len(selected)} kinds of pod"
        container = selected[0]["spec"]["containers"][0]
        if selected[0] is not static:
            number = next(one["containerPort"] for one in container["ports"] if one["name"] == port["targetPort"])
            assert f"--metrics-addr=:{number}" in container["args"], f"{name} does not serve metrics on port {number}"
        job = service["metadata"]["name"]
        labels = {"namespace": namespace, "job": job, "service": job, "endpoint": port["name"], "container": container["name"]}
        targets[service["metadata"]["labels"]["app.kubernetes.io/component"]] = labels
    return targets
