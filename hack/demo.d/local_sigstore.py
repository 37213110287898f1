#!/usr/bin/env python3
"""A Sigstore of its own for the demo and the tests: a certificate authority, a CT log and a Rekor v1 log, without servers.

Usage: local_sigstore.py FOLDER root                                          prints its trusted_root.json
       local_sigstore.py FOLDER sign   HOST/REPOSITORY DIGEST SUBJECT          signs keyless, in cosign's older format
       local_sigstore.py FOLDER attest HOST/REPOSITORY DIGEST SUBJECT TYPE     the predicate comes on standard input

FOLDER keeps its keys. The formats are those of RFC 5280, RFC 6962 and Sigstore's bundle; the tests have cosign confirm them.
"""
import base64
import hashlib
import json
import ssl
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from oci_push import ENVELOPE, IN_TOTO, SIMPLE_SIGNING, Repository, signature, simple_signing, statement

ISSUER = "https://ci.vendor.example"
BUNDLE = "application/vnd.dev.sigstore.bundle.v0.3+json"
FULCIO = "1.3.6.1.4.1.57264.1"
Json = dict[str, Any]


def b64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def sha256(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def canonical(value: object) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def der(tag: int, *parts: bytes) -> bytes:
    body = b"".join(parts)
    size = len(body).to_bytes((len(body).bit_length() + 7) // 8 or 1)
    return bytes([tag]) + (size if len(body) < 0x80 else bytes([0x80 | len(size)]) + size) + body


def oid(dotted: str) -> bytes:
    first, second, *rest = map(int, dotted.split("."))
    groups = [(number >> shift & 0x7F) | (0x80 if shift else 0)
              for number in rest for shift in range(7 * (max(number.bit_length() - 1, 0) // 7), -1, -7)]
    return der(0x06, bytes([40 * first + second, *groups]))


def extension(name: str, value: bytes, critical: bool = False) -> bytes:
    return der(0x30, oid(name), der(0x01, b"\xff") if critical else b"", der(0x04, value))


def sized(data: bytes, width: int = 2) -> bytes:
    return len(data).to_bytes(width) + data


ECDSA_SHA256 = der(0x30, oid("1.2.840.10045.4.3.2"))
AUTHORITY = der(0x30, der(0x31, der(0x30, oid("2.5.4.3"), der(0x0C, b"local sigstore"))))


@dataclass
class Identity:
    subject: str
    issuer: str = ISSUER
    source_repository: str = ""
    github_repository: str = ""  # OWNER/NAME, which older certificates have instead


@dataclass
class Signed:
    """A payload with its keyless signature. It is a DSSE envelope if `is_envelope`."""
    payload: bytes
    is_envelope: bool
    signature: str
    certificate: bytes
    entry: Json  # as in a bundle

    def envelope(self) -> Json:
        return {"payloadType": IN_TOTO, "payload": b64(self.payload), "signatures": [{"sig": self.signature}]}

    def bundle(self) -> Json:
        material = {"certificate": {"rawBytes": b64(self.certificate)}, "tlogEntries": [self.entry]}
        return {"mediaType": BUNDLE, "verificationMaterial": material, "dsseEnvelope": self.envelope()}

    def annotations(self) -> dict[str, str]:
        """Those of a layer in cosign's older format."""
        entry = self.entry
        promised = {"body": entry["canonicalizedBody"], "integratedTime": int(entry["integratedTime"]), "logIndex": int(entry["logIndex"]),
                    "logID": base64.b64decode(entry["logId"]["keyId"]).hex()}
        logged = {"SignedEntryTimestamp": entry["inclusionPromise"]["signedEntryTimestamp"], "Payload": promised}
        return {"dev.cosignproject.cosign/signature": "" if self.is_envelope else self.signature,
                "dev.sigstore.cosign/certificate": ssl.DER_cert_to_PEM_cert(self.certificate), "dev.sigstore.cosign/bundle": json.dumps(logged)}


class Sigstore:
    def __init__(self, folder: Path) -> None:
        folder.mkdir(exist_ok=True)
        self._folder = folder
        self._public = {name: self._load_key(name) for name in ("authority", "ct", "rekor", "leaf")}
        if not (root := folder / "authority.der").exists():
            is_authority = [extension("2.5.29.19", der(0x30, der(0x01, b"\xff")), True), extension("2.5.29.15", der(0x03, b"\x01\x06"), True)]
            root.write_bytes(self._issue(self._unsigned("authority", AUTHORITY, time.time() - 30 * 86400, 365 * 86400, is_authority)))
        self._root = root.read_bytes()

    def _load_key(self, name: str) -> bytes:
        file = self._folder / f"{name}.key"
        if not file.exists():
            subprocess.run(["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", file], check=True)
        return subprocess.run(["openssl", "pkey", "-pubout", "-outform", "DER", "-in", file], capture_output=True, check=True).stdout

    def _sign(self, key: str, message: bytes) -> bytes:
        return base64.b64decode(signature(str(self._folder / f"{key}.key"), message))

    def _unsigned(self, key: str, subject: bytes, start: float, seconds: int, extensions: list[bytes]) -> bytes:
        validity = der(0x30, *(der(0x17, time.strftime("%y%m%d%H%M%SZ", time.gmtime(one)).encode()) for one in (start, start + seconds)))
        return der(0x30, der(0xA0, der(0x02, b"\x02")), der(0x02, b"\x01" + sha256(b"".join(extensions[:3]))[:8]), ECDSA_SHA256, AUTHORITY,
                   validity, subject, self._public[key], der(0xA3, der(0x30, *extensions)))

    def _issue(self, unsigned: bytes) -> bytes:
        return der(0x30, unsigned, ECDSA_SHA256, der(0x03, b"\0", self._sign("authority", unsigned)))

    def _certify(self, who: Identity, at: int) -> bytes:
        """Returns a certificate that lives ten minutes, with the CT log's timestamp."""
        names = der(0x30, der(0x86 if "://" in who.subject else 0x81, who.subject.encode()))
        extensions = [extension("2.5.29.15", der(0x03, b"\x07\x80"), True), extension("2.5.29.37", der(0x30, oid("1.3.6.1.5.5.7.3.3"))),
                      extension("2.5.29.17", names, True), extension(f"{FULCIO}.1", who.issuer.encode()),
                      extension(f"{FULCIO}.8", der(0x0C, who.issuer.encode()))]
        if who.source_repository:
            extensions.append(extension(f"{FULCIO}.12", der(0x0C, who.source_repository.encode())))
        if who.github_repository:
            extensions.append(extension(f"{FULCIO}.5", who.github_repository.encode()))
        when = (at * 1000).to_bytes(8)
        entry = b"\0\1" + sha256(self._public["authority"]) + sized(self._unsigned("leaf", der(0x30), at - 1, 600, extensions), 3)
        stamp = b"\0" + sha256(self._public["ct"]) + when + b"\0\0\4\3" + sized(self._sign("ct", b"\0\0" + when + entry + b"\0\0"))
        extensions.append(extension("1.3.6.1.4.1.11129.2.4.2", der(0x04, sized(sized(stamp)))))
        return self._issue(self._unsigned("leaf", der(0x30), at - 1, 600, extensions))

    def _log(self, kind: str, version: str, spec: Json, at: int) -> Json:
        """Returns the entry as the only one of a new tree."""
        body, log = canonical({"apiVersion": version, "kind": kind, "spec": spec}), sha256(self._public["rekor"])
        promise = self._sign("rekor", canonical({"body": b64(body), "integratedTime": at, "logID": log.hex(), "logIndex": 1}))
        root = b64(sha256(b"\0" + body))
        note = f"rekor.example - 1\n1\n{root}\n"
        checkpoint = f"{note}\n— rekor.example {b64(log[:4] + self._sign('rekor', note.encode()))}\n"
        return {"logIndex": "1", "logId": {"keyId": b64(log)}, "kindVersion": {"kind": kind, "version": version}, "integratedTime": str(at),
                "inclusionPromise": {"signedEntryTimestamp": b64(promise)}, "canonicalizedBody": b64(body),
                "inclusionProof": {"rootHash": root, "treeSize": "1", "checkpoint": {"envelope": checkpoint}}}

    def trusted_root(self) -> str:
        valid = {"validFor": {"start": "2020-01-01T00:00:00Z"}}
        rekor, ct = ({"baseUrl": f"https://{name}.example", "hashAlgorithm": "SHA2_256", "logId": {"keyId": b64(sha256(self._public[name]))},
                      "publicKey": {"rawBytes": b64(self._public[name]), "keyDetails": "PKIX_ECDSA_P256_SHA_256", **valid}}
                     for name in ("rekor", "ct"))
        authority = {"uri": "https://fulcio.example", "certChain": {"certificates": [{"rawBytes": b64(self._root)}]}, **valid}
        return json.dumps({"mediaType": "application/vnd.dev.sigstore.trustedroot+json;version=0.1", "tlogs": [rekor], "ctlogs": [ct],
                           "certificateAuthorities": [authority]})

    def sign(self, payload: bytes, who: Identity, is_envelope: bool, logged_after: int = 0, entry_version: str = "0.0.1") -> Signed:
        """Signs an hour ago, so that the certificate has expired. The log's entry follows after `logged_after` seconds."""
        at = int(time.time()) - 3600
        certificate = self._certify(who, at)
        message = f"DSSEv1 {len(IN_TOTO)} {IN_TOTO} {len(payload)} ".encode() + payload if is_envelope else payload
        signed = Signed(payload, is_envelope, b64(self._sign("leaf", message)), certificate, {})
        pem, digest = b64(ssl.DER_cert_to_PEM_cert(certificate).encode()), {"algorithm": "sha256", "value": sha256(payload).hex()}
        spec: Json = {"data": {"hash": digest}, "signature": {"content": signed.signature, "publicKey": {"content": pem}}}
        if is_envelope:
            spec = {"envelopeHash": {"algorithm": "sha256", "value": sha256(canonical(signed.envelope())).hex()}, "payloadHash": digest,
                    "signatures": [{"signature": signed.signature, "verifier": pem}]}
        if is_envelope and entry_version == "0.0.2":
            spec = {"dsseV002": {"payloadHash": {"algorithm": "SHA2_256", "digest": b64(sha256(payload))},
                                 "signatures": [{"content": signed.signature, "verifier": {"x509Certificate": {"rawBytes": b64(certificate)}}}]}}
        signed.entry = self._log("dsse" if is_envelope else "hashedrekord", entry_version, spec, at + logged_after)
        return signed


def attach(repository: Repository, digest: str, signed: Signed) -> None:
    """Pushes it in cosign's older format."""
    layer = repository.put_blob(ENVELOPE, canonical(signed.envelope())) if signed.is_envelope else repository.put_blob(SIMPLE_SIGNING, signed.payload)
    repository.attach(digest, ".att" if signed.is_envelope else ".sig", layer, signed.annotations())


def main() -> None:
    match sys.argv[1:]:
        case [folder, "root"]:
            print(Sigstore(Path(folder)).trusted_root())
        case [folder, "sign", name, digest, subject]:
            attach(Repository(name), digest, Sigstore(Path(folder)).sign(simple_signing(name, digest), Identity(subject), False))
        case [folder, "attest", name, digest, subject, predicate_type]:
            payload = statement(name, digest, predicate_type, json.load(sys.stdin))
            attach(Repository(name), digest, Sigstore(Path(folder)).sign(payload, Identity(subject), True))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
