"""Calls etcd's JSON gateway on a port of loopback."""
import base64
import http.client
import json
from collections.abc import Sequence
from contextlib import closing

from lib.api import Object
from lib.wait import TIMEOUT

MAX_OPERATIONS = 128  # of one transaction, by etcd's default


def post(port: int, path: str, body: Object) -> bytes:
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as connection:
        connection.request("POST", f"/v3/{path}", json.dumps(body, default=lambda data: base64.b64encode(data).decode()))
        response = connection.getresponse()
        assert response.status == 200, response.read()
        return response.read()


def call(port: int, verb: str, body: Object) -> Object:
    return json.loads(post(port, f"kv/{verb}", body))


def read(port: int, prefix: str) -> dict[str, bytes]:
    pairs = call(port, "range", {"key": prefix.encode(), "range_end": prefix.encode() + b"\xff"}).get("kvs", [])
    return {base64.b64decode(pair["key"]).decode(): base64.b64decode(pair["value"]) for pair in pairs}


def write(port: int, values: dict[str, bytes], deleted: Sequence[str] = ()) -> None:
    """Writes in as few transactions as etcd allows."""
    operations: list[Object] = [{"requestPut": {"key": key.encode(), "value": value}} for key, value in values.items()]
    operations += [{"requestDeleteRange": {"key": key.encode()}} for key in deleted]
    for first in range(0, len(operations), MAX_OPERATIONS):
        call(port, "txn", {"success": operations[first:first + MAX_OPERATIONS]})
