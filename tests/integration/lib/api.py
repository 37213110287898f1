"""A Kubernetes API client. It costs far less CPU than a kubectl process for each request."""
import base64
import copy
import http.client
import json
import queue
import select
import ssl
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self
from urllib.parse import quote, urlencode, urlsplit

import yaml

from lib.paths import temp_dir
from lib.wait import TIMEOUT, wait_until

Object = dict[str, Any]
Objects = list[Object]
Manifest = Object | Path | str  # an object, a YAML file, or YAML text
VERSION = "rempart.dev/v1alpha1"
CONFLICT = "the object has been modified"


class _Loader(yaml.CSafeLoader):
    """Keeps timestamps as strings, like Kubernetes."""


_Loader.add_constructor("tag:yaml.org,2002:timestamp", _Loader.construct_yaml_str)


def load(*manifests: Manifest) -> Objects:
    """Returns the objects of these manifests, with each List expanded."""
    objects: Objects = []
    for one in manifests:
        documents = [one] if isinstance(one, dict) else yaml.load_all(one.read_text() if isinstance(one, Path) else one, _Loader)
        for document in filter(None, documents):
            objects += document["items"] if document.get("kind") == "List" else [document]
    return objects


def field(value: Any, path: str, default: Any = None) -> Any:
    """Returns the value at a path such as "status.waves.0.state", or `default`."""
    try:
        for step in path.split("."):
            value = value[int(step) if isinstance(value, list) else step]
    except (LookupError, TypeError):
        return default
    return value


def condition(resource: Object | None, name: str) -> Object:
    """Returns the status condition of this type, or {}."""
    return next((one for one in field(resource, "status.conditions") or [] if one["type"] == name), {})


class ApiError(Exception):
    def __init__(self, response: Response) -> None:
        super().__init__(f"{response.request}: {response.status} {response.message}")
        self.status, self.message = response.status, response.message


@dataclass(frozen=True)
class Response:
    request: str
    status: int
    body: Any  # parsed JSON, or text
    warnings: list[str]

    @property
    def ok(self) -> bool:
        return self.status < 300

    @property
    def message(self) -> str:
        return self.body.get("message", "") if isinstance(self.body, dict) else self.body

    def denied(self, words: str) -> bool:
        return self.status >= 400 and words in self.message

    def checked(self) -> Any:
        __tracebackhide__ = True
        if not self.ok:
            raise ApiError(self)
        return self.body


class Api:
    """Acts as the current user of a kubeconfig. Any thread may call it.

    `kind` is a Kind, such as "Pod" or "TenantKey". Extra keywords become query parameters: dryRun="All", labelSelector="a=b".
    `send` and `replace` return any response. The other methods raise ApiError.
    """

    def __init__(self, kubeconfig: Path) -> None:
        config = load(kubeconfig)[0]

        def entry(section: str, name: str) -> Object:
            return next(one[section] for one in config[section + "s"] if one["name"] == name)

        def pem(section: Object, name: str) -> str:
            return (kubeconfig.parent / section[name]).read_text() if name in section else base64.b64decode(section[f"{name}-data"]).decode()

        context = entry("context", config["current-context"])
        cluster, user = entry("cluster", context["cluster"]), entry("user", context["user"])
        self.server, self.ca = cluster["server"], pem(cluster, "certificate-authority")
        self._resources: dict[tuple[str, str], tuple[str, Object]] = {}
        self._authenticate(user.get("token", ""))
        if "token" not in user:
            identity = temp_dir("api") / "client.pem"
            identity.write_text(pem(user, "client-certificate") + "\n" + pem(user, "client-key"))
            self._tls.load_cert_chain(identity)

    def _authenticate(self, token: str) -> None:
        self._tls = ssl.create_default_context(cadata=self.ca)
        self._headers = [("Authorization", f"Bearer {token}")] if token else []
        self._idle: queue.SimpleQueue[http.client.HTTPSConnection] = queue.SimpleQueue()

    def as_user(self, user: str, *groups: str) -> Self:
        """Returns a client that impersonates this user."""
        other = copy.copy(self)
        other._headers = [*self._headers, ("Impersonate-User", user), *(("Impersonate-Group", group) for group in groups)]
        return other

    def with_token(self, token: str) -> Self:
        other = copy.copy(self)
        other._authenticate(token)
        return other

    def with_certificate(self, certificate: Path, key: Path) -> Self:
        other = self.with_token("")
        other._tls.load_cert_chain(certificate, key)
        return other

    def _connection(self) -> http.client.HTTPSConnection:
        try:
            connection = self._idle.get_nowait()
        except queue.Empty:
            return http.client.HTTPSConnection(urlsplit(self.server).netloc, context=self._tls, timeout=TIMEOUT)
        if connection.sock and select.select([connection.sock], [], [], 0)[0]:
            connection.close()  # the server has closed it; the next request reconnects
        return connection

    def send(self, method: str, path: str, body: object = None, content_type: str = "application/json", **query: object) -> Response:
        """A PATCH is a server-side apply if it has a fieldManager, a JSON patch if the body is a list, and else a merge patch."""
        if query:
            path += ("&" if "?" in path else "?") + urlencode(query)
        if method == "PATCH" and content_type == "application/json":
            patch = "apply-patch+yaml" if "fieldManager=" in path else "json-patch+json" if isinstance(body, list) else "merge-patch+json"
            content_type = f"application/{patch}"
        data = b"" if body is None else json.dumps(body, ensure_ascii=False).encode()
        connection = self._connection()
        try:
            connection.putrequest(method, path)
            for name, value in [*self._headers, ("Content-Type", content_type), ("Content-Length", str(len(data)))]:
                connection.putheader(name, value)
            connection.endheaders(data)
            response = connection.getresponse()
            text = response.read().decode(errors="replace")
        except BaseException:
            connection.close()
            raise
        self._idle.put(connection)
        parsed = json.loads(text) if text and response.headers.get_content_type() == "application/json" else text
        return Response(f"{method} {path}", response.status, parsed, response.headers.get_all("Warning", []))

    def call(self, method: str, path: str, body: object = None, **query: Any) -> Any:
        __tracebackhide__ = True

        def attempt() -> Response | None:
            response = self.send(method, path, body, **query)
            return None if response.status == 429 and "initializing" in response.message else response  # kubectl retries this too

        return wait_until(f"the watch cache of {path}", attempt).checked()

    def _versions(self) -> Iterator[str]:
        yield from ("v1", VERSION)
        yield from (group["preferredVersion"]["groupVersion"] for group in self.call("GET", "/apis")["groups"])

    def _discover(self, kind: str, api_version: str) -> tuple[str, Object] | None:
        for version in [api_version] if api_version else self._versions():
            prefix = "/api/v1" if version == "v1" else f"/apis/{version}"
            for resource in field(self.send("GET", prefix).body, "resources", []):
                if resource["kind"] == kind and "/" not in resource["name"]:
                    return prefix, resource
        return None

    def path(self, kind: str, name: str = "", namespace: str = "", api_version: str = "") -> str:
        """Returns the URL path of an object or a collection. `name` may end in a subresource: "web/status"."""
        if (kind, api_version) not in self._resources:
            self._resources[kind, api_version] = wait_until(f"the API server to serve {kind}", lambda: self._discover(kind, api_version), 30)
        prefix, resource = self._resources[kind, api_version]
        scope = f"/namespaces/{namespace}" if namespace and resource["namespaced"] else ""
        return f"{prefix}{scope}/{resource['name']}" + (f"/{quote(name)}" if name else "")

    def mutates(self) -> bool:
        """Whether the server has MutatingAdmissionPolicies, which add the region's node selector: Kubernetes 1.36 and newer."""
        return self.send("GET", "/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies").ok

    def _path_of(self, resource: Object, name: str, namespace: str) -> str:
        return self.path(resource["kind"], name, field(resource, "metadata.namespace") or namespace, resource["apiVersion"])

    def get(self, kind: str, name: str, namespace: str = "") -> Object:
        return self.call("GET", self.path(kind, name, namespace))

    def find(self, kind: str, name: str, namespace: str = "") -> Object | None:
        response = self.send("GET", self.path(kind, name, namespace))
        return None if response.status == 404 else response.checked()

    def items(self, kind: str, namespace: str = "", **query: object) -> Objects:
        return self.call("GET", self.path(kind, "", namespace), **query)["items"]

    def create(self, manifest: Manifest, namespace: str = "default", **query: object) -> Object:
        (resource,) = load(manifest)
        return self.call("POST", self._path_of(resource, "", namespace), resource, **{"fieldValidation": "Strict", **query})

    def apply(self, *manifests: Manifest, namespace: str = "default", **query: object) -> Objects:
        """Uses server-side apply, and overrides conflicts."""
        query = {"fieldManager": "test", "force": "true", **query}
        return [self.call("PATCH", self._path_of(one, one["metadata"]["name"], namespace), one, **query) for one in load(*manifests)]

    def patch(self, kind: str, name: str, patch: Object | Objects, namespace: str = "", **query: object) -> Object:
        return self.call("PATCH", self.path(kind, name, namespace), patch, **query)

    def replace(self, kind: str, name: str, change: Callable[[Object], Object], **query: Any) -> Response:
        """Writes what `change` makes of the stored object, and returns any response but a conflict with a controller's write."""
        def attempt() -> Response | None:
            response = self.send("PUT", self.path(kind, name), change(self.get(kind, name)), **query)
            return None if response.denied(CONFLICT) else response

        return wait_until(f"a write of {kind} {name} without a conflict", attempt)

    def delete(self, kind: str, name: str, namespace: str = "", missing_ok: bool = False, **query: Any) -> None:
        """Does not wait for finalizers: see wait_for_deletion."""
        response = self.send("DELETE", self.path(kind, name, namespace), **query)
        if not (missing_ok and response.status == 404):
            response.checked()

    def create_namespace(self, name: str, labels: dict[str, str] | None = None) -> None:
        """Also creates the default service account, without which pods are denied."""
        self.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels or {}}},
                   {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default", "namespace": name}})

    def token(self, account: str, namespace: str, **spec: object) -> str:
        """Returns a service account token. `spec` has fields of a TokenRequest, such as audiences and boundObjectRef."""
        path = f"/api/v1/namespaces/{namespace}/serviceaccounts/{account}/token"
        return self.call("POST", path, {"spec": {"expirationSeconds": 7200, **spec}})["status"]["token"]

    def wait_for(self, kind: str, name: str, check: Callable[[Object], object] = bool, namespace: str = "", *, what: str = "",
                 timeout: float = TIMEOUT) -> Object:
        """Returns the object once it exists and passes the check. A timeout shows its status."""
        __tracebackhide__ = True
        last = None

        def attempt() -> Object | None:
            nonlocal last
            last = self.find(kind, name, namespace)
            return last if last and check(last) else None

        return wait_until(lambda: f"{kind} {name} {what}: {json.dumps(last.get('status', last), indent=1) if last else 'not found'}",
                          attempt, timeout)

    def wait_for_field(self, kind: str, name: str, path: str, value: object, namespace: str = "", timeout: float = TIMEOUT) -> Object:
        __tracebackhide__ = True
        return self.wait_for(kind, name, lambda one: field(one, path) == value, namespace, what=f"to have {path}={value!r}", timeout=timeout)

    def wait_for_condition(self, kind: str, name: str, type_: str, namespace: str = "", *, message: str = "", timeout: float = TIMEOUT,
                           **wanted: str) -> Object:
        """Returns the condition once it has these fields (status="True" if none is given), and its message contains `message`."""
        __tracebackhide__ = True
        wanted = wanted or {"status": "True"}

        def matches(resource: Object) -> bool:
            found = condition(resource, type_)
            generation = field(resource, "metadata.generation")  # after an edit, a region's old Ready says nothing
            is_stale = (kind, type_) == ("SovereignRegion", "Ready") and found.get("observedGeneration") != generation
            return not is_stale and wanted.items() <= found.items() and message in found.get("message", "")

        return condition(self.wait_for(kind, name, matches, namespace, what=f"to have {type_} {wanted} {message}", timeout=timeout), type_)

    def wait_for_deletion(self, kind: str, name: str, namespace: str = "", timeout: float = TIMEOUT) -> None:
        __tracebackhide__ = True
        wait_until(f"the deletion of {kind} {name}", lambda: self.find(kind, name, namespace) is None, timeout)
