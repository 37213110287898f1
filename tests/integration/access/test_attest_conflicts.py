"""Authorities that sign at the same time, while the operator updates the attestation's status."""
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from attestation_region import install_with_authorities

from lib.api import field
from lib.cluster import Cluster

NAMES = ("host", "auditor", "owner", "insurer")


def test_no_signature_is_refused_or_lost(work: Path) -> None:
    with Cluster("attest-conflicts", without=["scheduler"]) as cluster:
        api = cluster.api
        install_with_authorities(cluster, work, NAMES)
        attest = ("attest", "node", "fr-par-1-a", "--country", "FR", "--key")
        with cluster.start_operator(as_chart=True), ThreadPoolExecutor(len(NAMES)) as pool:
            for hours in range(1, 11):
                cluster.rempart(*attest, work / NAMES[0], "--site", "Paris, DC3", "--host", "Host SAS", "--valid", f"{hours}h")
                list(pool.map(lambda name: cluster.rempart(*attest, work / name, "--add-signature"), NAMES[1:]))
                assert len(field(api.get("NodeAttestation", "fr-par-1-a"), "spec.envelope.signatures")) == len(NAMES)
            api.wait_for_condition("NodeAttestation", "fr-par-1-a", "Valid", reason="Attested")
