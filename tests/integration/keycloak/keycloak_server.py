"""Runs Keycloak on loopback, and logs in through its HTML forms with the authorization code flow."""
import base64
import hashlib
import hmac
import html
import json
import re
import secrets
import socket
import ssl
import subprocess
import time
import unittest
import urllib.request
from typing import Any, Self
from urllib.error import HTTPError
from urllib.parse import parse_qs, urlencode, urlsplit

from lib.api import Object
from lib.net import NO_ANSWER, create_certificate, free_port
from lib.paths import bootstrap, shell_path, temp_dir
from lib.process import Process
from lib.wait import TIMEOUT

NOT_DOWNLOADED = 77  # exit status of hack/bootstrap


def totp(secret: str) -> str:
    """Returns the current code of RFC 6238, with Keycloak's defaults: SHA-1, 30 seconds, 6 digits."""
    digest = hmac.digest(secret.encode(), (int(time.time()) // 30).to_bytes(8), "sha1")
    offset = digest[-1] & 0xF
    return f"{(int.from_bytes(digest[offset:offset + 4]) & 0x7FFFFFFF) % 10**6:06}"


def user(name: str, password: str, group: str, otp_secret: str | None = None) -> Object:
    """Returns a user of a realm file. Keycloak would ask for a missing name or address at the login."""
    credentials = [{"type": "password", "value": password}]
    if otp_secret:
        credentials.append({"type": "otp", "secretData": json.dumps({"value": otp_secret}),
                            "credentialData": json.dumps({"subType": "totp", "algorithm": "HmacSHA1", "period": 30, "digits": 6})})
    return {"username": name, "firstName": name, "lastName": "Martin", "email": f"{name}@acme.example", "enabled": True,
            "groups": [group], "credentials": credentials}


class Keycloak:
    """Serves one realm, which has one client, with the certificate `ca`. It starts at once, and `with` stops it."""

    def __init__(self, realm: Object) -> None:
        try:
            bootstrap("keycloak")
        except subprocess.CalledProcessError as error:
            if error.returncode == NOT_DOWNLOADED:
                raise unittest.SkipTest("Maven cannot download Keycloak: see hack/bootstrap keycloak") from error
            raise
        home, port = temp_dir("keycloak"), free_port()
        (home / "lib").symlink_to(shell_path("keycloak_dir") / "lib")
        (home / "data/import").mkdir(parents=True)
        (home / "data/import/realm.json").write_text(json.dumps(realm))
        (home / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")  # Java then asks no name server
        self.ca, key = create_certificate(home / "tls.crt", home / "tls.key")
        self.issuer = f"https://127.0.0.1:{port}/realms/{realm['realm']}"
        (client,) = realm["clients"]
        self.client = {"client_id": client["clientId"], "redirect_uri": client["redirectUris"][0]}
        # Not through kc.sh: its child would survive a SIGKILL, and its data would go to the shared installation.
        self._process = Process(
            "keycloak", "java", "-Xmx512m", "-XX:TieredStopAtLevel=1", f"-Dkc.home.dir={home}", f"-Djdk.net.hosts.file={home}/hosts",
            "-Djava.util.concurrent.ForkJoinPool.common.threadFactory=io.quarkus.bootstrap.forkjoin.QuarkusForkJoinWorkerThreadFactory",
            "-jar", home / "lib/quarkus-run.jar", "start", "--optimized", "--import-realm", "--cache=local",
            "--http-host=127.0.0.1", f"--https-port={port}", f"--hostname=https://127.0.0.1:{port}",
            f"--https-certificate-file={self.ca}", f"--https-certificate-key-file={key}",
            env={"DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={home}/no-bus"}, cwd=home)

    def wait_until_ready(self) -> None:
        self._process.wait_until("the realm", lambda: Browser(self).read(f"{self.issuer}/.well-known/openid-configuration"),
                                 retry=NO_ANSWER, timeout=5 * TIMEOUT)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.stop()


class _StayInRealm(urllib.request.HTTPRedirectHandler):
    def __init__(self, issuer: str) -> None:
        self._issuer = issuer

    def redirect_request(self, *arguments: Any) -> urllib.request.Request | None:
        return super().redirect_request(*arguments) if arguments[-1].startswith(f"{self._issuer}/") else None


class Browser:
    """One person's cookies and tokens."""

    def __init__(self, server: Keycloak) -> None:
        self._client, self._endpoints, self._refresh_token = server.client, f"{server.issuer}/protocol/openid-connect", ""
        self._opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(), _StayInRealm(server.issuer),
            urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=server.ca)))

    def read(self, url: str, form: dict[str, str] | None = None) -> str:
        with self._opener.open(url, urlencode(form).encode() if form else None, TIMEOUT) as response:
            return response.read().decode()

    def log_in(self, *forms: dict[str, str]) -> str:
        """Returns an ID token. Fails unless Keycloak shows exactly these forms, in this order."""
        verifier, unanswered = secrets.token_urlsafe(32), list(forms)
        challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).rstrip(b"=").decode()
        query = urlencode(self._client | {"response_type": "code", "scope": "openid", "code_challenge": challenge, "code_challenge_method": "S256"})
        try:
            page = self.read(f"{self._endpoints}/auth?{query}")
            while unanswered:
                form = unanswered.pop(0)
                action = re.search(r'<form[^>]* action="([^"]+)"', page)
                assert action and all(f'name="{name}"' in page for name in form), f"expected a form with {list(form)}:\n{page}"
                page = self.read(html.unescape(action[1]), form)
        except HTTPError as redirect:
            if redirect.code != 302:
                raise
            assert not unanswered, f"Keycloak did not ask for {list(unanswered[0])}"
            (code,) = parse_qs(urlsplit(redirect.headers["Location"]).query)["code"]
            return self._id_token(grant_type="authorization_code", code=code, code_verifier=verifier)
        raise AssertionError(f"Keycloak shows another page:\n{page}")

    def refresh(self) -> str:
        """Returns a new ID token for the last login."""
        return self._id_token(grant_type="refresh_token", refresh_token=self._refresh_token)

    def _id_token(self, **grant: str) -> str:
        tokens = json.loads(self.read(f"{self._endpoints}/token", self._client | grant))
        self._refresh_token = tokens["refresh_token"]
        return tokens["id_token"]
