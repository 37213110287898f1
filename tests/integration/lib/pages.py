"""Reads commands and manifests from the manual, so that tests run them as printed."""
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

from lib.cluster import ClusterClient
from lib.paths import ROOT
from lib.process import Result
from lib.wait import wait_until


def code_blocks(page: str, language: str) -> list[str]:
    """A block inside a list is returned without the list's indentation."""
    blocks = re.findall(rf"(?ms)^( *)```{language}\n(.*?)^\1```", (ROOT / "docs" / page).read_text())
    return [re.sub(rf"(?m)^{indent}", "", block) for indent, block in blocks]


def yaml_block(page: str, words: str) -> str:
    """Returns the page's only YAML block that has these words."""
    (block,) = (one for one in code_blocks(page, "yaml") if words in one)
    return block


def printed_command(page: str, words: str) -> str:
    """Returns the page's only command that has these words: an indented line, or code in a table."""
    text = (ROOT / "docs" / page).read_text()
    tables = "\n".join(re.findall(r"(?m)^\|.*$", text))
    commands = re.findall(r"(?m)^ {4,}(\S.*)$", text) + re.findall(r"`(kubectl .*?)`", tables)
    (command,) = (one for one in commands if words in one)
    return command


def run_console_block(client: ClusterClient, page: str, words: str, folder: Path, status: int = 0, prelude: str = "") -> None:
    """Runs the page's block that has these words. Each line that it shows as output must be printed, apart from times and counts."""
    def normal(text: str) -> str:
        return re.sub(r"\d+", "0", " ".join(text.split()))

    (block,) = (one.splitlines() for one in code_blocks(page, "console") if words in one)
    commands = "\n".join(line[2:] for line in block if line.startswith("$ "))
    output = client.run("bash", "-ec", f"{prelude}\n{commands}", cwd=folder, status=status).output
    for line in block:
        assert line.startswith("$ ") or normal(line.rstrip("…")) in normal(output), output


PROGRAMS = r"(kubectl|helm|cosign|rempart-\w+|openssl|jq|printf|grep|sed|diff|zstdcat|skopeo|\(umask|\w+=\$\()"
DIFFERS_BETWEEN_RUNS = (r"\d{4}-\d\d-\d\dT[\d:.]+Z", r"\b[0-9a-f]{8}[-0-9a-f]*\b", r"\d+")


def commands_of(text: str) -> list[str]:
    """Returns the commands of indented, unnamed and console blocks. One that ends with a backslash or && includes its next line."""
    def indented(block: re.Match[str]) -> str:
        lines = re.findall(r"(?m)^\$ (.*)$", block[2]) if block[1] == "console" else block[2].splitlines() if block[1] in ("", "sh") else []
        return "".join(f"    {line}\n" for line in lines)

    text = re.sub(r"(?ms)^```(\w*)\n(.*?)^```", indented, text)
    return [found[1] for found in re.finditer(rf"(?m)^ {{4,}}((?={PROGRAMS})(?:.*(?:\\|&&)\n)*.*)$", text)]


class Guide:
    """A page that a test follows. `with` fails unless each of its commands has run.

    `shell` runs a script, and checks its exit status. `values` replaces the names and paths that a reader has to fill in.
    """

    def __init__(self, page: str, shell: Callable[..., Result], values: dict[str, object] | None = None) -> None:
        self._page, self._shell, self._values = page, shell, values or {}
        self._text = (ROOT / "docs" / page).read_text()
        self._all = commands_of(self._text)
        self._left = list(self._all)
        assert self._all, f"{page} has no command"

    def _take(self, words: str) -> str:
        """Returns the first command with these words, and prefers one that has not run."""
        command = next((one for one in self._left + self._all if words in one), None)
        assert command, f"{self._page} has no command with {words!r}"
        if command in self._left:
            self._left.remove(command)
        for printed, value in self._values.items():
            command = command.replace(printed, str(value))
        return command

    def run(self, *words: str, **options: Any) -> str:
        """Runs one command for each of the words, in one shell. Returns the output."""
        __tracebackhide__ = True
        return self._shell("\n".join([self._take(one) for one in words]), **options).output

    def run_until_shown(self, words: str, shown: str, **options: Any) -> None:
        """For a command that only reads, and whose result can lag."""
        wait_until(f"the output of {words}", lambda: self.shows(shown, self.run(words, **options)), retry=(AssertionError,), interval=1)

    def leave(self, *words: str) -> None:
        """For commands that another test runs."""
        for one in words:
            self._take(one)

    def shows(self, words: str, output: str) -> bool:
        """Checks that the output has each line of the page's first block with these words. Times, IDs and numbers may differ."""
        def normal(text: str) -> str:
            return re.sub("|".join(DIFFERS_BETWEEN_RUNS), "0", " ".join(text.split()))

        block = next(one for one in re.findall(r"(?ms)^```(?:text|console)\n(.*?)^```", self._text) if words in one)
        for line in block.splitlines():
            pattern = ".*".join(map(re.escape, normal(line).split("…")))
            assert line.startswith("$ ") or re.search(pattern, normal(output)), f"{self._page} shows {line!r}, but the output is:\n{output}"
        return True

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        assert failure or not self._left, f"{self._page} has commands that did not run: {self._left}"
