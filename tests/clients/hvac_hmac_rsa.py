"""hvac with HMAC and RSA keys. The openssl program checks each signature with the public key alone."""
import subprocess
import tempfile
from base64 import b64decode, urlsafe_b64decode
from functools import partial
from hashlib import new as new_hash
from pathlib import Path
from typing import Any

from hvac.exceptions import Forbidden, InvalidRequest

from checks import Checks, Service, base64
from with_hvac import TEXT, client

# hack/clients creates them.
HMAC_KEY = "tags"
RSA_KEYS = {"tokens": 2048, "archives": 4096}
HASH_BITS = (224, 256, 384, 512)


def verifies(command: list[str], public_key: str, signature: bytes) -> bool:
    with tempfile.TemporaryDirectory() as folder:
        for name, content in {"key.pem": public_key.encode(), "signature.bin": signature, "message.txt": TEXT.encode()}.items():
            Path(folder, name).write_bytes(content)
        return subprocess.run(command, cwd=folder, capture_output=True, timeout=20, check=False).returncode == 0


def openssl_verifies(public_key: str, signature: bytes, hash_bits: int, salt: int | None) -> bool:
    """With a salt of exactly this length; None is PKCS#1 v1.5."""
    padding = [] if salt is None else ["-sigopt", "rsa_padding_mode:pss", "-sigopt", f"rsa_pss_saltlen:{salt}"]
    command = ["openssl", "dgst", f"-sha{hash_bits}", *padding, "-verify", "key.pem", "-signature", "signature.bin", "message.txt"]
    return verifies(command, public_key, signature)


def documented_command() -> list[str]:
    page = Path(__file__).parents[2] / "docs/reference/keys-api.md"
    (command,) = (line.split() for line in page.read_text().splitlines() if line.startswith("    openssl dgst"))
    return command


def bytes_of(text: str) -> bytes:
    return b64decode(text.split(":")[2])


def hmacs(checks: Checks, service: Service) -> None:
    transit, text = client(service).secrets.transit, base64(TEXT)

    def compute(**options: Any) -> str:
        return str(transit.generate_hmac(HMAC_KEY, hash_input=text, **options)["data"]["hmac"])

    def valid(hmac: str, message: str = text, **options: Any) -> Any:
        return transit.verify_signed_data(HMAC_KEY, hash_input=message, hmac=hmac, **options)["data"]["valid"]

    for bits in HASH_BITS:
        hmac = compute(algorithm=f"sha2-{bits}")
        checks.equal(f"sha2-{bits} has its size and is verified", (8 * len(bytes_of(hmac)), valid(hmac, hash_algorithm=f"sha2-{bits}")), (bits, True))
    old = compute()
    checks.equal("the default is sha2-256", old, compute(algorithm="sha2-256"))
    checks.equal("it is not valid for another text", valid(old, base64("x")), False)
    about = transit.rotate_key(HMAC_KEY)["data"]
    checks.that("each version has a creation time", about["type"] == "hmac" and [type(time) for time in about["keys"].values()]
                == [int] * about["latest_version"], about)
    checks.that("a new version gives another HMAC", bytes_of(compute()) != bytes_of(old))
    checks.equal("the old version still works", (compute(key_version=about["latest_version"] - 1), valid(old)), (old, True))
    checks.refused("an AES key has no HMACs", InvalidRequest, "hmac", lambda: transit.generate_hmac(service.cipher, hash_input=text))
    checks.refused("an account that the key does not allow gets none", Forbidden, "permission denied",
                   lambda: client(service, "stranger").secrets.transit.generate_hmac(HMAC_KEY, hash_input=text))


def rsa_schemes(checks: Checks, service: Service) -> None:
    transit, text = client(service).secrets.transit, base64(TEXT)
    for key, key_bits in RSA_KEYS.items():
        about = transit.rotate_key(key)["data"]
        newest = about["keys"][str(about["latest_version"])]
        checks.equal(f"rsa-{key_bits} is rotated and described", (about["type"], newest["name"], about["supports_signing"]),
                     (f"rsa-{key_bits}", f"rsa-{key_bits}", True))
        by_default = bytes_of(transit.sign_data(key, hash_input=text)["data"]["signature"])
        checks.that(f"the manual's command verifies rsa-{key_bits}", verifies(documented_command(), newest["public_key"], by_default))
        for bits in HASH_BITS:
            schemes: list[tuple[dict[str, str], int | None]] = [
                ({}, (key_bits - bits) // 8 - 2), ({"salt_length": "hash"}, bits // 8), ({"signature_algorithm": "pss", "salt_length": "20"}, 20),
                ({"signature_algorithm": "pkcs1v15"}, None)]
            seen = []
            for options, salt in schemes:
                request = {"hash_input": text, "hash_algorithm": f"sha2-{bits}", **options}
                signed = transit.sign_data(key, **request)["data"]["signature"]
                seen.append((openssl_verifies(newest["public_key"], bytes_of(signed), bits, salt),
                             transit.verify_signed_data(key, signature=signed, **request)["data"]["valid"]))
            checks.equal(f"openssl and the service verify rsa-{key_bits} with sha2-{bits}: PSS with three salts, and PKCS#1 v1.5",
                         seen, [(True, True)] * 4)


def rsa_options(checks: Checks, service: Service) -> None:
    transit, key, text = client(service).secrets.transit, "tokens", base64(TEXT)

    def sign(message: str = text, **options: Any) -> str:
        return str(transit.sign_data(key, hash_input=message, **options)["data"]["signature"])

    def valid(signature: str, message: str = text, **options: Any) -> Any:
        return transit.verify_signed_data(key, hash_input=message, signature=signature, **options)["data"]["valid"]

    short = sign(salt_length="20")
    checks.equal("auto verifies any salt, hash only its own", (valid(short), valid(short, salt_length="hash")), (True, False))
    checks.equal("a signature is not valid for another text", valid(short, base64("x")), False)
    pkcs1 = sign(signature_algorithm="pkcs1v15")
    checks.equal("nor with another padding", valid(pkcs1), False)
    digest = base64(new_hash("sha256", TEXT.encode()).digest())
    checks.equal("a digest gives the same signature", sign(digest, prehashed=True, signature_algorithm="pkcs1v15"), pkcs1)
    jws = sign(signature_algorithm="pkcs1v15", marshaling_algorithm="jws")
    checks.equal("jws changes only the encoding",
                 (urlsafe_b64decode(jws.split(":")[2] + "=="), valid(jws, signature_algorithm="pkcs1v15", marshaling_algorithm="jws")),
                 (bytes_of(pkcs1), True))
    batch = transit.sign_data(key, batch_input=[{"input": base64(str(i))} for i in range(3)])["data"]["batch_results"]
    checks.equal("a batch keeps its order", [valid(one["signature"], base64(str(i))) for i, one in enumerate(batch)], [True] * 3)
    checks.refused("a salt that is too long is refused", InvalidRequest, "at most 222", partial(sign, salt_length="223"))
    checks.refused("so is a digest of another size", InvalidRequest, "prehashed", partial(sign, digest, prehashed=True, hash_algorithm="sha2-512"))
    checks.refused("an RSA key does not encrypt", InvalidRequest, "encrypt", lambda: transit.encrypt_data(key, plaintext=text))
    checks.refused("an ECDSA key takes no salt", InvalidRequest, "salt_length",
                   lambda: transit.sign_data(service.signer, hash_input=text, salt_length="20"))


TESTS = [hmacs, rsa_schemes, rsa_options]
