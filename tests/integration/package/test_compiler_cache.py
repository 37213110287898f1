"""hack/release builds in a fresh clone, which must not compile again what another checkout has."""
from pathlib import Path

from lib.history import clone_into
from lib.paths import bootstrap
from lib.process import run

OBJECT = "src/CMakeFiles/rempart_zstd.dir/Unity/unity_0_cxx.cxx.o"  # a small one that uses a precompiled header


def test_second_clone_compiles_nothing(work: Path) -> None:
    bootstrap("cpp")
    cache = {"CCACHE_DIR": work / "ccache"}
    for clone in (work / "first", work / "second"):
        clone_into(clone)
        run("cmake", "--preset", "release", cwd=clone)
        run("ccache", "--zero-stats", env=cache)
        run("ninja", "-C", clone / "build/release", OBJECT, env=cache)
    counts = {name: int(count) for name, count in map(str.split, run("ccache", "--print-stats", env=cache).stdout.splitlines())}
    assert (counts["direct_cache_hit"] + counts["preprocessed_cache_hit"], counts["cache_miss"]) == (2, 0)
