#!/usr/bin/env python3
"""Prints a program's manual page (man 7), made of what its --help says, its subcommands' too.

Usage: man.py [EMULATOR...] PROGRAM
"""
import re
import subprocess
import sys
from itertools import takewhile
from pathlib import Path

ITEM = re.compile(r"^  (?P<term>\S.*?)(?: {2,}(?P<text>\S.*))?$")
SUBCOMMAND = re.compile(r"^  [a-z][a-z-]+ {2,}\S")
EMULATOR = sys.argv[1:-1]


def help_of(program: str, words: list[str]) -> list[str]:
    run = subprocess.run([*EMULATOR, program, *words, "--help"], capture_output=True, text=True, check=True, timeout=60)
    return run.stdout.strip("\n").split("\n")


def quoted(text: str) -> str:
    """As roff prints it: hyphens that can be copied, no line that begins with a control character."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return "\\&" + text if text[:1] in (".", "'") else text


def body(lines: list[str]) -> list[str]:
    """A help text's lines as roff: `Options:` is a heading, what has a text beside or below it an item, all else that is indented an example."""
    out: list[str] = []
    for number, line in enumerate(lines):
        after = lines[number + 1] if number + 1 < len(lines) else ""
        item = ITEM.match(line)
        if not line:
            out.append(".PP")
        elif re.match(r"^([A-Z][a-z]+:$|Usage: )", line):
            out += [".PP", f".B {quoted(line)}"]
        elif line.startswith(" " * 10):  # goes on with the item above
            out.append(quoted(line.strip()))
        elif item and (item["text"] or after.startswith(" " * 10)):
            out += [".TP", f".B {quoted(item['term'])}"]
            if item["text"]:
                out.append(quoted(item["text"]))
        elif line.startswith("  "):
            out += [".nf", quoted(line), ".fi"]
        else:
            out.append(quoted(line))
    return out


def subcommands(lines: list[str], first: bool) -> list[str]:
    """rempart-keys lists its own without a heading."""
    if "Subcommands:" in lines:
        listed = takewhile(SUBCOMMAND.match, lines[lines.index("Subcommands:") + 1 :])
        return [line.split()[0] for line in listed]
    return [line.split()[0] for line in lines if first and SUBCOMMAND.match(line)]


def sections(program: str, words: list[str]) -> list[str]:
    """Of the command that these words name, and of those below it."""
    lines = help_of(program, words)
    name = " ".join([Path(program).name.replace("kubectl-", "kubectl "), *words])
    out = [f".SH {quoted(name.upper() if words else 'DESCRIPTION')}", *body(lines)]
    for below in subcommands(lines, first=not words):
        out += sections(program, [*words, below])
    return out


def main() -> int:
    program = sys.argv[-1]
    name = Path(program).name
    version = subprocess.run([*EMULATOR, program, "--version"], capture_output=True, text=True, check=True, timeout=60).stdout.split()[1]
    lines = help_of(program, [])
    summary = next(line for line in lines if line and not line.startswith(("Usage:", " ")))
    print(f'.TH {name.upper()} 1 "" "Rempart {version}" "User Commands"')
    print("\n".join([".SH NAME", f"{quoted(name)} \\- {quoted(summary.rstrip('.'))}", *sections(program, [])]))
    return 0


if __name__ == "__main__":
    sys.exit(main())
