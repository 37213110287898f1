"""Reads commands and manifests from the manual, so that tests run them as printed."""
import re
from pathlib import Path

from lib.cluster import ClusterClient
from lib.paths import ROOT


def code_blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```", (ROOT / "docs" / page).read_text())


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
