"""An authority's sustainability figures, from `attest` through the operator to both reports."""
from pathlib import Path

from attestation_region import install_with_authorities

from lib.api import field
from lib.cluster import Cluster
from lib.wait import wait_until
from lib.workloads import pod, pod_spec

ROW = "<td>Paris, DC3</td><td>Host SAS</td><td>1.25</td><td>80</td><td>2025</td><td>host, auditor</td><td>1</td>"


def test_signed_figures_reach_the_reports(work: Path) -> None:
    with Cluster("sustainability", without=["scheduler"]) as cluster:
        api = cluster.api
        install_with_authorities(cluster, work, ("host", "auditor"))
        api.create_namespace("acme", {"rempart.dev/region": "france"})
        api.create(pod("web", pod_spec(nodeName="fr-par-1-a")), "acme")
        attest = ("attest", "node", "fr-par-1-a", "--country", "FR", "--key")
        first = (*attest, work / "host", "--site", "Paris, DC3", "--host", "Host SAS", "--valid", "1h")
        second = (*attest, work / "auditor", "--add-signature")
        figures = ("--pue", "1.25", "--renewable-percent", "80", "--reporting-year", "2025")
        assert "--reporting-year" in cluster.rempart(*first, "--pue", "1.25", status=2).stderr
        assert "pue must be from 1 to 10" in cluster.rempart(*first, "--pue", "0.5", "--reporting-year", "2025", status=2).stderr

        with cluster.start_operator(as_chart=True):
            cluster.rempart(*first, *figures)
            api.wait_for_condition("NodeAttestation", "fr-par-1-a", "Valid", reason="ThresholdNotMet")
            assert "Sustainable hosting" not in cluster.rempart("report", "--html", "-").stdout
            assert "says \"PUE 1.25, 80% renewable energy, in 2025\"" in cluster.rempart(*second, status=2).stderr
            cluster.rempart(*second, *figures)
            wait_until("the figures", lambda: ROW in cluster.rempart("report", "--html", "-").stdout)
            assert ROW in cluster.rempart("report", "-n", "acme", "--html", "-").stdout

            cluster.rempart(*first)
            cluster.rempart(*second)
            renewed = api.wait_for("NodeAttestation", "fr-par-1-a", lambda one: field(one, "status.observedGeneration") == 4)
            assert renewed["status"]["site"] == "Paris, DC3"
            assert not {"pue", "renewablePercent", "reportingYear"} & renewed["status"].keys()
