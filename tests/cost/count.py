#!/usr/bin/env python3
"""Counts the instructions that a put, a get and a lock cost a member: see README.md.

The exit status is 1 if a count exceeds its limit, and 77 if the test is skipped.
HOLDFAST_BIN is the directory of the programs. The default is build/release/bin.
"""
import argparse
import json
import os
import pathlib
import re
import shutil
import signal
import statistics
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parent.parent
os.environ.setdefault("HOLDFAST_BIN", str(TOP / "build" / "release" / "bin"))
sys.path.insert(0, str(HERE.parent / "cluster"))

import lockstep  # noqa: E402
from cluster import BIN, Running, eventually  # noqa: E402 (it reads HOLDFAST_BIN)
from faults import Faulty  # noqa: E402
from with_users import WithUsers, bearer, request  # noqa: E402

BASELINE = HERE / "baseline.json"
RENEW = "tests/cost/count.py --renew"
# README.md explains the variance that this must exceed.
TOLERANCE = 0.03
# What users and the audit log may add to a put. Figures with these endings are compared with those without, not with the baseline.
WITH_USERS = "_with_users"
WITH_AUDIT = "_with_audit"
FEATURES = {WITH_USERS: ("users", 0.10), WITH_AUDIT: ("audit lines", 0.15)}
# The most that a lock and unlock may cost the three members together, in puts of the same count. The count is 1.2 to 1.4.
LOCK_IN_PUTS = 1.6
MORE_COUNTS = 2
# How often a run is repeated if the leader changes.
MORE_RUNS = 2
SKIPPED = 77
# Operations of one kind, a burst of them at a time: each burst is read, committed and answered in a few turns of the loop.
BURST = 64
# There are enough puts to fill the packs of the history. The gets read keys that the puts have written.
TOTALS = {"put": 64 * BURST, "get": 8 * BURST, "lock": 32 * BURST, "http_put": 32 * BURST, "http_get": 8 * BURST}


class Cannot(Exception):
    """There is nothing to compare, and why."""


class CountedCluster(WithUsers, Faulty):
    """Members that each run under valgrind. Any may lead."""

    counting = False
    as_root = None

    def __init__(self, program, users=False, options=(), loop_only=False, members=3):
        super().__init__(members, options=options)
        self.loop_only = loop_only
        self.program = program
        self.dumps = 0
        self.users = users

    def __enter__(self):
        """They have founded their cluster and written a first checkpoint before: what that costs is no part of a put."""
        super().__enter__()
        for name in self.names:
            eventually(lambda: re.search(r"event=feature_level level=(\d+) announced=\1\b", self.log(name)), f"{name} is up to date")
        if self.users:
            self.log_in_writer()
        for server in self.servers.values():
            server.terminate()
        for server in self.servers.values():
            server.wait(60)
        self.counting = True
        super().__enter__()
        self.on_all_members("kv/range", {"key": "AA=="})
        lockstep.suspend_when_idle(*self.servers.values())
        self.stop_clocks()
        lockstep.resume(*self.servers.values())
        return self

    def on_all_members(self, method, body):
        for name in self.names:
            with request(self.endpoint(name), f"/v3/{method}", body, self.as_root) as response:
                assert response.status == 200, response.read()

    def log_in_writer(self):
        """A usual user: not root, with two roles, and the right that it needs is not its first."""
        self.add_user("writer", "read,write keys:/app/ keys:/bench/ services:app- locks:app/")
        self.ok("role", "add", "shared")
        self.ok("role", "grant", "shared", "read", "keys:/all/", "services:")
        self.ok("user", "grant", "writer", "shared")
        self.enable()
        self.as_root = bearer(pathlib.Path(self.variables["HOLDFAST_TOKEN_FILE"]))
        self.variables = {"HOLDFAST_TOKEN_FILE": str(self.log_in("writer"))}

    def server_words(self, name):
        words = [str(self.program), *super().server_words(name)[1:]]
        if not self.counting:
            return words
        # The long timeout prevents a second election before the clocks stop. All members have the same: if two campaign at the
        # start and depose each other, only a member with the longest log can win the next election.
        return ["valgrind", "--tool=callgrind", f"--callgrind-out-file={self.dir / name}.counts", "--dump-before=getsid",
                f"--separate-threads={'yes' if self.loop_only else 'no'}",
                *words, "--election-timeout", "10s", "--heartbeat-interval", "500ms",
                "--checkpoint-interval", "1h", "--slow", "1m"]

    def await_ready(self, name):
        def ready():
            assert self.servers[name].poll() is None, f"{name} ended: {self.log(name)[-2000:]}"
            return "event=ready" in self.log(name)
        eventually(ready, f"{name} is ready", limit=90)

    def elected(self):
        """Returns the winners of all elections, in the order of their terms. Reads the logs, because a request would be counted."""
        terms = [(int(term), name) for name in self.names for term in re.findall(r"event=role role=leader term=(\d+)", self.log(name))]
        return [name for _, name in sorted(terms)]

    def load(self, leader, operation, total):
        if operation.startswith("http_"):
            words = [sys.executable, "-B", HERE / "http_load.py", operation.removeprefix("http_"), self.endpoint(leader), BURST, total]
        else:  # --spread skips the search for the leader, which has a short timeout.
            words = [BIN / "holdfast-bench", operation, "--endpoints", self.endpoint(leader), "--spread", "--connections", 1,
                     "--in-flight", BURST, "--total", total]
        lockstep.suspend_when_idle(*self.servers.values())
        client = Running(words, self.environment())
        self.background.append(client)
        lockstep.run_client(client.process, self.servers[leader], [self.servers[name] for name in self.names if name != leader])
        lockstep.resume(*self.servers.values())
        assert client.end() == 0, client.errors()
        if not operation.endswith("get"):
            self.on_all_members("kv/range", {"key": "AA=="})  # waits for the last write
            for _ in range(2):  # The second checkpoint writes the keys that the first one has left.
                self.on_all_members("maintenance/defragment", {})

    def profile(self, name, dump):
        """The event loop runs on the first thread."""
        return self.dir / f"{name}.counts.{dump}{'-01' if self.loop_only else ''}"

    def instructions(self):
        """Returns the instructions of each member since the previous call."""
        def read_total(name):
            path = self.profile(name, self.dumps)
            found = eventually(lambda: path.exists() and re.search(rb"\ntotals: (\d+)\n", path.read_bytes()), f"{path} is written", 90)
            return int(found[1])
        lockstep.await_state(self.servers.values(), b"S")
        for server in self.servers.values():
            server.send_signal(signal.SIGURG)  # calls dump_counts() of fault_shim.cc
        self.dumps += 1
        return {name: read_total(name) for name in self.names}


def count_operation(cluster, leader, operation):
    """Returns the instructions per operation by role. Subtracting a single burst removes fixed costs, such as that of connecting."""
    counts = []
    for total in (BURST, BURST, BURST + TOTALS[operation]):  # The first burst warms up the members.
        cluster.load(leader, operation, total)
        counts.append(cluster.instructions())
    _, short, long = counts
    each = {name: (long[name] - short[name]) / TOTALS[operation] for name in long}
    figures = {f"{operation}_leader": round(each.pop(leader))}
    if not operation.endswith("get"):
        figures[f"{operation}_follower"] = round(statistics.mean(each.values()))
    return figures


def run(program, operations, **settings):
    """Counts the operations in order on one new cluster. `settings` are those of CountedCluster."""
    for _ in range(1 + MORE_RUNS):
        with CountedCluster(program, **settings) as cluster:
            before = cluster.elected()
            figures = {}
            for operation in operations:
                figures |= count_operation(cluster, before[-1], operation)
            after = cluster.elected()
            if after == before:
                return figures
    raise AssertionError(f"the roles changed while they were counted: {before} were elected before it, {after} after it")


def count(program):
    figures = run(program, TOTALS)
    figures["put_leader" + WITH_AUDIT] = run(program, ["put"], options=("--audit-log", os.devnull))["put_leader"]
    return figures | {name + WITH_USERS: value for name, value in run(program, ["put"], users=True).items()}


def compiler(program):
    """As the server says itself."""
    notes = subprocess.run(["readelf", "-p", ".comment", program], capture_output=True, text=True, check=True).stdout
    lines = re.findall(r"^ *\[ *[0-9a-f]+\] *(.*)$", notes, re.MULTILINE)
    return ", ".join(sorted({line for line in lines if "GCC" in line or "clang" in line}))


def renew(program):
    counts = [count(program) for _ in range(3)]
    for each in counts:
        print(json.dumps(each))
    figures = {name: round(statistics.median(each[name] for each in counts)) for name in counts[0] if not name.endswith(tuple(FEATURES))}
    BASELINE.write_text(json.dumps({"compiler": compiler(program), "instructions": figures}, indent=2) + "\n")
    print(f"{BASELINE.relative_to(TOP)} says now: {json.dumps(figures)}")


def verdict(baseline, counted):
    """Returns: what to tell, a line a figure, and which figures have grown too much."""
    lines, grown = [], []
    for name, before in baseline.items():
        now = counted[name]
        change = now / before - 1
        lines.append(f"{name}: {now} instructions, the baseline says {before} ({change:+.1%})")
        if change > TOLERANCE:
            grown.append(name)
    return lines, grown


def verdict_on_features(counted):
    """Returns: a line for each figure, and a line for each feature that adds too much."""
    lines, costly = [], []
    for ending, (feature, tolerance) in FEATURES.items():
        added = {name: counted[name] / counted[name.removesuffix(ending)] - 1 for name in counted if name.endswith(ending)}
        lines += [f"{name}: {counted[name]} instructions, {counted[name.removesuffix(ending)]} without {feature} ({share:+.1%})"
                  for name, share in added.items()]
        if names := [name for name, share in added.items() if share > tolerance]:
            costly.append(f"{feature} add more than {tolerance:.0%}: {', '.join(names)}")
    return lines, costly


def lock_in_puts(counted):
    def on_all_members(operation):
        return counted[operation + "_leader"] + 2 * counted[operation + "_follower"]
    return on_all_members("lock") / on_all_members("put")


def compare(program):
    baseline = json.loads(BASELINE.read_text())
    if compiler(program) != baseline["compiler"]:
        print(f"note: the baseline was counted with {baseline['compiler']}, this server was built by {compiler(program)}")
    counted = count(program)
    lines, grown = verdict(baseline["instructions"], counted)
    feature_lines, costly = verdict_on_features(counted)
    for _ in range(MORE_COUNTS):
        if not grown and not costly and lock_in_puts(counted) <= LOCK_IN_PUTS:
            break
        # A random checkpoint of the write-ahead log may have raised the count.
        again = count(program)
        counted = {name: min(counted[name], again[name]) for name in counted}
        lines, grown = verdict(baseline["instructions"], counted)
        feature_lines, costly = verdict_on_features(counted)
    print(*lines, *feature_lines, *costly, sep="\n")
    print(f"a lock and unlock costs {lock_in_puts(counted):.2f} puts, and the limit is {LOCK_IN_PUTS}")
    if grown:
        print(f"grown by more than {TOLERANCE:.0%}: {', '.join(grown)}. If that is meant, say why in the commit, with the new "
              f"baseline: {RENEW}")
    if grown or costly or lock_in_puts(counted) > LOCK_IN_PUTS:
        return 1
    if any(counted[name] < before * (1 - TOLERANCE) for name, before in baseline["instructions"].items()):
        print(f"cheaper than the baseline by more than {TOLERANCE:.0%}: keep that with {RENEW}")
    return 0


def main():
    parser = argparse.ArgumentParser(description="Counts the instructions of a put and a get.")
    parser.add_argument("--print", action="store_true", help="count only")
    parser.add_argument("--loop", nargs="+", choices=TOTALS, metavar="LOAD", help="only print the event loop's counts for these loads")
    parser.add_argument("--renew", action="store_true", help="make what is counted the new baseline")
    parser.add_argument("--skip", metavar="WHY", help="do nothing but say so")
    parser.add_argument("--server", type=pathlib.Path, default=BIN / "holdfastd", metavar="PROGRAM",
                        help="the holdfastd to count, for example that of an older commit (default: %(default)s)")
    arguments = parser.parse_args()
    program = arguments.server.resolve()
    try:
        if arguments.skip:
            raise Cannot(arguments.skip)
        if shutil.which("valgrind") is None or shutil.which("readelf") is None:
            raise Cannot("valgrind or readelf is not installed; scripts/deps --tests installs them")
        if arguments.renew:
            return renew(program) or 0
        if arguments.loop:
            return print(json.dumps(run(program, arguments.loop, loop_only=True))) or 0
        if arguments.print:
            return print(json.dumps(count(program))) or 0
        return compare(program)
    except Cannot as why:
        print(f"skipped: {why}")
        return SKIPPED


if __name__ == "__main__":
    sys.exit(main())
