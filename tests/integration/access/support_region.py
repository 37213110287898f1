"""The region france with support access, and the requests that its admission policies decide.

In the namespace acme, alice approves and is admin, like bob, who does not approve. sam is staff. dual is in both lists.
owner has every verb on every resource there, and is in no list.
"""
import secrets
import time
from collections.abc import Iterator
from contextlib import contextmanager

from lib.api import VERSION, Api, Object, Response
from lib.cluster import Cluster
from lib.process import Process
from lib.wait import wait_until
from lib.workloads import wait_for_policies

CORE = "/api/v1/namespaces/acme"
ACCOUNTS = f"{CORE}/serviceaccounts"
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces"
ACCESSES = "/apis/rempart.dev/v1alpha1/namespaces/acme/supportaccesses"
HOUR = 3600
OLD_ACCOUNT = "rempart-support-99999999999-00000000"  # older than the policies
SPARE_ACCOUNT = "rempart-support-99999999999-11111111"  # as old; one test deletes it
# Admission runs before the pod or the node's address is looked up. Neither exists, so nothing is connected to.
NO_POD = '"web" not found'
NO_ADDRESS = "no preferred addresses"

SETUP = """
apiVersion: v1
kind: Node
metadata: {name: paris, labels: {topology.kubernetes.io/region: fr-par, topology.kubernetes.io/zone: fr-par-1}}
---
{apiVersion: v1, kind: Node, metadata: {name: dublin}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: editor, namespace: acme}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: proxy}
rules: [{apiGroups: [""], resources: [nodes/proxy], verbs: [get, create]}]
"""


def assert_denied(response: Response, words: str) -> None:
    __tracebackhide__ = True
    assert response.denied(words), f"expected {words}, got {response}"


def bind_users(api: Api, namespace: str, name: str, cluster_role: str, *users: str, kind: str = "User") -> None:
    """Creates a RoleBinding, or a ClusterRoleBinding if `namespace` is empty."""
    api.create({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding" if namespace else "ClusterRoleBinding",
                "metadata": {"name": name}, "roleRef": {"kind": "ClusterRole", "name": cluster_role},
                "subjects": [{"kind": kind, "name": user} for user in users]}, namespace)


def name_ending_in(seconds: int) -> str:
    return f"rempart-support-{int(time.time()) + seconds}-{secrets.token_hex(4)}"


def account(name: str, approver: str = "alice", person: str = "sam", level: str = "Exec") -> Object:
    annotations = {"rempart.dev/approved-by": approver, "rempart.dev/support-person": person, "rempart.dev/support-level": level}
    metadata = {"name": name, "annotations": annotations, "labels": {"rempart.dev/support-access": name[-8:]}}
    return {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata}


def region_spec(mode: str, support: bool, max_duration: str | None) -> Object:
    access: Object = {"exec": ["nobody"], "nodeProxy": ["user:alice"]}
    if support:
        access["support"] = {"staff": ["user:sam", "user:dual"], "approvers": ["user:alice", "user:dual"], "maxDuration": max_duration}
    return {"country": "FR", "enforcement": mode, "podSecurity": "Unmanaged", "access": access,
            "hosting": {"locations": [{"region": "fr-par", "zones": ["fr-par-1"], "country": "FR"}]}}


class Region:
    """A test that needs admission policies calls `configure` or `operator` first, since other tests change the spec."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.api = cluster, cluster.api
        self._configured: object = None
        for namespace in ("acme", "other"):
            self.api.create_namespace(namespace, {"rempart.dev/region": "france"})
            bind_users(self.api, namespace, "admins", "admin", "alice", "bob", "dual")
        self.api.apply(SETUP)
        self.api.create({"apiVersion": VERSION, "kind": "SovereignRegion", "metadata": {"name": "france"}, "spec": region_spec("Audit", True, "2h")})
        bind_users(self.api, "acme", "owner", "cluster-admin", "owner")
        bind_users(self.api, "acme", "editor", "edit", "editor", kind="ServiceAccount")
        bind_users(self.api, "", "proxy", "proxy", "alice", "prometheus")
        for name in (OLD_ACCOUNT, SPARE_ACCOUNT):
            self.api.create(account(name), "acme")
        metadata = {"name": "old", "annotations": {"kubernetes.io/service-account.name": OLD_ACCOUNT}}
        self.api.call("POST", f"{CORE}/secrets", {"metadata": metadata, "type": "kubernetes.io/service-account-token"})
        self.api.wait_for("Secret", "old", lambda secret: secret.get("data"), "acme")
        wait_until("the chart's roles in admin", lambda: self.send("GET", ACCESSES, user="alice").ok)

    @contextmanager
    def operator(self, mode: str, support: bool = True, max_duration: str | None = "2h") -> Iterator[Process]:
        """Sets the spec, runs the operator with the chart's permissions, and waits until the policies are in effect."""
        self._configured = None
        self.api.patch("SovereignRegion", "france", [{"op": "replace", "path": "/spec", "value": region_spec(mode, support, max_duration)}])
        with self.cluster.start_operator(as_chart=True) as operator:
            wait_for_policies(self.api)
            self._assert_mode(mode)
            self._assert_support_policies(support, max_duration)
            yield operator

    def configure(self, mode: str, support: bool = True, max_duration: str | None = "2h") -> None:
        """Leaves the policies of this spec in effect, with the operator killed."""
        if self._configured != (mode, support, max_duration):
            with self.operator(mode, support, max_duration) as operator:
                operator.kill()
            self._configured = (mode, support, max_duration)

    def _assert_mode(self, mode: str) -> None:
        def mode_of(response: Response, rule: str) -> str:
            return "Enforce" if response.denied(rule) else "Warn" if rule in str(response.warnings) else "Audit"

        pod = {"metadata": {"name": "web"}, "spec": {"nodeName": "dublin", "containers": [{"name": "web", "image": "web"}]}}
        assert mode_of(self.send("POST", f"{CORE}/pods?dryRun=All", pod), "RP-101") == mode
        assert mode_of(self.enter(user="bob"), "RP-703") == mode
        assert mode_of(self.proxy("pods"), "RP-713") == mode

    def _assert_support_policies(self, support: bool, max_duration: str | None) -> None:
        denial = "RP-708" if support else "reserved for support access"
        assert self.take_token(OLD_ACCOUNT, user="dual").denied(denial)
        if not support:
            self.api.wait_for_deletion("ValidatingAdmissionPolicy", "france.supportpods.rempart.dev")
            return
        assert self.pod_as(OLD_ACCOUNT).denied("RP-712")
        long = account(name_ending_in(7 * HOUR))  # only the default maxDuration allows it
        assert self.send("POST", f"{ACCOUNTS}?dryRun=All", long, "alice").ok == (max_duration is None)

    def label_namespace(self, namespace: str, region: str | None) -> None:
        self.api.patch("Namespace", namespace, {"metadata": {"labels": {"rempart.dev/region": region}}})
        path, probe = f"/api/v1/namespaces/{namespace}/serviceaccounts?dryRun=All", account(name_ending_in(HOUR))
        wait_until("admission to see the label", lambda: self.send("POST", path, probe).denied("RP-707") == bool(region))

    @contextmanager
    def without_acme(self) -> Iterator[None]:
        try:
            self.label_namespace("acme", None)
            yield
        finally:
            self.label_namespace("acme", "france")

    def send(self, method: str, path: str, body: Object | None = None, user: str = "", token: str = "") -> Response:
        """Authenticates with the token, or else as the cluster's admin. Impersonates `user` if one is given."""
        client = self.api.with_token(token) if token else self.api
        return (client.as_user(user) if user else client).send(method, path, body)

    def create_account(self, body: Object, user: str = "alice") -> Response:
        return self.send("POST", ACCOUNTS, body, user)

    def grant(self, name: str, rules: list[Object], subject: Object, namespace: str = "acme") -> None:
        self.send("POST", f"{RBAC}/{namespace}/roles", {"metadata": {"name": name}, "rules": rules}, "alice").checked()
        binding = {"metadata": {"name": name}, "roleRef": {"kind": "Role", "name": name}, "subjects": [subject]}
        self.send("POST", f"{RBAC}/{namespace}/rolebindings", binding, "alice").checked()

    def grant_pods(self, name: str, namespace: str = "acme") -> None:
        rules = [
            {"apiGroups": [""], "resources": ["pods"], "verbs": ["get", "list"]},
            {"apiGroups": [""], "resources": ["pods/exec", "pods/attach"], "verbs": ["get", "create"]},
        ]
        self.grant(name, rules, {"kind": "ServiceAccount", "namespace": "acme", "name": name}, namespace)

    def approve(self, seconds: int) -> str:
        """Creates the account and its bindings with the permissions of the namespace's admin."""
        name = name_ending_in(seconds)
        self.create_account(account(name)).checked()
        self.grant_pods(name)
        rule = {"apiGroups": [""], "resources": ["serviceaccounts/token"], "resourceNames": [name], "verbs": ["create"]}
        self.grant(f"{name}-token", [rule], {"kind": "User", "name": "sam"})
        wait_until("RBAC for sam", lambda: not self.take_token(name).denied("cannot create"))
        return name

    def take_token(self, name: str, seconds: int = 600, user: str = "sam", **spec: Object) -> Response:
        # The server must replace the client's timestamp.
        body = {"metadata": {"creationTimestamp": "2020-01-01T00:00:00Z"}, "spec": {"expirationSeconds": seconds, **spec}}
        return self.send("POST", f"{ACCOUNTS}/{name}/token", body, user)

    def token_secret(self, name: str) -> Response:
        metadata = {"name": "token", "annotations": {"kubernetes.io/service-account.name": name}}
        return self.send("POST", f"{CORE}/secrets?dryRun=All", {"metadata": metadata, "type": "kubernetes.io/service-account-token"})

    def pod_as(self, name: str, field: str = "serviceAccountName") -> Response:
        spec = {field: name, "containers": [{"name": "web", "image": "registry.example/web"}],
                "nodeSelector": {"rempart.node-restriction.kubernetes.io/region": "france"}}
        return self.send("POST", f"{CORE}/pods?dryRun=All", {"metadata": {"name": "web"}, "spec": spec})

    def enter(self, token: str = "", user: str = "", namespace: str = "acme", how: str = "exec") -> Response:
        return self.send("POST", f"/api/v1/namespaces/{namespace}/pods/web/{how}?command=true&stdout=true", None, user, token)

    def proxy(self, path: str, node: str = "paris", user: str = "prometheus") -> Response:
        return self.send("GET", f"/api/v1/nodes/{node}/proxy/{path}", user=user)
