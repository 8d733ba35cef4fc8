"""Counts the calls that fail through haproxy, nginx and the library's resolver while things go wrong: see docs/reference/performance.md.

    HOLDFAST_BIN=build/release/bin python3 -B tests/cluster/failed_calls.py

Three members, three instances and the three ways to call them run side by side on loopback, for about three minutes. The proxies have
the templates of examples/render, the resolver is that of examples/http_caller, and `render` and the checks have their defaults.
"""
import argparse
import contextlib
import itertools
import os
import signal
import subprocess
import time

from cluster import Cluster
from proxies import Haproxy, Instance, Load, Nginx

CALLERS, RATE = 4, 25
REGISTER = ("--check", "http=/", "--drain", "3s")


def resolver_caller(cluster):
    program = cluster.spawn_program("http_caller", "web", stdin=subprocess.PIPE)

    def call():
        os.write(program.process.stdin.fileno(), b"/\n")
        status, *words = program.line().split()
        said = dict(word.split("=") for word in words)
        return (said["id"], None, said["tries"] != "1") if status == "200" else (None, status, said["tries"] != "1")
    return call


class Service:
    def __init__(self, stack, cluster):
        self.stack, self.cluster = stack, cluster
        self.numbers = itertools.count()
        self.instances = []
        self.loads = {}

    def fill(self, count=3):
        while len(self.instances) < count:
            self.instances.append(Instance(self.stack, self.cluster, f"web-{next(self.numbers)}", *REGISTER))
        for load in self.loads.values():
            load.await_only(self.instances, limit=60)

    def replace_all(self):
        for _ in range(3):
            self.fill(4)
            old = self.instances.pop(0)
            old.register.send(signal.SIGTERM)
            old.register.end()

    def kill_one(self, seconds):
        self.instances.pop(0).kill()
        time.sleep(seconds)

    def hang_one(self, seconds):
        hung = self.instances.pop(0)
        os.kill(hung.pid, signal.SIGSTOP)
        time.sleep(seconds)
        hung.kill()

    def lose_cluster(self, seconds, then):
        for name in self.cluster.names:
            self.cluster.kill(name)
        time.sleep(seconds)
        for name in self.cluster.names:
            self.cluster.start(name)
        time.sleep(then)

    def print_row(self, title, happen):
        self.fill()
        begins = [len(load.calls) for load in self.loads.values()]
        happen()
        cells = []
        for begin, load in zip(begins, self.loads.values()):
            calls = load.calls[begin:]
            cells.append(f"{sum(bool(call.failure) for call in calls)} of {len(calls):,} "
                         f"({sum(call.was_retried for call in calls)}; {max(call.seconds for call in calls):.1f} s)")
        print(f"| {title} | {' | '.join(cells)} |", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=30, help="how long calls are counted after a fault (30)")
    parser.add_argument("--outage", type=float, default=60, help="how long the cluster is down (60)")
    arguments = parser.parse_args()
    seconds, outage = arguments.seconds, arguments.outage
    with Cluster() as cluster, contextlib.ExitStack() as stack:
        cluster.leader()
        service = Service(stack, cluster)
        service.fill()
        callers = {kind.name: [kind(stack, cluster).call] * CALLERS for kind in (Haproxy, Nginx)}
        callers["resolver"] = [resolver_caller(cluster) for _ in range(CALLERS)]
        service.loads = {name: Load(stack, each, RATE) for name, each in callers.items()}
        print("Failed calls of all calls (those that needed another try; the slowest):\n")
        print(f"| | {' | '.join(callers)} |\n|---|---|---|---|")
        service.print_row("3 instances are replaced, one after the other", service.replace_all)
        service.print_row(f"one is killed with its `register`; {seconds:g} s", lambda: service.kill_one(seconds))
        service.print_row(f"one hangs (SIGSTOP); {seconds:g} s", lambda: service.hang_one(seconds))
        service.print_row(f"all members are down for {outage:g} s, and {seconds:g} s more", lambda: service.lose_cluster(outage, seconds))
        service.replace_all()  # fails unless all three follow the service again
        print(f"\n{os.cpu_count()} processors, load average {os.getloadavg()[1]:.1f}")


if __name__ == "__main__":
    main()
