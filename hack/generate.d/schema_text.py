"""Says in words which values a JSON schema accepts: "list of strings, at most 100 items"."""
from collections.abc import Callable, Iterator
from typing import Any

from markdown_text import literal

Schema = dict[str, Any]
# Follows a schema's reference, if it has one. A `title` in the result names a type that needs no further explanation.
Resolve = Callable[[Schema], Schema]

BOUNDS = (("minimum", "maximum", ""), ("minLength", "maxLength", " characters"), ("minItems", "maxItems", " items"),
          ("minProperties", "maxProperties", " keys"))
MOST_CHOICES = 10  # in the column for the type


def element(schema: Schema) -> Schema | None:
    """The schema of a list's items, or of a map's values."""
    inner = schema.get("items") or schema.get("additionalProperties")
    return inner if isinstance(inner, dict) else None


def _name(schema: Schema, resolve: Resolve, plural: str = "") -> str:
    if "title" in schema:
        return schema["title"] + plural
    if inner := element(schema):
        return f"{'list' if 'items' in schema else 'map'}{plural} of {_name(resolve(inner), resolve, 's')}"
    if 0 < len(schema.get("enum", [])) <= MOST_CHOICES:
        *others, last = map(literal, schema["enum"])
        return f"{', '.join(others)} or {last}" if others else last
    if schema.get("format") == "date-time":
        return "timestamp" + plural
    types = ["integer", "string"] if schema.get("x-kubernetes-int-or-string") else schema["type"]
    return " or ".join(("list" if one == "array" else one) + plural for one in ([types] if isinstance(types, str) else types))


def _bounds(schema: Schema) -> Iterator[str]:
    if "title" in schema or "enum" in schema or schema.get("format") == "date-time":
        return
    for lowest, highest, unit in BOUNDS:
        if highest in schema:
            start = f"{schema[lowest]:,} to" if lowest in schema else "at most"
            yield f"{start} {schema[highest]:,}{unit.removesuffix('s') if schema[highest] == 1 else unit}"
        elif lowest in schema:
            yield f"at least {schema[lowest]:,}{unit.removesuffix('s') if schema[lowest] == 1 else unit}"


def type_and_limits(schema: Schema, resolve: Resolve) -> str:
    words = [_name(schema, resolve), *_bounds(schema)]
    if "title" not in schema and (inner := element(schema)):
        words += [f"each {bound}" for bound in _bounds(resolve(inner))]
    if any(one["rule"] == "self == oldSelf" for one in schema.get("x-kubernetes-validations", [])):
        words.append("immutable")
    return "; ".join(words)


def further_choices(schema: Schema, resolve: Resolve) -> str:
    """A sentence with the allowed values, if there are too many for type_and_limits."""
    choices = resolve(element(schema) or schema).get("enum", [])
    return f" Allowed values: {', '.join(map(literal, choices))}." if len(choices) > MOST_CHOICES else ""
