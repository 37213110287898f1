"""Generates wrong values from a JSON schema, as Acto does (Gu et al., SOSP 2023). Pure."""
import copy
import re
from collections.abc import Iterator
from typing import Any

from lib.api import Object

FieldPath = tuple[str | int, ...]
REMOVED = object()
PAST, FUTURE = "2020-01-01T00:00:00Z", "2200-01-01T00:00:00Z"
# A field that the installation leaves unset gets the first of these that its pattern allows.
TEXTS = ("other", "1h", "DE", "group:other", "other:", "sha256:" + "b" * 64, "192.0.2.0/24", "topology.example.org/site", "02:00", "2020-01-01")


class FieldEdits:
    """`address` is a closed port on loopback, and the only wrong host that a program is given. `key` is a PEM public key."""

    def __init__(self, address: str, key: str) -> None:
        self._by_name = {"host": address, "publicKey": key, "cidr": "192.0.2.0/24", "ranges": "192.0.2.0/24", "operator": "Exists",
                         "timeZone": "UTC", "end": "03:00"} | dict.fromkeys(("address", "addresses", "url", "issuer"), f"https://{address}")

    def example(self, schema: Object, name: str) -> Any:
        """Returns a plausible value that does not fit the installation."""
        if "enum" in schema:
            return self._by_name[name] if self._by_name.get(name) in schema["enum"] else schema["enum"][0]
        if schema.get("type") == "object":
            # CEL rules require one of several fields, which `required` cannot say.
            names = [*schema.get("required", []), *({"publicKey", "subject", "below", "parameter"} & schema.get("properties", {}).keys())]
            return {one: self.example(schema["properties"][one], one) for one in names}
        if schema.get("type") == "array":
            return [self.example(schema["items"], name)]
        if schema.get("type") != "string":
            return True if schema.get("type") == "boolean" else max(schema.get("minimum", 1), 1)
        if schema.get("format") == "date-time":
            return PAST
        return self._by_name.get(name) or next((one for one in TEXTS if re.search(schema.get("pattern", ""), one)), "other")

    def _mistyped(self, value: Any, name: str) -> Any:
        if isinstance(value, list):
            return [self._mistyped(one, name) for one in value]
        if isinstance(value, bool):
            return not value
        if isinstance(value, int):
            return value * 10
        if not isinstance(value, str):
            return value
        return self._by_name.get(name) or re.sub(r"(?s)(.)((?!\1).)(\2*)\Z", r"\2\1\3", value)  # swaps the last two that differ

    def wrong_values(self, schema: Object, value: Any, name: str) -> dict[str, Any]:
        """`value` is None if the field is unset."""
        kind = schema.get("type") if value is None else {dict: "object", list: "array", str: "string", int: "integer"}.get(type(value))
        wrong = {"mistyped": self.example(schema, name)} if value is None else {"removed": REMOVED, "mistyped": self._mistyped(value, name)}
        if kind in ("object", "array", "string"):
            wrong["emptied"] = {"object": {}, "array": [], "string": ""}[kind]
        if kind in ("integer", "number"):
            wrong |= {"lowest": schema.get("minimum", 0), "highest": schema.get("maximum", 2**31 - 1)}
        if schema.get("format") == "date-time":
            wrong |= {"expired": PAST, "highest": FUTURE, "mistyped": PAST[:10]}
        elif kind == "string" and self.example(schema, name) == "1h":
            wrong |= {"lowest": "0s", "expired": "1s", "highest": "99999h"}
        return wrong | {f"set to {one}": one for one in schema.get("enum", [])}

    def edits(self, schema: Object, document: Object, path: FieldPath = (), only_set: bool = False) -> Iterator[tuple[str, Object]]:
        """Yields a name and the edited document, for each wrong value of each field below `path`. Lists count by their first item."""
        parent = document
        for step in path:
            parent = parent[step]
        for name in parent if only_set else schema.get("properties", {}):
            own, value, at = schema.get("properties", {}).get(name, {}), parent.get(name), (*path, name)
            for how, wrong in self.wrong_values(own, value, name).items():
                yield f"{'.'.join(map(str, at))} {how}", with_value(document, at, wrong)
            if only_set and name == "spec":  # of a custom resource, whose own schema has its cases
                continue
            value = value or self.example(own, name)
            filled = with_value(document, at, value)
            if isinstance(value, dict):
                yield from self.edits(own, filled, at, only_set)
            elif isinstance(value, list) and isinstance(value[0], dict):
                yield from self.edits(own.get("items", {}), filled, (*at, 0), only_set)


def with_value(document: Object, path: FieldPath, value: Any) -> Object:
    parent = edited = copy.deepcopy(document)
    for step in path[:-1]:
        parent = parent[step]
    if value is REMOVED:
        del parent[path[-1]]
    else:
        parent[path[-1]] = value
    return edited
