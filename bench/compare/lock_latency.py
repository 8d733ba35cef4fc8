#!/usr/bin/env python3
"""Compares the latency of occasional locks on an idle cluster with etcd's. See README.md."""
import argparse
import pathlib
import statistics
import sys
import tempfile
import time
from collections import defaultdict

from clusters import Cluster, Etcd, Failed, Holdfast, exit_on_sigterm
from sdks import TREE, build_go, output_of

MEASUREMENTS = {"grant": "Grant of a free lock", "handover": "Handover to a waiter", "command": "`lock -- true` from a shell"}
COMMANDS = 20


def time_command(cluster: Cluster) -> float:
    program = "etcdctl" if cluster.name == "etcd" else str(cluster.bin_dir / "holdfast")
    start = time.perf_counter()
    output_of([program, "--endpoints", ",".join(cluster.clients), "lock", "script", "--", "true"], ETCDCTL_API="3")
    return (time.perf_counter() - start) * 1000


def measure(program: str, cluster: Cluster, measurement: str, pause: float) -> list[float]:
    """Returns latencies in milliseconds."""
    if measurement == "command":
        return [time_command(cluster) for _ in range(COMMANDS)]
    return [float(line) for line in output_of([program, cluster.name, ",".join(cluster.clients), measurement, str(pause)]).split()]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="number of rounds per service (default: %(default)s)")
    parser.add_argument("--pause", type=float, default=1.5, help="seconds between two locks of a client (default: %(default)s)")
    parser.add_argument("--bin", type=pathlib.Path, default=TREE / "build/release/bin",
                        help="directory of Holdfast's programs (default: %(default)s)")
    parser.add_argument("--scratch", type=pathlib.Path, default=pathlib.Path("/var/tmp"),
                        help="directory for the servers' data, on a real disk (default: %(default)s)")
    options = parser.parse_args()
    if options.rounds < 1 or options.pause <= 0:
        parser.error("--rounds and --pause must be greater than 0")
    exit_on_sigterm()
    times: dict[tuple[str, str], list[float]] = defaultdict(list)
    kinds: list[type[Cluster]] = [Holdfast, Etcd]
    try:
        with tempfile.TemporaryDirectory() as directory:
            program = build_go(pathlib.Path(directory), "lock_latency")
            for kind in kinds * options.rounds:
                with kind(options.bin.resolve(), options.scratch) as cluster:
                    for measurement in MEASUREMENTS:
                        times[measurement, kind.name] += measure(program, cluster, measurement, options.pause)
    except (Failed, OSError) as error:
        print(f"lock_latency.py: {error}", file=sys.stderr)
        return 1
    print("| Median in ms | Holdfast | etcd | Ratio |\n|---|---|---|---|")
    for measurement, label in MEASUREMENTS.items():
        ours, theirs = (statistics.median(times[measurement, kind.name]) for kind in kinds)
        print(f"| {label} | {ours:.2f} | {theirs:.2f} | {ours / theirs:.2f} |")
    return 0


if __name__ == "__main__":
    sys.exit(main())
