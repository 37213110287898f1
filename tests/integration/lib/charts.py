"""A supplier that also publishes the Helm chart acme/shop, to a real registry."""
import json
import re
import shlex
import shutil
from pathlib import Path

from lib.api import Object, load
from lib.cluster import ClusterClient
from lib.paths import temp_dir
from lib.process import Result, run
from lib.registry import ReferrersRegistry
from lib.supplier import REPOSITORY, Supplier
from lib.workloads import pod_spec
from oci_push import Repository

CHART_REPOSITORY = "acme/shop"
Files = dict[str, str]  # content by path in the chart


def role_files(kind: str, name: str, resource: str, *verbs: str) -> Files:
    """Returns a Role or a ClusterRole that is bound to the chart's service account."""
    header = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": name}}
    role = header | {"kind": kind, "rules": [{"apiGroups": [""], "resources": [resource], "verbs": verbs}]}
    binding = header | {"kind": f"{kind}Binding", "roleRef": {"kind": kind, "name": name},
                        "subjects": [{"kind": "ServiceAccount", "name": "shop", "namespace": "{{ .Release.Namespace }}"}]}
    return {f"templates/{name}.yaml": json.dumps(role, indent=1), f"templates/{name}-binding.yaml": json.dumps(binding, indent=1)}


def create_chart(files: Files | None = None, values: Object | None = None) -> Path:
    """Returns what `helm create` writes, with values that meet the Pod Security level restricted."""
    chart, spec = temp_dir("chart") / "shop", pod_spec()
    run("helm", "create", chart)
    shutil.rmtree(chart / "templates/tests")
    (defaults,) = load(chart / "values.yaml")
    defaults["image"]["repository"] = f"vendor.example/{REPOSITORY}"
    defaults |= {"podSecurityContext": spec["securityContext"], "securityContext": spec["containers"][0]["securityContext"]}
    for path, content in ({"values.yaml": json.dumps(defaults | (values or {}))} | (files or {})).items():
        (chart / path).parent.mkdir(parents=True, exist_ok=True)
        (chart / path).write_text(content)
    return chart


def package(chart: Path, version: str, app_version: str = "") -> Path:
    folder = temp_dir("package")
    run("helm", "package", chart, "--version", version, "--app-version", app_version or version, "--destination", folder)
    return next(folder.iterdir())


def plain_http_helm(helm: Path, folder: Path) -> Path:
    """Writes FOLDER/helm, which runs this Helm with --plain-http for a chart in a registry."""
    script = folder / "helm"
    script.write_text(f'#!/bin/sh\ncase "$*" in *oci://*) set -- "$@" --plain-http ;; esac\nexec {shlex.quote(str(helm))} "$@"\n')
    script.chmod(0o755)
    return script


class ChartSupplier(Supplier):
    def __init__(self, cluster: ClusterClient) -> None:
        super().__init__(cluster)
        self._real = ReferrersRegistry()
        self.host = self._real.host

    def digest(self, version: str) -> str:
        return Repository(f"{self.host}/{REPOSITORY}").push(version, version.encode())

    def sign(self, version: str) -> None:
        Repository(f"{self.host}/{REPOSITORY}").sign(self.digest(version), str(self.key("vendor")))

    def push_chart(self, chart: Path, version: str, signed: bool = True) -> str:
        """Returns its digest."""
        pushed = run("helm", "push", "--plain-http", package(chart, version), f"oci://{self.host}/acme", env={"HOME": self.folder})
        (digest,) = re.findall(r"Digest: (\S+)", pushed.output)
        if signed:
            Repository(f"{self.host}/{CHART_REPOSITORY}").sign(digest, str(self.key("vendor")))
        return digest

    def offer(self, version: str, chart: Path, image: str = "", signed: bool = True) -> str:
        """Creates a Release with the chart and the image of this or another version. Returns the chart's digest."""
        self.sign(image or version)
        digest = self.push_chart(chart, version, signed)
        self.cluster.rempart("release", "create", "web", version, f"{REPOSITORY}:{image or version}", "--chart", CHART_REPOSITORY)
        return digest

    def try_approval(self, version: str, *flags: object, status: int = 1) -> Result:
        return self.cluster.rempart("release", "approve", f"web-{version}", "--key", self.key("operations"), *flags, status=status)

    def __exit__(self, *_: object) -> None:
        self._real.__exit__()
        super().__exit__()
