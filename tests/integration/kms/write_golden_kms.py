"""Writes a folder like tests/golden/kms-v1 with the current rempart-keys, for later versions to open.

Usage: PYTHONPATH=tests/integration python3 -B tests/integration/kms/write_golden_kms.py FOLDER
"""
import json
import shutil
import sys
from pathlib import Path

from lib.kms_plugin import SEED, KmsPlugin


def write_golden(plugin: KmsPlugin, folder: Path) -> None:
    """Version 1 is retired, version 2 was retired and unretired, and version 3 is current."""
    plugin.initialize()
    plugin.start()
    ciphertexts = {}
    for version in (1, 2, 3):
        if version > 1:
            plugin.rotate()
        ciphertext, key = plugin.answer("Encrypt", SEED, b"golden")
        ciphertexts[key.decode()] = ciphertext.hex()
    for command in ("retire 1", "retire 2", "unretire 2"):
        plugin.command(*command.split())
    versions = plugin.versions()
    plugin.stop()
    shutil.copytree(plugin.tokens, folder / "tokens")
    shutil.copytree(plugin.state, folder / "state")
    (folder / "expected.json").write_text(json.dumps({"seed": SEED.hex(), "ciphertexts": ciphertexts, "versions": versions}, indent=1) + "\n")


def main() -> None:
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    with KmsPlugin(plain=True) as plugin:
        write_golden(plugin, Path(sys.argv[1]))
    print(f"wrote {sys.argv[1]}")


if __name__ == "__main__":
    main()
