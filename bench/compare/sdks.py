#!/usr/bin/env python3
"""Compares the lock rate of the Python and Go SDKs with the rate of etcd's clients on etcd. See README.md."""
import argparse
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
from collections import defaultdict
from typing import NamedTuple

from clusters import Cluster, Etcd, Failed, Holdfast, exit_on_sigterm

TREE = pathlib.Path(__file__).resolve().parents[2]
SOURCES = TREE / "bench/compare/sdk_loads"


class Load(NamedTuple):
    language: str
    workers: int
    locks: int


# Debian's python3-etcd3 raises TypeError when a lock is busy, so Python has no contended load.
LOADS = [Load("Python", 1, 1), Load("Python", 16, 16), Load("Go", 1, 1), Load("Go", 64, 64), Load("Go", 64, 1)]


def output_of(words: list[str], **variables: str) -> str:
    run = subprocess.run(words, env={**os.environ, **variables}, capture_output=True, text=True, check=False)
    if run.returncode != 0:
        raise Failed(f"{' '.join(words)}: {(run.stderr or run.stdout).strip()[-1000:]}")
    return run.stdout


def go_variables(directory: pathlib.Path) -> dict[str, str]:
    """Debian's etcd client is not a module, so the SDK joins that client on a GOPATH in `directory`."""
    (directory / "src").mkdir()
    (directory / "src/holdfast").symlink_to(TREE / "client/go")
    return {"GO111MODULE": "off", "GOPATH": f"{directory}:/usr/share/gocode", "CGO_ENABLED": "0", "GOFLAGS": ""}


def build_programs(directory: pathlib.Path) -> dict[str, list[str]]:
    """Returns the command of each language's load generator."""
    program = str(directory / "locks")
    output_of(["go", "build", "-o", program, str(SOURCES / "locks.go")], **go_variables(directory))
    return {"Go": [program], "Python": ["/usr/bin/python3", "-B", str(SOURCES / "locks.py")]}


def measure(program: list[str], cluster: Cluster, load: Load, seconds: float) -> float:
    leader = cluster.leader() or cluster.clients[0]
    endpoints = ",".join([leader, *(address for address in cluster.clients if address != leader)])
    words = [*program, cluster.name, endpoints, str(load.workers), str(load.locks), str(seconds)]
    return float(output_of(words, PYTHONPATH=str(TREE / "client/python")))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="number of rounds per service (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=3.0, help="duration of each load in seconds (default: %(default)s)")
    parser.add_argument("--bin", type=pathlib.Path, default=TREE / "build/release/bin",
                        help="directory of Holdfast's programs (default: %(default)s)")
    parser.add_argument("--scratch", type=pathlib.Path, default=pathlib.Path("/var/tmp"),
                        help="directory for the servers' data, on a real disk (default: %(default)s)")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("--rounds and --seconds must be greater than 0")
    exit_on_sigterm()
    rates: dict[tuple[Load, str], list[float]] = defaultdict(list)
    try:
        with tempfile.TemporaryDirectory() as directory:
            programs = build_programs(pathlib.Path(directory))
            kinds: list[type[Cluster]] = [Holdfast, Etcd]
            for kind in kinds * options.rounds:
                with kind(options.bin.resolve(), options.scratch) as cluster:
                    for load in LOADS:
                        rates[load, kind.name].append(measure(programs[load.language], cluster, load, options.seconds))
    except (Failed, OSError) as error:
        print(f"sdks.py: {error}", file=sys.stderr)
        return 1
    print("| Language | Workers | Locks | Holdfast | etcd | Ratio |\n|---|---|---|---|---|---|")
    for load in LOADS:
        ours, theirs = (statistics.median(rates[load, name]) for name in ("holdfast", "etcd"))
        print(f"| {load.language} | {load.workers} | {load.locks} | {ours:,.0f} | {theirs:,.0f} | {ours / theirs:.1f} |")
    return 0


if __name__ == "__main__":
    sys.exit(main())
