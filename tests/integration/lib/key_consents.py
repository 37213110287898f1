"""Writes a tenant's request and an admin's approval to destroy a key, each under that user's name."""
import secrets

from lib.api import VERSION, Api, ApiError, Object, field
from lib.tenant_keys import AES, create_key
from lib.wait import wait_until

TENANT, ADMIN, NO_ADMIN = "alice", "bob", "carol"


def grant_roles(api: Api) -> None:
    """The admin could be a tenant too. NO_ADMIN may create approvals, but not update the region."""
    roles = {TENANT: ["tenantkeys"], ADMIN: ["tenantkeys", "keydestructions", "sovereignregions"], NO_ADMIN: ["keydestructions"]}
    for user, resources in roles.items():
        common = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": user}}
        binding = {"roleRef": {"kind": "ClusterRole", "name": user}, "subjects": [{"kind": "User", "name": user}]}
        api.apply({**common, "kind": "ClusterRole", "rules": [{"apiGroups": ["rempart.dev"], "resources": resources, "verbs": ["*"]}]},
                  {**common, "kind": "ClusterRoleBinding", **binding})


class Key:
    """Creates a TenantKey, and remembers its latest request. `claims` is the user name to write, if that is not the true one."""

    def __init__(self, api: Api, name: str, algorithm: str = AES, namespace: str = "acme") -> None:
        self.api, self.name, self.algorithm, self.namespace = api, name, algorithm, namespace
        self.consent: Object = {}
        create_key(api, name, algorithm, namespace)

    def read(self) -> Object:
        return self.api.get("TenantKey", self.name, self.namespace)

    def patch(self, user: str, patch: Object, **query: object) -> Object:
        return self.api.as_user(user).patch("TenantKey", self.name, patch, self.namespace, **query)

    def delete(self) -> None:
        self.api.delete("TenantKey", self.name, self.namespace)

    def prepare(self, user: str = TENANT) -> None:
        key = self.api.wait_for("TenantKey", self.name, lambda one: field(one, "status.keyUID"), self.namespace, what="to have a key")
        self.consent = {"uid": key["metadata"]["uid"], "keyUID": key["status"]["keyUID"], "request": secrets.token_hex(8), "requestedBy": user}

    def request(self, user: str = TENANT, claims: str = "", **query: object) -> None:
        self.prepare(claims or user)
        self.patch(user, {"spec": {"destroy": self.consent}}, **query)

    def cancel(self) -> None:
        self.patch(TENANT, {"spec": {"destroy": None}})

    def approval_name(self) -> str:
        return f"{self.namespace}.{self.name}.{self.consent['request']}"

    def approve(self, user: str = ADMIN, claims: str = "", **query: object) -> None:
        spec = {"region": "france", "namespace": self.namespace, "name": self.name, **self.consent, "approvedBy": claims or user}
        approval = {"apiVersion": VERSION, "kind": "KeyDestruction", "metadata": {"name": self.approval_name()}, "spec": spec}

        def is_answered() -> bool:
            try:
                self.api.as_user(user).create(approval, "", **query)
            except ApiError as error:
                if "failed to configure" not in str(error):
                    raise
                return False
            return True

        # A restarted API server may have listed the kinds before the CRDs were served, and lists them again after 30 s.
        wait_until("the policy to find its paramKind", is_answered)

    def approval(self) -> Object:
        return self.api.get("KeyDestruction", self.approval_name())

    def delete_approval(self) -> None:
        self.api.as_user(ADMIN).delete("KeyDestruction", self.approval_name())

    def wait_for_phase(self, phase: str | None, message: str = "") -> Object:
        """Returns status.destruction. The phase None waits until there is none."""
        def reached(key: Object) -> bool:
            return field(key, "status.destruction.phase") == phase and message in field(key, "status.destruction.message", "")

        return field(self.api.wait_for("TenantKey", self.name, reached, self.namespace, what=f"to be {phase} {message}"), "status.destruction", {})

    def wait_for_approval(self, phase: str, reason: str) -> Object:
        """Returns the KeyDestruction's status."""
        def reached(approval: Object) -> bool:
            return (field(approval, "status.phase"), field(approval, "status.conditions.0.reason")) == (phase, reason)

        return self.api.wait_for("KeyDestruction", self.approval_name(), reached, what=f"to be {phase} with {reason}")["status"]

    def schedule(self) -> None:
        self.request()
        self.approve()
        self.wait_for_phase("Scheduled")

    def destroy(self) -> None:
        self.request()
        self.approve()
        self.wait_for_approval("Destroyed", "Destroyed")
