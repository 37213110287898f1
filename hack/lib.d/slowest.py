#!/usr/bin/env python3
"""Prints the slowest suites and tests of a run, from the results that hack/test keeps.

Usage: slowest.py FOLDER...     a suite's folder has its `seconds`, GoogleTest's *.json and pytest's *.xml
"""

import json
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

SUITES, TESTS = 8, 12


def durations(file: Path) -> Iterator[tuple[str, float]]:
    """A pytest case's time includes the fixtures that it was the first to need."""
    try:
        if file.suffix == ".xml":
            for case in ElementTree.parse(file).iter("testcase"):
                yield case.get("name", ""), float(case.get("time", 0))
        else:
            for group in json.loads(file.read_text())["testsuites"]:
                for test in group["testsuite"]:
                    yield f"{test['classname']}.{test['name']}", float(test["time"].rstrip("s"))
    except (ValueError, LookupError, TypeError, ElementTree.ParseError):
        return  # a program that crashed, or a file that is no result


def main(folders: list[Path]) -> None:
    suites, tests = Counter[str](), Counter[str]()
    for folder in folders:
        if (folder / "seconds").exists():
            suites[folder.name] = round(float((folder / "seconds").read_text()))
        for file in (*folder.glob("*.json"), *folder.glob("*.xml")):
            for name, seconds in durations(file):
                tests[f"{folder.name}/{name}"] += round(seconds)
    if suites:
        print("slowest suites: " + ", ".join(f"{name} {seconds} s" for name, seconds in suites.most_common(SUITES)))
    if +tests:
        print("slowest tests:", *(f"{seconds:6} s  {name}" for name, seconds in (+tests).most_common(TESTS)), sep="\n")


if __name__ == "__main__":
    main([Path(one) for one in dict.fromkeys(sys.argv[1:])])
