#!/usr/bin/env python3
"""Compares the locks of the Java SDK with Redisson on Redis, and with Curator on ZooKeeper. See README.md."""
import argparse
import contextlib
import pathlib
import shutil
import socket
import statistics
import sys
from collections import defaultdict
from typing import Optional

import sdks
from builds import BUILD, SOURCES, TREE, output_of
from clusters import Cluster, Failed, Holdfast, exit_on_sigterm
from launcher import reserve_port

LOAD = BUILD / "java_locks"
ROWS = [("Cycles per second, 64 workers with their own locks", ",.0f"), ("Cycles per second, 64 workers and one lock", ",.0f"),
        ("Cycles per second, one worker", ",.0f"), ("Grant of a free lock, median in ms", ".2f")]


def query(address: str, request: bytes) -> bytes:
    """Returns an empty response while the server is starting."""
    host, port = address.split(":")
    with contextlib.suppress(OSError), socket.create_connection((host, int(port)), 2) as link:
        link.sendall(request)
        return link.makefile("rb").read()
    return b""


class Redis(Cluster):
    """A single server without persistence."""

    name = "redis"
    replicas = 0
    persistence = ["--appendonly", "no"]

    def __init__(self, bin_dir: pathlib.Path, scratch: pathlib.Path) -> None:
        super().__init__(bin_dir, scratch, 1 + self.replicas)

    def command(self, node: int) -> list[str]:
        host, port = self.clients[node].split(":")
        (directory := self.path / f"n{node}").mkdir()
        primary = ["--replicaof", *self.clients[0].split(":")] if node else []
        return ["redis-server", "--bind", host, "--port", port, "--dir", str(directory), "--save", "", "--repl-diskless-sync-delay", "0",
                *self.persistence, *primary]

    def leader(self) -> Optional[str]:
        info = query(self.clients[0], b"INFO replication\r\nQUIT\r\n")
        return self.clients[0] if b"role:master" in info and info.count(b"state=online") == self.replicas else None


class DurableRedis(Redis):
    name = "durable-redis"
    replicas = 2
    persistence = ["--appendonly", "yes", "--appendfsync", "always"]


class ZooKeeper(Cluster):
    name = "zookeeper"

    def __init__(self, bin_dir: pathlib.Path, scratch: pathlib.Path) -> None:
        super().__init__(bin_dir, scratch)
        self.reserved += (reserve_port("127.0.0.1") for _ in range(self.nodes))
        self.election_ports = [one.getsockname()[1] for one in self.reserved[-self.nodes:]]

    def command(self, node: int) -> list[str]:
        (directory := self.path / f"n{node}").mkdir()
        (directory / "myid").write_text(str(node + 1))
        host, port = self.clients[node].split(":")
        settings = {"dataDir": directory, "clientPortAddress": host, "clientPort": port, "tickTime": 2000, "initLimit": 10, "syncLimit": 5,
                    "admin.enableServer": "false",
                    **{f"server.{other + 1}": f"{peer}:{self.election_ports[other]}" for other, peer in enumerate(self.peers)}}
        (directory / "zoo.cfg").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return ["java", "-cp", f"{LOAD}/lib/*", "org.apache.zookeeper.server.quorum.QuorumPeerMain", str(directory / "zoo.cfg")]

    def leader(self) -> Optional[str]:
        states = [query(address, b"srvr") for address in self.clients]
        if not all(b"Mode: " in state for state in states):
            return None
        return next((address for address, state in zip(self.clients, states) if b"Mode: leader" in state), None)


SYSTEMS: list[tuple[str, type[Cluster], str]] = [
    ("Holdfast", Holdfast, "holdfast"), ("Redisson, Redis in memory", Redis, "redisson"),
    ("Redisson, durable Redis", DurableRedis, "redisson"), ("Curator, ZooKeeper", ZooKeeper, "curator")]


def build() -> list[str]:
    """Returns the command of the load."""
    if not shutil.which("redis-server"):
        raise Failed("redis-server is missing: run scripts/deps --peers")
    _, _, sdk_path, _ = sdks.build("Java", BUILD)
    shutil.rmtree(LOAD, ignore_errors=True)
    output_of(["mvn", "--batch-mode", "--quiet", "--file", str(SOURCES / "java/pom.xml"), f"-DoutputDirectory={LOAD}/lib",
               "validate", "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"])
    class_path = f"{sdk_path}:{LOAD}:{LOAD}/lib/*"
    output_of(["javac", "-cp", class_path, "-d", str(LOAD), str(SOURCES / "java/JavaLocks.java")])
    return ["java", "-cp", class_path, "JavaLocks"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="number of rounds per system (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=2.0, help="duration of each load in seconds (default: %(default)s)")
    parser.add_argument("--bin", type=pathlib.Path, default=TREE / "build/release/bin",
                        help="directory of Holdfast's programs (default: %(default)s)")
    parser.add_argument("--scratch", type=pathlib.Path, default=pathlib.Path("/var/tmp"),
                        help="directory for the servers' data, on a real disk (default: %(default)s)")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("--rounds and --seconds must be greater than 0")
    exit_on_sigterm()
    rounds: dict[str, list[list[float]]] = defaultdict(list)
    try:
        load = build()
        for title, kind, client in SYSTEMS * options.rounds:
            with kind(options.bin.resolve(), options.scratch) as cluster:
                rounds[title].append([float(line) for line in output_of([*load, client, cluster.endpoint(), str(options.seconds)]).split()])
    except (Failed, OSError) as error:
        print(f"java_locks.py: {error}", file=sys.stderr)
        return 1
    print(f"| Measurement | {' | '.join(rounds)} |\n|---|{'---|' * len(rounds)}")
    for number, (label, style) in enumerate(ROWS):
        medians = (statistics.median(figures[number] for figures in results) for results in rounds.values())
        print(f"| {label} | {' | '.join(format(median, style) for median in medians)} |")
    return 0


if __name__ == "__main__":
    sys.exit(main())
