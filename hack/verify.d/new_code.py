#!/usr/bin/env python3
"""Which files are to be clean as they come: those that BASE did not have, and those that are no longer as they were there.

A file that was moved counts as what it was, unless more differs than where things are: in C++ nothing is made of layout,
comments, #include lines, the text of string literals and the namespaces that names are written with. Without BASE in the clone's
history every file counts.

Usage: new_code.py [--added] [--since=COMMIT] PATTERN...       prints them; --added: only those that BASE did not have; --since: another BASE
"""
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BASE = "c21a263e05468f333b4710b97ff4489e33cd1aa6"
# CI is given no base, and on main there is no merge base. So it checks a working day's commits, and never fewer than ten.
RECENT_SECONDS, RECENT_COMMITS = 8 * 3600, 10
PLACE = re.compile(r"^\s*(#\s*include\b.*|(using )?namespace\b.*)$", re.MULTILINE)
COMMENT = re.compile(r"(^|\s)//.*$", re.MULTILINE)
# A character or comment, which may hold a quote; or adjacent string literals.
TEXT = re.compile(r"""('(?:\\.|[^'\\\n])'|//.*)|(?:(?:R"(\w*)\([\s\S]*?\)\2"|"(?:\\.|[^"\\\n])*")\s*)+""")


def git(*arguments: str, may_fail: bool = False) -> str:
    """What git prints in this checkout, whoever owns its files."""
    command = ["git", "-c", f"safe.directory={ROOT}", "-C", str(ROOT), *arguments]
    run = subprocess.run(command, capture_output=True, text=True, errors="replace", check=not may_fail)
    return run.stdout if run.returncode == 0 else ""


def has_base(base: str) -> bool:
    return git("cat-file", "-t", base, may_fail=True) != ""


def recent_base() -> str:
    """The commit before the recent ones. It goes by the date of HEAD and not by the clock, so that a later run checks the same."""
    commits = [line.split() for line in git("log", "--first-parent", "--format=%H %ct").splitlines()]
    newest = int(commits[0][1])
    older = (commit for commit, date in commits[RECENT_COMMITS:] if newest - int(date) > RECENT_SECONDS)
    return next(older, BASE)


def essence(path: str, text: str) -> str:
    """What is left of a file when it does not matter where it and its neighbours are."""
    if not path.endswith((".cc", ".h")):
        return text
    code = TEXT.sub(lambda match: match[1] or '""', PLACE.sub("", text))
    return re.sub(r"\b[a-z][a-z0-9_]*::|\s+", "", COMMENT.sub("", code))


def since_base(base: str) -> dict[str, str]:
    """{path now: path in base, "" where it had none} of all that differs from base, in place or content."""
    fields = iter(git("diff", "-z", "--name-status", "--find-renames=40%", "-l10000", base).split("\0"))
    result = {}
    for status in fields:
        if status.startswith("R"):
            then = next(fields)
            result[next(fields)] = then
        elif status:
            name = next(fields)
            result[name] = "" if status == "A" else name
    return result


def changed(now: str, then: str, base: str) -> bool:
    text = (ROOT / now).read_text(encoding="utf-8", errors="replace")
    return essence(now, text) != essence(then, git("cat-file", "blob", f"{base}:{then}"))


def all_files(*patterns: str) -> set[str]:
    """Tracked, or new and not ignored."""
    names = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", "--deduplicate", "--", *patterns).split("\0")
    return {name for name in names if name and (ROOT / name).is_file()}


def new_code(*patterns: str, added_only: bool = False, base: str = BASE) -> set[str]:
    """Paths of new and changed files, relative to the root."""
    files = all_files(*patterns)
    if not has_base(base):
        return files
    differing = since_base(base)
    differing |= dict.fromkeys(git("ls-files", "-z", "--others", "--exclude-standard").split("\0"), "")
    return {
        name for name in files & differing.keys()
        if not differing[name] or (not added_only and changed(name, differing[name], base))
    }


def since_argument(default: str) -> str:
    return next((one.removeprefix("--since=") for one in sys.argv[1:] if one.startswith("--since=")), default)


def main() -> int:
    arguments = sys.argv[1:]
    added_only = "--added" in arguments
    for name in sorted(new_code(*(one for one in arguments if not one.startswith("--")), added_only=added_only, base=since_argument(BASE))):
        print(name)
    return 0


if __name__ == "__main__":
    sys.exit(main())
