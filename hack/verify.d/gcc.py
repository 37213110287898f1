#!/usr/bin/env python3
"""Fails if GCC, which compiles the releases, rejects or warns of recently changed C++. The development build uses Clang.

It checks the syntax of each unity unit that has a changed source, and of one that includes each other changed header.
A unit that passed is not checked again until one of its files changes.

Usage: gcc.py [--since=COMMIT] BUILD_DIR STAMPS
"""
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from new_code import ROOT, new_code, recent_base, since_argument
from tidy import PRECOMPILED, apart, read, with_headers

# What CMakeLists.txt gives to Clang alone, and the output.
NOT_FOR_GCC = re.compile(r" --gcc-install-dir=\S+| -Werror=thread-safety| -Wno-deprecated-declarations| -Wno-shadow| -D_GLIBCXX23_CONSTEXPR=| -o \S+")


@dataclass
class Unit:
    command: list[str]
    sources: set[str]
    files: set[str]  # with our headers

    def stamp(self, version: bytes) -> str:
        flags = " ".join(word for word in self.command if "REMPART_COMMIT" not in word).replace(str(ROOT), ".")
        return hashlib.sha256(b"\0".join([version, flags.encode(), *map(read, sorted(self.files))])).hexdigest()


def read_units(build: Path) -> list[Unit]:
    units = []
    for entry in json.loads((build / "compile_commands.json").read_text()):
        sources = {os.path.relpath(one["file"], ROOT) for one in apart(entry)}
        flags = shlex.split(NOT_FOR_GCC.sub("", PRECOMPILED.sub("", entry["command"])))[1:]
        if not re.search("cmake_pch|optimised_strings", entry["file"]):
            units.append(Unit(["g++", "-fsyntax-only", "-Wno-subobject-linkage", *flags], sources, set[str]().union(*map(with_headers, sources))))
    return units


def units_to_check(units: list[Unit], changed: set[str]) -> list[Unit]:
    chosen = [unit for unit in units if unit.sources & changed]
    for header in sorted(changed):
        if not any(header in unit.files for unit in chosen):
            chosen += [unit for unit in units if header in unit.files][:1]
    return chosen


def findings_of(unit: Unit, changed: set[str]) -> str:
    run = subprocess.run(unit.command, capture_output=True, text=True, cwd=ROOT, env=os.environ | {"LC_ALL": "C"})
    warned = {os.path.relpath(ROOT / file, ROOT) for file in re.findall(r"^(\S+):\d+:\d+: warning: ", run.stderr, re.MULTILINE)}
    return run.stderr or f"g++ ended with exit status {run.returncode}" if run.returncode or warned & changed else ""


def main() -> int:
    build, stamps = map(Path, sys.argv[-2:])
    stamps.mkdir(parents=True, exist_ok=True)
    version = subprocess.run(["g++", "--version"], capture_output=True, check=True).stdout
    changed = new_code("*.cc", "*.h", base=since_argument(recent_base()))
    units = units_to_check(read_units(build), changed)
    todo = [unit for unit in units if not (stamps / unit.stamp(version)).exists()]
    failed = 0
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for number, (unit, findings) in enumerate(zip(todo, pool.map(lambda one: findings_of(one, changed), todo)), 1):
            print(f"[{number}/{len(todo)}] {min(unit.sources)}\n{findings}".strip(), flush=True)
            if findings:
                failed += 1
            else:
                (stamps / unit.stamp(version)).touch()
    print(f"GCC: {len(units)} units, {len(todo)} checked, {failed} with findings")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
