"""Chooses which tests of tests/variations.txt `hack/test full` leaves out. hack/test sets TEST_SAMPLE and TEST_SAMPLE_SEED for that run.

As a program, it takes a suite's name, reads the output of --gtest_list_tests, and prints a GoogleTest filter.
"""
import os
import re
import sys
from collections.abc import Iterable
from pathlib import Path

ONE_IN = int(os.environ.get("TEST_SAMPLE") or 1)
SAMPLED = ONE_IN > 1
VARIATIONS = Path(__file__).resolve().parents[2] / "variations.txt"


def left_out(suite: str, names: Iterable[str], seed: int, one_in: int = ONE_IN) -> set[str]:
    """Keeps every one_in-th variation, so that one_in seeds in a row run them all."""
    lines = [line.removeprefix(f"{suite}/") for line in VARIATIONS.read_text().splitlines() if line.startswith(f"{suite}/")]
    ordered = sorted(names)
    matches = [[name for name in ordered if re.fullmatch(".*".join(map(re.escape, line.split("*"))), name)] for line in lines]
    turn, skipped = seed, set()
    for found in matches:
        skipped |= {name for number, name in enumerate(found) if (turn + number) % one_in}
        turn += max(len(found), 1)  # a line may belong to another program of the suite
    return skipped


def seed_of_run() -> int:
    return int(os.environ.get("TEST_SAMPLE_SEED") or 0)


def gtest_names(listing: Iterable[str]) -> list[str]:
    names, group = [], ""
    for line in filter(str.strip, listing):
        if line.startswith(" "):
            names.append(group + line.split()[0])
        else:
            group = line.split()[0]
    return names


if __name__ == "__main__":
    skipped_names = left_out(sys.argv[1], gtest_names(sys.stdin), seed_of_run())
    print("*" + ("-" + ":".join(sorted(skipped_names)) if skipped_names else ""))
