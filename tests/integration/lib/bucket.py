"""A write-once S3 bucket in memory, with the cold storage that SeaweedFS lacks."""
import hashlib
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Self

from lib.key_client import b64
from lib.paths import temp_dir

ACCESS_KEY = "rempart"


class Bucket:
    """Serves on loopback inside `with`. It checks the access key, but no signature. Objects in `cold` answer only HEAD."""

    def __init__(self) -> None:
        self.objects: dict[str, bytes] = {}
        self.cold: set[str] = set()
        self.credentials = temp_dir("credentials")
        for name in ("access-key-id", "secret-access-key"):
            (self.credentials / name).write_text(ACCESS_KEY)
        bucket = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self) -> None:
                status, content = bucket._answer(self, self.rfile.read(int(self.headers.get("Content-Length", 0))))
                body = content if isinstance(content, bytes) else f"<Error><Code>{content}</Code></Error>".encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.send_header("ETag", f'"{hashlib.md5(body).hexdigest()}"')
                self.end_headers()
                self.wfile.write(b"" if self.command == "HEAD" else body)

            do_HEAD = do_PUT = do_GET

            def log_message(self, *_: object) -> None:
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)

    def _answer(self, request: BaseHTTPRequestHandler, upload: bytes) -> tuple[int, bytes | str]:
        """Returns the status, and the body or the error's code."""
        key = request.path.removeprefix("/audit/")
        if f"Credential={ACCESS_KEY}/" not in request.headers["Authorization"]:
            return 403, "InvalidAccessKeyId"
        if request.command != "PUT":
            if key in self.cold and request.command == "GET":
                return 403, "InvalidObjectState"
            return (200, self.objects[key]) if key in self.objects else (404, "NoSuchKey")
        if key in self.objects:
            return 403, "AccessDenied"
        if request.headers["Content-MD5"] != b64(hashlib.md5(upload).digest()):
            return 400, "BadDigest"
        self.objects[key] = upload
        return 200, b""

    @property
    def env(self) -> dict[str, object]:
        """Makes the key service archive to this bucket."""
        return {"REMPART_ARCHIVE_URL": f"http://127.0.0.1:{self._server.server_port}/audit", "REMPART_ARCHIVE_ALLOW_PLAIN_HTTP": "true",
                "REMPART_ARCHIVE_CREDENTIALS_DIR": self.credentials}

    def load(self, folder: Path) -> None:
        self.objects |= {str(file.relative_to(folder)): file.read_bytes() for file in folder.rglob("*") if file.is_file()}

    def save(self, folder: Path) -> None:
        for key, content in self.objects.copy().items():
            (folder / key).parent.mkdir(parents=True, exist_ok=True)
            (folder / key).write_bytes(content)

    def __enter__(self) -> Self:
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._server.shutdown()
        self._server.server_close()
