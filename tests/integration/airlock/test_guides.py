"""Follows the guides of docs/how-to/updates that need real registries. manual/test_update_guides.py follows the others."""
import json
import re
import shutil
from contextlib import ExitStack
from functools import partial

import yaml
from supply_chain import SupplyChain, has, signed, trivy

from lib.api import Object
from lib.charts import create_chart, package
from lib.pages import Guide, code_blocks
from lib.paths import temp_dir
from lib.process import Result
from lib.registry import Server
from lib.scanners import FIXED, scanner_program, write_database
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


def test_pipeline_scans_a_release_and_cosign_verifies_it_offline(chain: SupplyChain) -> None:
    def trust_the_pipeline(spec: Object) -> None:
        spec["evidence"]["vulnerabilities"]["signers"] = [chain.key("pipeline")]

    script = next(one for one in code_blocks("how-to/updates/airlock-evidence.md", "sh") if "trivy image" in one)
    once, each_time = script.replace("quarantine.sas.example", f"{chain.quarantine.host}/sas").split("\n\n")
    job = temp_dir()
    prelude = f"cd {job}; export PATH=$PATH:{scanner_program('trivy').parent} TRIVY_CACHE_DIR={write_database('trivy', job / 'database')}\n"
    shell(chain, prelude + once, "scanner")
    shutil.copy(job / "scanner.pub", chain.folder / "pipeline.pub")
    digest = signed(chain, "vendor", packages={"openssl": FIXED})
    chain.tag("vendor", digest, "2.4.1")
    chain.declare("vendor", {"platforms": ["linux/amd64"]}, change=trust_the_pipeline)
    chain.wait_for("vendor-2.4.1", "Evaluated", "Missing")
    shell(chain, prelude + each_time, "scanner")
    chain.wait_for("vendor-2.4.1", "Evaluated", "Passed")

    chain.approve("vendor-2.4.1")
    chain.wait_for("vendor-2.4.1", "Promoted", "Promoted")
    guide = guide_of(chain, "how-to/updates/airlock-reception.md", {"registry.sas.example/acme/web": f"{chain.region.host}/acme/vendor"})
    has(guide.run("cosign verify", user="approver"), digest)


def test_chart_of_an_http_repository_is_pushed_and_signed_offline(chain: SupplyChain, cleanup: ExitStack) -> None:
    repository = temp_dir()
    shutil.copy(package(create_chart({}, {}), "2.6.0", "2.6.0"), repository)
    chain.run("supplier", "helm", "repo", "index", repository)
    server = cleanup.enter_context(Server(lambda request: request.answer(200, (repository / request.path[1:]).read_bytes())))
    values: dict[str, object] = {"https://charts.vendor.example": f"http://127.0.0.1:{server.port}", "registry.sas.example": chain.region.host,
                                 "cosign.key": "vendor.key"}
    page = "how-to/updates/airlock-chart-review.md"
    (digest,) = re.findall(r"Digest: (\S+)", guide_of(chain, page, values).run("helm pull", "helm push", user="admin"))
    guide_of(chain, page, values | {"DIGEST": digest}).run("signing-config create", "cosign sign ", user="admin")
    chain.verify("shop", digest)
