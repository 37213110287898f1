"""Which tests of tests/variations.txt `hack/test full` takes."""
from collections import Counter

from lib.sampling import gtest_names, left_out

LISTING = ["Running main() from gtest_main.cc", "All/Faults.", *(f"  End/{number}  # GetParam() = {number}" for number in range(9)),
           "Other.", "  Stays"]


def test_four_seeds_in_a_row_run_each_variation_once() -> None:
    names = gtest_names(LISTING)
    runs = Counter(name for seed in range(7, 11) for name in set(names) - left_out("faults", names, seed, 4))
    assert runs == {"Other.Stays": 4} | {f"All/Faults.End/{number}": 1 for number in range(9)}


def test_named_suite_leaves_nothing_out() -> None:
    assert left_out("faults", gtest_names(LISTING), 3, 1) == set()
