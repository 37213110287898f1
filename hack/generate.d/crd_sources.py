"""Reads crds/source without an API server. Kubernetes' own types are named, and not expanded."""
from typing import Any

import yaml

from generated_files import ROOT, SourceError
from schema_text import Schema

SOURCES = ROOT / "crds" / "source"
# Fragments that the manual names, instead of listing their limits or their fields.
TITLES = {"duration": "duration", "key_period": "duration", "cidr": "CIDR", "network": "CIDR", "image_digest": "digest",
          "conditions": "list of Conditions", "wave_selector": "LabelSelector"}


class Sources:
    def __init__(self) -> None:
        files = {path.stem: yaml.safe_load(path.read_text()) for path in sorted(SOURCES.glob("*.yaml"))}
        self._fragments: dict[str, Schema] = files.pop("fragments")
        self.kinds: dict[str, Any] = {crd["spec"]["names"]["kind"]: crd["spec"] for crd in files.values()}

    def sections(self, kind: str) -> dict[str, Schema]:
        """The schemas of the kind's spec and, if it has one, its status."""
        fields = self.kinds[kind]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]
        return {name: fields[name] for name in ("spec", "status") if name in fields}

    def resolve(self, schema: Schema) -> Schema:
        if "$upstream" in schema:
            upstream = schema["$upstream"]
            return schema | {"title": upstream["schema"].rpartition(".")[2]}
        if "$from" not in schema:
            return schema
        name = schema["$from"]
        if name not in self._fragments:
            raise SourceError(f"fragments.yaml has no {name!r}")
        return self._fragments[name] | schema | ({"title": TITLES[name]} if name in TITLES else {})
