#!/usr/bin/env python3
"""Measures Holdfast and Consul in turn through Consul's API, and prints a table: see README.md."""
import argparse
import json
import math
import os
import pathlib
import resource
import shutil
import statistics
import subprocess
import sys
from http.client import HTTPException
from typing import Optional

from clusters import Cluster, Failed, Holdfast, exit_on_sigterm
from consul_loads import PARTS, Connection, Sizes
from launcher import reserve_port

TREE = pathlib.Path(__file__).resolve().parents[2]
SPARE_CONNECTIONS = 100
WAITING_SHARE = 0.9  # of its connection limit, above which a member rejects blocking queries
CLIENT_SHARE = 7 / 8  # of its descriptors, because a member reserves the rest for health checks
OWN_DESCRIPTORS = 500  # for a member's files and peers

# By figure and service: a value for each round.
Measured = dict[str, dict[str, list[float]]]


class HoldfastAsConsul(Holdfast):
    def __init__(self, bin_dir: pathlib.Path, scratch: pathlib.Path, connections: int) -> None:
        super().__init__(bin_dir, scratch)
        self.connections = connections

    def command(self, node: int) -> list[str]:
        return [*super().command(node), "--max-connections", str(self.connections)]


class Consul(Cluster):
    """Servers that store their data on disk, listen only on loopback and do not check for updates."""

    name = "consul"

    def __init__(self, program: str, scratch: pathlib.Path, connections: int) -> None:
        super().__init__(pathlib.Path(program).parent, scratch)
        self.program = program
        self.connections = connections
        self.gossip: list[str] = []
        for _ in range(self.nodes):
            reserved = reserve_port("127.0.0.1")
            self.reserved.append(reserved)
            self.gossip.append(f"127.0.0.1:{reserved.getsockname()[1]}")

    def command(self, node: int) -> list[str]:
        http, server, gossip = (int(addresses[node].split(":")[1]) for addresses in (self.clients, self.peers, self.gossip))
        config = self.path / f"n{node}.json"
        config.write_text(json.dumps({
            "server": True, "bootstrap_expect": self.nodes, "node_name": f"n{node}", "data_dir": str(self.path / f"n{node}"),
            "bind_addr": "127.0.0.1", "client_addr": "127.0.0.1", "retry_join": self.gossip[:node], "retry_interval": "1s",
            "ports": {"http": http, "server": server, "serf_lan": gossip, "serf_wan": -1, "dns": -1, "grpc": -1},
            "disable_update_check": True, "disable_anonymous_signature": True, "disable_host_node_id": True,
            "connect": {"enabled": False}, "log_level": "warn", "performance": {"raft_multiplier": 1},
            "limits": {"http_max_conns_per_client": self.connections}}))
        return [self.program, "agent", "-config-file", str(config)]

    def leader(self) -> Optional[str]:
        leaders = set()
        for address in self.clients:
            try:
                with Connection(address) as connection:
                    leaders.add(connection.call("GET", "status/leader"))
                    if leaders == {""} or len(connection.call("GET", "status/peers")) < self.nodes:
                        return None
            except (OSError, HTTPException, Failed):
                return None
        return next((client for client, peer in zip(self.clients, self.peers) if leaders == {peer}), None)


def find_consul(program: str) -> str:
    """Returns the absolute path of Consul, and prints its version."""
    found = shutil.which(program)
    if found is None:
        raise Failed(f"{program} is not an executable file: pass the path of Consul to --consul")
    words = subprocess.run([found, "version"], stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace",
                           check=False).stdout.split()
    if len(words) < 2 or words[0] != "Consul":
        raise Failed(f"{found} version did not print a version of Consul: pass the path of Consul to --consul")
    print(f"Consul {words[1]}: {found}", file=sys.stderr, flush=True)
    return os.path.abspath(found)


def raise_descriptor_limit(needed: int) -> None:
    """The servers inherit the limit."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < needed:
        raise Failed(f"the limit of {most} open files is below {needed}: raise it with ulimit -Hn, or lower --queries")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def table(measured: Measured, services: list[str]) -> str:
    lines = ["| | " + " | ".join(services) + " |", "|---" * (len(services) + 1) + "|"]
    for figure, rounds in measured.items():
        medians = [statistics.median(rounds[service]) if service in rounds else None for service in services]
        cells = ["-" if median is None else f"{median:,.0f}" if median >= 100 else f"{median:.3g}" for median in medians]
        lines.append(f"| {figure} | " + " | ".join(cells) + " |")
    return "\n".join(lines)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--services", default="holdfast,consul", help="comma-separated list of holdfast and consul")
    parser.add_argument("--parts", default=",".join(PARTS), help="comma-separated list of the measurements to run")
    parser.add_argument("--rounds", type=int, default=3, help="number of rounds per service; the part checks runs once")
    parser.add_argument("--seconds", type=int, default=3, help="duration of each registration load in seconds")
    parser.add_argument("--samples", type=int, default=100, help="number of notifications, and of lock handovers")
    parser.add_argument("--instances", type=int, default=10_000, help="number of instances for the parts memory and checks")
    parser.add_argument("--rest", type=float, default=5.0, help="seconds between the last registration and measuring memory")
    parser.add_argument("--queries", type=int, default=10_000, help="number of concurrent blocking queries")
    parser.add_argument("--interval", type=int, default=10, help="interval of the checks in seconds")
    parser.add_argument("--bin", type=pathlib.Path, default=TREE / "build/release/bin", help="directory of Holdfast's programs")
    parser.add_argument("--consul", default="consul", metavar="PROGRAM", help="path of Consul, or a name to look up in PATH")
    parser.add_argument("--scratch", type=pathlib.Path, default=pathlib.Path("/var/tmp"),
                        help="directory for the servers' data, on a real disk")
    parser.add_argument("--json", action="store_true", help="print the values of all rounds instead of a table")
    options = parser.parse_args()
    options.services, options.parts = options.services.split(","), options.parts.split(",")
    for given, known in ((options.services, [Holdfast.name, Consul.name]), (options.parts, list(PARTS))):
        if unknown := set(given) - set(known):
            parser.error(f"unknown name {', '.join(sorted(unknown))}: use {', '.join(known)}")
    if min(options.rounds, options.seconds, options.samples, options.instances, options.queries, options.interval) < 1:
        parser.error("numbers and durations must be at least 1")
    if {"catalog", "agent"} & set(options.parts) and shutil.which("wrk") is None:
        parser.error("the parts catalog and agent need wrk: install it with scripts/deps --peers")
    return options


def measure(options: argparse.Namespace, measured: Measured) -> None:
    sizes = Sizes(options.seconds, options.samples, options.instances, options.rest, options.queries, options.interval)
    connections = math.ceil((sizes.queries + SPARE_CONNECTIONS) / WAITING_SHARE)
    if "queries" in options.parts:
        raise_descriptor_limit(math.ceil((connections + OWN_DESCRIPTORS) / CLIENT_SHARE))
    program = find_consul(options.consul) if Consul.name in options.services else ""
    for number in range(options.rounds):
        for part in options.parts:
            for service in options.services:
                # Consul's checks are run by the agents on the instances' hosts, not by its servers.
                if part == "checks" and (service == Consul.name or number > 0):
                    continue
                with (Consul(program, options.scratch, connections) if service == Consul.name
                      else HoldfastAsConsul(options.bin.resolve(), options.scratch, connections)) as cluster:
                    figures = PARTS[part](cluster, sizes)
                for figure, value in figures.items():
                    print(f"  {service}, {figure}: {value:,.2f}", file=sys.stderr, flush=True)
                    measured.setdefault(figure, {}).setdefault(service, []).append(value)


def main() -> int:
    options = parse_options()
    exit_on_sigterm()
    measured: Measured = {}
    status = 0
    try:
        measure(options, measured)
    except (Failed, OSError, HTTPException) as error:
        print(f"consul.py: {error}; the results are incomplete", file=sys.stderr)
        status = 1
    if measured:
        print(json.dumps(measured) if options.json else table(measured, options.services))
    return status


if __name__ == "__main__":
    sys.exit(main())
