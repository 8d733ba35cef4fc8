"""Measures the CPU time of all members per operation, for one build or two: see README.md."""
import contextlib
import pathlib
import statistics
import sys
import time
from typing import Optional

from clusters import Holdfast
from http_loads import CONNECTIONS, http_load

KEYS = 1000
NATIVE_OPTIONS = ("--connections", CONNECTIONS, "--in-flight", CONNECTIONS, "--key-space", KEYS)
# The reads come first, so that no checkpoint of earlier writes is counted for them.
LOADS = ("native get", "HTTP get", "native lock cycle", "native put", "HTTP put")
SETTLE_SECONDS = 0.3  # for the work that follows the last response

# By build and load: the microseconds per operation in each round.
Times = dict[str, dict[str, list[float]]]


def microseconds_per_operation(cluster: Holdfast, load: str, seconds: float) -> float:
    protocol, operation = load.split()[:2]
    before = cluster.cpu_seconds()
    if protocol == "HTTP":
        figures = http_load(cluster, operation, seconds, KEYS)
    else:
        figures = cluster.load(operation, *NATIVE_OPTIONS, "--duration", seconds)
    time.sleep(SETTLE_SECONDS)
    return (cluster.cpu_seconds() - before) / figures["count"] * 1e6


def measure(bin_dir: pathlib.Path, baseline: Optional[pathlib.Path], scratch: pathlib.Path, rounds: int, seconds: float) -> Times:
    builds = [("build", bin_dir), *([("baseline", baseline)] if baseline else [])]
    times: Times = {name: {load: [] for load in LOADS} for name, _ in builds}
    for _ in range(rounds):
        with contextlib.ExitStack() as running:
            clusters = {}
            for name, directory in builds:
                cluster = clusters[name] = Holdfast(bin_dir.resolve(), scratch)
                cluster.server_dir = directory.resolve()
                running.enter_context(cluster).load("put", *NATIVE_OPTIONS, "--in-order", "--total", KEYS)
            for load in LOADS:
                for name, cluster in clusters.items():
                    times[name][load].append(microseconds_per_operation(cluster, load, seconds))
                    print(f"  {name}, {load}: {times[name][load][-1]:.1f} us", file=sys.stderr, flush=True)
        builds.reverse()
    return times


def table(times: Times) -> str:
    """Shows the medians, and with a baseline also the ratio of the build to the baseline."""
    def ratio(part: float, whole: float) -> float:
        return part / whole if whole else float("nan")

    def row(title: str, values: list[float], decimals: int) -> list[str]:
        return [title, *(f"{value:.{decimals}f}" for value in values), *(f"{ratio(values[0], old):.2f}" for old in values[1:])]

    medians = {load: [statistics.median(loads[load]) for loads in times.values()] for load in LOADS}
    titles = ["CPU time of all members", *times, *(["ratio"] if len(times) == 2 else [])]
    rows = [titles, ["---"] * len(titles), *(row(f"{load}, us", medians[load], 1) for load in LOADS)]
    for operation in ("get", "put"):
        ratios = list(map(ratio, medians[f"HTTP {operation}"], medians[f"native {operation}"]))
        rows.append(row(f"HTTP {operation} relative to native", ratios, 2))
    return "\n".join(f"| {' | '.join(cells)} |" for cells in rows)
