"""A key is destroyed with two consents and after the waiting period, and in no other way.

ALL_STEPS=1 kills the service at every step of a destruction. TEST_SEED repeats a sample.
"""
import base64
import json
import os
import shutil
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import datetime
from functools import partial
from pathlib import Path
from random import Random

import pytest
from key_steps import ALL_STEPS, Stepper, trace

from lib import etcd, ledger
from lib.api import Api, ApiError, Object
from lib.cluster import Cluster
from lib.key_client import RETRIABLE, KeyServiceError, Output
from lib.key_consents import ADMIN, NO_ADMIN, TENANT, Key, grant_roles
from lib.key_service import KeyService
from lib.paths import CRDS
from lib.tenant_keys import ECDSA, configure_keys, wait_for_key
from lib.wait import wait_until

PERIOD = 6  # seconds in which a test must cancel


@pytest.fixture
def period() -> int:
    """The waiting period in seconds. A case overrides it with parametrize."""
    return 1


@pytest.fixture
def service(api: Api, stopped_service: KeyService, period: int) -> Iterator[KeyService]:
    grant_roles(api)
    configure_keys(api, destructionDelay=f"{period}s")
    stopped_service.start()
    stopped_service.login(api)
    yield stopped_service
    stopped_service.stop()
    ledger.verify(stopped_service.state)


def use(service: KeyService, key: Key) -> Output:
    wait_for_key(key.api, key.name)
    return wait_until(f"{key.name} to work", lambda: service.use(key.name, key.algorithm), retry=RETRIABLE)


def labels(service: KeyService, *keys: Key) -> list[str]:
    prefixes = tuple(f"rempart/france/{key.namespace}/{key.name}/" for key in keys)
    return [label for label in service.hsm.labels(public_too=True) if label.startswith(prefixes)]


def recreated_key(api: Api, service: KeyService) -> tuple[Key, list[str]]:
    """Returns the TenantKey orders, and the labels of a former key with that name."""
    key = Key(api, "orders")
    use(service, key)
    former = labels(service, key)
    key.delete()
    key = Key(api, "orders")
    created = key.read()["metadata"]["creationTimestamp"]
    configure_keys(api, returning=[{"namespace": "acme", "name": key.name, "createdUntil": created, "use": "NewKey"}])
    return key, former


def denial(attempt: Callable[[], object]) -> str:
    """Returns the API server's message, or "" if it admits the request."""
    try:
        attempt()
    except ApiError as error:
        return str(error)
    return ""


def manifest_of(stored: Object) -> Object:
    """Returns the fields that a backup tool or Git keeps."""
    return {"apiVersion": stored["apiVersion"], "kind": stored["kind"], "metadata": {"name": stored["metadata"]["name"]}, "spec": stored["spec"]}


def etcd_snapshot(cluster: Cluster, key: Key) -> dict[str, bytes]:
    paths = (f"/registry/rempart.dev/tenantkeys/{key.namespace}/{key.name}", f"/registry/rempart.dev/keydestructions/{key.approval_name()}")
    return {path: etcd.read(cluster, path)[path] for path in paths}


def assert_denied(service: KeyService, output: Output) -> None:
    with pytest.raises(KeyServiceError, match=r": 40[03] "):
        service.assert_valid(output)


def assert_survive(api: Api, service: KeyService, *keys: Key) -> None:
    """The destruction of another key proves that a whole waiting period has passed."""
    service.stop()
    service.start()
    Key(api, "control").destroy()
    for key in keys:
        assert len(labels(service, key)) == 1, f"{key.name} was destroyed"


def assert_certified(service: KeyService, key: Key) -> None:
    """Waits for the destruction of a key with two versions, and checks its certificate and ledger records."""
    certificate = key.wait_for_phase("Destroyed")["certificate"]
    status = key.wait_for_approval("Destroyed", "Destroyed")
    assert (status["certificate"], status["versions"]) == (certificate, [1, 2])
    assert datetime.fromisoformat(status["destroyedAt"]) >= datetime.fromisoformat(status["destroyAfter"])
    statement = base64.b64decode(json.loads(certificate)["payload"]).decode()
    for part in (TENANT, ADMIN, key.consent["keyUID"]):
        assert f'"{part}"' in statement
    events = dict.fromkeys(one["event"] for one in ledger.records(service.state, request=key.consent["request"]))  # a kill may repeat one
    assert list(events) == ["destruction-requested", "destruction-approved", "destruction-started", "key-destroyed"]


def test_without_the_crd_keys_work_and_a_request_says_so(api: Api, stopped_service: KeyService, cleanup: ExitStack) -> None:
    service, approvals = stopped_service, api.path("KeyDestruction")

    def install_crd() -> None:
        api.apply(CRDS / "rempart.dev_keydestructions.yaml")
        wait_until("the CRD to be served", lambda: api.send("GET", approvals).ok)

    grant_roles(api)
    cleanup.callback(install_crd)
    api.delete("CustomResourceDefinition", "keydestructions.rempart.dev")
    wait_until("the CRD to be gone", lambda: api.send("GET", approvals).status == 404)
    service.start()
    service.login(api)
    key = Key(api, "early")
    output = use(service, key)
    key.request()
    assert key.wait_for_phase("Requested", "CRD is not installed")["waitingPeriod"] == "21d"
    key.cancel()
    key.wait_for_phase(None)
    service.assert_valid(output)
    key.request()
    install_crd()
    key.wait_for_phase("Requested", "waiting for an admin")


def test_changed_waiting_period_applies_without_a_restart(api: Api, service: KeyService) -> None:
    key = Key(api, "probe")

    def new_request_has(delay: str) -> bool:
        key.request()
        stored = api.wait_for_field("TenantKey", key.name, "status.destruction.request", key.consent["request"], "acme")
        return stored["status"]["destruction"]["waitingPeriod"] == delay

    for delay in ("6s", "1s"):
        configure_keys(api, destructionDelay=delay)
        wait_until(f"a waiting period of {delay}", partial(new_request_has, delay))


def test_consents_need_two_people_under_their_own_names_and_an_admin(api: Api, service: KeyService) -> None:
    key = Key(api, "named")
    wait_until("the request policy", lambda: "your own user name, bob" in denial(lambda: key.request(ADMIN, claims=TENANT, dryRun="All")))
    key.request()
    wait_until("the approval policy", lambda: "your own user name, bob" in denial(lambda: key.approve(claims="dave", dryRun="All")))
    assert "permission to update sovereignregions" in denial(lambda: key.approve(NO_ADMIN))
    # Others may still edit a TenantKey that has a request, but not the request.
    key.patch(ADMIN, {"metadata": {"labels": {"team": "a"}}})
    assert "your own user name" in denial(lambda: key.patch(ADMIN, {"spec": {"destroy": {"keyUID": "another"}}}))
    api.patch("SovereignRegion", "france", {"spec": {"access": {"admins": ["user:dave"]}}})
    wait_until("spec.access.admins to apply", lambda: "spec.access.admins" in denial(lambda: key.approve(dryRun="All")))
    api.patch("SovereignRegion", "france", {"spec": {"access": {"admins": [f"user:{ADMIN}"]}}})
    wait_until("the listed admin to be admitted", lambda: not denial(lambda: key.approve(dryRun="All")))
    key.request(ADMIN)
    assert "needs two people" in denial(key.approve)
    assert_survive(api, service, key)


def test_one_consent_destroys_nothing(api: Api, service: KeyService) -> None:
    requested, approved = Key(api, "tenant-alone"), Key(api, "admin-alone")
    outputs = use(service, requested), use(service, approved)
    requested.request()
    requested.wait_for_phase("Requested")
    assert_denied(service, outputs[0])
    approved.prepare()
    approved.approve()
    approved.wait_for_approval("Cancelled", "RequestNotFound")
    service.assert_valid(outputs[1])
    assert_survive(api, service, requested, approved)


@pytest.mark.parametrize("period", [PERIOD])
def test_withdrawn_consents_destroy_nothing_even_after_a_restore(cluster: Cluster, api: Api, service: KeyService) -> None:
    api.create_namespace("leaving")
    cancelled, pruned, deleted, copied = (Key(api, name) for name in ("cancelled", "pruned", "deleted", "copied"))
    leaving = Key(api, "key", namespace="leaving")
    output = use(service, cancelled)

    cancelled.schedule()
    snapshot = etcd_snapshot(cluster, cancelled)
    cancelled.cancel()
    cancelled.wait_for_phase(None)
    cancelled.wait_for_approval("Cancelled", "RequestWithdrawn")
    service.assert_valid(output)

    pruned.schedule()
    snapshot |= etcd_snapshot(cluster, pruned)
    pruned.delete_approval()
    pruned.wait_for_phase("Requested")

    deleted.schedule()
    deleted.delete()
    deleted.wait_for_approval("Cancelled", "RequestWithdrawn")

    leaving.schedule()
    api.delete("Namespace", "leaving")
    leaving.wait_for_approval("Cancelled", "RequestWithdrawn")

    copied.schedule()
    manifests = manifest_of(copied.read()), manifest_of(copied.approval())
    service.kill()
    copied.delete()
    copied.delete_approval()
    api.create(manifests[0], "acme")
    api.as_user(ADMIN).create(manifests[1])
    etcd.write(cluster, snapshot)
    assert cancelled.approval()["status"]["phase"] == "Scheduled", "etcd was not restored"
    service.start()
    copied.wait_for_approval("Cancelled", "RequestWithdrawn")
    cancelled.wait_for_phase("Suspended", "cancelled before")
    pruned.wait_for_approval("Suspended", "ApprovalWithdrawn")
    assert_survive(api, service, cancelled, pruned, deleted, leaving, copied)


@pytest.mark.parametrize("period", [3600])
@pytest.mark.parametrize("restore", ["files", "files_in_place", "disk"])
def test_cancellation_outlasts_a_restore_of_etcd_and_the_volume(cluster: Cluster, api: Api, service: KeyService, work: Path, restore: str) -> None:
    key, state, copy = Key(api, "regretted"), service.state / "destructions", work / "copy"
    key.schedule()
    service.stop()
    service.start()
    Key(api, "other").schedule()
    assert key.approval()["status"]["phase"] == "Scheduled", "a mere restart suspended the period"

    service.stop()
    snapshot = etcd_snapshot(cluster, key)
    # Hard links keep the files' identity, as the snapshot of a disk does.
    shutil.copytree(state, copy, copy_function=os.link if restore == "disk" else shutil.copy2)
    service.start()
    key.cancel()
    key.wait_for_phase(None)
    service.stop()
    etcd.write(cluster, snapshot)
    if restore != "files_in_place":
        shutil.rmtree(state)
    shutil.copytree(copy, state, copy_function=os.link if restore == "disk" else shutil.copy2, dirs_exist_ok=True)
    if restore == "disk":
        cluster.restart_api_server()  # as every real restore of etcd does
        denial(lambda: key.approve(dryRun="All"))  # waits until the policies work
    service.start()
    message = key.wait_for_approval("Suspended", "Interrupted")["conditions"][0]["message"]
    assert ("API server restarted" if restore == "disk" else "volume was restored") in message


@pytest.mark.parametrize("period", [PERIOD])
def test_two_consents_and_the_period_destroy_all_versions_and_no_other_key(api: Api, service: KeyService) -> None:
    key, former = recreated_key(api, service)
    pair, neighbour = Key(api, "seals", ECDSA), Key(api, "orders2")
    output, other = use(service, key), use(service, neighbour)
    use(service, pair)
    for one in (key, pair):
        service.rotate(one.name)
    assert len(labels(service, key, pair)) == 1 + 2 + 4

    began = time.monotonic()
    key.schedule()
    pair.schedule()
    key.wait_for_phase("Destroyed")
    assert time.monotonic() - began >= PERIOD
    pair.wait_for_phase("Destroyed")
    assert labels(service, key, pair) == former
    assert_certified(service, key)
    assert_denied(service, output)
    key.cancel()
    service.kill()
    service.start()
    assert_denied(service, output)
    service.assert_valid(other)


def test_destroyed_key_from_an_hsm_backup_stays_disabled_until_destroyed_again(api: Api, service: KeyService, work: Path) -> None:
    key, former = recreated_key(api, service)
    output = use(service, key)
    service.rotate(key.name)
    service.stop()
    shutil.copytree(service.hsm.tokens, work / "backup")
    service.start()
    key.destroy()
    key.cancel()

    service.stop()
    service.hsm.replace_tokens(work / "backup")
    service.start()
    key.wait_for_phase("Destroyed", "the HSM has it again")
    key.wait_for_approval("Destroyed", "KeyRestored")
    assert_denied(service, output)
    assert len(labels(service, key)) == 1 + 2, "it was destroyed again without new consents"
    key.destroy()
    assert labels(service, key) == former


def test_flood_of_requests_does_not_block_another_tenant(api: Api, service: KeyService) -> None:
    api.create_namespace("noisy")
    keys, quiet, done = [Key(api, f"key-{i}", namespace="noisy") for i in range(60)], Key(api, "quiet"), threading.Event()
    use(service, quiet)

    def request_all() -> None:
        for key in keys:
            key.request()

    def flood() -> None:
        while not done.is_set():
            request_all()

    def handled() -> int:
        return len(ledger.records(service.state, event="destruction-requested", namespace="noisy"))

    request_all()
    with ThreadPoolExecutor() as threads:
        flooding = threads.submit(flood)
        try:
            before = handled()
            quiet.request()
            quiet.wait_for_phase("Requested")
            quiet.cancel()
            quiet.wait_for_phase(None)
            assert handled() - before < len(keys), "the noisy tenant's requests came first"
        finally:
            done.set()
        flooding.result()
    api.delete("TenantKey", "", "noisy")
    wait_until("the flood's records to be removed", lambda: not list(service.state.glob("destructions/noisy.*")))


def test_destruction_completes_after_sigkill(api: Api, service: KeyService, rng: Random) -> None:
    def requested(name: str) -> Key:
        key = Key(api, name, ECDSA)
        use(service, key)
        service.rotate(name)
        key.request()
        key.wait_for_phase("Requested")
        return key

    def destroy(key: Key) -> None:
        key.approve()
        key.wait_for_phase("Destroyed")

    steps = trace(service, partial(destroy, requested("traced")))
    removals = [number for number, step in enumerate(steps, 1) if step.startswith("unlink") and step.endswith("token")]
    assert removals and "fsync token" in steps[removals[-1] :], f"the removal is not synced: {steps}"
    numbers = range(1, len(steps) + 1)
    for step in numbers if ALL_STEPS else {rng.choice(removals), *rng.sample(numbers, 2)}:
        print(f"killing after step {step} of {len(steps)} ({steps[step - 1]})")
        key = requested(f"killed-{step}")
        with Stepper(service, partial(destroy, key), step) as stepper:
            stepper.wait()
            service.kill()
        service.start()
        stepper.result.result()
        assert_certified(service, key)
        assert not labels(service, key)
