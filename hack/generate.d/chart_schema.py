"""Updates the generated parts of the chart's values.schema.json. Its constraints are written by hand, in that file.

Generated are the descriptions of the values, from values.yaml, and the definitions of the specs that the chart installs, from crds/source.
"""
import json
from collections.abc import Iterator
from typing import Any

from chart_values import CHART, Value
from crd_sources import Sources
from generated_files import SourceError
from schema_text import Schema

SCHEMA = CHART / "values.schema.json"
SPECS = {"regionSpec": "SovereignRegion", "airlockSpec": "Airlock"}
LINE_LENGTH = 140


def documented(schema: Schema, values: list[Value]) -> Iterator[tuple[Value, Schema]]:
    """The values that the schema has by name, each with its schema. The keys of a free-form map, like nodeSelector, are not among them."""
    known: dict[tuple[str, ...], Schema] = {(): schema}
    for value in values:
        siblings = known.get(value.path[:-1], {}).get("properties")
        if siblings is None:
            continue
        if value.path[-1] not in siblings:
            raise SourceError(f"{'.'.join(value.path)} is in values.yaml: add it to {SCHEMA.name}")
        known[value.path] = siblings[value.path[-1]]
        yield value, known[value.path]


def field_names(sources: Sources, schema: Schema) -> Schema:
    """A JSON schema that only rejects unknown fields, so that Helm names them. The API server checks the values."""
    schema = sources.resolve(schema)
    if "items" in schema:
        return {"items": field_names(sources, schema["items"])}
    if "properties" not in schema:
        return {}
    members = {name: field_names(sources, inner) for name, inner in sorted(schema["properties"].items())}
    is_open = schema.get("x-kubernetes-preserve-unknown-fields", False)
    return {"properties": members} if is_open else {"additionalProperties": False, "properties": members}


def formatted(node: Any, indent: str = "", key: str = "") -> str:
    """JSON in which whatever fits is on one line. So are the generated definitions."""
    line = indent + (f"{json.dumps(key)}: " if key else "")
    compact = json.dumps(node, ensure_ascii=False)
    if not isinstance(node, dict) or key in SPECS or len(line + compact) < LINE_LENGTH:
        return line + compact
    return line + "{\n" + ",\n".join(formatted(inner, indent + "  ", name) for name, inner in node.items()) + f"\n{indent}}}"


def updated_schema(sources: Sources, values: list[Value]) -> Schema:
    schema: Schema = json.loads(SCHEMA.read_text())
    for value, own in documented(schema, values):
        constraints = {key: inner for key, inner in own.items() if key != "description"}
        own.clear()
        own |= ({"description": value.description} if value.description else {}) | constraints
    for definition, kind in SPECS.items():
        schema["definitions"][definition] = field_names(sources, sources.sections(kind)["spec"])
    return schema
