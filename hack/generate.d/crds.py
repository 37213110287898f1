"""Makes the CRDs of the sources in crds/source and an API server's OpenAPI v3 documents.

    crds.py --openapi DIR --kubernetes VERSION [--check]

DIR holds the documents as the server gives them, one `*.json` a group version. A source file is a whole
CustomResourceDefinition in which two keys stand for something else, wherever a schema may be:

    $from: NAME          the schema of that name in fragments.yaml
    $upstream:           a schema of Kubernetes' own,
      schema: NAME         by its name in OpenAPI (io.k8s.api.core.v1.PodTemplateSpec),
      without: [PATH]      less these fields (a path is names of properties with dots between),
      optional: [PATH]     these being optional where they are required upstream
      with: {NAME: SCHEMA} these being there too

Keys beside them are added to what they stand for, or take precedence. The result goes to crds/ and, for Helm, in the
same words to charts/rempart/crds/; the members of a region's spec to the schema of the chart's values. With --check nothing
is written, and the exit status is 1 where a file would change.
The same input always gives the same bytes.
"""

import argparse
import copy
import difflib
import json
import pathlib
import re
import sys

import yaml

import upstream

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCES = ROOT / "crds" / "source"
TARGETS = (ROOT / "crds", ROOT / "charts" / "rempart" / "crds")
CHART_SCHEMA = ROOT / "charts" / "rempart" / "values.schema.json"
# Client-side `kubectl apply` keeps the whole object as JSON in an annotation, and all annotations together may have
# 256 KiB.
MOST_BYTES = 256 * 1024 - 4096


class SourceError(Exception):
    pass


def expand(node, fragments, schemas, where):
    """The node with every $from and $upstream in it replaced."""
    if isinstance(node, list):
        return [expand(item, fragments, schemas, f"{where}[{i}]") for i, item in enumerate(node)]
    if not isinstance(node, dict):
        return node
    node = {key: expand(value, fragments, schemas, f"{where}.{key}") for key, value in node.items()}
    base = {}
    if "$from" in node:
        name = node.pop("$from")
        if name not in fragments:
            raise SourceError(f"{where}: fragments.yaml has no {name!r}")
        base = expand(copy.deepcopy(fragments[name]), fragments, schemas, where)
    elif "$upstream" in node:
        base = from_upstream(node.pop("$upstream"), schemas, where)
    return base | node


def from_upstream(wanted, schemas, where):
    unknown = set(wanted) - {"schema", "without", "optional", "with"}
    if unknown:
        raise SourceError(f"{where}.$upstream: unknown key {', '.join(sorted(unknown))}")
    schema = schemas.structural(wanted["schema"])
    for path in wanted.get("without", []):
        parent, name = parent_of(schema, path, where)
        del parent["properties"][name]
        make_optional(parent, name)
    for path in wanted.get("optional", []):
        parent, name = parent_of(schema, path, where)
        if not make_optional(parent, name):
            raise SourceError(f"{where}: {path} is optional upstream already")
    for name, added in wanted.get("with", {}).items():
        if name in schema["properties"]:
            raise SourceError(f"{where}: upstream has a field {name} already")
        schema["properties"][name] = added
    return schema


def parent_of(schema, path, where):
    *parents, name = path.split(".")
    for parent in parents:
        schema = schema.get("properties", {}).get(parent, {})
    if name not in schema.get("properties", {}):
        raise SourceError(f"{where}: upstream has no field {path}")
    return schema, name


def make_optional(schema, name):
    if name not in schema.get("required", []):
        return False
    schema["required"].remove(name)
    if not schema["required"]:
        del schema["required"]
    return True


class Dumper(yaml.SafeDumper):
    """YAML without anchors."""

    def ignore_aliases(self, data):
        return True


def refuse_null(node, where):
    """In a flow mapping a comma ends a text, and what follows is a key without a value: `{description: here, and there}`.
    `kubectl apply` takes such a key out when it creates, so that only the second apply of the file would fail."""
    if node is None:
        raise SourceError(f"{where}: has no value; a text with a comma in it wants quotes")
    children = node.items() if isinstance(node, dict) else enumerate(node) if isinstance(node, list) else ()
    for key, child in children:
        refuse_null(child, f"{where}.{key}")


def render(source, fragments, schemas, kubernetes):
    """The name of the file, its text, and how many bytes the object has as JSON."""
    crd = expand(yaml.safe_load(source.read_text()), fragments, schemas, source.name)
    refuse_null(crd, source.name)
    size = len(json.dumps(crd, separators=(",", ":"), ensure_ascii=False).encode())
    if size > MOST_BYTES:
        raise SourceError(f"{source.name}: {size} bytes as JSON, above the {MOST_BYTES} that `kubectl apply` can hold")
    head = (f"# Generated by hack/generate from crds/source/{source.name} and Kubernetes {kubernetes}; "
            "not to be edited by hand.\n")
    body = yaml.dump(crd, Dumper=Dumper, allow_unicode=True, width=1 << 20)
    return f"{crd['spec']['group']}_{crd['spec']['names']['plural']}.yaml", head + body, size


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def differs(path, text):
    """Whether the file is not what it should be; says how."""
    before = path.read_text() if path.exists() else ""
    if before == text:
        return False
    lines = list(difflib.unified_diff(before.splitlines(), text.splitlines(), f"{path.relative_to(ROOT)} as it is",
                                      "as it should be", lineterm="", n=1))
    print("\n".join(lines[:40]), file=sys.stderr)
    if len(lines) > 40:
        print(f"… and {len(lines) - 40} lines more", file=sys.stderr)
    return True


def fields(schema):
    """Which members an object of this schema may have, to all depths, as JSON Schema."""
    if "items" in schema:
        return {"items": fields(schema["items"])}
    if "properties" not in schema:
        return {}
    members = {name: fields(inner) for name, inner in sorted(schema["properties"].items())}
    opened = schema.get("x-kubernetes-preserve-unknown-fields", False)
    return {"properties": members} if opened else {"additionalProperties": False, "properties": members}


def chart_schema(crd, definition):
    """The schema of the chart's values, in which `definition` has the members of the CRD's spec: Helm refuses others by name."""
    spec = yaml.safe_load(crd)["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    line = f'    "{definition}": ' + json.dumps(fields(spec))
    return re.sub(rf'^    "{definition}": .*(?=,$)', lambda _: line, CHART_SCHEMA.read_text(), flags=re.MULTILINE)


def main():
    arguments = argparse.ArgumentParser(description="Makes the CRDs.")
    arguments.add_argument("--openapi", type=pathlib.Path, required=True)
    arguments.add_argument("--kubernetes", required=True)
    arguments.add_argument("--check", action="store_true")
    options = arguments.parse_args()

    schemas = upstream.Schemas(json.loads(path.read_text()) for path in sorted(options.openapi.glob("*.json")))
    fragments = yaml.safe_load((SOURCES / "fragments.yaml").read_text())
    stale = 0
    names = set()
    for source in sorted(SOURCES.glob("*.yaml")):
        if source.name == "fragments.yaml":
            continue
        name, text, size = render(source, fragments, schemas, options.kubernetes)
        names.add(name)
        for target in TARGETS:
            if not options.check:
                write(target / name, text)
            elif differs(target / name, text):
                stale += 1
        if definition := {"sovereignregion.yaml": "regionSpec", "airlock.yaml": "airlockSpec"}.get(source.name):
            schema = chart_schema(text, definition)
            if not options.check:
                write(CHART_SCHEMA, schema)
            elif differs(CHART_SCHEMA, schema):
                stale += 1
        print(f"{name}: {len(text.splitlines())} lines, {size / 1024:.0f} KiB as JSON")
    for target in TARGETS:
        for path in sorted(target.glob("*.yaml")):
            if path.name not in names:
                print(f"{path.relative_to(ROOT)} has no source in crds/source; remove it", file=sys.stderr)
                stale += 1
    if stale and options.check:
        print(f"{stale} files are not as they should be; run hack/generate", file=sys.stderr)
    return 1 if stale else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (SourceError, upstream.UpstreamError, yaml.YAMLError, OSError) as error:
        sys.exit(f"hack/generate: {error}")
