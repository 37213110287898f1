"""Finds a key service's warning in each place that shows it."""
from lib.api import Api
from lib.chart import NAMESPACE
from lib.checks import firing_alerts
from lib.key_service import KeyService
from lib.wait import wait_until


def wait_for_warning(api: Api, service: KeyService, cause: str) -> str:
    """Returns the heartbeat's text, which `status` prints. Checks the metric and the alert, and that the service is still ready."""
    wait_until("the metric", lambda: f'rempart_keys_at_risk{{cause="{cause}"}} 1\n' in service.metrics())
    metrics = service.metrics()
    lease = api.wait_for("Lease", "rempart-keys-france-0", lambda one: one["metadata"]["annotations"].get("rempart.dev/warning"), NAMESPACE,
                         what="to have a warning")
    assert "RempartKeyServiceAtRisk/key-service-risks" in firing_alerts(metrics, metrics, "keys")
    assert service.is_ready()
    return lease["metadata"]["annotations"]["rempart.dev/warning"]
