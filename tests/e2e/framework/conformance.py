"""Runs Kubernetes' conformance tests against the real nodes, and reads their results."""
import json
import os
import re
import shutil
import zlib
from dataclasses import dataclass
from pathlib import Path

from framework.conformance_images import push_test_images
from framework.real_cluster import RealCluster
from framework.registries import Registries
from lib.paths import log_dir, shell_path
from lib.process import Process

FOCUS = os.environ.get("CONFORMANCE_FOCUS", "")
PROCESSES = os.environ.get("CONFORMANCE_PROCESSES", "8")


@dataclass(frozen=True)
class Results:
    """Names of tests. A failed one has its failure message and its log."""

    passed: set[str]
    failed: dict[str, str]


def _read_results(reports: list[Path]) -> Results:
    """A test's last result counts."""
    last = {}
    for report in sorted(reports, key=lambda one: one.stat().st_mtime):
        for spec in json.loads(report.read_text())[0]["SpecReports"]:
            if spec["LeafNodeType"] != "It":
                assert spec["State"] == "passed", f"{spec['LeafNodeType']} failed: {spec['Failure']['Message']}"
            elif spec["State"] not in ("skipped", "pending"):
                last[" ".join([*spec["ContainerHierarchyTexts"], spec["LeafNodeText"]])] = spec
    failed = {name: f"{spec['Failure']['Message']}\n{spec.get('CapturedGinkgoWriterOutput', '')}"
              for name, spec in last.items() if spec["State"] != "passed"}
    return Results(last.keys() - failed.keys(), failed)


class Conformance:
    """Reports go to CONFORMANCE_RESULTS, or else among the logs. Parts that are already there count, and do not run again."""

    def __init__(self, cluster: RealCluster, registries: Registries) -> None:
        self._cluster, self._repo_list = cluster, push_test_images(registries)
        self._folder = Path(os.environ.get("CONFORMANCE_RESULTS") or log_dir())
        self._folder.mkdir(parents=True, exist_ok=True)

    def run(self, name: str, skip: set[str], attempts: int = 1) -> Results:
        tools, report = shell_path("conformance_dir"), self._folder / f"conformance-{name}-{zlib.crc32(FOCUS.encode())}.json"
        if not report.exists():
            flags = [f"--procs={PROCESSES}", f"--flake-attempts={attempts}", "--timeout=2h", "--no-color", "--silence-skips",
                     "--label-filter=Conformance", f"--output-dir={self._folder}", f"--json-report={report.name}",
                     *([f"--focus={FOCUS}"] if FOCUS else []), *("--skip=" + re.sub(r"[^\w ]", ".", one) for one in sorted(skip))]
            own_flags = [f"--kubeconfig={self._cluster.kubeconfig}", f"--kubectl-path={shutil.which('kubectl')}", "--provider=skeleton",
                         f"--num-nodes={len(self._cluster.nodes)}", "--disable-log-dump"]
            Process(f"conformance-{name}", tools / "ginkgo", *flags, tools / "e2e.test", "--", *own_flags, log=report.with_suffix(".log"),
                    env={**self._cluster.env, "KUBE_TEST_REPO_LIST": self._repo_list}).popen.wait()
        results = _read_results(list(self._folder.glob(f"conformance-{name}-*.json")))
        print(f"conformance, {name}: {len(results.passed)} passed, {len(results.failed)} failed")
        return results
