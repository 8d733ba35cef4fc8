"""Checks that a member from another root directory works with members from HOLDFAST_BIN.

Usage: mixed_cluster.py ROOT BIN, where BIN is the folder of the programs inside ROOT. scripts/test-debian13 runs it.
"""
import pathlib
import signal
import subprocess
import sys
import tempfile

from changing import Changing
from cluster import Running, eventually

IN_ROOT = pathlib.Path(__file__).resolve().with_name("in_root")
HOST, GUEST = "n1", "n3"


class MixedCluster(Changing):
    """n1 and n2 run on the host, and n3 runs in the root. All connections use TLS."""

    def __init__(self, root: str, programs: str) -> None:
        self.root, self.programs = root, programs
        tempfile.tempdir = f"{root}/tmp"  # both systems read the certificates
        super().__init__(members=2, tls=True)

    def in_root(self, program: str, *words: str) -> list[str]:
        return [str(IN_ROOT), self.root, f"{self.programs}/{program}", *(word.removeprefix(self.root) for word in words)]

    def joining_words(self, name: str, *more: str) -> list[str]:
        return self.in_root("holdfastd", *super().joining_words(name, *more)[1:])

    def spawn_in_root(self, *words: str, endpoints: str) -> Running:
        environment = self.environment(endpoints)
        environment["HOLDFAST_CERTS"] = environment["HOLDFAST_CERTS"].removeprefix(self.root)
        running = Running(self.in_root("holdfast", "-o", "json", *words), environment, subprocess.PIPE)
        self.background.append(running)
        return running


def check_replication(cluster: MixedCluster, key: str) -> None:
    """Writes through every member, and reads each value from every member's own state."""
    for writer in cluster.names:
        cluster.ok("put", key, writer, endpoints=cluster.endpoint(writer))
        eventually(lambda: all(cluster.has(name, key, writer) for name in cluster.names), f"{writer}'s write is replicated")


def join(cluster: MixedCluster) -> None:
    cluster.ok("put", "before-join", "stored")
    cluster.add_name(GUEST)
    cluster.ok("member", "add", GUEST, cluster.peer(GUEST), "--learner")
    cluster.start(GUEST)
    cluster.await_ready(GUEST)
    cluster.promote(GUEST)
    eventually(lambda: cluster.has(GUEST, "before-join", "stored"), "the new member has the earlier write")
    print(f"{GUEST} joined from {cluster.root}")


def check_lock_and_leadership(cluster: MixedCluster) -> None:
    """Each system's client connects to the other system's member."""
    holder = cluster.spawn("lock", "mixed", endpoints=cluster.endpoint(GUEST), stdin=subprocess.PIPE)
    token = holder.json()["token"]
    waiter = cluster.spawn_in_root("lock", "mixed", endpoints=cluster.endpoint(HOST))
    eventually(lambda: cluster.ok("locks", "mixed")["locks"][0]["queue"], "the second client waits for the lock")
    for leader in (GUEST, HOST):
        cluster.ok("leader", "transfer", leader)
        eventually(lambda: cluster.leader() == leader, f"{leader} is the leader")
        check_replication(cluster, f"led-by-{leader}")
        holders = cluster.ok("locks", "mixed")["locks"][0]["holders"]
        assert [one["token"] for one in holders] == [token], f"the lock changed its holder: {holders}"
        assert not waiter.has_output(), f"the second client stopped waiting: {waiter.errors()}"
        print(f"{leader} is the leader: writes are replicated, and the lock has the same holder")
    holder.send(signal.SIGTERM)
    assert waiter.json()["token"] > token, "the fencing token did not increase"
    print("the waiting client acquired the released lock")


def main() -> None:
    with MixedCluster(*sys.argv[1:]) as cluster:
        join(cluster)
        check_lock_and_leadership(cluster)
        assert cluster.kill(GUEST, signal.SIGTERM) == 0, f"{GUEST} did not stop cleanly"


if __name__ == "__main__":
    main()
