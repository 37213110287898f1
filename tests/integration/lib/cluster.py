"""Starts control planes, and installs and runs Rempart on them."""
import atexit
import base64
import itertools
import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any, ClassVar, Self

from lib.api import CONFLICT, Api, Object, load
from lib.chart import NAMESPACE
from lib.net import create_certificate
from lib.paths import CACHE, CHART, CRDS, ROOT, temp_dir
from lib.process import Env, Process, Result, run
from lib.shared_control_planes import SharedControlPlane, is_in_first_network


class ClusterClient:
    """Runs programs against the cluster of a kubeconfig. Keyword options are those of process.run."""

    def __init__(self, kubeconfig: Path) -> None:
        self.kubeconfig, self.api = kubeconfig, Api(kubeconfig)
        # Ports are reused, so a shared discovery cache could describe an earlier cluster.
        self.env = {"KUBECONFIG": str(kubeconfig), "KUBECACHEDIR": str(temp_dir("discovery"))}

    def run(self, *command: object, env: Env | None = None, **options: Any) -> Result:
        """`kubectl replace` and a forced Helm upgrade fail if a controller writes between their read and their write. Then they are repeated."""
        __tracebackhide__ = True
        program, *arguments = map(str, command)
        replaces = Path(program).name in ("kubectl", "helm") and {"replace", "--force", "--force-replace"}.intersection(arguments)
        return run(*command, env={**self.env, **(env or {})}, repeat_on=CONFLICT if replaces else "", **options)

    def kubectl(self, *arguments: object, **options: Any) -> Result:
        __tracebackhide__ = True
        return self.run("kubectl", *arguments, **options)

    def helm(self, *arguments: object, **options: Any) -> Result:
        __tracebackhide__ = True
        return self.run("helm", *arguments, **options)

    def rempart(self, *arguments: object, **options: Any) -> Result:
        __tracebackhide__ = True
        return self.run("kubectl-rempart", *arguments, **options)

    def write_kubeconfig(self, user: Object, namespace: str = "default") -> Path:
        """`user` has the fields of a kubeconfig's user, such as token."""
        cluster = {"server": self.api.server, "certificate-authority-data": base64.b64encode(self.api.ca.encode()).decode()}
        path = temp_dir("user") / "kubeconfig"
        path.touch(0o600)
        path.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}], "users": [{"name": "test", "user": user}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": namespace}}]}))
        return path

    def account_kubeconfig(self, account: str, namespace: str = NAMESPACE) -> Path:
        return self.write_kubeconfig({"token": self.api.token(account, namespace)}, namespace)

    def install_crds(self, folder: Path = CRDS) -> None:
        definitions = load(*sorted(folder.glob("*.yaml")))
        self.api.apply(*definitions)
        for one in definitions:
            self.api.wait_for_condition("CustomResourceDefinition", one["metadata"]["name"], "Established")

    def install_chart(self, *flags: object, values: Object | None = None, chart: Path = CHART) -> Result:
        """Installs the release `rempart`, with its CRDs."""
        return self.helm("install", "rempart", chart, "--namespace", NAMESPACE, "--create-namespace", "-f", "-", *flags,
                         stdin=json.dumps(values or {}))

    def start_operator(self, *flags: object, as_chart: bool = False, program: Path | str = "rempart-operator", env: Env | None = None) -> Process:
        """Runs the operator as the admin, or as the installed chart's service account. Does not wait for it."""
        identity: dict[str, object] = dict(self.env)
        if as_chart:
            account = self.api.get("Deployment", "rempart", NAMESPACE)["spec"]["template"]["spec"]["serviceAccountName"]
            identity |= {"KUBECONFIG": self.account_kubeconfig(account), "POD_NAMESPACE": NAMESPACE}
        given = {str(flag).partition("=")[0] for flag in flags}
        defaults = [flag for flag in ("--leader-elect=false", "--metrics-addr=0", "--health-addr=0") if flag.partition("=")[0] not in given]
        return Process("operator", program, *defaults, *flags, env={**identity, **(env or {})})


class Cluster(ClusterClient):
    """A control plane with simulated nodes, on which nothing is installed. It starts at once, and `with` gives it up.

    The options are those of hack/cluster. `nodes` is a file of Nodes, True for the default ones, or False for none.
    A control plane with no options but `nodes` and `without` is reset, and serves the next Cluster of this process.
    """

    _numbers = itertools.count(1)
    _idle: ClassVar[dict[tuple[str, ...], SharedControlPlane]] = {}  # by the components that it lacks

    def __init__(self, name: str = "test", *, nodes: Path | bool = True, without: Sequence[str] = (), audit_policy: Path | None = None,
                 encryption: Path | None = None, static_policies: Path | None = None, env: Env | None = None) -> None:
        is_plain = not (audit_policy or encryption or static_policies or env) and is_in_first_network()
        self._without = tuple(without)
        self._shared = self._idle.pop(self._without, None) if is_plain else None
        self.name = self._shared.name if self._shared else f"{name}-{os.getpid()}-{next(self._numbers)}"
        self.state = CACHE / "clusters" / self.name / "kwok/clusters" / self.name
        self.pki = self.state / "pki"
        self.audit_log = temp_dir("audit") / f"{self.name}.log"
        if not self._shared:
            self._start(nodes, {"CLUSTER_AUDIT": audit_policy and self.audit_log.parent, "CLUSTER_AUDIT_POLICY": audit_policy,
                                "CLUSTER_ENCRYPTION": encryption, "CLUSTER_STATIC_POLICIES": static_policies, **(env or {})})
        self.first_port = int((CACHE / "clusters" / self.name / "ports").read_text())  # see hack/control-plane/kwokctl.yaml
        super().__init__(self.state / "kubeconfig.yaml")
        if self._shared:
            self._shared.await_no_policies(self.api)
            self._add_nodes(nodes)
        elif is_plain:
            self._shared = SharedControlPlane(self.name, self.state, self.first_port)
        if self._shared:
            self._shared.processes_before = len(Process.started)

    def _start(self, nodes: Path | bool, settings: Env) -> None:
        flags = [*(() if nodes is True else ("--nodes", nodes or "-")), *(("--without", ",".join(self._without)) if self._without else ())]
        atexit.register(self.down)
        run(ROOT / "hack/cluster", "up", self.name, *flags, env=settings, timeout=3600)  # the first run compiles Kubernetes

    def _add_nodes(self, nodes: Path | bool) -> None:
        if nodes:
            self.kubectl("apply", "-f", ROOT / "hack/control-plane/nodes.yaml" if nodes is True else nodes)
            self.kubectl("wait", "--for=condition=Ready", "node", "--all", "--timeout=180s")

    def restart_api_server(self) -> None:
        run(ROOT / "hack/cluster", "restart", self.name)

    def assert_no_type_warnings(self, *policies: str) -> None:
        """Runs the controller manager's type check, which hack/test switches off."""
        with Process("type-checks", self.state / "bin/kube-controller-manager", f"--kubeconfig={self.kubeconfig}", "--leader-elect=false",
                     "--secure-port=0", "--controllers=validatingadmissionpolicy-status-controller"):
            for name in policies:
                checked = self.api.wait_for("ValidatingAdmissionPolicy", name,
                                            lambda one: one["status"].get("observedGeneration") == one["metadata"]["generation"])
                assert checked["status"]["typeChecking"] == {}, name

    def down(self) -> None:
        if (CACHE / "clusters" / self.name).exists():
            run(ROOT / "hack/cluster", "down", self.name)

    def certificate(self, user: str, *groups: str) -> tuple[Path, Path]:
        """Returns a certificate and key from the cluster's CA, for a client or for a server on loopback."""
        folder, subject = temp_dir("user"), f"/CN={user}" + "".join(f"/O={group}" for group in groups)
        return create_certificate(folder / "tls.crt", folder / "tls.key", subject, issuer=(self.pki / "ca.crt", self.pki / "ca.key"))

    def login(self, user: str, *groups: str) -> ClusterClient:
        """Returns a client that authenticates with a certificate of its own, without impersonation."""
        certificate, key = self.certificate(user, *groups)
        return ClusterClient(self.write_kubeconfig({"client-certificate": str(certificate), "client-key": str(key)}))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._shared and self._without not in self._idle and self._shared.can_be_reused():
            self._shared.erase()
            self._idle[self._without] = self._shared
        else:
            self.down()
