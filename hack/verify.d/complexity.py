"""Limits each function's cognitive complexity, as clang-tidy measures it, to the threshold in .clang-tidy.

A function that complexity.txt lists may not rise above its value there. Files that BASE of new_code.py had are exempt.
"""
import os
import re
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from new_code import ROOT, new_code

LISTED = Path(__file__).with_name("complexity.txt")
FINDING = re.compile(r"(\S+):(\d+):\d+: warning: (?:function '(.+)'|(lambda)) has cognitive complexity of (\d+) .*", re.DOTALL)
NEXT_FINDING = re.compile(r"^(?=\S+:\d+:\d+: (?:warning|error): )", re.MULTILINE)


@dataclass(frozen=True, order=True)
class Function:
    complexity: int
    file: str
    name: str
    line: int


def split_findings(output: str) -> tuple[set[Function], str]:
    """Returns the functions above the threshold, and the rest of clang-tidy's output."""
    functions, others = set(), ""
    for finding in NEXT_FINDING.split(output):
        if match := FINDING.fullmatch(finding):
            functions.add(Function(int(match[5]), os.path.relpath(ROOT / match[1], ROOT), match[3] or match[4], int(match[2])))
        else:
            others += finding
    return functions, others


@dataclass
class Limits:
    limited: set[str]  # files
    listed: dict[tuple[str, str], list[int]]  # by file and name, the highest first: overloads and tests share a name

    @classmethod
    def read(cls) -> Self:
        listed = defaultdict(list)
        for line in LISTED.read_text(encoding="utf-8").splitlines():
            if line and not line.startswith("#"):
                value, file, name = line.split(maxsplit=2)
                listed[file, name].append(int(value))
        return cls(new_code("*.cc", "*.h", added_only=True), {key: sorted(values, reverse=True) for key, values in listed.items()})

    def describe(self, file: str) -> str:
        """Returns a text that changes whenever the file's limits do."""
        return f"{file in self.limited} {sorted(one for one in self.listed.items() if one[0][0] == file)}"

    def exceeded(self, functions: set[Function]) -> list[str]:
        left = {key: iter(values) for key, values in self.listed.items()}
        messages = []
        for one in sorted(functions, reverse=True):
            allowed = next(left.get((one.file, one.name), iter(())), None)
            if one.file in self.limited and one.complexity > (allowed or 0):
                limit = f"the {allowed} that {LISTED.name} allows it" if allowed else "the limit"
                messages.append(f"{one.file}:{one.line}: {one.name} has a cognitive complexity of {one.complexity}, above {limit}: split it")
        return messages
