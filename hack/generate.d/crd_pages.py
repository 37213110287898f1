"""Fills in the field tables of crds/*.md.

The marker `KIND` stands for the kind's API version, scope and names, and `KIND spec` and `KIND status` for its tables.
"""
from collections import Counter
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from crd_sources import Sources
from generated_files import ROOT, SourceError, filled
from markdown_text import literal, prose, split_default, table
from schema_text import Schema, element, further_choices, type_and_limits

HEADER = ("field", "type and limits", "default", "description")


def summary(sources: Sources, kind: str) -> str:
    crd = sources.kinds[kind]
    words = [f"`{crd['group']}/{crd['versions'][0]['name']}`", "cluster-scoped" if crd["scope"] == "Cluster" else "namespaced"]
    words += [f"short name `{name}`" for name in crd["names"].get("shortNames", [])]
    words += [f"category `{name}`" for name in crd["names"].get("categories", [])]
    return ", ".join(words) + "."


def rows(sources: Sources, page: Path, parent: Schema, name: str, prefix: str = "") -> Iterator[tuple[str, ...]]:
    """The row of one field, and those of the fields below it."""
    schema, path = sources.resolve(parent["properties"][name]), prefix + name
    if "description" not in schema:
        raise SourceError(f"crds/source: the field {path} of {page.name} needs a description")
    text, default = split_default(schema["description"])
    if name in parent.get("required", []):
        default = "required"
    elif not isinstance(schema.get("default", {}), dict | list):  # an object's default is in the rows of its fields
        default = literal(schema["default"])
    yield f"`{path}`", type_and_limits(schema, sources.resolve), prose(default, page), prose(text + further_choices(schema, sources.resolve), page)
    while "title" not in schema and (inner := element(schema)):
        path += "[]" if "items" in schema else ".*"
        schema = sources.resolve(inner)
    if "title" not in schema:
        for below in schema.get("properties", {}):
            yield from rows(sources, page, schema, below, path + ".")


def tables(sources: Sources, page: Path, kind: str, section: str, level: int) -> list[str]:
    """One table of the plain fields, and one for each field that has fields of its own."""
    schema = sources.sections(kind)[section]
    parts = {name: list(rows(sources, page, schema, name)) for name in schema["properties"]}
    paragraphs = [prose(schema["description"], page)]
    if plain := [part[0] for part in parts.values() if len(part) == 1]:
        paragraphs.append(table(HEADER, plain))
    for name, part in parts.items():
        if len(part) > 1:
            paragraphs += [f"{'#' * level} {section}.{name}", table(HEADER, part)]
    return paragraphs


def pages(sources: Sources) -> dict[Path, str]:
    markers = [name for kind in sources.kinds for name in (kind, *(f"{kind} {section}" for section in sources.sections(kind)))]
    seen: Counter[str] = Counter()

    def block(page: Path, name: str, level: int) -> list[str]:
        if name not in markers:
            raise SourceError(f"{page.relative_to(ROOT)}: crds/source has no {name}")
        seen[name] += 1
        kind, _, section = name.partition(" ")
        return tables(sources, page, kind, section, level) if section else [summary(sources, kind)]

    texts = {page: filled(page, partial(block, page)) for page in sorted((ROOT / "crds").glob("*.md"))}
    if wrong := [name for name in markers if seen[name] != 1]:
        raise SourceError(f"crds/*.md must have each of these markers once: {', '.join(wrong)}")
    return texts
