"""The chart's alerts and dashboard: their values, their runbook links, and the cases of alerts.yaml under promtool."""
import json
import re
import shutil
from pathlib import Path

import pytest

from lib.api import Object, load
from lib.chart import NAMESPACE, render
from lib.monitoring import EVERYTHING, ON, alerts_of, dashboard_of, of_kind, rule_file, target_labels
from lib.paths import ROOT
from lib.process import run

Series = dict[str, str | None]
Targets = dict[str, dict[str, str]]
(CASES,) = load(Path(__file__).with_name("alerts.yaml"))


@pytest.fixture(scope="module")
def objects() -> list[Object]:
    return render(values=EVERYTHING)


@pytest.fixture(scope="module")
def neighbour() -> list[Object]:
    return render("--namespace", "other", values=EVERYTHING)


@pytest.fixture
def rules(objects: list[Object], work: Path) -> Path:
    if not shutil.which("promtool"):
        pytest.skip("there is no promtool; run hack/bootstrap prometheus")
    (work / "rules.json").write_text(json.dumps(rule_file(objects)))
    return work / "rules.json"


def test_each_alert_has_a_runbook_section_and_a_row_in_the_docs(objects: list[Object]) -> None:
    alerts = alerts_of(objects)
    headings = re.findall(r"^### (Rempart\w+)$", (ROOT / "docs/troubleshooting.md").read_text(), re.MULTILINE)
    links = {rule["annotations"]["runbook_url"] for rule in alerts.values()}
    wrong = links ^ {f"docs/troubleshooting.md#{heading.lower()}" for heading in headings}
    assert not wrong, f"a link without a section, or a section without an alert: {sorted(wrong)}"
    rows = re.findall(r"^\| \[(Rempart\w+)\]\S+ \| (\w+) \| (\w+) \|", (ROOT / "docs/how-to/operate/monitoring.md").read_text(), re.MULTILINE)
    differing = set(rows) ^ {(name, rule["labels"]["severity"], rule["for"]) for name, rule in alerts.items()}
    assert not differing, f"docs/how-to/operate/monitoring.md and the chart differ: {sorted(differing)}"


def test_monitoring_is_off_by_default() -> None:
    assert not of_kind(render(), "PrometheusRule", "ConfigMap", "ServiceMonitor")


def test_values_select_and_label_the_alerts() -> None:
    rule = ON | {"disabled": ["RempartViolations"], "alertLabels": {"team": "platform"}, "runbookBaseUrl": "https://git.example/docs/"}
    env = [{"name": "REMPART_AUDIT_INTERVAL", "value": "0"}]
    alerts = alerts_of(render(values={"replicas": 1, "operator": {"env": env}, "metrics": {"prometheusRule": rule}}))
    unwanted = [name for name in alerts if re.search("Key|KMS|Ledger|Receiver|Evaluator|Replica|Audit|Violations", name)]
    assert "RempartOperatorDown" in alerts and not unwanted, f"alerts that are disabled, or of what is not installed: {unwanted}"
    for name, alert in alerts.items():
        assert alert["labels"]["team"] == "platform", f"{name} lacks the extra label"
        assert alert["annotations"]["runbook_url"] == f"https://git.example/docs/troubleshooting.md#{name.lower()}", f"{name} has a wrong link"


def test_alerts_follow_the_audit_interval_and_the_kms_job() -> None:
    env = [{"name": "REMPART_AUDIT_INTERVAL", "value": "1h30m"}]
    alerts = alerts_of(render(values={"operator": {"env": env}, "metrics": {"prometheusRule": ON, "kms": ON | {"job": "own"}}}))
    assert alerts["RempartAuditStale"]["expr"].endswith("< 17100"), "RempartAuditStale ignores the audit interval"
    assert '{job="own"}' in alerts["RempartKMSPluginDown"]["expr"], "metrics.kms.job is ignored"


def test_backup_alert_waits_for_its_grace_period() -> None:
    values = {"keys": ON | {"region": "france"}, "metrics": {"prometheusRule": ON | {"keyBackupGraceHours": 25}}}
    assert ">= 90000)" in alerts_of(render(values=values))["RempartKeysNotBackedUp"]["expr"]


def test_dashboard_has_consistent_ids_layout_and_variables(objects: list[Object]) -> None:
    """Grafana loads a dashboard with these faults, and then moves, drops or empties panels."""
    dashboard = dashboard_of(objects)
    panels = dashboard["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels), "two panels have the same id"
    boxes = [panel["gridPos"] for panel in panels]
    cells = [(y, x) for box in boxes for y in range(box["y"], box["y"] + box["h"]) for x in range(box["x"], box["x"] + box["w"])]
    assert len(set(cells)) == len(cells) and max(x for _, x in cells) < 24, "panels overlap, or leave the grid"
    used = set(re.findall(r"\$\{?([a-z]\w*)", json.dumps(dashboard)))
    assert used == {variable["name"] for variable in dashboard["templating"]["list"]}, f"the dashboard uses other variables than it has: {used}"


def input_series(series: Series, targets: Targets) -> list[Object]:
    result = []
    for key, values in series.items():
        assert not isinstance(values, int), f"{key}: YAML reads 0x90 as a number; write 0+0x90"
        pod, metric = key.split(" ")
        name, _, own = metric.rstrip("}").partition("{")
        target = targets[pod.split("-")[0]] | {"pod": pod, "instance": pod}
        labels = ",".join([f'{label}="{value}"' for label, value in target.items()] + ([own] if own else []))
        if values is not None:
            result.append({"series": f"{name}{{{labels}}}", "values": values})
    return result


def promtool_case(name: str, series: list[Object], minutes: int, firing: str | None) -> Object:
    alerts = 'ALERTS{alertstate="firing"}'
    expr = f"count by (alertname, namespace) ({alerts if firing else f'count_over_time({alerts}[{minutes}m])'})"
    expected = [{"labels": f'{{alertname="{firing}",namespace="{NAMESPACE}"}}', "value": 1}] if firing else []
    # promtool's report of a failure has the expression, but not the name.
    test = {"expr": f"{expr} # {name}", "eval_time": f"{minutes}m", "exp_samples": expected}
    return {"name": name, "interval": "1m", "input_series": series, "promql_expr_test": [test]}


def promtool_cases(table: Object, own: Targets, other: Targets) -> list[Object]:
    """A second installation is healthy in each case, and must hide nothing. In the last case it has every fault, and must raise nothing."""
    healthy: Series = table["healthy"]
    neighbour = input_series(healthy, other)
    cases = [promtool_case(f"quiet {n}", input_series(healthy | one, own) + neighbour, 45, None) for n, one in enumerate(table["quiet"])]
    broken = dict(healthy)
    for alert, entry in table["alerts"].items():
        for outcome in ("fires", "quiet"):
            assert entry[outcome], f"{alert} has no case `{outcome}`"
            for n, one in enumerate(entry[outcome]):
                series = input_series(healthy | one, own) + neighbour
                cases.append(promtool_case(f"{alert} {outcome} {n}", series, entry.get("minutes", 25), alert if outcome == "fires" else None))
        broken |= {key: values for key, values in entry["fires"][0].items() if values is not None}
    return [*cases, promtool_case("a broken neighbour", input_series(healthy, own) + input_series(broken, other), 65, None)]


def test_installations_have_different_dashboard_uids(objects: list[Object], neighbour: list[Object]) -> None:
    assert dashboard_of(objects)["uid"] != dashboard_of(neighbour)["uid"]


def test_each_alert_has_cases(objects: list[Object]) -> None:
    assert CASES["alerts"].keys() == alerts_of(objects).keys()


def test_rules_pass_the_promtool_linter(rules: Path) -> None:
    run("promtool", "check", "rules", "--lint-fatal", rules)


def test_alerts_fire_only_in_their_cases(objects: list[Object], neighbour: list[Object], rules: Path, work: Path) -> None:
    other = target_labels(neighbour)
    other["kms"]["job"] = "other-kms"  # a cluster has one set of plugins, so these are another cluster's
    cases = promtool_cases(CASES, target_labels(objects), other)
    (work / "tests.json").write_text(json.dumps({"rule_files": [str(rules)], "evaluation_interval": "1m", "tests": cases}))
    run("promtool", "test", "rules", work / "tests.json")
