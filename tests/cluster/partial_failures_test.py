"""One member's bad disk, clock or log pipe stays that member's problem."""
import concurrent.futures
import contextlib
import datetime
import json
import os
import re
import signal
import socket
import subprocess
import time
import unittest

import background
from cluster import PATIENCE, STABLE_LEADER, Cluster, eventually
from faults import HUNG, Faulty
from with_users import WithUsers, request

load_tests = background.load_tests

YEAR = 366 * 86400


def call(cluster, name, method, **body):
    with request(cluster.endpoint(name), f"/v1/{method}", body) as response:
        return json.load(response)


def put(cluster, name, key, value):
    eventually(lambda: "error" not in call(cluster, name, "config/put", put={"key": key, "value": value}), "a put succeeds")


def is_ready(cluster, name):
    with request(cluster.endpoint(name), "/readyz") as response:
        return response.status == 200


def metric(cluster, name, series):
    with request(cluster.endpoint(name), "/metrics") as response:
        return float(re.search(rf"^{re.escape(series)} (.*)$", response.read().decode(), re.M).group(1))


def conditions(cluster, name):
    done = cluster.run("status", endpoints=cluster.endpoint(name))
    members = done.json["members"] if done.out else []
    return {each["name"]: each["reason"] for member in members if member["name"] == name for each in member["conditions"]}


def roles(cluster):
    """Returns the leader, and then the followers."""
    leader = cluster.leader()
    return sorted(cluster.names, key=lambda name: name != leader)


def flip_bit(path, text):
    with open(path, "r+b") as file:
        content = file.read()
        assert text in content, f"{path} does not contain {text}"
        for found in re.finditer(text, content):
            os.pwrite(file.fileno(), bytes([text[0] ^ 1]), found.start())


def poll_until_error(cluster, name, after):
    """Repeats a blocking read of a key that never changes. Returns the error code, or None after a few responses."""
    for _ in range(5):
        response = call(cluster, name, "config/get", get={"range": {"key": "idle"}}, call={"wait": {"after": after}})
        if "error" in response:
            return response["error"]["code"]
        after = response["changedRevision"]
    return None


def await_event(stream, name):
    deadline = time.monotonic() + PATIENCE
    while stream.readline().decode() != f"event: {name}\n":
        assert time.monotonic() < deadline, f"no event {name}"


class SlowDisks(unittest.TestCase):
    def test_clients_leave_a_member_whose_disk_hangs(self):
        with concurrent.futures.ThreadPoolExecutor() as pool, Faulty() as cluster:
            leader, stuck, _ = roles(cluster)
            revision = cluster.ok("put", "database", "old")["revision"]
            watch = cluster.spawn("watch", "database", "--from-revision", revision, endpoints=cluster.endpoint(stuck))
            self.assertEqual(watch.json()["value"], "old")
            get = {"range": {"key": "database"}}
            stream = self.enterContext(request(cluster.endpoint(stuck), "/v1/streams/watch", {"watches": [{"id": "a", "keys": get}]}))
            await_event(stream, "watching")
            poll = pool.submit(poll_until_error, cluster, stuck, revision)

            cluster.set_sync_time(HUNG, stuck)
            for number in range(80):  # more than the leader sends without an acknowledgement
                put(cluster, leader, "other", str(number))
            put(cluster, leader, "database", "new")
            self.assertEqual(watch.json()["value"], "new")
            await_event(stream, "leaderLost")
            self.assertEqual(poll.result(PATIENCE), "unavailable")
            self.assertFalse(is_ready(cluster, stuck))
            self.assertGreater(metric(cluster, stuck, "holdfast_staleness_seconds"), 2)
            self.assertIn('"old"', json.dumps(call(cluster, stuck, "config/get", get=get | {"serializable": True})))

            cluster.set_sync_time(0, stuck)
            await_event(stream, "leaderFound")
            eventually(lambda: is_ready(cluster, stuck), "the member is ready again")

    @background.case
    def test_equally_slow_disks_keep_the_leader_and_the_locks(self):
        with Faulty(options=STABLE_LEADER) as cluster:
            holder = cluster.spawn("lock", "primary", "--ttl", "8s", stdin=subprocess.PIPE)
            holder.json()
            term = metric(cluster, "n1", "holdfast_term")
            cluster.set_sync_time(2.5)
            for name in cluster.names:
                cluster.ok("put", "key", name, options=("--timeout", "30s"))
                self.assertEqual(cluster.ok("get", "key", endpoints=cluster.endpoint(name))["entries"][0]["value"], name)
                self.assertTrue(is_ready(cluster, name))
            self.assertEqual(metric(cluster, "n1", "holdfast_term"), term)
            self.assertIsNone(holder.process.poll())


class Damage(unittest.TestCase):
    def write_old_history(self, cluster):
        """Returns the revision of a value that is only in the history of n1, which has none of it in memory."""
        old = cluster.ok("put", "color", "vermilion")["revision"]
        cluster.ok("put", "color", "blue")
        cluster.kill("n1", signal.SIGTERM)
        cluster.start("n1")
        cluster.await_ready("n1")
        return old

    def test_a_leader_with_damaged_history_lets_another_member_send_the_snapshot(self):
        with Cluster(options=("--max-memory", "64Mi", "--checkpoint-interval", "1s", *STABLE_LEADER)) as cluster:
            old = self.write_old_history(cluster)
            eventually(lambda: cluster.run("leader", "transfer", "n1").status == 0, "n1 leads")
            cluster.kill("n3", signal.SIGTERM)
            for _ in range(40):
                put(cluster, "n1", "filler", "x" * 400_000)
            for name in ("n1", "n2"):  # The checkpoint compacts the log.
                request(cluster.endpoint(name), "/v3/maintenance/defragment", {}).close()
            flip_bit(cluster.dir / "n1" / "state.db", b"vermilion")
            for name in ("n2", "n1"):  # n1 discards any intact snapshot that it made for n3 before the damage.
                eventually(lambda: cluster.run("leader", "transfer", name).status == 0, f"{name} leads")
            cluster.start("n3")
            eventually(lambda: "event=snapshot_installed" in cluster.log("n3"), "n3 receives a snapshot", limit=40)
            eventually(lambda: "event=repair_finished" in cluster.log("n1"), "n1 is repaired", limit=40)
            self.assertEqual(metric(cluster, "n1", 'holdfast_storage_damaged{kind="checkpoint"}'), 0)
            for name in cluster.names:
                found = cluster.ok("get", "color", "--revision", old, endpoints=cluster.endpoint(name))
                self.assertEqual(found["entries"][0]["value"], "vermilion")

    def test_a_single_node_with_damaged_history_serves_its_intact_data(self):
        with Cluster(members=1) as cluster:
            old = self.write_old_history(cluster)
            cluster.kill("n1", signal.SIGTERM)
            flip_bit(cluster.dir / "n1" / "state.db", b"vermilion")
            cluster.start("n1")
            cluster.await_ready("n1")
            for words in (("get", "color", "--revision", old), ("history", "color"), ("watch", "color", "--from-revision", old)):
                self.assertIn(b"is damaged on this member", cluster.run(*words).err)
            self.assertIn("damaged", conditions(cluster, "n1"))
            self.assertEqual(metric(cluster, "n1", 'holdfast_storage_damaged{kind="checkpoint"}'), 1)
            self.assertEqual(cluster.ok("get", "color")["entries"][0]["value"], "blue")
            cluster.ok("put", "size", "large")
            self.assertTrue(is_ready(cluster, "n1"))
            cluster.ok("snapshot", "save", cluster.dir / "backup")
            self.assertEqual(cluster.ok("snapshot", "show", cluster.dir / "backup")["keys"], 2)

    @background.case
    def test_a_damaged_last_commit_is_not_forgotten(self):
        with Cluster(options=("--checkpoint-interval", "1h")) as cluster:
            intact, lagging, damaged = roles(cluster)
            cluster.kill(lagging)
            put(cluster, intact, "payroll", "paid")
            cluster.kill(damaged)
            cluster.kill(intact)
            wal = cluster.dir / damaged / "log.db-wal"
            content = wal.read_bytes()
            wal.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))

            cluster.start(lagging)
            cluster.start(damaged)
            eventually(lambda: "event=in_doubt" in cluster.log(damaged), "the member notices the damage")
            cluster.kill(damaged)
            cluster.start(damaged)
            eventually(lambda: f"a leader or for {intact};" in conditions(cluster, damaged).get("in_doubt", ""), "status explains the wait")
            self.assertEqual(cluster.run("get", "payroll", options=("--timeout", "3s")).status, 3)

            cluster.start(intact)
            eventually(lambda: "event=doubt_settled" in cluster.log(damaged), "the doubt is settled")
            self.assertEqual(cluster.ok("get", "payroll")["entries"][0]["value"], "paid")


class WrongClocks(unittest.TestCase):
    class Members(WithUsers, Faulty):
        def accepts(self, token):
            return self.run("get", "color", options=("--token-file", token)).status == 0

        def put_and_pause(self, value):
            """Returns a time at which the key had the value."""
            self.ok("put", "color", value)
            moment = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
            time.sleep(1.1)  # The time stands for the whole second.
            return moment

        def rolled_back(self, moment):
            self.ok("rollback", "color", "--to", moment)
            return self.ok("get", "color")["entries"][0]["value"]

    @background.case
    def test_a_leader_uses_the_time_of_the_majority(self):
        with self.Members(options=STABLE_LEADER) as cluster:
            cluster.enable()
            month = cluster.issue("root", "30d")
            cluster.put_and_pause("ancient")
            leader = cluster.leader()
            cluster.set_clock_offset(YEAR, leader)
            brief = cluster.issue("root", "1s")
            moment = cluster.put_and_pause("good")
            cluster.ok("put", "color", "bad")
            self.assertEqual(cluster.rolled_back(moment), "good")
            self.assertTrue(cluster.accepts(month))
            eventually(lambda: not cluster.accepts(brief), "the brief token expires")
            eventually(lambda: "s ahead" in conditions(cluster, leader).get("clock_skew", ""), "status reports the skew")

    @background.case
    def test_a_single_node_corrects_its_time(self):
        with self.Members(members=1) as cluster:
            cluster.add_user("root")
            early = cluster.put_and_pause("ancient")
            cluster.ok("put", "color", "old")
            cluster.set_clock_offset(YEAR)
            brief, hour = cluster.issue("root", "2s"), cluster.issue("root", "1h")
            ambiguous = cluster.put_and_pause("unknown")
            cluster.set_clock_offset(0)
            eventually(lambda: "event=wall_time_corrected" in cluster.log("n1"), "the time is corrected")
            late = cluster.put_and_pause("good")
            cluster.ok("put", "color", "bad")
            for _ in ("from memory", "from the checkpoint"):
                self.assertEqual([cluster.rolled_back(late), cluster.rolled_back(early)], ["good", "ancient"])
                self.assertIn(b"ambiguous", cluster.run("rollback", "color", "--to", ambiguous).err)
                cluster.kill("n1", signal.SIGTERM)
                cluster.start("n1")
                cluster.await_ready("n1")
            cluster.ok("auth", "enable")
            self.assertEqual([cluster.accepts(brief), cluster.accepts(hour)], [False, True])


class BlockedLog(unittest.TestCase):
    class OnSocket(Cluster):
        """The server's stderr is a socket, as under systemd. Only log() reads from it."""
        received = b""

        def start(self, name):
            self.reader, self.writer = socket.socketpair()
            self.background += [self.reader, self.writer]
            self.servers[name] = subprocess.Popen(self.server_words(name), stdin=subprocess.DEVNULL, stderr=self.writer)

        def log(self, name):
            with contextlib.suppress(BlockingIOError):
                while True:
                    self.received += self.reader.recv(1 << 20, socket.MSG_DONTWAIT)
            return self.received.decode()

        def fill(self):
            with contextlib.suppress(BlockingIOError):
                while True:
                    self.writer.send(b"\n" * 1000, socket.MSG_DONTWAIT)

    def test_a_member_serves_and_stops_while_its_log_is_blocked(self):
        with self.OnSocket(members=1, options=("--log-level", "debug", "--checkpoint-interval", "1s")) as cluster:
            cluster.fill()
            lease = call(cluster, "n1", "leases/grant", ttlMs=60_000)["lease"]
            call(cluster, "n1", "leases/revoke", lease=lease)  # writes a line
            cluster.ok("put", "key", "value")
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)

    def test_the_audit_log_can_share_the_socket(self):
        with self.OnSocket(members=1, options=("--audit-log", "/dev/stderr")) as cluster:
            cluster.ok("put", "audited", "value")
            eventually(lambda: "audited" in cluster.log("n1"), "the audit line arrives")


if __name__ == "__main__":
    unittest.main()
