"""`kubectl rempart support` while the operator is down. sam is only staff. alice and bob are only admins of the namespace, and alice approves."""
import json
import secrets
import shlex
import stat
from pathlib import Path

import pytest
from support_region import Region, assert_denied, bind_users

from lib.api import Api, Object, Response
from lib.cluster import Cluster, ClusterClient
from lib.paths import temp_dir
from lib.wait import wait_until

Users = dict[str, ClusterClient]
STAFF_ROLE = """
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: support-staff}
rules: [{apiGroups: [rempart.dev], resources: [supportaccesses], verbs: [create, get, list]}]
"""
PODS = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "registry.example/web:1"}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: bare}, spec: {containers: [{name: web, image: "registry.example/web:1"}]}}
"""


class Tenant:
    """A new namespace outside the region, with two pods. There is no scheduler, so they stay Pending."""

    def __init__(self, api: Api, users: Users) -> None:
        self.api, self.users, self.namespace = api, users, f"tenant-{secrets.token_hex(3)}"
        self.kubeconfig, self.pods = temp_dir() / "grant", f"/api/v1/namespaces/{self.namespace}/pods"
        api.create_namespace(self.namespace)
        bind_users(api, self.namespace, "admins", "admin", "alice", "bob")
        api.apply(PODS, namespace=self.namespace)
        wait_until("both pods", lambda: len(api.items("Pod", self.namespace)) == 2)
        requests = api.path("SupportAccess", namespace=self.namespace)
        wait_until("RBAC", lambda: all(user.api.send("GET", requests).ok for user in users.values()))

    def support(self, user: str, arguments: str, status: int = 0) -> str:
        return self.users[user].rempart("support", "-n", self.namespace, *shlex.split(arguments), status=status).output

    def support_when_authorized(self, user: str, arguments: str) -> str:
        """Retries while the authorizer's cache lags behind a binding."""
        return wait_until(f"support {arguments}", lambda: self.support(user, arguments), retry=(AssertionError,))

    def request(self, flags: str = "--level exec --for 1h") -> None:
        assert f"support approve t42 -n {self.namespace}" in self.support("sam", f"request t42 --reason 'web crashes' {flags}")

    def grant(self, level: str = "exec") -> ClusterClient:
        self.request(f"--level {level} --for 1h")
        assert "Approved until" in self.support("alice", "approve t42 --yes")
        assert "expires at" in self.support_when_authorized("sam", f"kubeconfig t42 --out {self.kubeconfig}")
        client = ClusterClient(self.kubeconfig)
        wait_until("the account's binding", lambda: client.api.send("GET", self.pods).ok)
        return client

    def listed(self) -> Object:
        (request,) = json.loads(self.users["alice"].kubectl("rempart", "support", "-n", self.namespace, "list", "-o", "json").stdout)["requests"]
        assert request["name"] == "t42"
        return request

    def grant_objects(self) -> list[Object]:
        return [one for kind in ("ServiceAccount", "Role", "RoleBinding")
                for one in self.api.items(kind, self.namespace, labelSelector="rempart.dev/support-access")]

    def exec_as(self, client: Api) -> Response:
        """Admission runs before the pod is looked up, so "not found" means that RBAC and the policies allowed it."""
        return client.send("POST", f"{self.pods}/none/exec?command=true&stdout=true")

    def wait_for_lockout(self, client: ClusterClient) -> None:
        wait_until("the access to end", lambda: client.api.send("GET", self.pods).status in (401, 403))


@pytest.fixture(scope="module")
def users(cluster: Cluster) -> Users:
    cluster.api.apply(STAFF_ROLE)
    bind_users(cluster.api, "", "support-staff", "support-staff", "sam")
    return {user: cluster.login(user, "people") for user in ("sam", "alice", "bob")}


@pytest.fixture
def tenant(region: Region, users: Users) -> Tenant:
    region.configure("Enforce", max_duration=None)
    created = Tenant(region.api, users)
    region.label_namespace(created.namespace, "france")
    return created


def test_request_must_outlast_the_shortest_token(tenant: Tenant) -> None:
    assert "more than 11m10s" in tenant.support("sam", "request --reason crash --level exec --for 10m", 2)


def test_request_alone_gives_no_access(tenant: Tenant, users: Users) -> None:
    tenant.request()
    assert tenant.listed()["state"] == "Requested"
    assert users["sam"].api.send("GET", tenant.pods).status == 403
    assert "not approved" in tenant.support("sam", "kubeconfig t42", 1)


def test_approval_needs_an_approver_who_confirms(tenant: Tenant) -> None:
    tenant.request()
    assert "your own request" in tenant.support("sam", "approve t42 --yes", 1)
    assert "RP-707" in tenant.support("bob", "approve t42 --yes", 1)
    assert "add --yes" in tenant.support("alice", "approve t42", 2)
    assert not tenant.grant_objects()


def test_approval_is_denied_beyond_the_default_max_duration(tenant: Tenant) -> None:
    tenant.request("--level look --for 9h")
    assert "RP-708" in tenant.support("alice", "approve t42 --yes", 1)
    assert not tenant.grant_objects()


def test_request_outside_a_region_is_listed_but_not_approved(api: Api, tenant: Tenant, users: Users) -> None:
    outside = Tenant(api, users)
    outside.request("--level look --for 1h")
    assert "not enforced" in outside.support("alice", "approve t42 --yes", 1)
    assert not outside.grant_objects()
    assert outside.namespace in tenant.support("sam", "list -A")


def test_approval_is_refused_while_every_account_has_a_role(api: Api, tenant: Tenant) -> None:
    tenant.request("--level look --for 1h")
    bind_users(api, tenant.namespace, "accounts", "edit", f"system:serviceaccounts:{tenant.namespace}", kind="Group")
    wait_until("the binding", lambda: api.as_user(f"system:serviceaccount:{tenant.namespace}:any").send("GET", tenant.pods).ok)
    assert f'RoleBinding "accounts/{tenant.namespace}"' in tenant.support("alice", "approve t42 --yes", 1)
    api.delete("RoleBinding", "accounts", tenant.namespace)
    assert "Approved until" in tenant.support_when_authorized("alice", "approve t42 --yes")


def test_approval_is_idempotent_and_listed(tenant: Tenant) -> None:
    tenant.request("--level exec --for 1h --country fr")
    assert "FR (declared" in tenant.support("alice", "approve t42 --yes")
    assert "alice has already approved" in tenant.support("alice", "approve t42")
    assert tenant.listed().items() >= {"state": "Active", "approvedBy": "alice"}.items()
    assert "Unknown" in tenant.support("sam", "list")


def test_kubeconfig_is_private_and_replaces_only_its_own_file(tenant: Tenant, users: Users) -> None:
    tenant.grant()
    assert "is for sam" in tenant.support("alice", "kubeconfig t42", 1)
    assert "did not write it" in tenant.support("sam", f"kubeconfig t42 --out {users['sam'].kubeconfig}", 2)
    assert "expires at" in tenant.support("sam", f"kubeconfig t42 --out {tenant.kubeconfig}")
    assert stat.S_IMODE(tenant.kubeconfig.stat().st_mode) == 0o600


def test_exec_level_reaches_only_the_pods_of_its_namespace(tenant: Tenant, users: Users) -> None:
    support = tenant.grant()
    assert "bare" in support.kubectl("get", "pods").stdout
    assert_denied(tenant.exec_as(support.api), '"none" not found')
    assert_denied(tenant.exec_as(users["alice"].api), "RP-703")
    assert support.api.send("GET", f"/api/v1/namespaces/{tenant.namespace}/secrets").status == 403
    assert support.api.send("GET", "/api/v1/namespaces/default/pods").status == 403


def test_look_level_cannot_exec(tenant: Tenant) -> None:
    assert_denied(tenant.exec_as(tenant.grant("look").api), "cannot create")


def test_dry_runs_change_nothing(api: Api, tenant: Tenant) -> None:
    assert "Would request Look access" in tenant.support("sam", "request t42 --reason crash --level look --for 1h --dry-run")
    assert not api.items("SupportAccess", tenant.namespace)
    tenant.request()
    assert "nothing was changed" in tenant.support("alice", "approve t42 --yes --dry-run")
    assert not tenant.grant_objects()
    tenant.support("alice", "approve t42 --yes")
    assert "Would revoke" in tenant.support("alice", "revoke t42 --restart-pods --dry-run")
    assert tenant.listed()["state"] == "Active"


def test_revocation_is_final(api: Api, tenant: Tenant) -> None:
    support = tenant.grant()
    assert tenant.grant_objects()
    assert f"revoke t42 -n {tenant.namespace} --restart-pods" in tenant.support("alice", "revoke t42")
    assert not tenant.grant_objects()
    tenant.wait_for_lockout(support)
    assert "revoked by alice" in tenant.support("sam", "kubeconfig t42", 1)
    assert "revoked by alice" in tenant.support("alice", "approve t42 --yes", 1)
    assert tenant.listed()["state"] == "Revoked"
    assert "Evicted 1 of 2 pods" in tenant.support("alice", "revoke t42 --restart-pods", 1)
    assert api.find("Pod", "bare", tenant.namespace)


def test_deleting_the_request_ends_the_access(tenant: Tenant, users: Users) -> None:
    support = tenant.grant("look")
    users["alice"].api.delete("SupportAccess", "t42", tenant.namespace)
    tenant.wait_for_lockout(support)


def test_access_log_recognizes_the_commands(cluster: Cluster, tenant: Tenant, work: Path) -> None:
    tenant.grant().kubectl("logs", "bare")
    tenant.support("alice", "revoke t42")
    (work / "audit.log").write_bytes(cluster.audit_log.read_bytes().rpartition(b"\n")[0] + b"\n")  # the server may be writing a line
    result = cluster.rempart("access", "log", work / "audit.log", "-n", tenant.namespace, "--tenant", "user:alice", "-o", "json", status=None)
    assert result.status in (0, 1), result.stderr
    for wanted in ({"action": "grant-created", "user": "alice"}, {"action": "token", "user": "sam", "coverage": "grant"},
                   {"action": "logs", "person": "sam", "coverage": "grant"}, {"action": "grant-deleted", "user": "alice"}):
        assert any(wanted.items() <= entry.items() for entry in json.loads(result.stdout)["entries"]), f"no entry has {wanted}: {result.stdout}"


def test_staff_read_the_logs_of_a_deployment_and_end_their_own_access(tenant: Tenant) -> None:
    client = tenant.grant("look")
    client.kubectl("logs", "deploy/web")
    assert client.api.send("PATCH", tenant.api.path("Deployment", "web", tenant.namespace), {"spec": {"replicas": 0}}).status == 403
    assert tenant.users["sam"].api.send("DELETE", tenant.api.path("ServiceAccount", "default", tenant.namespace)).status == 403
    assert "Ended your access" in tenant.support("sam", "revoke t42")
    tenant.wait_for_lockout(client)
    tenant.support("sam", "kubeconfig t42", 1)
