"""Tests the key service with hvac, the usual Python client for Vault."""
import os
import subprocess
import tempfile
from base64 import b64decode, urlsafe_b64decode
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Any

import hvac
from hvac.exceptions import Forbidden, InvalidPath, InvalidRequest
from requests import Session
from requests.adapters import HTTPAdapter

from checks import Checks, Service, base64

TEXT = "Le chiffre d'affaires du trimestre: 1 234 567 €"


def client(service: Service, who: str = "friend", **settings: Any) -> Any:
    """Returns a logged-in client."""
    one = hvac.Client(url=service.address, verify=service.ca, **settings)
    one.auth.kubernetes.login(role="web", jwt=service.jwt(who))
    return one


def login(checks: Checks, service: Service) -> None:
    one = hvac.Client(url=service.address, verify=service.ca)
    checks.that("without a token nobody is authenticated", not one.is_authenticated())
    answer = one.auth.kubernetes.login(role="web", jwt=service.jwt("friend"))
    auth = answer["auth"]
    checks.that("a login gives a lease of a day", auth["client_token"] != "" and auth["lease_duration"] == 86400, auth)
    checks.equal("the role is said back", auth["metadata"]["role"], "web")
    checks.that("the account is named", auth["metadata"]["service_account_name"] != "", auth)
    checks.that("the token is authenticated", one.is_authenticated())

    about = one.auth.token.lookup_self()["data"]
    checks.that("a token's time is a whole number", type(about["ttl"]) is int and 86400 == about["ttl"] <= about["creation_ttl"], about)
    checks.equal("it is looked up by itself", about["id"], one.token)
    renewed = one.auth.token.renew_self(increment="10m")["auth"]
    checks.equal("renewing keeps the token", renewed["client_token"], one.token)

    one.auth.token.revoke_self()
    checks.that("a revoked token is none", not one.is_authenticated())
    checks.refused("and does nothing any more", Forbidden, "permission denied",
                   lambda: one.secrets.transit.encrypt_data(service.cipher, plaintext=base64(TEXT)))


def encryption(checks: Checks, service: Service) -> None:
    transit = client(service).secrets.transit
    key = service.cipher
    first = transit.encrypt_data(key, plaintext=base64(TEXT))["data"]
    second = transit.encrypt_data(key, plaintext=base64(TEXT))["data"]
    checks.that("a ciphertext names its version", first["ciphertext"].startswith(f"vault:v{first['key_version']}:"), first)
    checks.that("no two are alike", first["ciphertext"] != second["ciphertext"])
    plain = transit.decrypt_data(key, ciphertext=first["ciphertext"])["data"]["plaintext"]
    checks.equal("decrypting gives the text back", b64decode(plain).decode(), TEXT)
    empty = transit.encrypt_data(key, plaintext="")["data"]["ciphertext"]
    checks.equal("so it does with an empty one", transit.decrypt_data(key, ciphertext=empty)["data"]["plaintext"], "")
    # Unoptimised and under a sanitizer, a megabyte can take longer than the service allows a request.
    kilobytes = 100 if {"ASAN_OPTIONS", "TSAN_OPTIONS"} & os.environ.keys() else 1000
    large = base64(b"\x00\xff" * 500 * kilobytes)
    sealed = transit.encrypt_data(key, plaintext=large)["data"]["ciphertext"]
    checks.that(f"and with {kilobytes} kB", transit.decrypt_data(key, ciphertext=sealed)["data"]["plaintext"] == large)

    sealed = first["ciphertext"]
    wrong = sealed[:-6] + ("A" if sealed[-6] != "A" else "B") + sealed[-5:]
    checks.refused("a changed ciphertext is refused", InvalidRequest, "", lambda: transit.decrypt_data(key, ciphertext=wrong))
    checks.refused("so is what is no ciphertext", InvalidRequest, "", lambda: transit.decrypt_data(key, ciphertext="hello"))
    checks.refused("and plaintext that is no base64", InvalidRequest, "", lambda: transit.encrypt_data(key, plaintext="%%%"))

    again = transit.rewrap_data(key, ciphertext=first["ciphertext"])["data"]["ciphertext"]
    checks.equal("what was wrapped anew is the same text", transit.decrypt_data(key, ciphertext=again)["data"]["plaintext"], base64(TEXT))


def contexts(checks: Checks, service: Service) -> None:
    transit = client(service).secrets.transit
    key = service.cipher
    sealed = transit.encrypt_data(key, plaintext=base64(TEXT), context=base64("invoice 7"))["data"]["ciphertext"]
    plain = transit.decrypt_data(key, ciphertext=sealed, context=base64("invoice 7"))["data"]["plaintext"]
    checks.equal("the same context opens it", plain, base64(TEXT))
    checks.refused("another context does not", InvalidRequest, "",
                   lambda: transit.decrypt_data(key, ciphertext=sealed, context=base64("invoice 8")))
    checks.refused("nor does none", InvalidRequest, "", lambda: transit.decrypt_data(key, ciphertext=sealed))
    sealed = transit.encrypt_data(key, plaintext=base64(TEXT), associated_data=base64("a"))["data"]["ciphertext"]
    plain = transit.decrypt_data(key, ciphertext=sealed, associated_data=base64("a"))["data"]["plaintext"]
    checks.equal("associated data is bound in the same way", plain, base64(TEXT))
    checks.refused("and wanted again", InvalidRequest, "",
                   lambda: transit.decrypt_data(key, ciphertext=sealed, associated_data=base64("b")))


def batches(checks: Checks, service: Service) -> None:
    transit = client(service).secrets.transit
    key = service.cipher
    texts = [base64(f"record {i}") for i in range(20)]
    sealed = transit.encrypt_data(key, batch_input=[{"plaintext": text} for text in texts])["data"]["batch_results"]
    opened = transit.decrypt_data(key, batch_input=[{"ciphertext": one["ciphertext"]} for one in sealed])["data"]["batch_results"]
    checks.equal("a batch keeps its order", [one["plaintext"] for one in opened], texts)
    try:
        answer = transit.decrypt_data(key, batch_input=[{"ciphertext": sealed[0]["ciphertext"]}, {"ciphertext": "vault:v1:AAAA"}])
        checks.that("a batch with a wrong item is a 400", False, answer)
    except InvalidRequest as error:
        results = (error.json or {}).get("data", {}).get("batch_results", [])
        checks.that("a batch with a wrong item is a 400 that has the others' results",
                    len(results) == 2 and results[0].get("plaintext") == texts[0] and results[1].get("error", "") != "", error.text)


def parameters(checks: Checks, service: Service) -> None:
    """Each parameter works, or is rejected with an error that names it."""
    one = client(service)
    transit, key, text = one.secrets.transit, service.cipher, base64(TEXT)
    for name, value in (("nonce", base64(bytes(12))), ("convergent_encryption", True)):
        checks.refused(f"{name} is refused", InvalidRequest, name, partial(transit.encrypt_data, key, plaintext=text, **{name: value}))
    for name, value in (("context", base64("a")), ("associated_data", base64("a")), ("key_version", 1)):
        checks.refused(f"{name} beside a batch is refused", InvalidRequest, name,
                       partial(transit.encrypt_data, key, batch_input=[{"plaintext": text}], **{name: value}))
    checks.refused("a misspelt member of an item is refused", InvalidRequest, "contxt",
                   lambda: transit.encrypt_data(key, batch_input=[{"plaintext": text, "contxt": base64("a")}]))
    sealed = transit.encrypt_data(key, plaintext=text, convergent_encryption=False, type="aes256-gcm96")["data"]["ciphertext"]
    checks.equal("default values are accepted", transit.decrypt_data(key, ciphertext=sealed)["data"]["plaintext"], text)
    checks.refused("an exportable key is refused", InvalidRequest, "exportable", lambda: transit.create_key(key, exportable=True))

    made = one.write_data(f"transit/datakey/plaintext/{key}", data={"associated_data": base64("a")})["data"]
    opened = transit.decrypt_data(key, ciphertext=made["ciphertext"], associated_data=base64("a"))["data"]["plaintext"]
    checks.equal("a data key decrypts with its associated data", opened, made["plaintext"])
    checks.refused("and not without", InvalidRequest, "", lambda: transit.decrypt_data(key, ciphertext=made["ciphertext"]))


def restart(checks: Checks, service: Service) -> None:
    if not service.can_restart:
        print(f"skip  {checks.part}: needs --can-restart")
        return
    kept, revoked = client(service), hvac.Client(url=service.address, verify=service.ca)
    revoked.auth.kubernetes.login(role="web", jwt=service.jwt("friend") + "\n")
    checks.that("a login accepts a token with a trailing newline", revoked.is_authenticated())
    revoked.auth.token.revoke_self()
    sealed = kept.secrets.transit.encrypt_data(service.cipher, plaintext=base64(TEXT))["data"]["ciphertext"]
    service.restart()
    checks.equal("a login survives a restart", kept.secrets.transit.decrypt_data(service.cipher, ciphertext=sealed)["data"]["plaintext"],
                 base64(TEXT))
    checks.that("and so does a revocation", not revoked.is_authenticated())


def signatures(checks: Checks, service: Service) -> None:
    transit = client(service).secrets.transit
    key, message = service.signer, TEXT.encode()
    about = transit.read_key(key)["data"]
    newest = about["keys"][str(about["latest_version"])]
    checks.that("the key's description has its public part", "BEGIN PUBLIC KEY" in newest["public_key"] and newest["name"] == "P-256", about)

    signed = transit.sign_data(key, hash_input=base64(message), hash_algorithm="sha2-256")["data"]["signature"]
    checks.that("a signature names its version", signed.startswith(f"vault:v{about['latest_version']}:"), signed)
    with tempfile.TemporaryDirectory() as folder:
        files = {"key": newest["public_key"].encode(), "signature": b64decode(signed.split(":")[2]), "message": message}
        for name, content in files.items():
            Path(folder, name).write_bytes(content)
        run = subprocess.run(["openssl", "dgst", "-sha256", "-verify", "key", "-signature", "signature", "message"],
                             cwd=folder, capture_output=True, text=True, timeout=20, check=False)
    checks.equal("openssl finds it right, with the public key alone", (run.returncode, run.stdout.strip()), (0, "Verified OK"))

    def verified(**what: Any) -> Any:
        return transit.verify_signed_data(key, **what)["data"]["valid"]

    checks.equal("so does the service", verified(hash_input=base64(message), signature=signed, hash_algorithm="sha2-256"), True)
    checks.equal("it does not for another text", verified(hash_input=base64("x"), signature=signed, hash_algorithm="sha2-256"), False)
    digest = base64(sha256(message).digest())
    signed = transit.sign_data(key, hash_input=digest, hash_algorithm="sha2-256", prehashed=True)["data"]["signature"]
    checks.equal("a digest can be signed", verified(hash_input=base64(message), signature=signed, hash_algorithm="sha2-256"), True)
    jws = transit.sign_data(key, hash_input=base64(message), hash_algorithm="sha2-256", marshaling_algorithm="jws")["data"]["signature"]
    checks.equal("the form of JWS has 64 bytes", len(urlsafe_b64decode(jws.split(":")[2] + "==")), 64)
    checks.equal("and is verified", verified(hash_input=base64(message), signature=jws, hash_algorithm="sha2-256", marshaling_algorithm="jws"), True)


def refusals(checks: Checks, service: Service) -> None:
    friend, stranger = client(service), client(service, "stranger")
    sealed = friend.secrets.transit.encrypt_data(service.cipher, plaintext=base64(TEXT))["data"]["ciphertext"]
    checks.refused("an account that the key does not allow cannot decrypt", Forbidden, "permission denied",
                   lambda: stranger.secrets.transit.decrypt_data(service.cipher, ciphertext=sealed))
    checks.refused("nor encrypt", Forbidden, "permission denied",
                   lambda: stranger.secrets.transit.encrypt_data(service.cipher, plaintext=base64(TEXT)))
    checks.refused("a key for encryption signs nothing", InvalidRequest, "",
                   lambda: friend.secrets.transit.sign_data(service.cipher, hash_input=base64(TEXT), hash_algorithm="sha2-256"))
    unknown = hvac.Client(url=service.address, verify=service.ca, token="hvs.made-up")
    checks.refused("a token that nobody gave is refused", Forbidden, "permission denied", unknown.secrets.transit.list_keys)
    checks.refused("and so is a login with one that is no service account's", Forbidden, "permission denied",
                   lambda: hvac.Client(url=service.address, verify=service.ca).auth.kubernetes.login(role="web", jwt="a.b.c"))
    checks.refused("encrypting makes no key", InvalidRequest, "",
                   lambda: friend.secrets.transit.encrypt_data("no-such-key", plaintext=base64(TEXT)))
    checks.refused("a key that is not there is not found", InvalidPath, "", lambda: friend.secrets.transit.read_key("no-such-key"))
    checks.equal("what hvac reads of it is nothing", friend.read("transit/keys/no-such-key"), None)
    elsewhere = hvac.Client(url=service.address, verify=service.ca, token=friend.token, namespace="kube-system")
    checks.refused("another namespace is another tenant's", Forbidden, "permission denied",
                   lambda: elsewhere.secrets.transit.decrypt_data(service.cipher, ciphertext=sealed))
    try:
        answer = friend.write_data(f"transit/decrypt/{service.cipher}", data={"ciphertext": sealed}, wrap_ttl="60s")
        checks.that("an answer that was to be wrapped is refused, not given in the clear", False, answer)
    except hvac.exceptions.VaultError as error:
        checks.that("an answer that was to be wrapped is refused, not given in the clear", base64(TEXT) not in (error.text or ""), error.text)


class FromElsewhere(HTTPAdapter):
    """Connects from another address of this machine than the pods'."""

    def init_poolmanager(self, *arguments: Any, **settings: Any) -> None:
        super().init_poolmanager(*arguments, source_address=("127.0.0.3", 0), **settings)


def stolen_token(checks: Checks, service: Service) -> None:
    if not service.address.startswith("https://127."):
        print(f"skip  {checks.part}: {service.address} is not on loopback, and this machine has no second address there")
        return
    session = Session()
    session.mount("https://", FromElsewhere())
    session.verify = service.ca
    thief = hvac.Client(url=service.address, session=session, token=client(service).token)
    checks.refused("a pod's token does nothing from another address", Forbidden, "permission denied",
                   lambda: thief.secrets.transit.encrypt_data(service.cipher, plaintext=base64(TEXT)))


def the_rest(checks: Checks, service: Service) -> None:
    one = client(service)
    transit = one.secrets.transit
    names = transit.list_keys()["data"]["keys"]
    checks.that("keys are listed", {service.cipher, service.signer} <= set(names), names)
    about = transit.read_key(service.cipher)["data"]
    checks.equal("a key's type is Vault's name for it", about["type"], "aes256-gcm96")
    made = transit.generate_data_key(service.cipher, key_type="plaintext")["data"]
    opened = transit.decrypt_data(service.cipher, ciphertext=made["ciphertext"])["data"]["plaintext"]
    checks.that("a data key is 32 bytes, and comes wrapped as well", opened == made["plaintext"] and len(b64decode(opened)) == 32, made)
    made = transit.generate_data_key(service.cipher, key_type="wrapped")["data"]
    checks.that("or wrapped alone", "plaintext" not in made and made["ciphertext"].startswith("vault:v"), made)
    drawn = {transit.generate_random_bytes(n_bytes=32)["data"]["random_bytes"] for _ in range(3)}
    checks.that("random bytes differ", len(drawn) == 3 and all(len(b64decode(text)) == 32 for text in drawn), sorted(drawn))
    health = one.sys.read_health_status(method="GET")
    checks.that("the service is initialized, not sealed, no standby",
                (health["initialized"], health["sealed"], health["standby"]) == (True, False, False), health)
    checks.equal("HEAD says so too", one.sys.read_health_status().status_code, 200)
    checks.equal("and so does the seal's status", one.sys.is_sealed(), False)


TESTS = [login, encryption, contexts, batches, parameters, signatures, refusals, stolen_token, the_rest, restart]
