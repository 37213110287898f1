"""Reads the chart's values.yaml with its comments.

The comment directly above a key describes it. Its indented lines are an example, which only values.yaml has.
A comment `# --- TITLE` begins a section of the manual's table.
"""
import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import takewhile
from typing import Any

import yaml

from generated_files import ROOT

CHART = ROOT / "charts" / "rempart"
SECTION = re.compile(r"# --- (.+)")


@dataclass(frozen=True)
class Value:
    path: tuple[str, ...]
    default: Any
    description: str
    section: str


def read_values() -> list[Value]:
    """Every key, at all depths, in the file's order."""
    text = (CHART / "values.yaml").read_text()
    lines = [line.strip() for line in text.splitlines()]

    def below(node: Any, defaults: Any, parent: tuple[str, ...]) -> Iterator[Value]:
        for key, inner in node.value if isinstance(node, yaml.MappingNode) else ():
            above = lines[: key.start_mark.line][::-1]
            comment = list(takewhile(lambda line: line.startswith("#") and not SECTION.match(line), above))[::-1]
            description = " ".join(line[2:] for line in comment if re.match(r"# \S", line))
            section = next((found[1] for line in above if (found := SECTION.match(line))), "")
            path = (*parent, key.value)
            yield Value(path, defaults[key.value], description, section)
            yield from below(inner, defaults[key.value], path)

    return list(below(yaml.compose(text), yaml.safe_load(text), ()))
