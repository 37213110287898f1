"""The admission policies for support access and nodes/proxy, in each enforcement mode, while the operator is down."""
import base64
import json
import secrets
import time
from datetime import UTC, datetime
from pathlib import Path

import pytest
from support_region import ACCOUNTS, CORE, HOUR, NO_ADDRESS, NO_POD, OLD_ACCOUNT, RBAC, SPARE_ACCOUNT, Region, account, assert_denied, name_ending_in

from lib.cluster import Cluster
from lib.process import run
from lib.wait import wait_until


@pytest.fixture(scope="module", params=["Audit", "Warn", "Enforce"])
def mode(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
def name(region: Region) -> str:
    """An account that alice has approved for an hour."""
    return region.approve(HOUR)


def check_old_token_secret(region: Region, denied: str) -> None:
    old = f"{CORE}/secrets/old"
    for finalizers in (["example.org/backup"], None):
        region.send("PATCH", old, {"metadata": {"finalizers": finalizers}}).checked()
    assert_denied(region.send("PATCH", old, {"data": {"token": None}}), denied)  # the token controller would issue another
    assert_denied(region.send("PATCH", old, {"metadata": {"annotations": {"kubernetes.io/service-account.name": name_ending_in(HOUR)}}}), denied)


def check_other_accounts_are_untouched(region: Region) -> None:
    region.send("POST", f"{ACCOUNTS}?dryRun=All", {"metadata": {"name": "rempart-supporter"}}, "bob").checked()
    region.take_token("editor", 24 * HOUR, "bob").checked()
    region.token_secret("editor").checked()
    region.pod_as("editor").checked()


class TestWithSupport:
    @pytest.fixture(autouse=True)
    def configure(self, region: Region, mode: str) -> None:
        region.configure(mode)

    def test_only_an_approver_creates_the_account(self, region: Region) -> None:
        name = name_ending_in(HOUR)
        for user in ("bob", "dual", "owner"):
            assert_denied(region.create_account(account(name, user), user), "RP-707")
        assert_denied(region.create_account(account(name), ""), "RP-707")  # system:masters
        for wrong in (account(name, "bob"), account(name, person="alice"), account(name, person=""), account(name, level="Root")):
            assert_denied(region.create_account(wrong), "RP-707")
        assert_denied(region.create_account({"metadata": {"generateName": "rempart-support-"}}, "bob"), "RP-707")

    def test_account_must_end_within_max_duration(self, region: Region) -> None:
        for wrong_name in (name_ending_in(2 * HOUR + 60), name_ending_in(-5), "rempart-support-whenever"):
            assert_denied(region.create_account(account(wrong_name)), "RP-708")
        forged = account(name_ending_in(24 * HOUR))
        forged["metadata"]["creationTimestamp"] = datetime.fromtimestamp(int(time.time()) + 23 * HOUR, UTC).isoformat()
        assert_denied(region.create_account(forged), "RP-708")
        assert_denied(region.send("PATCH", f"{ACCOUNTS}/{forged['metadata']['name']}?fieldManager=test", forged, "alice"), "RP-708")

    def test_approval_is_immutable(self, region: Region, name: str) -> None:
        for key in account(name)["metadata"]["annotations"]:
            for value in ("Look", None):
                assert_denied(region.send("PATCH", f"{ACCOUNTS}/{name}", {"metadata": {"annotations": {key: value}}}), "RP-707")
        assert_denied(region.send("PATCH", f"{ACCOUNTS}/{name}", {"metadata": {"labels": {"rempart.dev/support-access": None}}}, "bob"), "RP-707")
        region.send("PATCH", f"{ACCOUNTS}/{name}", {"metadata": {"labels": {"team": "a"}}}, "bob").checked()

    def test_token_expires_before_the_access_ends(self, region: Region, name: str) -> None:
        token = region.take_token(name, HOUR - 200).checked()["status"]["token"]
        assert json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["exp"] + 70 <= int(name.split("-")[2])
        for user in ("sam", ""):  # the second is system:masters
            assert_denied(region.take_token(name, HOUR - 69, user), "RP-710")
        last_minutes = region.approve(660)
        assert_denied(region.take_token(last_minutes), "RP-710")
        assert_denied(region.take_token(last_minutes, 500), "less than 10 minutes")
        assert_denied(region.take_token(OLD_ACCOUNT, user="dual"), "RP-708")

    def test_only_the_named_person_gets_a_token(self, region: Region, name: str) -> None:
        for user in ("alice", "bob", ""):
            assert_denied(region.take_token(name, user=user), "RP-709")

    def test_bound_tokens_and_token_secrets_are_denied(self, region: Region, name: str) -> None:
        anchor = region.send("POST", f"{CORE}/secrets", {"metadata": {"generateName": "anchor-"}}).checked()["metadata"]["name"]
        assert_denied(region.take_token(name, boundObjectRef={"apiVersion": "v1", "kind": "Secret", "name": anchor}), "RP-711")
        # The server would extend this one to a year.
        longer = region.approve(HOUR + 600)
        assert_denied(region.take_token(longer, 3607, boundObjectRef={"apiVersion": "v1", "kind": "Pod", "name": "web"}), "RP-711")
        assert_denied(region.token_secret(name), "RP-711")

    def test_no_pod_runs_as_the_account(self, region: Region, name: str) -> None:
        for field in ("serviceAccountName", "serviceAccount"):
            assert_denied(region.pod_as(name, field), "RP-712")

    def test_expiry_applies_after_the_namespace_leaves_the_region(self, region: Region, name: str) -> None:
        with region.without_acme():
            region.token_secret(name).checked()
            expired, foreign = name_ending_in(-5), f"rempart-support-bot-{secrets.token_hex(2)}"
            for other in (expired, foreign):
                region.create_account(account(other)).checked()
            assert_denied(region.take_token(expired, user=""), "RP-710")
            assert_denied(region.take_token(name, HOUR), "RP-710")
            region.take_token(name).checked()
            region.take_token(foreign, 24 * HOUR, "bob").checked()
        assert_denied(region.token_secret(name), "RP-711")

    def test_api_server_rejects_a_token_a_minute_after_its_expiry(self, region: Region, name: str, work: Path) -> None:
        """RP-710 relies on the server rejecting a token 60 seconds after it expires. To spare the wait, this changes a token's
        times and signs it again: the test's control plane signs tokens with its admin's key."""
        def encode(data: bytes) -> str:
            return base64.urlsafe_b64encode(data).decode().rstrip("=")

        header, payload, _ = region.take_token(name).checked()["status"]["token"].split(".")
        claims = json.loads(base64.urlsafe_b64decode(payload + "=="))
        for seconds_left, expected in ((60, 200), (-61, 401)):
            end = int(time.time()) + seconds_left
            signed = f"{header}.{encode(json.dumps(claims | {'exp': end, 'iat': end - 600, 'nbf': end - 600}).encode())}"
            run("openssl", "dgst", "-sha256", "-sign", region.cluster.pki / "admin.key", "-out", work / "signature", stdin=signed)
            token = f"{signed}.{encode((work / 'signature').read_bytes())}"
            assert region.send("GET", f"{CORE}/pods", token=token).status == expected

    def test_revocation_ends_the_access(self, region: Region, name: str, mode: str) -> None:
        token = region.take_token(name).checked()["status"]["token"]
        region.send("GET", f"{CORE}/pods", token=token).checked()
        assert_denied(region.send("GET", f"{CORE}/secrets", token=token), "cannot list")
        region.send("DELETE", f"{RBAC}/acme/rolebindings/{name}", user="alice").checked()
        wait_until("a deleted binding denies", lambda: region.send("GET", f"{CORE}/pods", token=token).status == 403)
        if mode != "Enforce":  # the API server caches a used token for ten seconds, so only one mode waits for that
            token = region.take_token(name).checked()["status"]["token"]
        region.send("DELETE", f"{ACCOUNTS}/{name}", user="alice").checked()
        wait_until("a deleted account's token is invalid", lambda: region.send("GET", f"{CORE}/pods", token=token).status == 401)

    def test_account_may_exec_only_in_its_namespace_with_its_own_token(self, region: Region, name: str, mode: str) -> None:
        denied = "RP-703" if mode == "Enforce" else NO_POD
        token = region.take_token(name).checked()["status"]["token"]
        assert_denied(region.enter(token), NO_POD)
        assert_denied(region.enter(token, how="attach"), denied)
        assert_denied(region.enter(user="owner"), denied)
        editor = region.take_token("editor", user="bob").checked()["status"]["token"]
        assert_denied(region.enter(editor, f"system:serviceaccount:acme:{name}"), denied)
        region.grant_pods(name, "other")
        wait_until("RBAC in the other namespace", lambda: not region.enter(token, namespace="other").denied("cannot create"))
        assert_denied(region.enter(token, namespace="other"), denied)

    def test_node_proxy_allows_only_metrics_and_listed_users(self, region: Region, mode: str) -> None:
        denied = "RP-713" if mode == "Enforce" else NO_ADDRESS
        for path in ("metrics", "metrics/cadvisor", "metrics/resource", "metrics/probes", "stats/summary"):
            assert_denied(region.proxy(path), NO_ADDRESS)
        for path in ("", "pods", "exec/acme/web/web", "metrics/../pods", "metrics/%2e%2e/pods", "metrics%2f..%2fpods",
                     "metricsx", "metrics%0a", "pods?path=metrics", "?path=metrics", "logs/metrics"):
            assert_denied(region.proxy(path), denied)
        for node in ("paris:10250", "https:paris:10250", "https:paris:"):
            assert_denied(region.proxy("pods", node), denied)
            assert_denied(region.proxy("metrics", node), NO_ADDRESS)
        assert_denied(region.proxy("pods", user=""), denied)
        assert_denied(region.proxy("pods", user="alice"), NO_ADDRESS)
        assert_denied(region.proxy("pods", "dublin"), NO_ADDRESS)

    def test_old_token_secret_gets_no_new_token(self, region: Region) -> None:
        check_old_token_secret(region, "RP-711")

    def test_other_accounts_are_untouched(self, region: Region) -> None:
        check_other_accounts_are_untouched(region)

    def test_policies_have_no_type_warnings(self, cluster: Cluster) -> None:
        policies = ("support", "supporttokens", "supportpods", "access", "nodeproxy")
        cluster.assert_no_type_warnings(*(f"france.{one}.rempart.dev" for one in policies))


def test_account_names_stay_reserved_after_support_is_removed(region: Region) -> None:
    region.configure("Enforce")
    region.configure("Audit", support=False)
    assert_denied(region.take_token(OLD_ACCOUNT, user="dual"), "reserved for support access")
    assert_denied(region.create_account(account(name_ending_in(HOUR))), "RP-707")
    assert_denied(region.token_secret(OLD_ACCOUNT), "RP-707")
    check_old_token_secret(region, "RP-707")
    check_other_accounts_are_untouched(region)
    region.api.as_user("bob").delete("ServiceAccount", SPARE_ACCOUNT, "acme")
