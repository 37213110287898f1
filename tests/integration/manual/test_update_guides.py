"""Follows the guides of docs/how-to/updates that need no quarantine. airlock/test_guides.py follows the others."""
import shutil

from manual_site import Site

from lib.api import field
from lib.pages import Guide
from lib.workloads import pod_spec, wait_for_current, wait_for_rollout, workload


class Channel:
    """The channel web, with a Deployment in staging and one in acme. It starts with 2.4.0 rolled out."""

    def __init__(self, site: Site) -> None:
        self.site, self.supplier = site, site.supplier
        shutil.copy(self.supplier.key("security-office"), site.folder)
        site.api.create_namespace("staging", {"rempart.dev/region": "france", "wave": "canary"})
        web = workload("Deployment", "web", pod_spec(self.supplier.image("2.3.0")), labels={"rempart.dev/channel": "web"})
        for namespace in ("staging", "acme"):
            site.api.apply(web, namespace=namespace)
        self.set_soak("0s")
        self.supplier.ship("2.4.0")
        self.supplier.wait_for_state("2.4.0", "RolledOut")

    def set_soak(self, soak: str) -> None:
        waves = [{"name": "canary", "namespaceSelector": {"matchLabels": {"wave": "canary"}}, "soak": soak},
                 {"name": "production", "namespaceSelector": {}, "soak": soak}]
        self.site.api.apply(self.supplier.airlock(waves))
        wait_for_current(self.site.api, "Airlock", "vendor")

    def publish(self, tag: str) -> None:
        self.supplier.tag(tag)
        self.supplier.sign(tag)

    def approve(self, guide: Guide, release: str, *flags: str) -> str:
        """The page's approver, and then the other one."""
        wait_for_current(self.site.api, "Release", release, "Verified")
        output = guide.run(f"approve {release} --key")
        self.site.cluster.rempart("release", "approve", release, "--key", self.supplier.key("operations"), *flags)
        return output

    def wait_for_image(self, namespace: str, tag: str) -> None:
        self.site.api.wait_for_field("Deployment", "web", "spec.template.spec.containers.0.image", self.supplier.image(tag), namespace)
        wait_for_rollout(self.site.api, "Deployment", "web", namespace)


def roll_out_to_the_canary(channel: Channel) -> None:
    site, supplier = channel.site, channel.supplier
    channel.set_soak("1h")
    channel.publish("2.4.1")
    assert "kind: Release" in site.guide("reference/release-rollouts.md").run("--dry-run")
    with site.guide("how-to/updates/airlock.md") as guide:
        guide.leave("keygen", "get releases", "--from", "apply -f")  # install/test_pages.py
        assert "WavesEnforced" in guide.run("describe airlock")
        guide.shows("web-2.4.1 created", guide.run("release create"))
        guide.shows("approves web-2.4.1", channel.approve(guide, "web-2.4.1").replace(supplier.host, "registry.sas.example"))
        guide.run_until_shown("release list", "WAVES")
        guide.run_until_shown("release describe", "State:")
        guide.run("release pause")
        supplier.wait_for_state("2.4.1", "Paused")
        guide.run("release resume")
        supplier.wait_for_state("2.4.1", "RollingOut")
        guide.run("release abort")
    supplier.wait_for_state("2.4.1", "Aborted")
    channel.wait_for_image("staging", "2.4.0")


def retry_and_overtake(channel: Channel) -> None:
    site, supplier = channel.site, channel.supplier
    site.cluster.rempart("release", "resume", "web-2.4.1")
    supplier.approve("2.4.1")
    supplier.wait_for_wave("2.4.1", "canary", "Soaking")
    with site.guide("how-to/updates/airlock-operations.md") as guide:
        guide.run("release pause", "release resume")
        supplier.sign("2.4.2")
        supplier.create_release("2.4.2")
        site.api.patch("Release", "web-2.4.2", {"spec": {"urgent": {"reason": "remote code execution", "soak": "1s", "ignoreWindows": True}}})
        channel.approve(guide, "web-2.4.2", "--urgent")
        assert "Superseded" in guide.run("--watch", status=1)
    channel.wait_for_image("acme", "2.4.2")


def test_update_guides(site: Site) -> None:
    channel, supplier = Channel(site), site.supplier
    roll_out_to_the_canary(channel)
    retry_and_overtake(channel)

    channel.set_soak("0s")
    with site.guide("how-to/updates/airlock-rollback.md", {"web-2.0.0": "web-2.4.2"}) as guide:
        assert "channel web rolls back to 2.4.0" in guide.run("release rollback")
        channel.wait_for_image("acme", "2.4.0")
        guide.run("release forward")
        channel.wait_for_image("acme", "2.4.2")
        guide.run("--force", "abort web-2.4.1")
    site.cluster.rempart("release", "forward", "web-2.4.2", "-n", "acme", "--undo")
    channel.wait_for_image("acme", "2.4.0")

    channel.publish("2.4.1-fix1")
    with site.guide("how-to/updates/revise-a-version.md") as guide:
        guide.run("--revise")
    assert field(site.api.get("Release", "web-2.4.1-r.1"), "spec.version") == "2.4.1+r.1"
    with site.guide("how-to/updates/stop-on-failure.md", {"web-2.0.0": "web-2.4.1-r.1", "alice.pem": "security-office.pem"}) as guide:
        wait_for_current(site.api, "Release", "web-2.4.1-r.1", "Verified")
        guide.run("--on-failure")
    assert field(site.api.get("Release", "web-2.4.1-r.1"), "spec.onFailure") == "Stop"
    site.api.delete("Release", "web-2.4.1-r.1")

    supplier.wait_for_history("2.4.2", "state", "Aborted")
    with site.guide("how-to/updates/release-history.md") as guide:
        assert "security-office" in guide.run("history web")
        guide.run("history.json")

    # A Release that is created again has another UID, as in a new cluster.
    site.shell("kubectl delete airlock/vendor && kubectl delete releaseapprovals,releases.rempart.dev --all")
    channel.set_soak("1h")
    for version in ("2.4.0", "2.4.1", "2.4.2"):
        supplier.create_release(version)
        supplier.wait_for_state(version, "Pending")
    with site.guide("how-to/updates/restore-releases.md") as guide:
        guide.shows("approves the restore", guide.run("release restore"))
    site.guide("how-to/updates/restore-releases.md", {"security-office.pem": supplier.key("operations")}).run("release restore")
    supplier.wait_for_state("2.4.0", "RolledOut")
    supplier.wait_for_state("2.4.2", "Aborted")
