"""Follows the guides of docs/how-to/updates that need real registries. manual/test_update_guides.py follows the others."""
import json
import shutil
from functools import partial

import yaml
from supply_chain import SupplyChain, has, signed, trivy

from lib.api import Object
from lib.pages import Guide
from lib.process import Result
from lib.workloads import pod_spec, workload


def shell(chain: SupplyChain, commands: str, user: str) -> Result:
    return Result(0, chain.run(user, "bash", "-eo", "pipefail", "-c", commands, merged=True), "")


def guide_of(chain: SupplyChain, page: str, values: dict[str, object] | None = None) -> Guide:
    return Guide(page, partial(shell, chain), values)


def test_release_crosses_an_air_gap_and_its_cve_is_accepted(chain: SupplyChain) -> None:
    def follow_api(spec: Object) -> None:
        spec["source"]["channels"] = [{"name": "api", "images": [{"name": "api", "repository": "acme/api"}], "versions": ">=1.0.0"}]

    digest = signed(chain, "api", packages={"curl": "8.10.0"})
    chain.tag("api", digest, "1.2.0")
    airlock = chain.declare("supplier", {"platforms": ["linux/amd64"]}, polls=False, change=follow_api)
    airlock["spec"]["source"]["registry"] = {"host": chain.source, "ca": chain.ca}
    (chain.folder / "airlock.yaml").write_text(yaml.safe_dump(airlock))
    with guide_of(chain, "how-to/updates/airlock-archives.md") as guide:
        guide.run("newest version", user="receiver")
        guide.run("--release", user="receiver")
        guide.shows("created", guide.run("import", user="receiver"))
    with guide_of(chain, "reference/release-reception.md") as guide:
        assert json.loads(guide.run("skopeo", user="admin"))["Digest"] == digest

    chain.scan("api", digest, trivy(("CVE-2099-2002", "CRITICAL", "curl", "8.10.0")))
    chain.wait_for("api-1.2.0", "Evaluated", "Vulnerable")
    shutil.copy(chain.folder / "anne.pem", chain.folder / "security-office.pem")
    with guide_of(chain, "how-to/updates/review-evidence.md", {"1.1.0": "1.2.0"}) as guide:
        has(guide.run("describe", user="approver"), "Critical  CVE-2099-2002  curl 8.10.0  (above maxSeverity)")
        has(guide.run("approve", user="approver"), "Accepts:  CVE-2099-2002 until")
    chain.approve("api-1.2.0", "--accept", "CVE-2099-2002", "--reason", "not exposed", by=["bruno"])
    chain.wait_for("api-1.2.0", "Promoted", "Promoted")


def test_images_are_mirrored(chain: SupplyChain) -> None:
    digest = signed(chain, "mirrored")
    chain.tag("mirrored", digest, "1.0")
    shop = workload("Deployment", "mirrored", pod_spec(f"{chain.supplier.host}/acme/mirrored:1.0"), namespace="acme")
    (chain.folder / "shop.yaml").write_text(yaml.safe_dump(shop))
    with guide_of(chain, "how-to/updates/mirror-images.md", {"images copy": "images copy --ca-file tls.pem"}) as guide:  # else loopback means HTTP
        guide.run("images list", "images copy", "fix", user="admin")
    assert f"{chain.region.host}/acme/mirrored:1.0@{digest}" in json.dumps(chain.api.get("Deployment", "mirrored", "acme")["spec"])
    chain.api.delete("Deployment", "mirrored", "acme")
    chain.verify("mirrored", digest)
