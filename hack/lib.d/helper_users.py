#!/usr/bin/env python3
"""Prints the suites of hack/test that use any of these test helpers, directly or through other helpers.

Usage: helper_users.py FILE...      paths from the root of the checkout; files that are no test helpers count for nothing
"""

import re
import sys
from collections import defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SHARED = ("tests/integration/lib/", "tests/e2e/framework/", "tests/support/")
IMPORT = re.compile(r"^\s*(?:from ([\w.]+) import \(?([\w, ]*)|import ([\w.]+))", re.MULTILINE)
INCLUDE = re.compile(r'^#include "(tests/[^"]+)"', re.MULTILINE)
# The first pattern that matches gives a file's suite.
SUITES = (
    (r"tests/e2e/(\w+)_on_real_nodes\.py", r"\1"),
    (r"tests/e2e/operators/.*", "operators"),
    (r"tests/integration/(\w+)/.*", r"\1"),
    (r"tests/(e2e|chart|clients|cluster|faults|unit)/.*", r"\1"),
)


def suite_of(name: str) -> str:
    matches = (match.expand(suite) for pattern, suite in SUITES if (match := re.fullmatch(pattern, name)))
    return "" if name.startswith(SHARED) else next(matches, "")


def imported_by(name: str, text: str, modules: dict[str, list[str]]) -> set[str]:
    """A module of the file's own folder hides others of that name."""
    found = {"tests/conftest.py"} if re.search(r"/test_\w+\.py$|_on_real_nodes\.py$", name) else set()
    for package, members, module in IMPORT.findall(text):
        for dotted in (module or package, *(f"{package}.{member.strip()}" for member in members.split(","))):
            path = dotted.replace(".", "/") + ".py"
            candidates = [one for one in modules.get(Path(path).name, ()) if one.endswith("/" + path)]
            found.update([one for one in candidates if Path(one).parent == Path(name).parent] or candidates)
    return found


def read_users(root: Path) -> dict[str, set[str]]:
    """Returns for each file those that import or include it."""
    names = [str(path.relative_to(root)) for path in root.glob("tests/**/*") if path.suffix in (".py", ".h", ".cc")]
    modules = defaultdict(list)
    for name in names:
        modules[Path(name).name].append(name)
    users = defaultdict(set)
    for name in names:
        text = (root / name).read_text(encoding="utf-8")
        for used in imported_by(name, text, modules) if name.endswith(".py") else INCLUDE.findall(text):
            users[used].add(name)
        if name.startswith(SHARED) and name.endswith(".cc"):
            users[name].add(name.removesuffix(".cc") + ".h")
    return users


def suites_that_use(changed: list[str], root: Path) -> list[str]:
    users = read_users(root)
    todo = [name for name in changed if name in users]
    reached = set[str]()
    while todo:
        fresh = users.get(todo.pop(), set()) - reached
        reached |= fresh
        todo += fresh
    return sorted({suite_of(name) for name in reached} - {""})


if __name__ == "__main__":
    print(*suites_that_use(sys.argv[1:], ROOT))
