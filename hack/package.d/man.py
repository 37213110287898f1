#!/usr/bin/env python3
"""Prints a program's manual page (man 7), made of what its --help says, its subcommands' too.

Usage: man.py [EMULATOR...] PROGRAM
"""
import re
import subprocess
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "generate.d"))
from program_help import walk

ITEM = re.compile(r"^  (?P<term>\S.*?)(?: {2,}(?P<text>\S.*))?$")
EMULATOR = sys.argv[1:-1]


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


def main() -> int:
    program = Path(sys.argv[-1]).absolute()
    name = program.name
    version = subprocess.run([*EMULATOR, program, "--version"], capture_output=True, text=True, check=True, timeout=60).stdout.split()[1]
    commands = list(walk(program, EMULATOR))
    summary = next(line for line in commands[0].lines if line and not line.startswith(("Usage:", " ")))
    print(f'.TH {name.upper()} 1 "" "Rempart {version}" "User Commands"')
    print(".SH NAME")
    print(f"{quoted(name)} \\- {quoted(summary.rstrip('.'))}")
    for command in commands:
        print("\n".join([f".SH {quoted(command.name.upper() if command.words else 'DESCRIPTION')}", *body(command.lines)]))
    return 0


if __name__ == "__main__":
    sys.exit(main())
