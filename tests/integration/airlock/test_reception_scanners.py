"""`rempart-airlock scan` with the real Trivy and Grype, the gaps in their reports, and VEX beside their own handling of it."""
import json
import random
import urllib.parse
from contextlib import ExitStack
from pathlib import Path

import pytest
from supply_chain import DEBIAN_12, SupplyChain, has, now, signed

from lib.api import Object, field
from lib.pages import code_blocks
from lib.paths import temp_dir
from lib.registry import ReferrersRegistry
from lib.scanners import CVE, FIXED, OFFLINE, VULNERABLE, scanner_program, write_database
from lib.supplier import public_key

DEBIAN_9 = {"etc/os-release": b'ID=debian\nVERSION_ID="9"\n', "etc/debian_version": b"9.13\n"}
UNKNOWN_SYSTEM = {"etc/os-release": b'ID=homemade\nVERSION_ID="1"\n'}
each_tool = pytest.mark.parametrize("tool", ["trivy", "grype"])


class Scanner:
    """Runs the scan with the service account of the chart's CronJob."""

    def __init__(self, chain: SupplyChain, tool: str) -> None:
        self._chain, self._tool, self._key = chain, tool, temp_dir() / "key.pem"
        chain.run("admin", "kubectl-rempart", "keygen", "--kind", "ecdsa-p256", "--name", "cronjob", "--out", self._key)
        (chain.folder / "cronjob.pub").write_text(public_key(self._key))
        self.database = write_database(tool, temp_dir() / "database")

    def require(self, spec: Object, **more: str) -> None:
        spec["evidence"] = {"vulnerabilities": {"maxSeverity": "Medium", "signers": [self._chain.key("cronjob")],
                                                "vexSigners": [self._chain.key("vendor")], **more}}

    def scan(self, *flags: object, fails: bool = False) -> str:
        return self._chain.run("scanner", "rempart-airlock", "scan", "--tool", self._tool, "--program", scanner_program(self._tool),
                               "--database", self.database, "--key", self._key, "--kubeconfig",
                               self._chain.cluster.account_kubeconfig("rempart-scanner"), *flags, fails=fails)


@each_tool
def test_scan_covers_each_platform_of_waiting_and_running_releases(chain: SupplyChain, tool: str) -> None:
    name, scanner = f"scanned-{tool}", Scanner(chain, tool)
    repository, release = f"{chain.supplier.host}/acme/{name}", f"{name}-2.0.0"
    platforms = [chain.push(name, {"openssl": version}, architecture) for architecture, version in (("amd64", FIXED), ("arm64", VULNERABLE))]
    chain.run("supplier", "crane", "index", "append", *[f"-m={repository}@{one}" for one in platforms], "-t", f"{repository}:2.0.0")
    has(scanner.scan(fails=True), "no Airlock lists this key")
    chain.declare(name, change=scanner.require)
    chain.wait_for(release, "Evaluated", "NotSigned")
    has(scanner.scan(), "not scanned, because it has no valid signature")
    chain.cosign("sign", name, chain.run("supplier", "crane", "digest", f"{repository}:2.0.0"))
    chain.wait_for(release, "Evaluated", "Missing")
    has(scanner.scan("--database", temp_dir(), fails=True), "no usable database")

    scanner.database = write_database(tool, temp_dir() / "database", ["CVE-2099-0009"], days_old=1)
    has(scanner.scan(), "linux/amd64: scanned", "linux/arm64: scanned")
    chain.wait_for(release, "Evaluated", "Vulnerable", "CVE-2099-0009")
    has(scanner.scan(), "no scan is due")
    chain.approve(release, "--accept", "CVE-2099-0009", "--reason", "not reachable")
    chain.wait_for(release, "RolledOut", "RolledOut")
    chain.verify(name, platforms[1], "verify-attestation", "--type", "vuln", key="cronjob")

    scanner.database = write_database(tool, temp_dir() / "database", ["CVE-2099-0009", CVE])
    has(scanner.scan(), "linux/arm64: scanned")
    chain.wait_for(release, "Evaluated", "Vulnerable", CVE)
    chain.wait_for(release, "RolledOut", "RolledOut")


@each_tool
def test_scan_that_cannot_judge_the_image_blocks_until_accepted(chain: SupplyChain, tool: str) -> None:
    name, scanner = f"gaps-{tool}", Scanner(chain, tool)
    module = {"app/node_modules/left-pad/package.json": json.dumps({"name": "left-pad", "version": "1.3.0"}).encode()}
    images = {"old": ({"openssl": VULNERABLE}, DEBIAN_9, "GAP-END-OF-LIFE"),
              "unknown": ({"openssl": VULNERABLE}, UNKNOWN_SYSTEM | module, "GAP-UNKNOWN-SYSTEM"),
              "stripped": ({}, DEBIAN_12 | module, "GAP-NO-PACKAGES"), "empty": ({}, {}, "GAP-NO-PACKAGES"), "scratch": ({}, module, "")}
    for kind, (packages, system, _) in images.items():
        chain.tag(f"{name}-{kind}", signed(chain, f"{name}-{kind}", packages=packages, system=system), "2.0.0")

    def channels(spec: Object) -> None:
        scanner.require(spec, maxDatabaseAge="72h")
        spec["source"]["channels"] = [{"name": f"{name}-{kind}", "images": [{"name": "app", "repository": f"acme/{name}-{kind}"}]} for kind in images]
    chain.declare(name, change=channels)
    for kind in images:
        chain.wait_for(f"{name}-{kind}-2.0.0", "Evaluated", "Missing")
    scanner.database = write_database(tool, temp_dir() / "database", days_old=4)
    scanner.scan()
    chain.wait_for(f"{name}-scratch-2.0.0", "Evaluated", "IncompleteScan", "GAP-OLD-DATABASE")
    scanner.database = write_database(tool, temp_dir() / "database")
    scanner.scan()
    for kind, (_, _, gap) in images.items():
        chain.api.wait_for("Release", f"{name}-{kind}-2.0.0", lambda one, gap=gap: (field(one, "status.evaluation.blocking") or []) == gap.split(),
                           what=f"to be blocked by '{gap}' alone")
    chain.wait_for(f"{name}-scratch-2.0.0", "Evaluated", "Passed")
    has(chain.approve(f"{name}-old-2.0.0", by=["anne"], fails=True), "--accept", "GAP-END-OF-LIFE")
    chain.approve(f"{name}-old-2.0.0", "--accept", "GAP-END-OF-LIFE", "--reason", "the supplier patches it")
    chain.wait_for(f"{name}-old-2.0.0", "Promoted", "Promoted")


def test_documented_commands_for_grype_give_a_report_without_a_gap(chain: SupplyChain) -> None:
    digest = signed(chain, "piped", packages={"openssl": FIXED})
    chain.tag("piped", digest, "2.0.0")
    chain.declare("piped", {"platforms": ["linux/amd64"]})
    chain.wait_for("piped-2.0.0", "Evaluated", "Missing")
    [commands] = [one for one in code_blocks("how-to/updates/airlock-evidence.md", "sh") if "grype" in one]
    chain.run("scanner", "env", f"image={chain.quarantine.host}/sas/acme/piped@{digest}", f"PATH={scanner_program('grype').parent}:/usr/bin",
              f"GRYPE_DB_CACHE_DIR={write_database('grype', temp_dir() / 'database')}", "bash", "-ec", commands)
    chain.attest("piped", digest, "https://cosign.sigstore.dev/attestation/vuln/v1", (chain.folder / "report.json").read_text(), key="scanner")
    chain.wait_for("piped-2.0.0", "Evaluated", "Passed")


def vex_statements(cves: list[str], host: str, digest: str) -> list[Object]:
    """Returns one or two statements for each CVE. They name the image or the package in many ways, right and wrong."""
    choose, escaped, other = random.Random(43).choice, urllib.parse.quote(digest), urllib.parse.quote("sha256:" + "0" * 64)
    location, package = urllib.parse.quote(f"{host}/acme/vexed", safe=""), "pkg:deb/debian/openssl"
    right = ["pkg:oci/vexed", f"pkg:oci/vexed@{escaped}", f"pkg:oci/vexed@{digest}", f"pkg:oci/vexed@{escaped}?repository_url={location}"]
    doubtful = [f"pkg:oci/vexed@{other}", f"pkg:oci/another@{escaped}", "pkg:oci/another", "pkg:oci/vexed?repository_url=docker.io/library/vexed",
                f"pkg:oci/vexed@{escaped}?arch=arm64", f"pkg:oci/vexed@{escaped}?arch=amd64", "pkg:oci/vexed?tag=1.0.0",
                f"pkg:docker/acme/vexed@{escaped}", f"{host}/acme/vexed@{digest}", f"elsewhere.example/acme/vexed@{digest}", "pkg:oci/vexed#part",
                "vexed"]
    packages = [package, f"{package}@{VULNERABLE}", f"{package}@{FIXED}", f"{package}@{VULNERABLE}?arch=all", f"{package}@{VULNERABLE}?arch=arm64",
                f"{package}@{VULNERABLE}?distro=debian-11", f"pkg:deb/ubuntu/openssl@{VULNERABLE}", f"pkg:rpm/debian/openssl@{VULNERABLE}",
                "pkg:deb/debian/curl", f"{package}@{VULNERABLE}#doc"]

    def statement(cve: str, status: str, days: int) -> Object:
        product: Object = {"@id": choose(choose([right, right, doubtful, packages]))}
        if not product["@id"].startswith(("pkg:deb", "pkg:rpm")) and choose([True, False]):
            product["subcomponents"] = [{"@id": choose(packages)}]
        reason = {"not_affected": {"justification": "vulnerable_code_not_present"}, "affected": {"action_statement": "update"}}.get(status, {})
        return {"vulnerability": {"name": cve}, "products": [product], "status": status, "timestamp": now(days=days), **reason}
    statements = [statement(cve, choose(["not_affected", "fixed"]), 2) for cve in cves]
    return statements + [statement(cve, choose(["affected", "under_investigation", "fixed"]), choose([1, 3])) for cve in cves[::2]]


def kept_by(chain: SupplyChain, tool: str, database: Path, image: str, vex: Path) -> set[str]:
    environment = [f"{name}={value}" for name, value in {**OFFLINE, "TRIVY_CACHE_DIR": database, "GRYPE_DB_CACHE_DIR": database}.items()]
    words = ["image", "--scanners", "vuln", "--format", "json", image] if tool == "trivy" else ["-o", "json", f"registry:{image}"]
    environment.append("GRYPE_REGISTRY_INSECURE_USE_HTTP=true")
    report = json.loads(chain.run("supplier", "env", *environment, scanner_program(tool), *words, "--vex", vex))
    if tool == "trivy":
        return {one["VulnerabilityID"] for one in report["Results"][0]["Vulnerabilities"]}
    return {one["vulnerability"]["id"] for one in report["matches"]}


def test_vex_dismisses_nothing_that_trivy_and_grype_both_keep(chain: SupplyChain, cleanup: ExitStack) -> None:
    registry, scanner, cves = cleanup.enter_context(ReferrersRegistry()), Scanner(chain, "trivy"), [f"CVE-2099-{n}" for n in range(1000, 1200)]
    digest = chain.push("vexed", {"openssl": VULNERABLE})
    image = f"{registry.host}/acme/vexed@{digest}"
    chain.copy_to(registry.host, "vexed", digest, "2.0.0")
    statements = vex_statements(cves, registry.host, digest)
    vex = chain.write({"@context": "https://openvex.dev/ns/v0.2.0", "@id": "https://vendor.example/vex/1", "author": "vendor", "version": 1,
                       "timestamp": now(), "statements": statements})
    for words in (["sign"], ["attest", "--type", "openvex", "--predicate", vex]):
        chain.run("supplier", "cosign", *words, "-y", "--key", "vendor.key", "--signing-config", "signing.json", "--trusted-root", "root.json", image)
    chain.declare("vexed", change=lambda spec: (scanner.require(spec), spec["source"].update(registry={"host": registry.host})))
    chain.wait_for("vexed-2.0.0", "Evaluated", "Missing")
    databases = {tool: write_database(tool, temp_dir() / "database", cves) for tool in ("trivy", "grype")}
    scanner.database = databases["trivy"]
    scanner.scan()
    chain.wait_for("vexed-2.0.0", "Evaluated", "Vulnerable", "VEX does not dismiss")

    dismissed = set(cves) - set(field(chain.api.get("Release", "vexed-2.0.0"), "status.evaluation.blocking"))
    by_trivy, by_grype = (kept_by(chain, tool, database, image, vex) for tool, database in databases.items())
    both_keep, both_dismiss = by_trivy & by_grype, set(cves) - by_trivy - by_grype
    print(f"of {len(cves)}: Rempart dismisses {len(dismissed)}; both scanners dismiss {len(both_dismiss)}, and both keep {len(both_keep)}")
    assert not [one for one in statements if one["vulnerability"]["name"] in dismissed & both_keep]
    assert len(both_keep) > 40, "the cases no longer tell the rules apart"
    assert len(dismissed & both_dismiss) > 0.7 * len(both_dismiss) > 20
