#!/usr/bin/env python3
"""Measures the latency of a get while another client puts a heavy load on the same member: see README.md."""
import argparse
import concurrent.futures
import http.client
import json
import math
import multiprocessing
import os
import pathlib
import queue
import sys
import time
from typing import Callable

from clusters import Failed, Holdfast, die_with_parent, exit_on_sigterm
from interference_loads import LOADS, Round
from member import TIMEOUT_SECONDS, Member

TREE = pathlib.Path(__file__).resolve().parents[2]
GET_INTERVAL_SECONDS = 0.005
GET_CONNECTIONS = 16
TARGET_MS = 50


class LimitedMemory(Holdfast):
    def command(self, node: int) -> list[str]:
        return [*super().command(node), "--max-memory", "250MiB"]


def repeat(one_round: Round, seconds: float, niceness: int) -> None:
    """Runs in a child process at a low priority, so that the load generator does not delay the gets."""
    die_with_parent()
    os.nice(niceness)
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        one_round()


def get_latencies_ms(member: Member, goes_on: Callable[[], bool]) -> list[float]:
    """Gets are due at a fixed rate and timed from then, so a stall counts for every get that it delays.
    Each get takes an idle connection, so that it does not wait for the response to the previous get."""
    body = json.dumps({"get": {"range": {"key": "unrelated"}}}).encode()
    headers = {"Authorization": f"Bearer {member.token}"} if member.token else {}
    links = [http.client.HTTPConnection(member.endpoint, timeout=TIMEOUT_SECONDS) for _ in range(GET_CONNECTIONS)]
    idle: queue.SimpleQueue[http.client.HTTPConnection] = queue.SimpleQueue()
    for link in links:
        link.connect()
        idle.put(link)

    def get(due: float) -> float:
        link = idle.get()
        try:
            link.request("POST", "/v1/config/get", body, headers)
            response = link.getresponse()
            text = response.read()
        finally:
            idle.put(link)
        if response.status != 200:
            raise Failed(f"a get returned status {response.status}: {text!r}")
        return 1000 * (time.monotonic() - due)

    gets: list[concurrent.futures.Future[float]] = []
    with concurrent.futures.ThreadPoolExecutor(GET_CONNECTIONS) as pool:
        start = time.monotonic()
        while not gets or goes_on():
            due = start + len(gets) * GET_INTERVAL_SECONDS
            time.sleep(max(0.0, due - time.monotonic()))
            gets.append(pool.submit(get, due))
    for link in links:
        link.close()
    return [one.result() for one in gets]


def measure(name: str, options: argparse.Namespace) -> dict[str, float]:
    kind = LimitedMemory if name == "memory" else Holdfast
    with kind(options.bin.resolve(), options.scratch, nodes=1) as cluster:
        member = Member(cluster)
        one_round = LOADS[name][1](member, lambda size: math.ceil(size * float(options.scale)))
        load = multiprocessing.get_context("fork").Process(target=repeat, args=(one_round, options.seconds, options.nice))
        load.start()
        try:
            latencies = sorted(get_latencies_ms(member, load.is_alive))
        finally:
            load.kill()
            load.join()
        if load.exitcode != 0:
            raise Failed(f"the load {name} failed")
        return {"gets": len(latencies), "p99_ms": latencies[math.ceil(0.99 * len(latencies)) - 1], "max_ms": latencies[-1],
                "memory_mib": cluster.memory_mib()}


def table(measured: dict[str, dict[str, float]]) -> str:
    lines = [f"| Load | p99 of a get, ms | Maximum, ms | p99 under {TARGET_MS} ms |", "|---|---|---|---|"]
    for name, figures in measured.items():
        verdict = "yes" if figures["p99_ms"] < TARGET_MS else "NO"
        lines.append(f"| {LOADS[name][0]} | {figures['p99_ms']:,.1f} | {figures['max_ms']:,.1f} | {verdict} |")
    return "\n".join(lines)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("loads", nargs="*", metavar="LOAD", help=f"any of {', '.join(LOADS)} (default: all)")
    parser.add_argument("--seconds", type=float, default=10.0, help="minimum duration of each load (default: %(default)s)")
    parser.add_argument("--scale", type=float, default=1.0, help="factor for the sizes of the loads (default: %(default)s)")
    parser.add_argument("--nice", type=int, default=19, help="niceness of the load generator (default: %(default)s)")
    parser.add_argument("--bin", type=pathlib.Path, default=TREE / "build/release/bin",
                        help="directory of Holdfast's programs (default: %(default)s)")
    parser.add_argument("--scratch", type=pathlib.Path, default=pathlib.Path("/var/tmp"),
                        help="directory for the server's data, on a real disk (default: %(default)s)")
    parser.add_argument("--json", action="store_true", help="print JSON instead of a table")
    options = parser.parse_args()
    if unknown := set(options.loads) - set(LOADS):
        parser.error(f"unknown load: {', '.join(sorted(unknown))}")
    exit_on_sigterm()
    measured: dict[str, dict[str, float]] = {}
    try:
        for name in options.loads or LOADS:
            measured[name] = measure(name, options)
            print(f"  {name}: {measured[name]}", file=sys.stderr, flush=True)
    except (Failed, OSError) as error:
        print(f"interference.py: {error}", file=sys.stderr)
        return 1
    print(json.dumps(measured) if options.json else table(measured))
    return 0


if __name__ == "__main__":
    sys.exit(main())
