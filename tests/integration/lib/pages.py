"""Reads commands and manifests from the manual, so that tests run them as printed."""
import re

from lib.paths import ROOT


def code_blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```", (ROOT / "docs" / page).read_text())


def yaml_block(page: str, words: str) -> str:
    """Returns the page's only YAML block that has these words."""
    (block,) = (one for one in code_blocks(page, "yaml") if words in one)
    return block
