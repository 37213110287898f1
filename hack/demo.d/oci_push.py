#!/usr/bin/env python3
"""Pushes, signs and attests small images on a registry on loopback, so that the demo needs neither cosign nor docker.

Usage: oci_push.py push   HOST/REPOSITORY TAG                  prints the digest
       oci_push.py sign   HOST/REPOSITORY DIGEST KEY
       oci_push.py attest HOST/REPOSITORY DIGEST KEY TYPE      the predicate comes on standard input

Signatures and attestations are in cosign's older format, under the tags sha256-<hex>.sig and .att.
"""
import base64
import hashlib
import json
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from typing import Any

MANIFEST = "application/vnd.oci.image.manifest.v1+json"
IN_TOTO = "application/vnd.in-toto+json"
SIMPLE_SIGNING = "application/vnd.dev.cosign.simplesigning.v1+json"
ENVELOPE = "application/vnd.dsse.envelope.v1+json"
Descriptor = dict[str, Any]


def digest_of(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def signature(key: str, message: bytes) -> str:
    signed = subprocess.run(["openssl", "dgst", "-sha256", "-sign", key], input=message, capture_output=True, check=True)
    return base64.b64encode(signed.stdout).decode()


def simple_signing(name: str, digest: str) -> bytes:
    critical = {"identity": {"docker-reference": name}, "image": {"docker-manifest-digest": digest}, "type": "cosign container image signature"}
    return json.dumps({"critical": critical, "optional": None}).encode()


def statement(name: str, digest: str, predicate_type: str, predicate: object) -> bytes:
    subject = [{"name": name, "digest": {"sha256": digest.removeprefix("sha256:")}}]
    return json.dumps({"_type": "https://in-toto.io/Statement/v0.1", "subject": subject, "predicateType": predicate_type,
                       "predicate": predicate}).encode()


class Repository:
    def __init__(self, name: str) -> None:
        host, self.path = name.split("/", 1)
        self.url = f"http://{host}/v2/{self.path}"
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def call(self, method: str, url: str, body: bytes | None = None, media_type: str = "application/octet-stream") -> Any:
        return self.opener.open(urllib.request.Request(url, body, {"Content-Type": media_type, "Accept": MANIFEST}, method=method), timeout=120)

    def put_blob(self, media_type: str, content: bytes) -> Descriptor:
        location = self.call("POST", f"{self.url}/blobs/uploads/").headers["Location"]
        location = urllib.parse.urljoin(self.url, location)
        self.call("PUT", f"{location}{'&' if '?' in location else '?'}digest={digest_of(content)}", content)
        return {"mediaType": media_type, "digest": digest_of(content), "size": len(content)}

    def put_image(self, tag: str, layers: list[Descriptor]) -> str:
        config = {"os": "linux", "architecture": "amd64", "rootfs": {"type": "layers", "diff_ids": [layer["digest"] for layer in layers]}}
        blob = self.put_blob("application/vnd.oci.image.config.v1+json", json.dumps(config).encode())
        manifest = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST, "config": blob, "layers": layers}).encode()
        self.call("PUT", f"{self.url}/manifests/{tag}", manifest, MANIFEST)
        return digest_of(manifest)

    def attach(self, digest: str, suffix: str, layer: Descriptor, annotations: dict[str, str]) -> None:
        tag = digest.replace(":", "-") + suffix
        try:
            layers = json.load(self.call("GET", f"{self.url}/manifests/{tag}"))["layers"]
        except urllib.error.HTTPError as error:
            if error.code != 404:
                raise
            layers = []
        self.put_image(tag, [*layers, layer | {"annotations": annotations}])

    def push(self, tag: str, *layers: bytes) -> str:
        return self.put_image(tag, [self.put_blob("application/vnd.oci.image.layer.v1.tar+gzip", layer) for layer in layers])

    def sign(self, digest: str, key: str) -> None:
        payload = simple_signing(self.path, digest)
        self.attach(digest, ".sig", self.put_blob(SIMPLE_SIGNING, payload), {"dev.cosignproject.cosign/signature": signature(key, payload)})

    def attest(self, digest: str, key: str, predicate_type: str, predicate: object) -> None:
        payload = statement(self.path, digest, predicate_type, predicate)
        signed = signature(key, f"DSSEv1 {len(IN_TOTO)} {IN_TOTO} {len(payload)} ".encode() + payload)
        envelope = {"payloadType": IN_TOTO, "payload": base64.b64encode(payload).decode(), "signatures": [{"sig": signed}]}
        self.attach(digest, ".att", self.put_blob(ENVELOPE, json.dumps(envelope).encode()), {"dev.cosignproject.cosign/signature": ""})


def main() -> None:
    match sys.argv[1:]:
        case ["push", name, tag]:
            print(Repository(name).push(tag, f"version {tag}".encode()))
        case ["sign", name, digest, key]:
            Repository(name).sign(digest, key)
        case ["attest", name, digest, key, predicate_type]:
            Repository(name).attest(digest, key, predicate_type, json.load(sys.stdin))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
