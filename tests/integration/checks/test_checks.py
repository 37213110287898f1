"""Makes each claim false. `status`, the report, the region's condition and the chart's alerts must show it, and recover."""
from contextlib import ExitStack

import pytest
from false_claims import CASES, OPERATOR_DOWN, bind, create, region, stop
from green_installation import Installation, wait_for_metrics, wait_for_plugin, wait_until_green

from lib.api import condition
from lib.checks import HOLDS, NOT_CONFIGURED, firing_alerts
from lib.cluster import ClusterClient
from lib.wait import wait_until


def test_green_installation_fires_no_alert(site: Installation) -> None:
    metrics = wait_until_green(site)
    assert firing_alerts(metrics, metrics, minutes=120) == set()
    assert "✔ The rules are enforced" in site.cluster.rempart("report", "--html", "-").stdout


@pytest.mark.parametrize("name", CASES)
def test_false_claim_shows_everywhere_and_recovers(site: Installation, name: str) -> None:
    case, before = CASES[name], site.scrape() or ""

    def fires_its_alerts() -> tuple[str | None, set[str]]:
        """A scrape counts as lasting 20 minutes, so one of a passing state, such as a restart, is taken again."""
        scrape = None if case.alerts == OPERATOR_DOWN else wait_for_metrics(site, case.results)
        firing = firing_alerts(before, scrape)
        assert firing == case.expected_alerts(), f"one cause must fire one alert, not {firing}"
        return scrape, firing

    with ExitStack() as repair:
        case.fault(site, repair)
        broken, alerts = wait_until("its alerts", fires_its_alerts, retry=(AssertionError,), interval=1)
        if broken:
            site.api.wait_for("SovereignRegion", "france", lambda one: condition(one, "ChecksPassed")["status"] != "True", what="to fail a check")
        wait_for_plugin(ClusterClient(site.as_operator) if case.as_operator else site.cluster, case.results, case.exit_status)
    wait_until(f"the end of {alerts}", lambda: not alerts & firing_alerts(broken or before, wait_until_green(site)), interval=1)


def test_feature_that_is_switched_off_gives_an_event_and_no_alert(site: Installation) -> None:
    before, off = site.scrape() or "", {"volume-encryption": NOT_CONFIGURED, "rules": HOLDS}
    with ExitStack() as repair:
        region(storage={"requireEncryption": False})(site, repair)
        # Other checks are unknown for a moment after a change of the spec.
        wait_until("no alert", lambda: not firing_alerts(before, wait_for_metrics(site, off)), interval=1)
        wait_for_plugin(site.cluster, off, 0)
        wait_until("the event", lambda: [one for one in site.api.items("Event", fieldSelector="reason=CheckSwitchedOff")
                                         if one["message"] == "no longer configured: volume-encryption"])
    wait_until_green(site)


def test_user_who_reads_only_regions_gets_the_operators_results(site: Installation, cleanup: ExitStack) -> None:
    rule = {"apiGroups": ["rempart.dev"], "resources": ["sovereignregions"], "verbs": ["list"]}
    create({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "regions"}, "rules": [rule]})(site, cleanup)
    bind("regions", "User", "viewer")(site, cleanup)
    viewer = site.cluster.login("viewer")
    wait_until("a green status", lambda: viewer.rempart("status", status=None).status == 0)
    stop("keys")(site, cleanup)
    wait_until("the outage", lambda: "VIOLATED: key-service" in viewer.rempart("status", status=1).stdout, retry=(AssertionError,))
