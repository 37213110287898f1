"""Compares the views of Rempart's checks on real nodes: `status`, the report, metrics and alerts."""
from framework.real_cluster import RealCluster
from lib.api import ApiError
from lib.chart import NAMESPACE
from lib.checks import Results, firing_alerts, metric_results, report_results, status_results
from lib.wait import TIMEOUT, wait_until

CHECK_INTERVAL = 30  # the chart's default


def wait_for_checks(cluster: RealCluster, expected: Results, exit_status: int) -> set[str]:
    """Returns the alerts that fire while the results stay as they are."""
    def scrape() -> str:
        metrics = cluster.api.call("GET", cluster.api.path("Pod", f"{cluster.leader()}:8080/proxy/metrics", NAMESPACE))
        assert expected.items() <= metric_results(metrics).items(), metric_results(metrics)
        status, results = status_results(cluster, "--secrets-timeout=0")
        assert status == exit_status and expected.items() <= results.items(), results
        assert expected.items() <= report_results(cluster).items()
        return metrics

    metrics = wait_until(f"the checks {expected}", scrape, 2 * CHECK_INTERVAL + TIMEOUT, retry=(ApiError, AssertionError), interval=2)
    return firing_alerts(metrics, metrics)
