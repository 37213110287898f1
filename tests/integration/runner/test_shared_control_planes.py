"""The next case gets the same control plane, as it was when it started."""
from lib.api import load
from lib.cluster import Cluster
from lib.paths import SAMPLES
from lib.workloads import wait_for_policies

LISTED = "namespaces,nodes,customresourcedefinitions,validatingadmissionpolicies,clusterroles,clusterrolebindings,deployments,pods"


def names(cluster: Cluster) -> list[str]:
    return sorted(cluster.kubectl("get", LISTED, "-A", "-o", "name").stdout.split())


def test_control_plane_is_reset_and_reused_unless_a_case_has_restarted_it() -> None:
    with Cluster() as first:
        before = names(first)
        first.install_chart()
        (region,) = load(SAMPLES / "region-france.yaml")
        region["spec"]["enforcement"] = "Enforce"
        first.api.apply(region, SAMPLES / "namespace-acme.yaml", SAMPLES / "workload-deployment.yaml")
        first.kubectl("label", "namespace", "default", "rempart.dev/region=france")
        with first.start_operator():
            wait_for_policies(first.api)
        assert "Forbidden" in first.kubectl("run", "spy", "--image=a", '--overrides={"spec": {"nodeName": "de-fra-1-a"}}', status=1).stderr
    with Cluster() as second:
        assert second.name == first.name
        assert names(second) == before
        assert "rempart" not in second.kubectl("get", "nodes,namespaces", "-o", "yaml").stdout
        second.kubectl("create", "deployment", "web", "--image=a")
        second.kubectl("rollout", "status", "deployment/web", "--timeout=60s")
        second.restart_api_server()
    assert not second.state.exists()
