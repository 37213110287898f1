"""Checks the servers of tests/integration/lib/cloud_kms.py with the providers' SDKs. `hack/clients cloud-kms` runs it.

Its argument is the program built from cloud-kms/, and its last line is that of run.py.
"""
import sys
import time
from pathlib import Path
from uuid import uuid4

from checks import Checks
from lib.cloud_kms import CloudKms, OvhKms, ScalewayKms
from lib.paths import temp_dir
from lib.process import run

TEXT = "une clé ???>>>"  # its base64 differs from its base64url
# The states, and words that an SDK's error has only if it understood the body.
OVH = {"on": "active", "off": "deactivated", "invalid": "Category=Argument", "disabled": "Category=Argument",
       "denied": "Category=Authentication", "missing": "Category=Not Found"}
SCALEWAY = {"on": "enabled", "off": "disabled", "invalid": "does not respect constraint", "disabled": "precondition failed",
            "denied": "API key does not exist", "missing": "resource key with ID"}


class SdkError(Exception):
    pass


def check(checks: Checks, program: str, kms: CloudKms, words: dict[str, str]) -> None:
    key = kms.create_key()

    def sdk(operation: str = "state", text: str = "", associated: str = "acme", url: str = key, credentials: Path = kms.credentials) -> str:
        result = run(program, kms.ca, credentials, url, operation, text, associated, status=None)
        if result.status:
            raise SdkError(result.stderr)
        return result.stdout

    sealed = sdk("encrypt", TEXT)
    checks.equal("it decrypts what it encrypted", sdk("decrypt", sealed), TEXT)
    checks.equal("requests are counted", kms.requests, 2)
    checks.equal("a new key's state", sdk(), words["on"])
    checks.equal("associated data is optional", sdk("decrypt", sdk("encrypt", TEXT, ""), ""), TEXT)
    checks.refused("wrong associated data fails", SdkError, words["invalid"], lambda: sdk("decrypt", sealed, "other"))
    checks.refused("missing associated data fails", SdkError, words["invalid"], lambda: sdk("decrypt", sealed, ""))
    checks.refused("another key fails", SdkError, words["invalid"], lambda: sdk("decrypt", sealed, url=kms.create_key()))
    checks.refused("too long a plaintext fails", SdkError, words["invalid"], lambda: sdk("encrypt", "x" * (kms.MAX_PLAINTEXT + 1)))

    stranger = temp_dir()
    checks.refused("credentials are required", SdkError, words["denied"], lambda: sdk(credentials=stranger))
    (stranger / "token").write_text(str(uuid4()))
    checks.refused("a wrong token is denied", SdkError, words["denied"], lambda: sdk(credentials=stranger))

    kms.rate_limited = 1
    checks.refused("a rate limit is a 429", SdkError, "Too Many Requests", sdk)
    kms.unavailable = True
    checks.refused("an outage is a 503", SdkError, "Service Unavailable", sdk)
    kms.unavailable, kms.latency, start = False, 0.5, time.monotonic()
    checks.that("it recovers, and can answer late", sdk() == words["on"] and time.monotonic() - start >= kms.latency)
    kms.latency = 0

    kms.disable(key)
    checks.equal("a disabled key's state", sdk(), words["off"])
    checks.refused("it does not encrypt", SdkError, words["disabled"], lambda: sdk("encrypt", TEXT))
    checks.refused("it does not decrypt", SdkError, words["disabled"], lambda: sdk("decrypt", sealed))
    kms.enable(key)
    checks.equal("enabled again, it decrypts", sdk("decrypt", sealed), TEXT)
    if isinstance(kms, ScalewayKms):
        checks.refused("another region has no such key", SdkError, words["missing"], lambda: sdk(url=key.replace(kms.region, "fr-par")))
        kms.schedule_deletion(key)
        checks.equal("a key awaiting deletion can be read", sdk(), "scheduled_for_deletion")
        checks.refused("but does not decrypt", SdkError, words["disabled"], lambda: sdk("decrypt", sealed))
    kms.delete(key)
    checks.refused("a deleted key cannot be read", SdkError, words["missing"], sdk)
    checks.refused("and does not decrypt", SdkError, words["missing"], lambda: sdk("decrypt", sealed))


def main() -> int:
    checks = Checks()
    for name, kms, words in (("ovh token", OvhKms(), OVH), ("ovh certificate", OvhKms(client_certificate=True), OVH),
                             ("scaleway", ScalewayKms(region="nl-ams"), SCALEWAY)):
        checks.part = name
        with kms:
            check(checks, sys.argv[1], kms, words)
    print(f"clients: {checks.passed} checks passed, {checks.failed} failed")
    return 1 if checks.failed else 0


if __name__ == "__main__":
    sys.exit(main())
