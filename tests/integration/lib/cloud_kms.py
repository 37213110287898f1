"""Stand-ins for OVHcloud KMS and Scaleway Key Manager on loopback: encrypt, decrypt, and read a key.

`hack/clients cloud-kms` checks them with the providers' SDKs. Neither was compared with a live account. "Assumed" marks what no source states.
"""
import json
import secrets
import socket
import ssl
import threading
import time
from abc import ABC, abstractmethod
from base64 import b64decode, b64encode, urlsafe_b64encode
from contextlib import suppress
from email.message import Message
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import Any, Literal, Self
from uuid import uuid4

from lib.net import create_certificate
from lib.paths import temp_dir

Json = dict[str, Any]
Answer = tuple[int, Json | None]
Failure = Literal["malformed", "undecryptable", "unauthenticated", "missing", "disabled", "limited", "unavailable"]


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: CloudKms

    def do_GET(self) -> None:
        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with self.server.lock:
            status, answer = self.server.answer(self.command, self.path, self.headers, request)
        time.sleep(self.server.latency)
        body = json.dumps(answer).encode() if answer else b""
        self.send_response_only(status)
        for name, value in self.server.headers(status).items():
            self.send_header(name, value)
        if answer:
            self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET


class CloudKms(ThreadingTCPServer, ABC):
    """Serves inside `with`. A key is named by its URL, and a ciphertext is a random handle in the provider's format."""

    daemon_threads = True
    request_queue_size = 128
    ENABLED: str
    DISABLED: str
    MAX_PLAINTEXT: int

    def __init__(self, keys_path: str, client_certificate: bool = False) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.latency = 0.0  # seconds before each answer
        self.unavailable = False  # every request gets 503
        self.rate_limited = 0  # that many next requests get 429
        self.requests = 0
        self.tunnels: list[str] = []  # the targets of CONNECT requests
        self.lock = threading.Lock()
        self.keys_path = keys_path  # a change moves all keys to a new address
        self._states: dict[str, str] = {}
        self._plaintexts: dict[tuple[str, str, bytes], bytes] = {}  # by key, ciphertext and associated data
        self._connections: list[socket.socket] = []

        folder, self.credentials = temp_dir("cloud-kms"), temp_dir("credentials")
        issuer = create_certificate(folder / "ca.crt", folder / "ca.key", f"/CN=KMS {uuid4()}")
        self.ca = issuer[0]
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(*create_certificate(folder / "tls.crt", folder / "tls.key", names="IP:127.0.0.1,DNS:servers.example",
                                                      issuer=issuer))
        (self.credentials / "ca.crt").write_bytes(self.ca.read_bytes())
        self._token = None if client_certificate else str(uuid4())
        if self._token:
            (self.credentials / "token").write_text(self._token)
        else:
            create_certificate(self.credentials / "tls.crt", self.credentials / "tls.key", "/CN=client", issuer=issuer)
            self._tls.load_verify_locations(self.ca)
            self._tls.verify_mode = ssl.CERT_OPTIONAL  # the real host also serves clients with a token; answer() requires it
        self._peer = threading.local()

    def create_key(self) -> str:
        url = f"https://127.0.0.1:{self.server_address[1]}{self.keys_path}{uuid4()}"
        self.enable(url)
        return url

    def root_uri(self, url: str) -> str:
        """Returns the value for `rempart-keys --root`."""
        return f"{url}?credentials-dir={self.credentials}"

    def enable(self, url: str) -> None:
        self._set_state(url, self.ENABLED)

    def disable(self, url: str) -> None:
        self._set_state(url, self.DISABLED)

    def delete(self, url: str) -> None:
        """The key is gone for good: 404."""
        self._set_state(url, "")

    def _set_state(self, url: str, state: str) -> None:
        self._states[url.rpartition("/")[2]] = state

    def answer(self, method: str, path: str, headers: Message, body: bytes) -> Answer:
        """Assumed: the order of the checks, and that a body must be declared as JSON."""
        self.requests += 1
        key, _, operation = path.removeprefix(self.keys_path).partition("/")
        if self.unavailable:
            return self._error("unavailable", key)
        if self.rate_limited > 0:
            self.rate_limited -= 1
            return self._error("limited", key)
        if not (self._has_token(headers) if self._token else self._peer.certificate):
            return self._error("unauthenticated", key)
        if not (state := self._states.get(key)) or (method, operation) not in (("GET", ""), ("POST", "encrypt"), ("POST", "decrypt")):
            return self._error("missing", key)
        if method == "GET":
            return 200, self._describe(key, state)
        if state != self.ENABLED:
            return self._error("disabled", key)
        if headers.get_content_type() == "application/json":
            with suppress(ValueError, KeyError, TypeError, AttributeError):
                return (self._encrypt if operation == "encrypt" else self._decrypt)(key, json.loads(body))
        return self._error("malformed", key)

    def _encrypt(self, key: str, request: Json) -> Answer:
        plaintext = b64decode(request["plaintext"], validate=True)
        if not 1 <= len(plaintext) <= self.MAX_PLAINTEXT:
            return self._error("malformed", key)
        ciphertext = self._ciphertext(key, len(plaintext))
        self._plaintexts[key, ciphertext, self._associated_data(request)] = plaintext
        return 200, self._common_fields(key) | {"ciphertext": ciphertext}

    def _decrypt(self, key: str, request: Json) -> Answer:
        if not (plaintext := self._plaintexts.get((key, request["ciphertext"], self._associated_data(request)))):
            return self._error("undecryptable", key)
        return 200, self._common_fields(key) | {"plaintext": b64encode(plaintext).decode()}

    def headers(self, status: int) -> dict[str, str]:
        return {}

    def _common_fields(self, key: str) -> Json:
        return {}

    @abstractmethod
    def _has_token(self, headers: Message) -> bool: ...
    @abstractmethod
    def _associated_data(self, request: Json) -> bytes: ...
    @abstractmethod
    def _ciphertext(self, key: str, size: int) -> str: ...
    @abstractmethod
    def _describe(self, key: str, state: str) -> Json: ...
    @abstractmethod
    def _error(self, failure: Failure, key: str) -> Answer: ...

    def finish_request(self, request: Any, client_address: Any) -> None:
        """Runs in the connection's thread, so a stalled handshake delays nobody else."""
        if request.recv(1, socket.MSG_PEEK) == b"C":  # as a proxy, whose every tunnel leads here
            self.tunnels.append(request.recv(4096).split()[1].decode())
            request.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
        with suppress(OSError), self._tls.wrap_socket(request, server_side=True) as connection:
            self._connections.append(connection)
            self._peer.certificate = connection.getpeercert()
            super().finish_request(connection, client_address)

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()
        for connection in self._connections:
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


class OvhKms(CloudKms):
    """Follows ovh/okms-sdk-go 0.5.1, and kms-usage.mdx and okms-authentication-methods.mdx in ovh/ovhcloud-docs."""

    ENABLED, DISABLED = "active", "deactivated"
    MAX_PLAINTEXT = 4095  # "less than 4 kB"; both exact bounds are assumed
    max_context = 64

    def __init__(self, client_certificate: bool = False) -> None:
        super().__init__(f"/api/{uuid4()}/v1/servicekey/", client_certificate)

    def _has_token(self, headers: Message) -> bool:
        return headers["Authorization"] == f"Bearer {self._token}"

    def _associated_data(self, request: Json) -> bytes:
        context = request.get("context") or ""  # text, not base64
        if len(context) > self.max_context:
            raise ValueError("the context is too long")
        return context.encode()

    def _ciphertext(self, key: str, size: int) -> str:
        # A JWE. Assumed: its compact form and its header.
        header = json.dumps({"alg": "dir", "enc": "A256GCM", "kid": key}).encode()
        return ".".join((urlsafe_b64encode(header).decode().rstrip("="), *map(secrets.token_urlsafe, (0, 12, size, 16))))

    def _describe(self, key: str, state: str) -> Json:
        return {"id": key, "name": "root", "type": "oct", "size": 256, "operations": ["encrypt", "decrypt"], "keys": None,
                "attributes": {"state": state, "extractable": False, "never_extractable": True, "sensitive": True, "always_sensitive": True}}

    def _error(self, failure: Failure, key: str) -> Answer:
        # The SDK has the fields, these codes, and every status but 503. Assumed: which failure gets which, the texts, and error_id.
        status, code, text = {
            "malformed": (400, 50405377, "Invalid request"),
            "undecryptable": (400, 33628161, "Decryption failed"),
            "disabled": (400, 17178625, "Key is not active"),
            "unauthenticated": (401, 50475011, "Authentication failed"),
            "missing": (404, 17190913, "Key not found"),
            "limited": (429, 50425858, "Too many requests"),
            "unavailable": (503, 50425858, "Service unavailable"),
        }[failure]
        return status, {"error_code": code, "error_id": str(uuid4()), "errors": [text], "request_id": str(uuid4())}


class ScalewayKms(CloudKms):
    """Follows scaleway/scaleway-sdk-go 1.44.0, and the real answers recorded in scaleway/terraform-provider-scaleway (keymanager/testdata)."""

    ENABLED, DISABLED = "enabled", "disabled"
    MAX_PLAINTEXT = 65535

    def __init__(self, region: str = "fr-par") -> None:
        super().__init__(f"/key-manager/v1alpha1/regions/{region}/keys/")
        self.region, self._project, self._version = region, str(uuid4()), 1

    def rotate(self) -> None:
        """Gives every key a new version, and encrypts nothing again."""
        self._version += 1

    @staticmethod
    def version_of(ciphertext: str) -> int:
        """Assumed: that the recorded ciphertexts' first bytes, 1 0 0 0 1, end with the version."""
        return int.from_bytes(b64decode(ciphertext)[1:5])

    def _decrypt(self, key: str, request: Json) -> Answer:
        status, answer = super()._decrypt(key, request)
        if status == 200 and answer and self.version_of(request["ciphertext"]) < self._version:
            answer["ciphertext"] = (self._encrypt(key, request | {"plaintext": answer["plaintext"]})[1] or {})["ciphertext"]
        return status, answer

    def schedule_deletion(self, url: str) -> None:
        """What the provider's DELETE does. For seven days the key can be read and restored (`enable`), and then it is gone (`delete`)."""
        self._set_state(url, "scheduled_for_deletion")

    def headers(self, status: int) -> dict[str, str]:
        # Recorded with 200 and 400; assumed with the others. The limit is not enforced here.
        return {"X-Ratelimit-Limit": "50, 50;w=1", "X-Ratelimit-Remaining": "0" if status == 429 else "49", "X-Ratelimit-Reset": "1",
                "X-Request-Id": str(uuid4())}

    def _common_fields(self, key: str) -> Json:
        return {"key_id": key, "ciphertext": None}  # decrypt has a ciphertext only after a rotation

    def _has_token(self, headers: Message) -> bool:
        return headers["X-Auth-Token"] == self._token

    def _associated_data(self, request: Json) -> bytes:
        return b64decode(request.get("associated_data") or "", validate=True)

    def _ciphertext(self, key: str, size: int) -> str:
        return b64encode(b"\1" + self._version.to_bytes(4) + secrets.token_bytes(12 + size + 16)).decode()

    def _describe(self, key: str, state: str) -> Json:
        date = "2026-01-01T00:00:00.000000Z"
        return {"srn": f"srn://key-manager.scw.eu/regions/{self.region}/keys/{key}", "id": key, "project_id": self._project, "name": "root",
                "usage": {"symmetric_encryption": "aes_256_gcm"}, "state": state, "rotation_count": self._version, "created_at": date,
                "updated_at": date, "protected": False, "locked": False, "description": None, "tags": [], "rotated_at": date, "rotation_policy": None,
                "origin": "scaleway_kms", "deletion_requested_at": date if state == "scheduled_for_deletion" else None,
                "protection_level": "software", "region": self.region}

    def _error(self, failure: Failure, key: str) -> Answer:
        def invalid(argument: str, text: str) -> Answer:
            return 400, {"type": "invalid_arguments", "message": "invalid argument(s)",
                         "details": [{"argument_name": argument, "reason": "constraint", "help_message": text}]}

        answers: dict[Failure, Answer] = {
            "undecryptable": invalid("ciphertext", "cipher: message authentication failed"),  # recorded
            # The SDK has these types and their fields. Assumed: which failure gets which, the statuses, and the texts.
            "malformed": invalid("body", "a field is missing, wrongly encoded or too long"),
            "unauthenticated": (401, {"type": "denied_authentication", "message": "authentication is denied", "method": "api_key",
                                      "reason": "not_found"}),
            "missing": (404, {"type": "not_found", "message": "resource is not found", "resource": "key", "resource_id": key}),
            "disabled": (412, {"type": "precondition_failed", "message": "precondition is not respected",
                               "precondition": "unknown_precondition", "help_message": "key is not enabled"}),
            # Assumed: the gateway sends neither JSON nor Retry-After, as a user reported of 429 in 2017.
            "limited": (429, None),
            "unavailable": (503, None),
        }
        return answers[failure]
