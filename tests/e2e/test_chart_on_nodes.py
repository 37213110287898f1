"""A chart with a subchart and a migration is updated on real nodes, fails, and loses no data."""
import json

from framework.channel import Channel, wave
from framework.node import POD_TIMEOUT
from framework.real_cluster import RealCluster, is_ready
from framework.registries import Registries
from framework.tenant import Tenant
from lib.api import Api, field
from lib.charts import Files, package
from lib.layered_chart import claim, layered_chart, migration, template
from lib.wait import wait_until

DATA = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
PROBE = {"readinessProbe": {"httpGet": {"port": 8080}, "periodSeconds": 1, "timeoutSeconds": 10}}
# Like Nextcloud, the database refuses to start on a schema that is newer than itself.
DATABASE = DATA | PROBE | {"command": ["bash", "-c", "[[ ! -e /data/schema || $(</data/schema) == $VERSION ]] && exec app"]}
MIGRATION = migration(DATA | {"command": ["bash", "-c", "echo $VERSION >/data/schema"]},
                      volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data-db-0"}}])


def test_failed_update_with_a_migration_loses_no_data(api: Api, cluster: RealCluster, registries: Registries, channel: Channel,
                                                      tenant: Tenant) -> None:
    name, region, channels = channel.name, registries.region, []
    cluster.add_volume(cluster.paris, f"{name}-data")

    def configure(**fields: object) -> None:
        channel.configure_airlock(waves=[wave("all", tenant, **fields)], source={"channels": channels})

    def ship(version: str, files: Files, soak: str, **web_env: object) -> None:
        registries.publish(region, f"acme/{name}/web", version, **web_env)
        registries.publish(region, f"acme/{name}/db", version)
        archive = package(layered_chart(name, version, files, PROBE, DATABASE, {"volumeClaimTemplates": [claim("data")]}), version)
        registries.push_chart(archive, f"acme/{name}", version)
        channels[:] = json.loads(cluster.rempart("release", "channel", f"oci://{region.host}/acme/{name}:{version}", "-o", "json").stdout)
        configure(soak=soak)
        cluster.rempart("release", "create", name, version)
        channel.approve(version)

    def deploy(version: str) -> None:
        cluster.rempart("release", "deploy", name, version, "-n", tenant.name, "--timeout=5m", timeout=2 * POD_TIMEOUT)

    def in_database(command: str) -> str:
        api.wait_for("Pod", "db-0", is_ready, tenant.name, timeout=POD_TIMEOUT)
        return cluster.kubectl("exec", "-n", tenant.name, "db-0", "--", "bash", "-c", command).stdout.strip()

    def wait_for_database(version: str) -> None:
        wait_until(f"the database to run {version}", lambda: in_database("echo $VERSION") == version, POD_TIMEOUT, retry=(AssertionError,))

    def wait_for_restart(app: str) -> None:
        wait_until(f"{app} to crash", timeout=POD_TIMEOUT, attempt=lambda: any(
            field(pod, "status.containerStatuses.0.restartCount") for pod in api.items("Pod", tenant.name, labelSelector=f"app={app}")))

    def fail_until(reason: str) -> str:
        """Returns the command that the condition advises. Healthy pods get more time, since the machine may be busy."""
        configure(soak="1h", failAfter="5s")
        api.wait_for_condition("Release", channel.release("2.0.0"), "RollbackHealthy", status="False", reason=reason, timeout=POD_TIMEOUT)
        configure(soak="1h")
        return field(api.get("Release", channel.release("2.0.0")), "status.message").partition("run: ")[2]

    def wait_for_due(version: str) -> None:
        api.wait_for("ConfigMap", "rempart-images", lambda one: one["data"][f"vendor.{name}.version"] == version, tenant.name)

    ship("1.0.0", {}, "0s")
    deploy("1.0.0")
    channel.wait_for_state("1.0.0", "RolledOut")
    in_database("echo patient >/data/records")

    ship("2.0.0", MIGRATION | {"templates/uploads.yaml": template(claim("uploads"))}, "1h", CRASH_AFTER=0)
    deploy("2.0.0")
    uploads = api.get("PersistentVolumeClaim", "uploads", tenant.name)["metadata"]["uid"]
    wait_for_database("2.0.0")
    wait_for_restart("web")
    configure(soak="1h", failAfter="5s")
    api.wait_for_field("Release", channel.release("2.0.0"), "status.state", "GoingBack", timeout=POD_TIMEOUT)
    configure(soak="1h")

    wait_for_due("1.0.0")
    deploy("1.0.0")
    wait_for_restart("db")
    cluster.run(*fail_until("RollbackFailed").split())

    wait_for_due("2.0.0")
    deploy("2.0.0")
    wait_for_database("2.0.0")
    assert in_database("cat /data/records") == "patient"
    assert api.get("PersistentVolumeClaim", "uploads", tenant.name)["metadata"]["uid"] == uploads
