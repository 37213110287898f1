"""The chart's CronJob scans with the real Trivy and Grype, in an image that has nothing else, with a read-only database."""
import json
from contextlib import ExitStack

import pytest

from framework.channel import Channel, wave
from framework.installation import Installation
from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster
from framework.registries import Registries
from framework.tenant import Tenant
from lib.chart import NAMESPACE
from lib.paths import temp_dir
from lib.scanners import CVE, VULNERABLE, scanner_program, write_database
from lib.supplier import public_key


@pytest.mark.parametrize("tool", ["trivy", "grype"])
def test_cronjob_finds_a_vulnerability_offline(cluster: RealCluster, registries: Registries, installation: Installation, channel: Channel,
                                               tenant: Tenant, cleanup: ExitStack, tool: str) -> None:
    api, folder = cluster.api, temp_dir("scanner")
    cluster.rempart("keygen", "--kind", "ecdsa-p256", "--name", "scanner", "--out", folder / "key.pem")
    database = write_database(tool, folder / "database")
    files = {f"file-{number}": one for number, one in enumerate(database.rglob("*")) if one.is_file()}
    for name, flags in (("scanner-key", [f"--from-file={folder / 'key.pem'}"]),
                        ("scanner-database", [f"--from-file={key}={one}" for key, one in files.items()])):
        cluster.kubectl("create", "secret", "generic", name, "-n", NAMESPACE, *flags)
        cleanup.callback(api.delete, "Secret", name, NAMESPACE)
    items = [{"key": key, "path": str(one.relative_to(database))} for key, one in files.items()]
    image = registries.push_program(scanner_program(tool))
    values = {"enabled": True, "tool": tool, "image": image, "program": f"/usr/bin/{tool}", "keySecretName": "scanner-key", "schedule": "0 0 30 2 *",
              "registryLoginSecretName": "receiver", "database": {"secret": {"secretName": "scanner-database", "items": items}},
              "egress": installation.registry_egress}
    cleanup.callback(installation.upgrade)
    installation.upgrade("--set-json", f"airlock.scanner={json.dumps(values)}")

    status = f"Package: openssl\nStatus: install ok installed\nArchitecture: amd64\nVersion: {VULNERABLE}\n\n"
    registries.publish(registries.supplier, channel.repository, "1.0.0", files={
        "var/lib/dpkg/status": status, "etc/debian_version": "12.5\n", "etc/os-release": 'ID=debian\nVERSION_ID="12"\n'})
    channel.configure_airlock(
        source={"registry": {"host": registries.supplier.host, "ca": registries.ca}, "every": "5s",
                "channels": [{"name": channel.name, "images": [{"name": "app", "repository": channel.repository}]}]},
        quarantine={"registry": {"host": registries.quarantine.host, "ca": registries.ca}}, waves=[wave("all", tenant)],
        evidence={"vulnerabilities": {"maxSeverity": "Medium", "signers": [{"name": tool, "publicKey": public_key(folder / "key.pem")}]}})
    api.wait_for_condition("Release", channel.release("1.0.0"), "Evaluated", reason="Missing", timeout=POD_TIMEOUT)

    cluster.kubectl("create", "job", "scan-now", "--from=cronjob/rempart-scanner", "-n", NAMESPACE)
    cleanup.callback(cluster.kubectl, "delete", "job", "scan-now", "-n", NAMESPACE, "--cascade=foreground")
    api.wait_for("Job", "scan-now", lambda job: job["status"].get("conditions"), NAMESPACE, timeout=POD_TIMEOUT)
    assert "scanned and attested" in cluster.kubectl("logs", "job/scan-now", "-n", NAMESPACE, "--all-containers").stdout
    api.wait_for_condition("Release", channel.release("1.0.0"), "Evaluated", reason="Vulnerable", message=CVE, timeout=POD_TIMEOUT)
