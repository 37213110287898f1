"""The files in crds/gitops: Kustomize's configuration, and Argo CD's health checks, which run on Lua 5.1."""
import json
import shutil
from pathlib import Path

import pytest
import yaml

from lib.api import Object, load
from lib.paths import CRDS
from lib.process import run

KUSTOMIZATION = {
    "namePrefix": "dev-",
    "resources": ["objects.yaml"],
    "configurations": ["kustomize.yaml"],
    "configMapGenerator": [{"name": "settings", "literals": ["colour=blue"]}],
    "secretGenerator": [{"name": "login", "literals": ["word=x"]}],
    "images": [{"name": "registry.example/app", "newTag": "2"}],
    "replicas": [{"name": "web", "count": 4}],
}


def resource(kind: str, name: str, **spec: object) -> Object:
    return {"apiVersion": "rempart.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def workload() -> Object:
    setting = {"name": "A", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": "colour"}}}
    container = {"image": "registry.example/app:1", "envFrom": [{"secretRef": {"name": "login"}}], "env": [setting]}
    volumes = [{"name": "a", "secret": {"secretName": "login"}}, {"name": "b", "configMap": {"name": "settings"}}]
    pod = {"containers": [{"name": "app"} | container], "initContainers": [{"name": "init"} | container], "volumes": volumes}
    return resource("TenantWorkload", "web", region="france", keys=["signing"], template={"spec": pod})


def names_in(node: object, key: str) -> set[str]:
    """Returns the name of each reference with this key, at any depth."""
    if isinstance(node, list):
        return {name for item in node for name in names_in(item, key)}
    if not isinstance(node, dict):
        return set()
    found = {node[key]["name"]} if isinstance(node.get(key), dict) and "name" in node[key] else set()
    return found | {name for value in node.values() for name in names_in(value, key)}


def condition(kind: str, status: str, reason: str = "", generation: int = 1) -> Object:
    return {"type": kind, "status": status, "reason": reason, "message": f"{kind} {reason}", "observedGeneration": generation}


HEALTH = [  # the state, its conditions, and the health that Argo CD shows
    ("new", None, "Progressing"),
    ("under way", [condition("Ready", "False", "RollingOut"), condition("Stalled", "False")], "Progressing"),
    ("ready", [condition("Ready", "True", "Ready"), condition("Stalled", "False")], "Healthy"),
    ("ready before its last change", [condition("Ready", "True", "Ready", generation=0)], "Progressing"),
    ("stalled", [condition("Ready", "False", "NameTaken"), condition("Stalled", "True", "NameTaken")], "Degraded"),
    ("superseded", [condition("RolledOut", "False", "Superseded"), condition("Stalled", "False")], "Healthy"),
    ("failed, and replaced", [condition("RolledOut", "False", "WentBack"), condition("Stalled", "False")], "Healthy"),
    ("paused", [condition("Ready", "False", "Paused"), condition("Stalled", "False")], "Suspended"),
    ("superseded, as earlier operators wrote it",
     [condition("Ready", "False", "Superseded"), condition("Stalled", "True", "Superseded")], "Healthy"),
    ("suspended", [condition("Ready", "False", "Suspended"), condition("Stalled", "False")], "Suspended"),
]


def lua(value: object) -> str:
    """Returns the value as a Lua literal."""
    if isinstance(value, dict):
        return "{" + ",".join(f"[{lua(key)}]={lua(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "{" + ",".join(lua(item) for item in value) + "}"
    return json.dumps(value)


def health(script: str, conditions: list[Object] | None) -> str:
    subject: Object = {"metadata": {"generation": 1}}
    if conditions is not None:
        subject["status"] = {"conditions": conditions}
    program = f"local obj = {lua(subject)}\nlocal function check()\n{script}\nend\nio.write(check().status)"
    return run("lua5.1", "-", stdin=program).stdout


@pytest.fixture(scope="module")
def health_checks() -> dict[str, str]:
    """The data of Argo CD's ConfigMap after the patch."""
    empty = json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "argocd-cm", "namespace": "argocd"}})
    patched = run("kubectl", "patch", "--local", "-f", "-", "-o", "json", "--patch-file", CRDS / "gitops/argocd-health.yaml", stdin=empty)
    return json.loads(patched.stdout)["data"]


def test_kustomize_rewrites_the_references_of_a_workload(work: Path) -> None:
    shutil.copy(CRDS / "gitops/kustomize.yaml", work)
    (work / "kustomization.yaml").write_text(yaml.safe_dump(KUSTOMIZATION))
    (work / "objects.yaml").write_text(yaml.safe_dump_all([workload(), resource("SovereignRegion", "france"), resource("TenantKey", "signing")]))
    built = {one["kind"]: one for one in load(run("kubectl", "kustomize", work).stdout)}
    settings, login = (built[kind]["metadata"]["name"] for kind in ("ConfigMap", "Secret"))
    spec = built["TenantWorkload"]["spec"]
    pod = spec["template"]["spec"]
    assert names_in(pod, "configMapKeyRef") == {settings}
    assert names_in(pod, "configMap") == {settings}
    assert names_in(pod, "secretRef") == {login}
    assert pod["volumes"][0]["secret"]["secretName"] == login
    assert spec["region"] == "dev-france"
    assert spec["keys"] == ["dev-signing"]
    assert spec["replicas"] == 4
    assert {one["image"] for one in pod["containers"] + pod["initContainers"]} == {"registry.example/app:2"}


def test_kustomization_lists_every_crd() -> None:
    assert run("kubectl", "kustomize", CRDS).stdout.count("\nkind: CustomResourceDefinition\n") == len(list(CRDS.glob("*.yaml")))


@pytest.mark.parametrize(("conditions", "wanted"), [pytest.param(conditions, wanted, id=state) for state, conditions, wanted in HEALTH])
def test_argocd_health_follows_the_conditions(health_checks: dict[str, str], conditions: list[Object] | None, wanted: str) -> None:
    assert len(health_checks) == 8
    assert {kind: health(script, conditions) for kind, script in health_checks.items()} == dict.fromkeys(health_checks, wanted)
