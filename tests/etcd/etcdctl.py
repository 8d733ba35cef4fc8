"""Runs Debian's etcdctl against a cluster, and writes what it prints without what differs between any two clusters."""
import itertools
import json
import os
import re
import shlex
import subprocess
from typing import Any, Match

from cluster import eventually
from servers import Cluster

PATIENCE_SECONDS = 60.0
PATIENTLY = ["--dial-timeout=30s", "--command-timeout=30s"]
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("ETCDCTL_")}

# Between a member's figures in `endpoint status` and `endpoint hashkv`, as text or as a table.
STATUS = r"(, | \| )\d\.\d+\.\d+\1[\d.]+ [kMG]?B\1(\w+)\1(\w+)\1\d+\1\d+\1\d+\1"
# What may differ: times, sizes, raft's numbers, ids that nobody named. Each pattern, and what is written in its place.
UNLIKE = [(re.compile(pattern), replacement) for pattern, replacement in [
    (r'"ts":("[^"]*"|[\d.]+)', '"ts":TIME'),
    (r'"(took|size)":("[^"]*"|[\d.]+)', r'"\1":N'),
    (r'remaining\(\d+s\)', "remaining(N)"), (r'"ttl":\d+,"granted', '"ttl":N,"granted'),
    (r"took = [\w.µ]+", "took = TIME"),
    (r"endpoint://client-[0-9a-f-]{36}", "endpoint://CLIENT"),
    (r'"(raft_?[tT]erm|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|totalSize|totalKey)":\d+', r'"\1":N'),
    (r'"(RaftTerm|RaftIndex|RaftAppliedIndex|DBSize|Size|Keys)" : \d+', r'"\1" : N'),
    (r'"([vV]ersion)"( ?: ?)"[\d.]+"', r'"\1"\2VERSION'),
    (r"-{3,}", "---"), (r" {2,}", " "),  # a table's columns are as wide as what is in them
    (r"\b[0-9a-f]{1,8}(, \d+, )\d+, [\d.]+ [kMG]?B", r"HASH\1KEYS, SIZE"),  # of a snapshot
    (STATUS, r"\1VERSION\1SIZE\1\2\1\3\1TERM\1INDEX\1INDEX\1"),
    (r"\s*\d+ / 10000 .*", ""), (r"system memory used : [\d.]+ MB", "system memory used : N"),
]]
UNNAMED = re.compile(r"\b([0-9a-f]{12,16}|\d{15,20})\b")
# Equal hashes have the same name, so that it matters whether members agree.
HASH = re.compile(r'(?<="hash":)\d+|(?<="Hash" : )\d+|(?<=CLIENT\d, )\d+$|(?<=CLIENT\d \| )\d+', re.MULTILINE)


class Etcdctl:
    """What differs between clusters has a name, the same for each: MEMBER0, the first in order of their ids, with NAME0, CLIENT0 and
    PEER0 (its addresses), CLUSTER, LEASE1 (the first one granted), ADDED (a member), FILE. They can be used in commands, and stand in
    what is printed."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.leases = itertools.count(1)
        listed = eventually(self.complete_member_list, "every member has published its client URL", PATIENCE_SECONDS)
        self.catch_up()
        self.names = {"CLUSTER": f"{listed['header']['cluster_id']:x}", "FILE": str(cluster.path / "file")}
        members = sorted(listed["members"], key=lambda member: int(member["ID"]))
        self.clients = [str(member["clientURLs"][0]).removeprefix("http://") for member in members]
        for number, member in enumerate(members):
            peer = str(member["peerURLs"][0]).removeprefix("http://")
            self.names |= {f"MEMBER{number}": f"{member['ID']:x}", f"NAME{number}": member["name"], f"CLIENT{number}": self.clients[number],
                           f"PEER{number}": peer}

    def words(self, command: str, member: int) -> list[str]:
        """`member`: which one is asked; -1: all are known."""
        endpoints = ",".join(self.clients) if member < 0 else self.clients[member]
        for name, value in self.names.items():
            command = re.sub(rf"\b{name}\b", value, command)
        return ["etcdctl", *PATIENTLY, "--endpoints", endpoints, *shlex.split(command)]

    def raw(self, *words: str, member: int = 0) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(["etcdctl", *PATIENTLY, "--endpoints", self.cluster.clients[member], *words], env=ENVIRONMENT,
                              capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=True)

    def complete_member_list(self) -> Any:
        """Returns None while a member lacks its client URL, which the member publishes after the first election."""
        listed = json.loads(self.raw("member", "list", "-w", "json").stdout)
        return listed if all("clientURLs" in member for member in listed["members"]) else None

    def catch_up(self) -> None:
        """etcd lists members and leases from its local state, which is current after a linearizable read."""
        for member in range(len(self.cluster.clients)):
            self.raw("get", "revision", member=member)

    def revision(self) -> int:
        """The newest one."""
        return int(json.loads(self.raw("get", "revision", "-w", "json").stdout)["header"]["revision"])

    def revoke_leases(self) -> None:
        """Those that earlier commands left."""
        for lease in self.raw("lease", "list").stdout.split()[3:]:
            try:
                self.raw("lease", "revoke", lease)
            except subprocess.CalledProcessError as error:
                if "requested lease not found" not in error.stderr:  # The lease can expire after it was listed.
                    raise
        self.catch_up()

    def begin(self, command: str, member: int, stdin: str) -> "subprocess.Popen[str]":
        with_input = subprocess.Popen(self.words(command, member), env=ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                      stderr=subprocess.PIPE, text=True)
        assert with_input.stdin
        with_input.stdin.write(stdin)
        with_input.stdin.close()
        with_input.stdin = None
        return with_input

    def finish(self, process: "subprocess.Popen[str]") -> str:
        """All that it prints, and how it ends."""
        try:
            output, errors = process.communicate(timeout=PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            output, errors = process.communicate()
            errors += f"it did not end within {PATIENCE_SECONDS:g} s"
        granted = re.match(r"lease ([0-9a-f]+) granted", output)
        if granted and granted[1] not in self.names.values():
            self.names[f"LEASE{next(self.leases)}"] = granted[1]
        added = re.match(r"Member +([0-9a-f]+) added", output)
        if added:
            self.names["ADDED"] = added[1]
        return self.neutral(f"{output}{errors}exit status {process.returncode}")

    def neutral(self, text: str) -> str:
        for name, value in self.names.items():
            is_id = re.fullmatch("[0-9a-f]{8,}", value)
            spellings = f"0*{value}|{int(value, 16)}" if is_id else re.escape(value)
            text = re.sub(rf"(?<!\w)({spellings})(?!\w)", name, text)
        for pattern, replacement in UNLIKE:
            text = pattern.sub(replacement, text)
        text = re.sub(r'(?<=ETCD_INITIAL_CLUSTER=").*(?=")', lambda match: ",".join(sorted(match[0].split(","))), text)
        text = UNNAMED.sub("ID", text)
        hashes: dict[str, str] = {}

        def hash_name(match: Match[str]) -> str:
            return hashes.setdefault(match[0], f"HASH{len(hashes) + 1}")
        return HASH.sub(hash_name, text)
