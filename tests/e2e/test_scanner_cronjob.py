"""The chart's CronJob scans with the real Trivy and Grype, in an image that has nothing else, with a read-only database."""
import json
from contextlib import ExitStack
from pathlib import Path

from framework.channel import Channel, wave
from framework.installation import Installation
from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster
from framework.registries import Registries
from framework.tenant import Tenant
from lib.api import Object, field
from lib.chart import NAMESPACE
from lib.paths import temp_dir
from lib.scanners import CVE, VULNERABLE, scanner_program, write_database
from lib.supplier import public_key

PAGE = "how-to/updates/airlock-scanning.md"
DEBIAN = {"var/lib/dpkg/status": f"Package: openssl\nStatus: install ok installed\nArchitecture: amd64\nVersion: {VULNERABLE}\n\n",
          "etc/debian_version": "12.5\n", "etc/os-release": 'ID=debian\nVERSION_ID="12"\n'}


def secret_volume(cluster: RealCluster, cleanup: ExitStack, name: str, folder: Path) -> Object:
    files = {f"file-{number}": one for number, one in enumerate(folder.rglob("*")) if one.is_file()}
    cluster.kubectl("create", "secret", "generic", name, "-n", NAMESPACE, *(f"--from-file={key}={one}" for key, one in files.items()))
    cleanup.callback(cluster.api.delete, "Secret", name, NAMESPACE)
    return {"secret": {"secretName": name, "items": [{"key": key, "path": str(one.relative_to(folder))} for key, one in files.items()]}}


def test_cronjob_finds_a_vulnerability_offline(cluster: RealCluster, registries: Registries, installation: Installation, channel: Channel,
                                               tenant: Tenant, cleanup: ExitStack) -> None:
    api, folder, release = cluster.api, temp_dir("scanner"), channel.release("1.0.0")
    installation.guide(PAGE, {"key.pem": folder / "key.pem"}).run("keygen", "create secret")
    cleanup.callback(api.delete, "Secret", "scanner-key", NAMESPACE)
    registries.publish(registries.supplier, channel.repository, "1.0.0", files=DEBIAN)
    cleanup.callback(installation.upgrade)
    for tool in ("trivy", "grype"):
        values = {"enabled": True, "tool": tool, "program": f"/{tool}", "keySecretName": "scanner-key", "registryLoginSecretName": "receiver",
                  "image": registries.push_static(scanner_program(tool), *Path("/").glob("lib*/ld-linux*")),  # conda-forge's builds need the loader
                  "database": secret_volume(cluster, cleanup, tool, write_database(tool, folder / tool)),
                  "schedule": "0 0 30 2 *", "egress": installation.registry_egress}
        installation.upgrade("--set-json", f"airlock.scanner={json.dumps(values)}")
        channel.configure_airlock(
            source={"registry": {"host": registries.supplier.host, "ca": registries.ca}, "every": "5s",
                    "channels": [{"name": channel.name, "images": [{"name": "app", "repository": channel.repository}]}]},
            quarantine={"registry": {"host": registries.quarantine.host, "ca": registries.ca}}, waves=[wave("all", tenant)],
            evidence={"vulnerabilities": {"maxSeverity": "Medium", "signers": [{"name": "cronjob", "publicKey": public_key(folder / "key.pem")}]}})
        api.wait_for_condition("Release", release, "Verified", timeout=POD_TIMEOUT)

        cleanup.callback(cluster.kubectl, "delete", "job", tool, "-n", NAMESPACE, "--cascade=foreground", "--ignore-not-found")
        guide = installation.guide(PAGE, {"scan-now": tool})
        assert "scanned and attested" in guide.run("create job", "kubectl wait", "kubectl logs", timeout=POD_TIMEOUT)

    api.wait_for("Release", release, lambda one: len(field(one, "status.evaluation.checks.1.evidence", [])) == 2, timeout=POD_TIMEOUT,
                 what="to cite both reports")
    api.wait_for_condition("Release", release, "Evaluated", reason="Vulnerable", message=CVE)
