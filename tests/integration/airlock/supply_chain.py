"""Real registries and signing tools around the receiver and the evaluator: a supplier, a scanner and two approvers."""
import datetime
import io
import json
import os
import random
import tarfile
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from lib.api import Object
from lib.cluster import Cluster
from lib.paths import temp_dir
from lib.process import Env, Process
from lib.registry import FaultProxy, HttpsProxy, Registry, TokenService, basic_auth, create_registry_certificate
from lib.supplier import custom_resource, follower, public_key
from lib.wait import wait_until
from lib.zot import Zot

BUILDER = "https://ci.vendor.example"
APPROVERS = ("anne", "bruno")
PERMISSIONS = {
    "supplier": {"supplier": "pull,push"},
    "scanner": {"quarantine": "pull,push"},
    "receiver": {"supplier": "pull", "quarantine": "pull,push"},
    "evaluator": {"quarantine": "pull", "region": "pull,push"},
    "approver": {"quarantine": "pull", "region": "pull"},
    "admin": {"supplier": "pull", "quarantine": "pull", "region": "pull,push"},
}
DEBIAN_12 = {"etc/os-release": b'ID=debian\nVERSION_ID="12"\n', "etc/debian_version": b"12.5\n"}
Finding = tuple[str, str, str, str]  # ID, severity, package, version
Packages = dict[str, str]  # versions by name


def now(**ago: float) -> str:
    return (datetime.datetime.now(datetime.UTC) - datetime.timedelta(**ago)).isoformat()


def has(text: str, *parts: str) -> None:
    for part in parts:
        assert part in text, f"no '{part}' in:\n{text}"


def trivy(*findings: Finding, architecture: str = "amd64", **ago: float) -> Object:
    """Returns a Trivy report as cosign's vuln predicate."""
    listed = [{"VulnerabilityID": name, "Severity": severity, "PkgName": package, "InstalledVersion": version,
               "PkgIdentifier": {"PURL": f"pkg:deb/debian/{package}@{version}?arch={architecture}"}} for name, severity, package, version in findings]
    result = {"SchemaVersion": 2, "Metadata": {"ImageConfig": {"os": "linux", "architecture": architecture}},
              "Results": [{"Target": "debian", "Class": "os-pkgs", "Packages": [{"Name": "base-files"}], "Vulnerabilities": listed}]}
    return {"invocation": {}, "scanner": {"uri": "pkg:github/aquasecurity/trivy", "result": result},
            "metadata": {"scanStartedOn": now(**ago), "scanFinishedOn": now(**ago)}}


class SupplyChain:
    """`tools` is the folder of cosign, syft, oras, skopeo and crane. `stack` stops the servers."""

    def __init__(self, cluster: Cluster, tools: Path, stack: ExitStack) -> None:
        self.cluster, self.api, self._tools, self.folder, self._files = cluster, cluster.api, tools, temp_dir("reception"), 0
        self.programs: dict[str, Process] = {}
        self.tls = create_registry_certificate(self.folder, "supplier.test", "login.test", "storage.test")
        self.ca = self.tls[0].read_text()
        tokens = stack.enter_context(TokenService(self.tls, PERMISSIONS))
        self.proxy = stack.enter_context(HttpsProxy())

        def start_registry(name: str, hostname: str = "127.0.0.1", login_host: str = "127.0.0.1") -> Registry | Zot:
            if zot := os.environ.get("REMPART_ZOT"):
                return stack.enter_context(Zot(zot, self.tls, {user: one[name] for user, one in PERMISSIONS.items() if name in one}, hostname))
            return stack.enter_context(Registry(name, self.tls, f"https://{login_host}:{tokens.port}/token", hostname))

        self.supplier = start_registry("supplier", "supplier.test", "login.test")
        self.quarantine, self.region = start_registry("quarantine"), start_registry("region")
        self.front = stack.enter_context(FaultProxy(self.supplier.port, self.tls))
        self.source = f"supplier.test:{self.front.port}"
        hosts = [self.supplier.host, self.source, self.quarantine.host, self.region.host]
        for user in PERMISSIONS:
            self.docker_config(user).parent.mkdir(parents=True)
            self.docker_config(user).write_text(json.dumps({"auths": {host: {"auth": basic_auth(user)} for host in hosts}}))
        self.run("supplier", "cosign", "signing-config", "create", "--out", "signing.json")
        self.run("supplier", "cosign", "trusted-root", "create", "--out", "root.json")
        for key in ("vendor", "scanner", "stranger"):
            self.run("supplier", "cosign", "generate-key-pair", "--output-key-prefix", key)
        for approver in APPROVERS:
            self.run("admin", "kubectl-rempart", "keygen", "--name", approver, "--out", f"{approver}.pem")

    def docker_config(self, user: str) -> Path:
        return self.folder / "users" / user / "config.json"

    def _environment(self, user: str) -> Env:
        return {**{name: None for name in os.environ if name.lower().endswith("_proxy")}, "HTTPS_PROXY": f"http://127.0.0.1:{self.proxy.port}",
                "PATH": f"{self._tools}:{os.environ['PATH']}", "HOME": self.folder, "XDG_CACHE_HOME": self.folder / "cache",
                "DOCKER_CONFIG": self.docker_config(user).parent, "SSL_CERT_FILE": self.tls[0], "COSIGN_PASSWORD": "",
                "SYFT_CHECK_FOR_APP_UPDATE": "false"}

    def run(self, user: str, *command: object, stdin: str = "", fails: bool = False, merged: bool = False) -> str:
        """Runs a command with this user's registry login. Returns stdout, and with `fails` or `merged` also stderr."""
        result = self.cluster.run(*command, cwd=self.folder, env=self._environment(user), stdin=stdin, fails=fails)
        return result.output if fails or merged else result.stdout.strip()

    def start(self, role: str, registry_timeout: str = "60s", login: str = "") -> None:
        """Starts or restarts the receiver or the evaluator, with its service account from the chart."""
        if role in self.programs:
            self.programs[role].stop()
        command = ["receive", "--registry-timeout", registry_timeout] if role == "receiver" else ["evaluate", "--interval", "1s"]
        self.programs[role] = Process(role, "rempart-airlock", *command, "--kubeconfig", self.cluster.account_kubeconfig(f"rempart-{role}"),
                                      "--metrics-addr", 0, "--health-addr", 0, env=self._environment(login or role))

    def kill(self, role: str) -> None:
        self.programs.pop(role).kill()

    def write(self, content: str | Object) -> Path:
        self._files += 1
        path = self.folder / f"file-{self._files}"
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return path

    def key(self, file: str) -> Object:
        return {"name": file, "publicKey": (self.folder / f"{file}.pub").read_text()}

    def declare(self, name: str, evidence: Object | None = None, polls: bool = True, minimum: str = "0s",
                change: Callable[[Object], object] | None = None) -> Object:
        """Creates an airlock with a channel for the repository acme/NAME, and a workload that follows it. `change` edits its spec."""
        key = self.key
        approvers = [{"name": one, "publicKey": public_key(self.folder / f"{one}.pem")} for one in APPROVERS]
        spec = {"region": "france", "registry": {"host": self.region.host, "ca": self.ca},
                "signatures": [key("vendor") | {"repositories": ["acme/**"]}], "approvals": {"quorum": 2, "approvers": approvers},
                "waves": [{"name": "all", "selector": {}}],
                "source": {"every": "1s",
                           "channels": [{"name": name, "images": [{"name": "app", "repository": f"acme/{name}"}], "versions": ">=2.0.0 <3"}]},
                "quarantine": {"registry": {"host": self.quarantine.host, "prefix": "sas", "ca": self.ca}, "minimum": minimum}}
        if polls:
            spec["source"]["registry"] = {"host": self.source, "ca": self.ca}
        if evidence:
            scans = {"maxSeverity": "Medium", "signers": [key("scanner")], "vexSigners": [key("vendor")]}
            spec["evidence"] = evidence | {"vulnerabilities": scans}
        if change:
            change(spec)
        airlock = custom_resource("Airlock", name, spec)
        self.api.apply(airlock, follower(name, airlock=name, channel=name, image="app"))
        return airlock

    def layer(self, packages: Packages | None, filler: int, system: dict[str, bytes] = DEBIAN_12) -> Path:
        """Writes a layer with a dpkg database, in which syft finds the packages."""
        status = "".join(f"Package: {name}\nStatus: install ok installed\nArchitecture: all\nVersion: {version}\n\n"
                         for name, version in (packages or {}).items())
        path = self.write("")
        files = {"var/lib/dpkg/status": status.encode(), **system, "filler": random.Random(self._files).randbytes(filler + 16)}
        with tarfile.open(path, "w") as tar:
            for name, content in files.items():
                entry = tarfile.TarInfo(name)
                entry.size = len(content)
                tar.addfile(entry, io.BytesIO(content))
        return path

    def push(self, name: str, packages: Packages | None = None, architecture: str = "amd64", fillers: Sequence[int] = (0,),
             system: dict[str, bytes] = DEBIAN_12) -> str:
        """Pushes an image under a tag that is not a version, and returns its digest. `fillers` has the size of each layer."""
        target = f"{self.supplier.host}/acme/{name}:build"
        layers = [word for filler in fillers for word in ("-f", self.layer(packages, filler, system))]
        self.run("supplier", "crane", "append", "--oci-empty-base", *layers, "-t", target)
        return self.run("supplier", "crane", "mutate", "--set-platform", f"linux/{architecture}", target).split("@")[1]

    def tag(self, name: str, digest: str, version: str) -> None:
        self.run("supplier", "crane", "tag", f"{self.supplier.host}/acme/{name}@{digest}", version)

    def copy_to(self, host: str, name: str, digest: str, tag: str) -> None:
        self.run("supplier", "crane", "copy", f"{self.supplier.host}/acme/{name}@{digest}", f"{host}/acme/{name}:{tag}")

    def layers_of(self, name: str, digest: str) -> list[str]:
        manifest = json.loads(self.run("supplier", "crane", "manifest", f"{self.supplier.host}/acme/{name}@{digest}"))
        return [one["digest"] for one in manifest["layers"]]

    def cosign(self, verb: str, name: str, digest: str, *flags: object, key: str = "vendor", older: bool = False, stored_in: str = "") -> None:
        user, where = ("scanner", f"{self.quarantine.host}/sas") if key == "scanner" else ("supplier", self.supplier.host)
        offline = (["--use-signing-config=false", "--new-bundle-format=false", "--tlog-upload=false"] if older else
                   ["--signing-config", "signing.json", "--trusted-root", "root.json"])
        elsewhere = ["env", f"COSIGN_REPOSITORY={where}/{stored_in}"] if stored_in else []
        self.run(user, *elsewhere, "cosign", verb, "-y", "--key", f"{key}.key", *offline, *flags, f"{where}/acme/{name}@{digest}")

    def attest(self, name: str, digest: str, kind: str, predicate: str | Object, **options: Any) -> None:
        self.cosign("attest", name, digest, "--type", kind, "--predicate", self.write(predicate), **options)

    def attest_build(self, name: str, digest: str, sbom: str = "spdx-json", **options: Any) -> None:
        listed = self.run("supplier", "syft", "-q", "-o", sbom, f"registry:{self.supplier.host}/acme/{name}@{digest}")
        self.attest(name, digest, "spdxjson" if sbom == "spdx-json" else "cyclonedx", listed, **options)
        provenance = {"buildDefinition": {"buildType": BUILDER, "externalParameters": {}}, "runDetails": {"builder": {"id": BUILDER}}}
        self.attest(name, digest, "slsaprovenance1", provenance, **options)

    def scan(self, name: str, digest: str, report: Object, **options: Any) -> None:
        if metadata := report["scanner"]["result"].get("Metadata"):
            metadata["RepoDigests"] = [f"{self.quarantine.host}/sas/acme/{name}@{digest}"]
        self.attest(name, digest, "vuln", report, key="scanner", **options)

    def verify(self, name: str, digest: str, verb: str = "verify", *flags: str, key: str = "vendor") -> None:
        self.run("approver", "cosign", verb, "--key", f"{key}.pub", "--insecure-ignore-tlog", "--trusted-root", "root.json", *flags,
                 f"{self.region.host}/acme/{name}@{digest}")

    def wait_for(self, name: str, type_: str, reason: str, message: str = "", kind: str = "Release") -> None:
        self.api.wait_for_condition(kind, name, type_, reason=reason, message=message)

    def release(self, *words: str, **options: Any) -> str:
        return self.run("approver", "kubectl-rempart", "release", *words, merged=True, **options)

    def approve(self, name: str, *flags: str, by: Sequence[str] = APPROVERS, fails: bool = False) -> str:
        return "".join(self.release("approve", name, "--key", f"{one}.pem", *flags, fails=fails) for one in by)

    def wait_for_image(self, name: str, digest: str) -> None:
        self.api.wait_for_field("Deployment", name, "spec.template.spec.containers.0.image", f"{self.region.host}/acme/{name}@{digest}", "acme")

    def wait_for_poll(self, name: str) -> None:
        """Waits until the receiver has started and finished another poll of the channel."""
        def started() -> int:
            return sum(path.startswith(f"/v2/acme/{name}/tags/list") for _, path in self.front.requests)
        before = started()
        wait_until("the receiver's next poll", lambda: started() >= before + 2)

    def downloads(self, digest: str) -> int:
        return sum(method == "GET" and path.endswith("/blobs/" + digest) for method, path in self.front.requests)


def signed(chain: SupplyChain, name: str, older: bool = False, **options: Any) -> str:
    digest = chain.push(name, **options)
    chain.cosign("sign", name, digest, older=older)
    return digest
