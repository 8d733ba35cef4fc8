"""The output of scripts/release, which the test "package: build the release" creates for the other tests."""
import pathlib

from cluster import BIN

DIST = BIN.parent / "tests/package/dist"


def released(pattern: str) -> pathlib.Path:
    files = list(DIST.glob(pattern))
    assert len(files) == 1, f"{DIST} must contain one {pattern}. Run: scripts/test -L package -R 'build the release'"
    return files[0]
