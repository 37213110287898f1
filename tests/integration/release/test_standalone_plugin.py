"""The plugin's archive runs with nothing else installed, and finds other distributions' name servers and CA certificates."""
import json
import os
import shutil
import socketserver
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib.net import create_certificate
from lib.network_namespace import network_namespace
from lib.paths import SAMPLES, bootstrap, temp_dir
from lib.process import Result, run
from lib.registry import Request, Server
from lib.release import VERSION

HOST = "servers.test"
CHECK = ("check", "--region", "region-france.yaml", "-n", "acme", "-o", "json", "pod.yaml")
POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec:\n  hostNetwork: true\n  containers: [{name: web, image: nginx}]\n"


def unpack(release: Path, root: Path, architecture: str = "amd64") -> Path:
    """Adds the plugin and the input of CHECK to a folder."""
    run("tar", "-C", root, "-xzf", release / f"kubectl-rempart_{VERSION}_linux_{architecture}.tar.gz", "kubectl-rempart")
    shutil.copy(SAMPLES / "region-france.yaml", root)
    (root / "pod.yaml").write_text(POD)
    return root


def write(root: Path, path: str, text: str) -> None:
    (root / path).parent.mkdir(parents=True, exist_ok=True)
    (root / path).write_text(text)


def in_root(root: Path, *arguments: object, **env: object) -> Result:
    if os.geteuid():
        pytest.skip("chroot needs root")
    settings = (f"{name}={value}" for name, value in env.items())
    return run("env", "-i", *settings, shutil.which("chroot"), root, "/kubectl-rempart", *arguments, status=None)


def assert_checks_like_the_debian_package(release: Path, result: Result) -> None:
    folder = unpack(release, temp_dir())
    run("dpkg-deb", "--extract", release / f"kubectl-rempart_{VERSION}_amd64.deb", folder)
    expected = json.loads(run(folder / "usr/bin/kubectl-rempart", *CHECK, cwd=folder, status=1).stdout)["violations"]
    assert result.status == 1, result.output
    assert expected and json.loads(result.stdout)["violations"] == expected


class NameServer(socketserver.BaseRequestHandler):
    """Answers each question for an IPv4 address with 127.0.0.1."""

    def handle(self) -> None:
        query, socket = self.request
        question = query[12:query.index(0, 12) + 5]
        answers = [bytes.fromhex("c00c 0001 0001 00000000 0004 7f000001")] if question.endswith(b"\0\1\0\1") else []
        socket.sendto(query[:2] + bytes([0x81, 0x80, 0, 1, 0, len(answers), 0, 0, 0, 0]) + question + b"".join(answers), self.client_address)


class Network:
    """A name server, and one HTTPS server that stands for an API server and a registry."""

    def __init__(self) -> None:
        folder = temp_dir()
        self._tls = create_certificate(folder / "tls.crt", folder / "tls.key", names=f"DNS:{HOST}")
        self.ca, self._paths = self._tls[0].read_text(), list[str]()
        self.https, self.dns = Server(self._respond, self._tls), socketserver.UDPServer(("127.0.0.1", 53), NameServer)
        self.host = f"{HOST}:{self.https.port}"
        threading.Thread(target=self.dns.serve_forever, daemon=True).start()

    def _respond(self, request: Request) -> None:
        self._paths.append(request.path)
        request.answer(404)

    def reached(self, root: Path, *arguments: object, **env: object) -> bool:
        self._paths.clear()
        result = in_root(root, *arguments, **env)
        assert result.status in (1, 2), result.output
        assert self._paths or "certificate" in result.output, result.output
        return bool(self._paths)

    def trusted_by(self, root: Path, *flags: str, **env: object) -> list[bool]:
        """Tries both of the plugin's HTTP clients: the one for Kubernetes, and libcurl, which gets the flags."""
        write(root, "kubeconfig", json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
            "clusters": [{"name": "a", "cluster": {"server": f"https://{self.host}"}}], "users": [{"name": "a", "user": {"token": "a"}}]}))
        write(root, "images.yaml", POD.replace("nginx", f"'{self.host}/acme/web:1'"))
        return [self.reached(root, "release", "list", "--kubeconfig", "/kubeconfig", **env),
                self.reached(root, "images", "copy", "images.yaml", "--to", f"{self.host}/mirror", *flags, **env)]


@pytest.fixture
def network() -> Iterator[Network]:
    with network_namespace("192.0.2.1"):
        started = Network()
        with started.https, started.dns:
            yield started
            started.dns.shutdown()


def test_plugin_checks_manifests_in_an_empty_root(release: Path, work: Path) -> None:
    assert_checks_like_the_debian_package(release, in_root(unpack(release, work), *CHECK))


def test_arm64_plugin_checks_manifests_without_libraries(release: Path, work: Path) -> None:
    bootstrap("arm64")
    plugin = unpack(release, work, "arm64") / "kubectl-rempart"
    assert "NEEDED" not in run("readelf", "--dynamic", plugin).stdout
    assert_checks_like_the_debian_package(release, run("qemu-aarch64", plugin, *CHECK, cwd=work, status=None))


@pytest.mark.parametrize("bundle", ["etc/ssl/certs/ca-certificates.crt", "etc/pki/tls/certs/ca-bundle.crt", "etc/ssl/ca-bundle.pem",
                                    "etc/ssl/cert.pem"])
def test_plugin_uses_dns_and_the_distributions_cas(release: Path, work: Path, network: Network, bundle: str) -> None:
    root = unpack(release, work)
    write(root, "etc/resolv.conf", "nameserver 127.0.0.1\n")
    # Without the module for mDNS, glibc would stop there.
    write(root, "etc/nsswitch.conf", "hosts: files mdns4_minimal [UNAVAIL=return] resolve dns\n")
    assert network.trusted_by(root) == [False, False]
    write(root, bundle, network.ca)
    assert network.trusted_by(root) == [True, True]


def test_given_cas_replace_the_distributions(release: Path, work: Path, network: Network) -> None:
    root = unpack(release, work)
    write(root, "etc/hosts", f"127.0.0.1 {HOST}\n")
    write(root, "etc/pki/tls/certs/ca-bundle.crt", network.ca)
    create_certificate(root / "other.pem", root / "other.key")
    assert network.trusted_by(root, SSL_CERT_FILE="/other.pem") == [False, False]
    assert network.trusted_by(root, "--ca-file", "/other.pem") == [True, False]


@pytest.fixture(scope="module")
def debian_11() -> Path:
    if os.geteuid() or run("unshare", "--mount", "true", status=None).status:
        pytest.skip("debootstrap needs root and mount namespaces")
    bootstrap("image-build")
    root = temp_dir() / "debian"
    # --foreign only unpacks the essential packages, which is enough for a root with another glibc.
    run("unshare", "--mount", "debootstrap", "--foreign", "--variant=minbase", "bullseye", root, timeout=3600)
    return root


def test_plugin_runs_on_debian_11(release: Path, debian_11: Path, network: Network) -> None:
    root = unpack(release, debian_11)
    assert "2.31" in run("chroot", root, "getconf", "GNU_LIBC_VERSION").stdout
    assert_checks_like_the_debian_package(release, in_root(root, *CHECK))
    write(root, "etc/resolv.conf", "nameserver 127.0.0.1\n")
    write(root, "etc/nsswitch.conf", "hosts: compat files dns\n")  # it has this module, built for its own glibc
    write(root, "etc/ssl/certs/ca-certificates.crt", network.ca)
    assert network.trusted_by(root) == [True, True]
