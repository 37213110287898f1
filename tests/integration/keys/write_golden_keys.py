"""Writes a folder like tests/golden/keys-v2 with the current rempart-keys, for later versions to open.

Usage: PYTHONPATH=tests/integration python3 -B tests/integration/keys/write_golden_keys.py FOLDER
"""
import json
import shutil
import sys
from pathlib import Path

from lib.api import Objects
from lib.chart import NAMESPACE, RBAC_KINDS, render
from lib.cluster import Cluster
from lib.key_client import b64
from lib.key_consents import Key, grant_roles
from lib.key_service import KeyService
from lib.paths import extend_path
from lib.process import interrupt_on_sigterm
from lib.tenant_keys import AES, ECDSA, SAMPLE_KEYS, configure_keys, create_active_keys, create_key, create_tenant, wait_for_key

KEYS = {**SAMPLE_KEYS, "returned": AES}


def collect_requests(service: KeyService) -> Objects:
    """Uses each key; returns the requests that must give the same answer in every later version."""
    requests, text = [], b64(b"written before the upgrade")
    context, associated = {"context": b64(b"customer 7")}, {"associated_data": b64(b"invoice 12")}
    for key, algorithm in KEYS.items():
        if algorithm == ECDSA:
            signature = service.call(f"transit/sign/{key}", {"input": text})["data"]["signature"]
            requests.append({"path": f"transit/verify/{key}", "body": {"input": text, "signature": signature}, "data": {"valid": True}})
            continue
        for more in ({}, context, associated, context | associated):
            ciphertext = service.call(f"transit/encrypt/{key}", {"plaintext": text, **more})["data"]["ciphertext"]
            requests.append({"path": f"transit/decrypt/{key}", "body": {"ciphertext": ciphertext, **more}, "data": {"plaintext": text}})
        data = service.call(f"transit/datakey/plaintext/{key}", context)["data"]
        body = {"ciphertext": data["ciphertext"], **context}
        requests.append({"path": f"transit/decrypt/{key}", "body": body, "data": {"plaintext": data["plaintext"]}})
    return requests


def write_backup_and_certificate(cluster: Cluster, service: KeyService, folder: Path) -> None:
    """The backup still has the key `destroyed`."""
    chart = render("--set", "keys.enabled=true,keys.region=france")
    cluster.api.create_namespace(NAMESPACE)
    cluster.api.apply(*(one for one in chart if one["kind"] in RBAC_KINDS), namespace=NAMESPACE)
    grant_roles(cluster.api)
    configure_keys(cluster.api, destructionDelay="1s")
    key = Key(cluster.api, "destroyed", ECDSA)
    key.prepare()
    folder.mkdir()
    cluster.rempart("key", "backup", "--out", folder / "keys.backup", "--address", f"https://{service.host}:{service.port}", "--ca-file", service.ca)
    key.destroy()
    cluster.rempart("key", "certificate", key.name, "-n", "acme", "--out", folder / "certificate.json")
    key.delete()


def write_golden(cluster: Cluster, service: KeyService, folder: Path) -> None:
    api = cluster.api
    service.start()
    create_active_keys(api, KEYS)
    service.login(api)
    requests = collect_requests(service)
    service.stop()

    # This key's label has the uid of an earlier TenantKey.
    api.delete("TenantKey", "returned", "acme")
    created = create_key(api, "returned")["metadata"]["creationTimestamp"]
    returning = [{"namespace": "acme", "name": "returned", "createdUntil": created, "use": "FormerKey"}]
    configure_keys(api, returning=returning)
    service.start()
    service.login(api)
    for name in KEYS:
        wait_for_key(api, name)
        service.rotate(name)
        wait_for_key(api, name, 2)
    requests += collect_requests(service)
    write_backup_and_certificate(cluster, service, folder)
    service.stop()

    keys = api.items("TenantKey", "acme")
    for key in keys:
        key["metadata"] = {name: key["metadata"][name] for name in ("name", "namespace", "uid", "creationTimestamp", "generation")}
    shutil.copytree(service.hsm.tokens, folder / "tokens")
    shutil.copytree(service.state, folder / "state")
    (folder / "cluster.json").write_text(json.dumps({"returning": returning, "tenantKeys": keys}, indent=1) + "\n")
    (folder / "requests.jsonl").write_text("".join(json.dumps(request) + "\n" for request in requests))


def main() -> None:
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    extend_path()
    interrupt_on_sigterm()
    with Cluster("golden", without=["scheduler"]) as cluster, KeyService(cluster.kubeconfig) as service:
        cluster.install_crds()
        create_tenant(cluster.api)
        write_golden(cluster, service, Path(sys.argv[1]))
    print(f"wrote {sys.argv[1]}")


if __name__ == "__main__":
    main()
