"""Suppliers that sign keyless, elsewhere or not at all, and that write tags their own way."""
import json
from contextlib import ExitStack
from typing import Any

import pytest
import yaml
from supply_chain import BUILDER, SupplyChain, has, signed

from lib.api import Object
from lib.registry import ReferrersRegistry
from local_sigstore import BUNDLE, ISSUER, Identity, Sigstore, attach
from oci_push import Repository, simple_signing, statement

WORKFLOW = "https://ci.vendor.example/acme/web/release.yaml@refs/tags/v2.0.0"
SOURCE = "https://git.vendor.example/acme/web"
SIGN = "https://sigstore.dev/cosign/sign/v1"
PROVENANCE = "https://slsa.dev/provenance/v1"


def provenance(source: str) -> Object:
    return {"buildDefinition": {"buildType": BUILDER, "externalParameters": {"workflow": {"repository": source}}},
            "runDetails": {"builder": {"id": f"{BUILDER}/builder@refs/tags/v1.9.0"}}}


def report(chain: SupplyChain) -> str:
    return chain.cluster.run("kubectl-rempart", "report", "--html", "-", "--language", "en", status=None).output


def image_of(chain: SupplyChain, release: str) -> str:
    return chain.api.get("Release", release)["spec"]["images"][0]["ref"]


@pytest.mark.parametrize("form", ["bundle", "older"])
def test_keyless_release_rolls_out_and_cosign_agrees(chain: SupplyChain, cleanup: ExitStack, form: str) -> None:
    name, registry, sigstore = f"keyless-{form}", cleanup.enter_context(ReferrersRegistry()), Sigstore(chain.folder / "sigstore")
    repository, vendor = f"{registry.host}/acme/{name}", Identity(WORKFLOW, source_repository=SOURCE)
    digest = chain.push(name)
    chain.copy_to(registry.host, name, digest, "2.0.0")

    def attest(who: Identity, kind: str = SIGN, predicate: object = None, by: Sigstore = sigstore, **entry: Any) -> None:
        is_envelope = form == "bundle" or kind != SIGN
        payload = statement(repository, digest, kind, predicate or {}) if is_envelope else simple_signing(repository, digest)
        made = by.sign(payload, who, is_envelope, **entry)
        if form == "older":
            attach(Repository(repository), digest, made)
        else:
            file = chain.write(made.bundle()).name
            chain.run("supplier", "oras", "attach", "--plain-http", "--distribution-spec", "v1.1-referrers-api", "--artifact-type", BUNDLE,
                      f"{repository}@{digest}", f"{file}:{BUNDLE}")

    def cosign_verify(image: str, *words: str, fails: bool = False) -> None:
        chain.run("approver", "cosign", *(words or ["verify"]), "--trusted-root", chain.write(sigstore.trusted_root()),
                  "--certificate-identity", WORKFLOW, "--certificate-oidc-issuer", ISSUER,
                  f"--new-bundle-format={form == 'bundle'}", f"{image}@{digest}", fails=fails)

    def keyless(spec: Object) -> None:
        identity = {"issuer": ISSUER, "subjectPattern": r"https://ci\.vendor\.example/acme/web/release\.yaml@refs/tags/.+",
                    "sourceRepository": SOURCE}
        spec["source"]["registry"] = {"host": registry.host}
        spec["sigstore"] = {"trustedRoot": sigstore.trusted_root()}
        spec["signatures"] = [{"name": "vendor", "keyless": identity, "repositories": ["acme/**"]}]
        spec["evidence"] = {"provenance": {"builders": [f"{BUILDER}/builder@refs/tags/*"], "sourceRepositories": [SOURCE]}}

    release = f"{name}-2.0.0"
    attest(Identity("mallory@elsewhere.example"))
    chain.declare(name, change=keyless)
    chain.wait_for(release, "Evaluated", "NotSigned", "another identity: subject mallory@elsewhere.example")
    attest(vendor, by=Sigstore(chain.folder / "another-sigstore"))
    attest(vendor, logged_after=1200)  # when the certificate had expired
    cosign_verify(repository, fails=True)
    attest(Identity(WORKFLOW, source_repository=f"{SOURCE}-fork"))
    attest(vendor, PROVENANCE, provenance(f"{SOURCE}-fork"), entry_version="0.0.2" if form == "bundle" else "0.0.1")
    chain.api.wait_for("Release", release, lambda one: "WrongSource" in json.dumps(one["status"]), what="to name the fork's provenance")
    chain.wait_for(release, "Evaluated", "NotSigned")  # the same poll read all the signatures above
    attest(vendor)
    chain.wait_for(release, "Evaluated", "WrongSource", f"{SOURCE}-fork")
    attest(vendor, PROVENANCE, provenance(SOURCE))
    chain.wait_for(release, "Evaluated", "Passed")
    chain.approve(release)
    chain.wait_for(release, "RolledOut", "RolledOut")
    chain.wait_for_image(name, digest)
    cosign_verify(f"{chain.region.host}/acme/{name}")
    cosign_verify(f"{chain.region.host}/acme/{name}", "verify-attestation", "--type", "slsaprovenance1")
    assert ("GET", f"/v2/acme/{name}/referrers/{digest}") in registry.requests()
    assert digest.replace(":", "-") not in chain.run("supplier", "crane", "ls", repository).split(), "only the referrers API lists the bundles"


def test_older_certificate_names_its_github_repository(chain: SupplyChain, cleanup: ExitStack) -> None:
    name, registry, sigstore = "older-fulcio", cleanup.enter_context(ReferrersRegistry()), Sigstore(chain.folder / "sigstore")
    repository, digest, github = f"{registry.host}/acme/{name}", chain.push(name), "https://token.actions.githubusercontent.com"
    chain.copy_to(registry.host, name, digest, "2.0.0")

    def sign(of: str) -> None:
        who = Identity(WORKFLOW, github, github_repository=of)
        attach(Repository(repository), digest, sigstore.sign(simple_signing(repository, digest), who, False))

    def keyless(spec: Object) -> None:
        identity = {"issuer": github, "subject": WORKFLOW, "sourceRepository": "https://github.com/acme/web"}
        spec["source"]["registry"] = {"host": registry.host}
        spec |= {"sigstore": {"trustedRoot": sigstore.trusted_root()}, "signatures": [{"name": "ci", "keyless": identity, "repositories": ["**"]}]}

    sign("mallory/web")
    chain.declare(name, change=keyless)
    chain.wait_for(f"{name}-2.0.0", "Evaluated", "NotSigned", "https://github.com/mallory/web")
    sign("acme/web")
    chain.wait_for(f"{name}-2.0.0", "Evaluated", "Passed")
    chain.run("approver", "cosign", "verify", "--trusted-root", chain.write(sigstore.trusted_root()), "--certificate-identity", WORKFLOW,
              "--certificate-oidc-issuer", github, "--certificate-github-workflow-repository", "acme/web", "--new-bundle-format=false",
              f"{repository}@{digest}")


def test_quarantine_and_region_may_have_the_referrers_api(chain: SupplyChain, cleanup: ExitStack) -> None:
    quarantine, region = (cleanup.enter_context(ReferrersRegistry()) for _ in range(2))
    digest = signed(chain, "listed")
    chain.tag("listed", digest, "2.0.0")
    chain.declare("listed", change=lambda spec: spec.update(registry={"host": region.host}, quarantine={"registry": {"host": quarantine.host}}))
    chain.wait_for("listed-2.0.0", "Evaluated", "Passed")
    chain.approve("listed-2.0.0")
    chain.wait_for("listed-2.0.0", "Promoted", "Promoted")
    chain.run("approver", "cosign", "verify", "--key", "vendor.pub", "--insecure-ignore-tlog", "--trusted-root", "root.json",
              f"{region.host}/acme/listed@{digest}")
    for registry in (quarantine, region):
        assert ("PUT", f"/v2/acme/listed/manifests/{digest.replace(':', '-')}") not in registry.requests()


@pytest.mark.parametrize("form", ["bundle", "older"])
def test_signatures_in_another_repository(chain: SupplyChain, form: str) -> None:
    name = f"apart-{form}"
    digest = chain.push(name)
    chain.tag(name, digest, "2.0.0")
    chain.cosign("sign", name, digest, older=form == "older", stored_in="acme/signatures")
    airlock = chain.declare(name)
    chain.wait_for(f"{name}-2.0.0", "Evaluated", "NotSigned")
    airlock["spec"]["signatures"][0]["signatureRepository"] = "acme/signatures"
    chain.api.apply(airlock)
    chain.wait_for(f"{name}-2.0.0", "Evaluated", "Passed")
    chain.approve(f"{name}-2.0.0")
    chain.wait_for(f"{name}-2.0.0", "RolledOut", "RolledOut")
    chain.verify(name, digest, "verify", f"--new-bundle-format={form == 'bundle'}")

    second = chain.push(name)
    chain.cosign("sign", name, second, older=form == "older", stored_in="acme/signatures")
    chain.kill("receiver")
    chain.tag(name, second, "2.1.0")
    chain.run("receiver", "rempart-airlock", "export", "--airlock", chain.write(yaml.safe_dump(airlock)), f"{name}.tar")
    chain.run("receiver", "rempart-airlock", "import", "--airlock", name, f"{name}.tar")
    chain.wait_for(f"{name}-2.1.0", "Evaluated", "Passed")


def test_quarantine_that_another_tool_fills_has_signatures_in_another_repository(chain: SupplyChain) -> None:
    digest = chain.push("mirrored")
    chain.cosign("sign", "mirrored", digest, stored_in="acme/signatures")

    def without_receiver(spec: Object) -> None:
        del spec["source"]
        spec["quarantine"]["registry"] = {"host": chain.supplier.host, "ca": chain.ca}
        spec["signatures"][0]["signatureRepository"] = "acme/signatures"
    chain.start("evaluator", login="admin")
    chain.declare("mirrored", change=without_receiver)
    chain.run("admin", "kubectl-rempart", "release", "create", "mirrored", "2.0.0", f"app=acme/mirrored@{digest}")
    chain.wait_for("mirrored-2.0.0", "Evaluated", "Passed")
    chain.approve("mirrored-2.0.0")
    chain.wait_for("mirrored-2.0.0", "RolledOut", "RolledOut")


def test_notation_signature_is_named(chain: SupplyChain) -> None:
    digest = chain.push("notary")
    chain.tag("notary", digest, "2.0.0")
    chain.run("supplier", "oras", "attach", "--artifact-type", "application/vnd.cncf.notary.signature",
              f"{chain.supplier.host}/acme/notary@{digest}", f"{chain.write('{}').name}:application/jose+json")
    chain.declare("notary")
    chain.wait_for("notary-2.0.0", "Evaluated", "NotSigned", "Notation")


def test_unsigned_supplier_needs_approvers_to_say_so(chain: SupplyChain) -> None:
    digest = chain.push("bare")
    chain.tag("bare", digest, "2.0.0")
    airlock = chain.declare("bare", change=lambda spec: spec["signatures"].append({"name": "none", "unsigned": True, "repositories": ["acme/bare"]}))
    chain.wait_for("bare-2.0.0", "Evaluated", "Passed")
    has(chain.approve("bare-2.0.0", by=["anne"], fails=True), "--unsigned")
    chain.approve("bare-2.0.0", "--unsigned")
    chain.wait_for("bare-2.0.0", "RolledOut", "RolledOut")
    chain.wait_for_image("bare", digest)
    chain.api.wait_for_condition("Release", "bare-2.0.0", "Verified", status="False", reason="Unsigned")
    has(chain.release("describe", "bare-2.0.0"), "the supplier does not sign these images")
    has(report(chain), "Unsigned: the supplier")

    # Without the entry, the next one stays out.
    del airlock["spec"]["signatures"][1]
    chain.api.apply(airlock)
    chain.wait_for_poll("bare")
    chain.tag("bare", chain.push("bare"), "2.1.0")
    chain.wait_for("bare-2.1.0", "Evaluated", "NotSigned")
    chain.wait_for("bare-2.0.0", "Verified", "KeyRemoved", "not signed")
    has(report(chain), "Unsigned: the supplier does not sign it")
    has(chain.approve("bare-2.1.0", "--unsigned", by=["anne"], fails=True), "cannot be approved")


def test_channel_follows_one_variant_and_reports_a_rebuild(chain: SupplyChain) -> None:
    old, new = signed(chain, "db"), signed(chain, "db", older=True)
    for tag, digest in (("2.4-alpine-r9", old), ("2.4-alpine-r10", new), ("2.5-bookworm", old), ("alpine", old)):
        chain.tag("db", digest, tag)
    airlock = chain.declare("db")
    chain.wait_for("db", "Receiving", "NoVersion", "tagPattern", kind="Airlock")
    airlock["spec"]["source"]["channels"][0]["tagPattern"] = r"(\d+\.\d+)-alpine-r(\d+)"
    chain.api.apply(airlock)
    chain.wait_for("db", "Receiving", "UpToDate", kind="Airlock")
    [release] = [one["metadata"]["name"] for one in chain.api.items("Release") if one["spec"]["airlock"] == "db"]
    assert image_of(chain, release) == f"acme/db@{new}"
    chain.wait_for(release, "Evaluated", "Passed")
    chain.approve(release)
    chain.wait_for(release, "RolledOut", "RolledOut")

    # Docker Hub counts each GET of a manifest against its pull quota.
    chain.wait_for_poll("db")
    downloads = []
    chain.front.fault = lambda request: (
        request.command == "GET" and "/manifests/" in request.path and chain.front.fetch(request)[0] == 200 and downloads.append(request.path))
    chain.wait_for_poll("db")
    assert not downloads

    chain.tag("db", old, "2.4-alpine-r10")
    chain.wait_for("db", "Receiving", "PromotedTagMoved", "release create", kind="Airlock")
    chain.wait_for_image("db", new)
    create = ["kubectl-rempart", "release", "create", "db", "2.4-r.10.rebuild.1"]
    has(chain.run("admin", *create, "acme/db", fails=True), "add its tag")
    chain.run("admin", *create, f"acme/db@{old}")
    chain.wait_for("db", "Receiving", "UpToDate", kind="Airlock")
    chain.wait_for("db-2.4-r.10.rebuild.1", "Evaluated", "Passed")


def test_withdrawn_version_is_not_promoted(chain: SupplyChain) -> None:
    chain.tag("gone", signed(chain, "gone"), "2.0.0")
    chain.declare("gone")
    chain.wait_for("gone-2.0.0", "Evaluated", "Passed")
    approvals = [chain.run("approver", "kubectl-rempart", "release", "approve", "gone-2.0.0", "--key", f"{one}.pem", "--dry-run")
                 for one in ("anne", "bruno")]
    chain.front.fault = lambda request: request.path.endswith("/manifests/2.0.0") and (request.answer(404) or True)
    chain.wait_for("gone-2.0.0", "Evaluated", "WithdrawnBySupplier")
    chain.front.fault = lambda request: request.answer(503, headers={"Retry-After": "0"}) or True
    # An outage does not bring it back.
    chain.api.wait_for("Airlock", "gone", lambda one: "HTTP 503" in json.dumps(one["status"]["reception"]), what="to report the outage")
    chain.api.apply(*approvals)
    chain.wait_for("gone-2.0.0", "Approved", "QuorumMet")
    chain.wait_for("gone-2.0.0", "Promoted", "WithdrawnBySupplier")
    assert not chain.region.has_repository("acme/gone")
    chain.front.fault = None
    chain.wait_for("gone-2.0.0", "RolledOut", "RolledOut")


def test_release_create_resolves_tags(chain: SupplyChain) -> None:
    digest = signed(chain, "manual")
    chain.tag("manual", digest, "stable")
    chain.declare("manual")

    def create(*words: str, fails: bool = False) -> str:
        return chain.run("admin", "kubectl-rempart", "release", "create", "manual", *words, fails=fails)
    has(create("2.0.0", "acme/manual:nightly", fails=True), "acme/manual:nightly")
    has(create("2.0.0", "other/manual:stable", fails=True), "no Airlock lists")
    has(create("two", "acme/manual:stable", fails=True), "VERSION")
    printed = yaml.safe_load(create("2.0.0", "acme/manual:stable", "--dry-run"))
    assert printed["spec"] == {"airlock": "manual", "channel": "manual", "version": "2.0.0",
                               "images": [{"name": "app", "ref": f"acme/manual@{digest}"}]}
    offline = yaml.safe_load(create("2.0.0", f"app={chain.supplier.host}/acme/manual:stable", "--offline", "--airlock", "manual"))
    assert offline == printed
    assert not chain.api.find("Release", "manual-2.0.0")
    has(create("2.0.0", "acme/manual:stable"), "manual-2.0.0 created")
    has(create("2.0.0", "acme/manual:stable"), "unchanged")
    chain.wait_for("manual-2.0.0", "Evaluated", "Passed")
    chain.tag("manual", signed(chain, "manual"), "stable")
    has(create("2.0.0", "acme/manual:stable", fails=True), "give a higher version")
    chain.wait_for("manual-2.0.0", "Evaluated", "TagMoved")
