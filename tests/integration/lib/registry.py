"""Image registries on loopback, their token service, and proxies in front of them."""
import base64
import contextlib
import functools
import http.client
import http.server
import json
import re
import select
import socket
import ssl
import threading
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import Self

from lib.paths import bootstrap, temp_dir
from lib.process import Process, run

KeyPair = tuple[Path, Path]  # a certificate and its key


def create_registry_certificate(folder: Path, *hostnames: str) -> KeyPair:
    """The key is RSA, because it also signs RS256 tokens."""
    names = ",".join(["IP:127.0.0.1", *(f"DNS:{name}" for name in hostnames)])
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", 2, "-subj", "/CN=registries", "-addext", f"subjectAltName={names}",
        "-keyout", folder / "tls.key", "-out", folder / "tls.pem")
    return folder / "tls.pem", folder / "tls.key"


def basic_auth(user: str) -> str:
    return base64.b64encode(f"{user}:{user}-secret".encode()).decode()


def sign(key: Path, text: str) -> bytes:
    return bytes.fromhex(run("openssl", "dgst", "-sha256", "-hex", "-sign", key, stdin=text).stdout.split()[-1])


class Request(http.server.BaseHTTPRequestHandler):
    server: Server
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_: object) -> None:
        pass

    def do_GET(self) -> None:
        self.server.respond(self)

    do_HEAD = do_CONNECT = do_GET

    def answer(self, status: int, body: bytes = b"", headers: dict[str, str] | None = None, length: int | None = None) -> None:
        """A `length` other than the body's breaks the connection."""
        self.send_response(status)
        for name, value in (headers or {}).items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(body) if length is None else length))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)
            self.close_connection = length not in (None, len(body))


class Server(http.server.ThreadingHTTPServer):
    """Calls `respond` for each request. It starts at once, and `with` stops it."""

    request_queue_size = 128

    def __init__(self, respond: Callable[[Request], None], tls: KeyPair | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Request)
        self.respond, self.port = respond, self.server_address[1]
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: object) -> None:
        pass  # clients disconnect, and are killed

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class TokenService(Server):
    """`permissions` has each user's actions by registry name: {"anne": {"region": "pull,push"}}. See basic_auth for the passwords."""

    def __init__(self, tls: KeyPair, permissions: dict[str, dict[str, str]]) -> None:
        self._tls, self._permissions, self._token = tls, permissions, functools.cache(self._create_token)
        super().__init__(self._log_in, tls)

    def _create_token(self, user: str, service: str, scopes: tuple[str, ...]) -> str:
        def encode(data: bytes) -> str:
            return base64.urlsafe_b64encode(data).rstrip(b"=").decode()

        certificate, key = self._tls
        allowed, now = self._permissions.get(user, {}).get(service, "").split(","), int(time.time())
        access = [{"type": kind, "name": name, "actions": [one for one in actions.split(",") if one in allowed]}
                  for kind, name, actions in (scope.split(":") for scope in scopes)]
        parts = [{"typ": "JWT", "alg": "RS256", "x5c": ["".join(certificate.read_text().splitlines()[1:-1])]},
                 {"iss": "test", "sub": user, "aud": service, "nbf": now - 60, "exp": now + 7200, "access": access}]
        signed = ".".join(encode(json.dumps(part).encode()) for part in parts)
        return f"{signed}.{encode(sign(key, signed))}"

    def _log_in(self, request: Request) -> None:
        query = urllib.parse.parse_qs(urllib.parse.urlsplit(request.path).query)
        user = next((name for name in self._permissions if request.headers["Authorization"] == "Basic " + basic_auth(name)), "")
        token = self._token(user, query["service"][0], tuple(query.get("scope", [])))
        request.answer(200, json.dumps({"token": token, "expires_in": 300}).encode())


class HttpsProxy(Server):
    """Connects the hosts *.test to loopback. Denies all others, and lists them in `denied`."""

    def __init__(self) -> None:
        self.denied: list[str] = []
        super().__init__(self._tunnel)

    def _tunnel(self, request: Request) -> None:
        host, port = request.path.rsplit(":", 1)
        request.close_connection = True
        if not host.endswith(".test"):
            self.denied.append(host)
            request.send_error(403)
            return
        with socket.create_connection(("127.0.0.1", int(port))) as target:
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            request.send_response(200)
            request.end_headers()
            other = {target: request.connection, request.connection: target}
            while True:
                for side in select.select(list(other), [], [])[0]:
                    if not (data := side.recv(1 << 18)):
                        return
                    other[side].sendall(data)


Fault = Callable[[Request], object]  # returns a true value if it has handled the request


class FaultProxy(Server):
    """Forwards requests to the registry on `port`, unless `fault` handles them."""

    def __init__(self, port: int, tls: KeyPair) -> None:
        self._upstream, self._trust = port, ssl.create_default_context(cafile=tls[0])
        self.fault: Fault | None = None
        self.requests: list[tuple[str, str]] = []  # method and path
        super().__init__(self._forward, tls)

    def fetch(self, request: Request) -> tuple[int, bytes, dict[str, str], int]:
        """Returns the registry's response, as the arguments of Request.answer."""
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", self._upstream, context=self._trust)) as connection:
            connection.request(request.command, request.path, headers=dict(request.headers))
            reply = connection.getresponse()
            headers = {name: value for name, value in reply.getheaders() if name not in ("Content-Length", "Transfer-Encoding", "Date")}
            body = reply.read()
            return reply.status, body, headers, int(reply.headers.get("Content-Length", len(body)))

    def _forward(self, request: Request) -> None:
        self.requests.append((request.command, request.path))
        fault = self.fault
        if not (fault and fault(request)):
            request.answer(*self.fetch(request))


class Registry:
    """CNCF Distribution, with TLS and token login. `realm` is the URL of a TokenService that has the same certificate."""

    def __init__(self, name: str, tls: KeyPair, realm: str, hostname: str = "127.0.0.1") -> None:
        bootstrap("registry")
        folder = temp_dir(name)
        self._data, self._config = folder / "docker/registry/v2", folder / "config.yaml"
        self._config.write_text(json.dumps({
            "version": "0.1",
            "log": {"level": "info", "accesslog": {"disabled": True}},
            "storage": {"filesystem": {"rootdirectory": str(folder)}},
            "http": {"addr": "127.0.0.1:0", "secret": "test", "tls": {"certificate": str(tls[0]), "key": str(tls[1])}},
            "auth": {"token": {"realm": realm, "service": name, "issuer": "test", "rootcertbundle": str(tls[0])}},
        }))
        self._process = Process(f"registry-{name}", "registry", "serve", self._config, env={"OTEL_TRACES_EXPORTER": "none"})
        self.port = int(self._process.wait_until("its port", lambda: re.search(r"listening on [0-9.]+:([0-9]+)", self._process.output()))[1])
        self.host = f"{hostname}:{self.port}"

    def blob(self, digest: str) -> Path:
        return self._data / "blobs/sha256" / digest[7:9] / digest[7:] / "data"

    def has_repository(self, repository: str) -> bool:
        return (self._data / "repositories" / repository).exists()

    def has_manifest(self, repository: str, digest: str) -> bool:
        return (self._data / "repositories" / repository / "_manifests/revisions/sha256" / digest[7:] / "link").exists()

    def has_layer(self, repository: str, digest: str) -> bool:
        return (self._data / "repositories" / repository / "_layers/sha256" / digest[7:] / "link").exists()

    def collect_garbage(self) -> None:
        run("registry", "garbage-collect", "--delete-untagged", self._config)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()


class ReferrersRegistry:
    """crane's registry, which has the referrers API. It needs neither TLS nor a login."""

    def __init__(self) -> None:
        bootstrap("registry")
        self._process = Process("referrers-registry", "referrers-registry")
        self.host = self._process.wait_until("its port", lambda: re.search(r"listening on (\S+)", self._process.output()))[1]

    def requests(self) -> list[tuple[str, str]]:
        """Returns the method and path of each request so far."""
        return re.findall(r" (GET|HEAD|POST|PUT|PATCH|DELETE) (/\S+)", self._process.output())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()


class MemoryRegistry(Server):
    """A read-only registry without TLS or login. It serves `files`, whose keys are URL paths."""

    def __init__(self) -> None:
        self.files: dict[str, bytes] = {}
        super().__init__(lambda request: request.answer(200 if request.path in self.files else 404, self.files.get(request.path, b"")))
        self.host = f"127.0.0.1:{self.port}"
