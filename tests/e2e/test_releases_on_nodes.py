"""Releases pass through the airlock's pods, and kubelets pull and run them."""
import json
from collections.abc import Callable

from framework.channel import Channel, wave
from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster
from framework.registries import Registries
from framework.tenant import Tenant
from lib.api import Api, field
from lib.wait import wait_until

# With $BAD set, the first exceeds its pod's ephemeral storage, and the second its memory.
FILLS_DISK = {"command": ["bash", "-c", "[[ -z $BAD ]] || cat /usr/bin/* >/tmp/cache; exec app"],
              "resources": {"limits": {"ephemeral-storage": "1Mi"}}}
FILLS_MEMORY = {"command": ["bash", "-c", "[[ -z $BAD ]] || printf -v all %99999999s; [[ $JOB ]] || exec app"],
                "resources": {"limits": {"memory": "32Mi"}}}


def test_received_image_is_pulled_by_digest_after_promotion(api: Api, registries: Registries, channel: Channel, tenant: Tenant) -> None:
    digest = registries.publish(registries.supplier, channel.repository, "1.0.0")
    channel.configure_airlock(
        source={"registry": {"host": registries.supplier.host, "ca": registries.ca}, "every": "5s",
                "channels": [{"name": channel.name, "versions": "^1", "images": [{"name": "app", "repository": channel.repository}]}]},
        quarantine={"registry": {"host": registries.quarantine.host, "ca": registries.ca}},
        waves=[wave("all", tenant)])
    channel.add_workload(tenant, "web")
    api.wait_for_condition("Release", channel.release("1.0.0"), "Evaluated", timeout=POD_TIMEOUT)
    assert registries.quarantine.has_manifest(channel.repository, digest)
    assert not registries.region.has_manifest(channel.repository, digest)
    assert not tenant.pods("web")

    channel.approve("1.0.0")
    api.wait_for_condition("Release", channel.release("1.0.0"), "Promoted", timeout=POD_TIMEOUT)
    channel.wait_for_state("1.0.0", "RolledOut")
    pod, image = tenant.ready_pod("web"), f"{registries.region.host}/{channel.repository}@{digest}"
    assert field(pod, "spec.containers.0.image") == field(pod, "status.containerStatuses.0.imageID") == image
    assert tenant.version("web") == "1.0.0"


def test_crashing_release_is_rolled_back_before_production(api: Api, channel: Channel, new_tenant: Callable[..., Tenant]) -> None:
    canary, production = new_tenant(), new_tenant()
    channel.configure_airlock(waves=[wave("canary", canary), wave("production", production)])
    for tenant in (canary, production):
        channel.add_workload(tenant, "web")
    good = channel.ship("1.0.0")
    channel.wait_for_state("1.0.0", "RolledOut")

    channel.ship("2.0.0", CRASH_AFTER=0)
    wait_until("the canary to crash", lambda: any(field(pod, "status.containerStatuses.0.restartCount") for pod in canary.pods("web")), POD_TIMEOUT)
    # With a short failAfter from the start, a busy machine could fail the wave before the crash does.
    channel.configure_airlock(waves=[wave("canary", canary, failAfter="5s"), wave("production", production)])
    channel.approve("2.0.0")
    channel.wait_for_state("2.0.0", "WentBack")
    wait_until("the crashing pod to go", lambda: all(field(pod, "spec.containers.0.image").endswith(good) for pod in canary.pods("web")))
    assert canary.version("web") == production.version("web") == "1.0.0"
    assert len(api.items("ReplicaSet", production.name)) == 1


def test_evictions_and_oom_kills_roll_back_every_kind(api: Api, new_channel: Callable[[], Channel], tenant: Tenant) -> None:
    """Each workload has its own channel, so that they fail side by side."""
    job = {"pod": {"restartPolicy": "Never"}, "cronJob": {"schedule": "* * * * *", "jobTemplate": {"spec": {"backoffLimit": 0}}}}
    workloads = {"deployment": ({}, FILLS_DISK, "Evicted"), "daemons": ({"daemonSet": {}}, FILLS_DISK, "Evicted"),
                 "stateful": ({"statefulSet": {}}, FILLS_MEMORY, "OOMKilled"),
                 "jobs": (job, FILLS_MEMORY | {"env": [{"name": "JOB", "value": "1"}], "readinessProbe": None}, "OOMKilled")}
    channels = {name: new_channel() for name in workloads}
    configure = channels["jobs"].configure_airlock
    configure(waves=[wave("all", tenant, allowNoPods=True)])
    for name, (spec, container, _) in workloads.items():
        channels[name].add_workload(tenant, name, spec, **container)
    good = {name: channel.ship("1.0.0") for name, channel in channels.items()}
    for channel in channels.values():
        channel.wait_for_state("1.0.0", "RolledOut")

    configure(waves=[wave("all", tenant, soak="1h", failAfter="40s")])
    for channel in channels.values():
        channel.ship("2.0.0", BAD=1)
    causes: set[str] = set()

    def have_rolled_back() -> bool:
        events = [one for one in api.items("Event", tenant.name) if one["reason"] == "Evicted"]
        causes.update(one["involvedObject"]["name"].split("-")[0] for one in events)
        causes.update(name for name, (_, _, cause) in workloads.items() if cause in json.dumps(tenant.pods(name)))
        return all(field(api.get("Release", one.release("2.0.0")), "status.state") == "WentBack" for one in channels.values())
    wait_until("all four releases to roll back", have_rolled_back, POD_TIMEOUT, interval=1)
    assert causes == set(workloads), "each failed in the way that the case is about"
    assert "its pods keep failing (Evicted)" in field(api.get("Release", channels["deployment"].release("2.0.0")), "status.message")
    for name in workloads:
        running = [pod for pod in tenant.pods(name) if pod["status"]["phase"] not in ("Failed", "Succeeded")]
        assert all(field(pod, "spec.containers.0.image").endswith(good[name]) for pod in running)


def test_rollback_is_not_finished_while_a_bad_pod_runs(api: Api, cluster: RealCluster, channel: Channel, tenant: Tenant) -> None:
    def replace_pod(version: str) -> None:
        api.delete("Pod", "db-0", tenant.name)
        wait_until(f"db-0 to run {version}", lambda: tenant.version("db") == version, POD_TIMEOUT, retry=(AssertionError,), interval=1)

    channel.configure_airlock(waves=[wave("all", tenant)])
    channel.add_workload(tenant, "db", {"statefulSet": {"updateStrategy": {"type": "OnDelete"}}})
    channel.ship("1.0.0")
    channel.wait_for_state("1.0.0", "RolledOut")
    channel.configure_airlock(waves=[wave("all", tenant, soak="1h")])
    bad = channel.ship("2.0.0")
    api.wait_for("StatefulSet", "db", lambda one: (
        bad in json.dumps(one["spec"]) and one["status"]["updateRevision"] != one["status"]["currentRevision"]), tenant.name)
    replace_pod("2.0.0")

    cluster.rempart("release", "abort", channel.release("2.0.0"))
    held = api.wait_for("Release", channel.release("2.0.0"),
                        lambda one: f"the rollback waits for pod {tenant.name}/db-0" in json.dumps(one["status"]), timeout=POD_TIMEOUT)
    assert held["status"]["state"] == "GoingBack"
    replace_pod("1.0.0")
    channel.wait_for_state("2.0.0", "Aborted")
