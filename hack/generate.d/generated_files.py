"""Writes generated text into the checkout, or compares it with what is there."""
import difflib
import re
import sys
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BEGIN = re.compile(r"^<!-- hack/generate: (?P<name>.+) -->\n", re.MULTILINE)
END = "<!-- end of generated text -->\n"
SHOWN_LINES = 40


class SourceError(Exception):
    """A mistake in a hand-written file."""


def write(path: Path, text: str) -> None:
    """Leaves an unchanged file alone, because the build embeds the CRDs."""
    if not path.exists() or path.read_text() != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


def differs(path: Path, text: str) -> bool:
    """Prints the difference, if there is one."""
    before = path.read_text() if path.exists() else ""
    if before == text:
        return False
    lines = list(difflib.unified_diff(before.splitlines(), text.splitlines(), f"{path.relative_to(ROOT)} as it is",
                                      "as it should be", lineterm="", n=1))
    print("\n".join(lines[:SHOWN_LINES]), file=sys.stderr)
    if len(lines) > SHOWN_LINES:
        print(f"… and {len(lines) - SHOWN_LINES} lines more", file=sys.stderr)
    return True


def filled(page: Path, block: Callable[[str, int], list[str]]) -> str:
    """Returns the page with new text between each pair of markers.

    `block` gets the marker's name and the level for its headings, and returns paragraphs.
    """
    done, rest, level = "", page.read_text(), 1
    while begin := BEGIN.search(rest):
        before = rest[: begin.end()]
        old, end, rest = rest[begin.end() :].partition(END)
        if not end or BEGIN.search(old):
            raise SourceError(f"{page.relative_to(ROOT)}: the marker '{begin['name']}' needs the line {END.strip()}")
        if headings := re.findall(r"^(#+) ", re.sub(r"(?s)```.*?```", "", before), re.MULTILINE):
            level = len(headings[-1])
        done += "\n\n".join([before.rstrip("\n"), *block(begin["name"], level + 1), END])
    return done + rest
