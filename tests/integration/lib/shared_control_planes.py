"""Keeps a control plane for the next case of this process, and resets it to how it started.

The reset writes to etcd, so no finalizer or admission policy can hold it up. The API server and the controllers see it as watch events.
"""
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from lib import etcd_client
from lib.api import Api
from lib.process import Process
from lib.wait import wait_until

# The components renew these by themselves.
KEPT = ("/registry/masterleases/", "/registry/leases/kube-system/apiserver-", "/registry/peerserverleases/")
OF_NODES = ("/registry/minions/", "/registry/leases/kube-node-lease/", "/registry/events/")
PROBE, DENIAL = "reload-probe", "the probe's policy is loaded"
FIRST_NETWORK = os.readlink("/proc/thread-self/ns/net")
# The scope of a fixture that a folder's cases share. The main paths come from many folders, and each passes its control plane on.
FOLDER_SCOPE: Literal["module", "session"] = "module" if os.environ.get("TEST_MAIN_PATHS") else "session"


def is_in_first_network() -> bool:
    """A case that has entered another network namespace cannot reach this one's control planes."""
    return os.readlink("/proc/thread-self/ns/net") == FIRST_NETWORK


def _pids(state: Path) -> dict[str, str]:
    pids = {file.name: file.read_text().strip() for file in state.glob("pids/*.pid")}
    return {name: pid for name, pid in pids.items() if Path("/proc", pid, "cwd").exists()}


def _stored(port: int) -> dict[str, bytes]:
    return {key: value for key, value in etcd_client.read(port, "/registry/").items() if not key.startswith(KEPT)}


@dataclass
class SharedControlPlane:
    name: str
    state: Path
    port: int  # etcd's
    processes_before: int = 0  # of Process.started, when its present user took it

    def __post_init__(self) -> None:
        self.pids = _pids(self.state)
        self.initial = {key: value for key, value in _stored(self.port).items() if not key.startswith(OF_NODES)}

    def can_be_reused(self) -> bool:
        """Not if a case has stopped a component, or has left a program that may still write to it."""
        return _pids(self.state) == self.pids and not any(one.running() for one in Process.started[self.processes_before:])

    def erase(self) -> None:
        """Returns once a pass has found nothing new. A controller may recreate an object until it has seen its owner go."""
        def is_clean() -> bool:
            stored = _stored(self.port)
            added = sorted(stored.keys() - self.initial.keys())
            etcd_client.write(self.port, {key: value for key, value in self.initial.items() if stored.get(key) != value}, added)
            # What Kubernetes creates just after its start comes back each time.
            return all(key.startswith("/registry/events/") or "/kube-" in key or key.endswith("/default") for key in added)

        wait_until("an empty control plane", is_clean)

    def await_no_policies(self, api: Api) -> None:
        """The API server reloads its validating and its mutating policies each second. Two reloads of the first kind span one of the other."""
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"], "resourceNames": [PROBE]}
        common = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": PROBE}}
        policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "false", "message": DENIAL}]}

        def is_denied() -> bool:
            return api.send("POST", "/api/v1/namespaces/default/configmaps", {"metadata": {"name": PROBE}}, dryRun="All").denied(DENIAL)

        api.apply(common | {"kind": "ValidatingAdmissionPolicy", "spec": policy},
                  common | {"kind": "ValidatingAdmissionPolicyBinding", "spec": {"policyName": PROBE, "validationActions": ["Deny"]}})
        wait_until("the API server to reload its policies", is_denied)
        self.erase()
        wait_until("the API server to reload its policies again", lambda: not is_denied())
