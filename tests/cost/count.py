#!/usr/bin/env python3
"""What a put, a get and a lock cost a member, counted in instructions by valgrind: no clock, so the same on a busy machine.

    count.py            counts and compares with baseline.json; exit 1 if one has grown by more than a fifth, or if users add
                        more than a tenth to a put or the audit log more than 15%, or if a lock and unlock costs too much
                        beside a put; 77 if it cannot say
    count.py --print    counts only
    count.py --renew    counts three times and makes the medians the new baseline

HOLDFAST_BIN says where the programs are; build/release/bin unless set.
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

from cluster import BIN, eventually  # noqa: E402 (it reads HOLDFAST_BIN)
from faults import Faulty  # noqa: E402
from with_users import WithUsers, bearer, request  # noqa: E402

BASELINE = HERE / "baseline.json"
RENEW = "tests/cost/count.py --renew"
# Far above what one count differs from the next (see README.md), well below what is worth a look.
TOLERANCE = 0.20
# What users and the audit log may add to a put. Figures with these endings are compared with those without, not with the baseline.
WITH_USERS = "_with_users"
WITH_AUDIT = "_with_audit"
FEATURES = {WITH_USERS: ("users", 0.10), WITH_AUDIT: ("audit lines", 0.15)}
# The most that a lock and unlock may cost the three members together, in puts of the same count. The count is 1.2 to 1.4.
LOCK_IN_PUTS = 1.6
MORE_COUNTS = 2
# Of a run in which another member came to lead: its figures are nobody's.
MORE_RUNS = 2
SKIPPED = 77
# Operations of one kind, a burst of them at a time: each burst is read, committed and answered in a few turns of the loop.
BURST = 64
# So many that checkpoints and packs of the history have their full size.
PUTS = 64 * BURST
GETS = 16 * BURST
LOCKS = 32 * BURST


class Cannot(Exception):
    """There is nothing to compare, and why."""


class CountedCluster(WithUsers, Faulty):
    """Three members, each under valgrind. Any may lead."""

    counting = False
    as_root = None

    def __init__(self, members, users=False, options=()):
        super().__init__(members, options=options)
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
        # Under valgrind, the event loop's time limits would split the bursts, more often on a slower machine.
        self.slow_down_time()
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
        if not self.counting:
            return super().server_words(name)
        # Few heartbeats, and no elections but the first, which n1 repeats if several stood in it: the slower the machine, the
        # more of them there would be to count.
        patience = "3s" if name == "n1" else "60s"
        # The only checkpoint is at the end of a run. Each periodic checkpoint would add 4% to a put.
        return ["valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null", *super().server_words(name),
                "--election-timeout", patience, "--heartbeat-interval", "500ms", "--checkpoint-interval", "1h", "--slow", "1m"]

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
        command = [BIN / "holdfast-bench", operation, "--endpoints", self.endpoint(leader), "--connections", "1",
                   "--in-flight", str(BURST), "--bursts", "--total", str(total)]
        done = subprocess.run(command, capture_output=True, timeout=120, check=False, env=self.environment())
        assert done.returncode == 0, done

    def instructions(self):
        """Ends the members. Returns: what each of them has executed from its start to its end, by name.

        A graceful shutdown would make the count depend on the machine, because it has a time limit for its checkpoint."""
        self.on_all_members("kv/range", {"key": "AA=="})  # waits for the last write
        for _ in range(2):  # The second checkpoint writes the keys that the first one has left.
            self.on_all_members("maintenance/defragment", {})
        for server in self.servers.values():
            server.send_signal(signal.SIGALRM)  # fatal, but unlike SIGKILL it lets valgrind report
        for server in self.servers.values():
            server.wait(60)
        return {name: int(re.search(r"Collected : (\d+)", self.log(name)).group(1)) for name in self.names}


def run(loads, users=False, options=()):
    """Returns: what the leader has executed, and a follower."""
    for _ in range(1 + MORE_RUNS):
        with CountedCluster(members=3, users=users, options=options) as cluster:
            before = cluster.elected()
            leader = before[-1]
            for operation, total in loads:
                cluster.load(leader, operation, total)
            after = cluster.elected()
            if after == before:
                executed = cluster.instructions()
                return {"leader": executed.pop(leader), "follower": sum(executed.values()) / len(executed)}
    raise AssertionError(f"the roles changed while they were counted: {before} were elected before it, {after} after it")


def count():
    """Returns: the instructions per operation. A run with only one burst is subtracted from each run, which removes the cost of startup
    and the first burst. Users change that cost, so they have their own short run."""
    first, puts, gets = ("put", BURST), ("put", PUTS), ("get", GETS)
    # One after the other: members that wait for a core tear their bursts, and miss their timeouts.
    bare, written, read, by_user = run([first]), run([first, puts]), run([first, gets]), run([first, puts], users=True)
    bare_with_users = run([first], users=True)
    locked = run([first, ("lock", LOCKS)])
    audited = run([first, puts], options=("--audit-log", os.devnull))

    def each(more, role, operations, less=bare):
        return round((more[role] - less[role]) / operations)
    return {"put_leader": each(written, "leader", PUTS), "put_follower": each(written, "follower", PUTS),
            "get_leader": each(read, "leader", GETS),
            "lock_leader": each(locked, "leader", LOCKS), "lock_follower": each(locked, "follower", LOCKS),
            "put_leader" + WITH_AUDIT: each(audited, "leader", PUTS),
            "put_leader" + WITH_USERS: each(by_user, "leader", PUTS, bare_with_users),
            "put_follower" + WITH_USERS: each(by_user, "follower", PUTS, bare_with_users)}


def compiler():
    """As the server says itself."""
    notes = subprocess.run(["readelf", "-p", ".comment", BIN / "holdfastd"], capture_output=True, text=True, check=True).stdout
    lines = re.findall(r"^ *\[ *[0-9a-f]+\] *(.*)$", notes, re.MULTILINE)
    return ", ".join(sorted({line for line in lines if "GCC" in line or "clang" in line}))


def renew():
    counts = [count() for _ in range(3)]
    for each in counts:
        print(json.dumps(each))
    figures = {name: round(statistics.median(each[name] for each in counts)) for name in counts[0]
               if not name.endswith(tuple(FEATURES)) and not name.startswith("lock_")}
    BASELINE.write_text(json.dumps({"compiler": compiler(), "instructions": figures}, indent=2) + "\n")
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


def compare():
    baseline = json.loads(BASELINE.read_text())
    if compiler() != baseline["compiler"]:
        print(f"note: the baseline was counted with {baseline['compiler']}, this server was built by {compiler()}")
    counted = count()
    lines, grown = verdict(baseline["instructions"], counted)
    feature_lines, costly = verdict_on_features(counted)
    for _ in range(MORE_COUNTS):
        if not grown and not costly and lock_in_puts(counted) <= LOCK_IN_PUTS:
            break
        # What comes in between, an election or a burst that was torn, only adds: the lowest count is the best one.
        again = count()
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
    parser.add_argument("--renew", action="store_true", help="make what is counted the new baseline")
    parser.add_argument("--skip", metavar="WHY", help="do nothing but say so")
    arguments = parser.parse_args()
    try:
        if arguments.skip:
            raise Cannot(arguments.skip)
        if shutil.which("valgrind") is None or shutil.which("readelf") is None:
            raise Cannot("valgrind or readelf is not installed; scripts/deps --tests installs them")
        if arguments.renew:
            return renew() or 0
        if arguments.print:
            return print(json.dumps(count())) or 0
        return compare()
    except Cannot as why:
        print(f"skipped: {why}")
        return SKIPPED


if __name__ == "__main__":
    sys.exit(main())
