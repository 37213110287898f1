"""Reads the results of the checks from each of their views: `status`, the report, metrics and alerts."""
import functools
import json
import re
from collections.abc import Sequence

from lib.api import Object, Objects
from lib.chart import render
from lib.cluster import ClusterClient
from lib.monitoring import ON, rule_file, target_labels
from lib.paths import temp_dir
from lib.process import run

HOLDS, VIOLATED, UNKNOWN, NOT_CONFIGURED = "Holds", "Violated", "Unknown", "NotConfigured"
Results = dict[str, str]  # by check


def status_results(user: ClusterClient, *flags: str) -> tuple[int, Results]:
    """Also returns the exit status."""
    result = user.rempart("status", "-o", "json", *flags, status=None)
    assert result.status in (0, 1), result.output
    return result.status, {one["check"]: one["result"] for one in json.loads(result.stdout)["regions"][0]["checks"]}


def report_results(user: ClusterClient) -> Results:
    page = user.rempart("report", "--html", "-").stdout
    results = {check: result.title().replace(" ", "")
               for check, result in re.findall(r"<td>([a-z-]+)</td><td>(Holds|Violated|Unknown|Not configured)</td>", page)}
    failing = [check for check, result in results.items() if result == VIOLATED or (result == UNKNOWN and check != "secrets-encryption")]
    assert not failing or "✔ The rules are enforced" not in page, f"the report is green in spite of {failing}"
    return results


def history_of(user: ClusterClient, *flags: str) -> Object:
    """Returns the history of the first region, as `report -o json` has it."""
    return json.loads(user.rempart("report", "-o", "json", *flags).stdout)["regions"][0]["history"]


def metric_results(metrics: str) -> Results:
    return dict(re.findall(r'^rempart_check\{check="([^"]+)",region="france",result="(\w+)"\} 1$', metrics, re.MULTILINE))


def has_stored_history(metrics: str) -> bool:
    """firing_alerts treats a scrape as lasting, so one from before the history's first write would fire its alert."""
    return bool(re.search(r'^rempart_history_timestamp_seconds\{region="france"\} [1-9]', metrics, re.MULTILINE))


@functools.cache
def _chart(component: str) -> Objects:
    metrics = {"serviceMonitor": ON, "prometheusRule": ON, "kms": {"enabled": component == "kms"}}
    return render(values={"replicas": 1, "keys": {"enabled": component == "keys", "region": "france"}, "metrics": metrics})


def _samples(metrics: str | None) -> dict[str, str]:
    if metrics is None:
        return {"up": "0"}
    lines = (line.rpartition(" ") for line in metrics.splitlines() if not line.startswith("#") and "_bucket{" not in line)
    # promtool's clock starts in 1970.
    return {name: value for name, _, value in lines if name} | {"up": "1", "process_start_time_seconds": "-86400"}


def firing_alerts(before: str, after: str | None, component: str = "operator", minutes: int = 20, others: Sequence[str] = ()) -> set[str]:
    """Feeds two scrapes to the chart's rules, and returns the alerts that fire so many minutes after the second. None: the scrape fails.

    `others` are scrapes of further instances, which do not change. An alert on one check is returned as NAME/CHECK.
    """
    series = []
    for instance, (first, second) in enumerate([(_samples(before), _samples(after)), *((_samples(one), _samples(one)) for one in others)]):
        labels = "".join(f'{name}="{value}",' for name, value in (target_labels(_chart(component))[component] | {"instance": str(instance)}).items())
        for key in first | second:
            name, _, own = key.removesuffix("}").partition("{")
            later = f"{second[key]}+0x{minutes}" if key in second else "stale"
            series.append({"series": f"{name}{{{labels}{own}}}", "values": f"{first.get(key, '_')} {later}"})
    folder = temp_dir("alerts")
    query = {"expr": 'count by (alertname, check) (ALERTS{alertstate="firing"})', "eval_time": f"{minutes + 1}m", "exp_samples": []}
    case = {"interval": "1m", "input_series": series, "promql_expr_test": [query]}
    (folder / "rules.json").write_text(json.dumps(rule_file(_chart(component))))
    (folder / "test.json").write_text(json.dumps({"rule_files": ["rules.json"], "evaluation_interval": "1m", "tests": [case]}))
    # promtool prints the samples that it did not expect.
    result = run("promtool", "test", "rules", folder / "test.json", status=None)
    firing = {"/".join(filter(None, one)) for one in re.findall(r'\{alertname="(\w+)"(?:, check="([^"]+)")?\}', result.output)}
    assert bool(firing) == bool(result.status), result.output
    return firing
