#!/usr/bin/env python3
"""Writes the SBOM of the standalone plugin (SPDX 2.3), and collects the licenses of the libraries that are linked into it.

Usage: plugin.py --system ROOT --static FOLDER --version V --commit C --gcc VERSION --licenses FOLDER --out FILE
"""
import argparse
import json
import os
import shutil
from pathlib import Path

from image import COMPILED_IN, cxx_library, installed, sbom

# The Debian packages whose static libraries cmake/standalone.cmake links.
LINKED = ("libarchive-dev", "libc6-dev", "libre2-dev", "libssl-dev", "libyaml-cpp-dev", "libyaml-dev", "libzstd-dev", "zlib1g-dev")


def main() -> None:
    parser = argparse.ArgumentParser()
    for flag in ("--system", "--static", "--licenses", "--out"):
        parser.add_argument(flag, required=True, type=Path)
    for flag in ("--version", "--commit", "--gcc"):
        parser.add_argument(flag, required=True)
    given = parser.parse_args()

    binaries = [installed(name) for name in (*LINKED, *COMPILED_IN)]
    sources = [{"Package": name, "Version": version, "Architecture": "source"}
               for name, version in map(str.split, (given.static / "sources").read_text().splitlines())]
    given.licenses.mkdir()
    for packages, docs in ((binaries, given.system / "usr/share/doc"), (sources, given.static / "doc")):
        for one in packages:
            shutil.copy(docs / one["Package"] / "copyright", given.licenses / one["Package"])
    shutil.copy(given.system / "usr/share/doc/libstdc++6/copyright", given.licenses / "libstdc++")
    for name in ("GPL-3", "LGPL-2.1"):  # those files only refer to them
        shutil.copy(given.system / "usr/share/common-licenses" / name, given.licenses)
    document = sbom({"STATIC_LINK": [*binaries, *sources, cxx_library(given.gcc)]}, given.out.name.removesuffix(".spdx.json"),
                    given.version, given.commit, int(os.environ["SOURCE_DATE_EPOCH"]))
    given.out.write_text(json.dumps(document, indent=1) + "\n")


if __name__ == "__main__":
    main()
