"""Members whose memory is limited by prlimit or --max-memory, and clients that try to fill it."""
import base64
import concurrent.futures
import http.client
import itertools
import json
import shutil
import subprocess
import unittest

import bulk
from changing import Changing
from cluster import BIN, FIXED_LEADER, STABLE_LEADER, eventually, has_sanitizer

MIB = 1 << 20
needs_prlimit = unittest.skipUnless(shutil.which("prlimit"), "prlimit is not installed")


class Limited(Changing):
    """A sanitizer reserves terabytes of address space, so its members get the limit as an option, which the kernel does not enforce."""

    def __init__(self, members, limit, options=()):
        size = f"{int(limit.partition('=')[2]) // MIB}MiB"
        super().__init__(members, options=("--max-memory", size, *options) if has_sanitizer() else options)
        self.prefix = [] if has_sanitizer() else ["prlimit", "--core=0", limit]

    def joining_words(self, name, *more):
        return self.prefix + super().joining_words(name, *more)

    def server_words(self, name):
        return self.prefix + super().server_words(name)


def write(cluster, total, value_bytes, keys=10 ** 9):
    """Writes as fast as the cluster allows, and ignores rejections."""
    subprocess.run([BIN / "holdfast-bench", "--endpoints", cluster.endpoints, "--total", str(total), "--value-size", str(value_bytes),
                    "--key-space", str(keys), "--connections", "4", "--in-flight", "16" if value_bytes > 10_000 else "400", "put"],
                   capture_output=True, timeout=120, check=False, env=cluster.environment())


def fill(cluster, total, value_bytes):
    """A fast writer stops short of the quota, because its pending writes and its session count too."""
    write(cluster, total, value_bytes)
    leader, numbers = cluster.endpoint(cluster.leader()), itertools.count()

    def is_full():
        for number in itertools.islice(numbers, 100):
            status, response = bulk.post(leader, "config/put", {"put": {"key": f"/more/{number}", "value": "x" * max(value_bytes, 10_000)}})
            if status != 200:
                break
        message = "" if status == 200 else response["error"]["message"]
        # While the message suggests a compaction, the leader is about to compact by itself, which frees memory.
        return "new keys" in message and "holdfast compact" not in message
    eventually(is_full, "new keys are rejected", 60)
    for _ in range(100):  # These leases keep the state above the quota when a session expires.
        eventually(lambda: bulk.post(leader, "leases/grant", {"ttlMs": 3_600_000})[0] == 200, "a checkpoint frees the recent writes")


def page(cluster, name, path):
    link = http.client.HTTPConnection(cluster.endpoint(name), timeout=15)
    try:
        link.request("GET", path)
        response = link.getresponse()
        return response.status, response.read().decode()
    finally:
        link.close()


def is_rejected(cluster, *words):
    done = cluster.run(*words)
    return done.status == 3 and b"memory limit" in done.err


def await_writable(cluster):
    eventually(lambda: cluster.run("put", "shop/new", "1").status == 0, "writes resume")


def await_caught_up(cluster, marker):
    """The marker keeps its length, so writing it needs no memory."""
    eventually(lambda: cluster.run("put", "shop/marker", marker).status == 0, "the marker is written")
    for name in cluster.names:
        eventually(lambda name=name: cluster.has(name, "shop/marker", marker), f"{name} has caught up", 60)


def restart_all(cluster):
    for name in cluster.names:
        assert cluster.servers[name].poll() is None, f"{name} has died"
        cluster.kill(name)
    for name in cluster.names:
        cluster.start(name)
    for name in cluster.names:
        cluster.await_ready(name)


@needs_prlimit
class FastWriter(unittest.TestCase):
    def check_full_cluster(self, limit, total, value_bytes):
        with Limited(3, limit, STABLE_LEADER) as cluster:
            await_caught_up(cluster, "0")
            fill(cluster, total, value_bytes)
            self.assertTrue(is_rejected(cluster, "put", "shop/new", "1"))
            await_caught_up(cluster, "1")
            restart_all(cluster)
            await_caught_up(cluster, "2")

            cluster.kill("n3")
            shutil.rmtree(cluster.dir / "n3")
            cluster.leader()
            cluster.ok("member", "remove", "n3")
            cluster.ok("member", "add", "n3", cluster.peer("n3"), "--learner")
            cluster.join("n3")
            cluster.promote("n3")
            await_caught_up(cluster, "3")
            cluster.await_log("n3", "event=snapshot_installed")
            cluster.ok("snapshot", "save", cluster.dir / "backup")

            cluster.ok("del", "/", "--prefix", options=("--timeout", "30s"))
            await_writable(cluster)
            write(cluster, total, value_bytes)
            await_caught_up(cluster, "4")
            restart_all(cluster)
            await_caught_up(cluster, "5")

    def test_three_members_with_250_mib_survive_large_values(self):
        self.check_full_cluster(f"--data={250 * MIB}", 120, 500_000)

    def test_three_members_with_250_mib_of_address_space_survive_tiny_keys(self):
        self.check_full_cluster(f"--as={250 * MIB}", 35_000, 1)

    def test_a_follower_that_holds_a_full_state_can_install_a_snapshot_under_load(self):
        with Limited(3, f"--data={250 * MIB}") as cluster:
            await_caught_up(cluster, "0")
            fill(cluster, 200, 500_000)
            await_caught_up(cluster, "1")
            keys = [entry["key"] for entry in cluster.ok("get", "/", "--prefix", "--keys-only")["entries"]]
            self.assertGreater(len(keys) * 500_000, 1.3 * cluster.ok("status")["members"][0]["memory"]["quota"])
            follower, successor = sorted(set(cluster.names) - {cluster.leader()})
            cluster.kill(follower)

            def overwrite():
                for key in keys:
                    request = {"put": {"key": key, "value": "y" * 500_000}}
                    eventually(lambda request=request: bulk.post(cluster.endpoint(successor), "config/put", request)[0] == 200, "a write")
            overwrite()
            # The old leader would serve the follower from its log on disk.
            eventually(lambda: cluster.run("leader", "transfer", successor).status == 0, f"{successor} leads")
            cluster.start(follower)
            overwrite()
            await_caught_up(cluster, "2")
            cluster.await_log(follower, "event=reloading_state")
            cluster.ok("del", "/", "--prefix", options=("--timeout", "30s"))
            await_caught_up(cluster, "3")
            restart_all(cluster)

    @unittest.skipIf(has_sanitizer(), "a sanitizer cannot run under a resource limit")
    def test_a_failed_allocation_is_logged_as_out_of_memory(self):
        for log_format in ("text", "json"):
            options = ("--max-memory", "0", "--log-format", log_format)
            with self.subTest(log_format), Limited(1, f"--data={120 * MIB}", options) as cluster:
                write(cluster, 200, 1_000_000)
                self.assertEqual(cluster.servers["n1"].wait(15), 71)
                last = cluster.log("n1").splitlines()[-1]
                if log_format == "json":
                    self.assertEqual(json.loads(last)["event"], "out_of_memory")
                else:
                    self.assertRegex(last, r"^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}Z error event=out_of_memory ")


class SmallestLimit(Changing):
    """Only n2 has a low limit."""

    def server_words(self, name):
        return super().server_words(name) + (["--max-memory", "32MiB"] if name == "n2" else [])


class FullMemory(unittest.TestCase):
    def test_low_memory_is_reported_but_fails_no_health_check(self):
        with SmallestLimit(3, options=FIXED_LEADER) as cluster:
            if cluster.leader() != "n1":
                cluster.ok("leader", "transfer", "n1")
            eventually(lambda: len({member["memory"]["quota"] for member in cluster.ok("status")["members"]}) == 1, "one quota applies")
            fill(cluster, 400, 10_000)
            self.assertIn("the memory limit of n2 (32 MiB)", cluster.run("put", "new", "1").err.decode())
            encoded = base64.b64encode(b"new").decode()
            link = http.client.HTTPConnection(cluster.endpoint("n3"), timeout=15)
            link.request("POST", "/v3/kv/put", json.dumps({"key": encoded, "value": encoded}))
            self.assertIn(b"database space exceeded", link.getresponse().read())
            link.close()

            def conditions(command, field):
                return [[condition["name"] for condition in one["conditions"]] for one in cluster.ok(command)[field]]
            eventually(lambda: conditions("status", "members") == [["low_memory"]] * 3, "status reports the condition")
            self.assertEqual(conditions("health", "endpoints"), [["low_memory"]] * 3)
            for name in cluster.names:
                self.assertEqual([page(cluster, name, path)[0] for path in ("/readyz", "/health", "/livez")], [200] * 3)
                eventually(lambda name=name: "event=memory_low" in cluster.log(name), f"{name} logs the warning")
            # Released clients treat any condition in this response as a failure.
            self.assertFalse(bulk.post(cluster.endpoint("n1"), "cluster/self", {})[1]["member"].get("conditions"))
            self.assertRegex(page(cluster, "n2", "/metrics")[1], rf"(?m)^holdfast_memory_limit_bytes {32 * MIB}$")
            self.assertEqual(cluster.leader(), "n1")

    def test_commands_can_delete_when_not_even_a_session_is_granted(self):
        with Changing(1, options=("--max-memory", "16MiB")) as cluster:
            cluster.ok("put", "/kept", "1")
            fill(cluster, 200, 10_000)

            def grant(_):
                return bulk.post(cluster.endpoints, "leases/grant", {"ttlMs": 30_000})[0]
            with concurrent.futures.ThreadPoolExecutor(20) as pool:
                eventually(lambda: 200 not in set(pool.map(grant, range(100))), "sessions are rejected", 60)
            self.assertTrue(is_rejected(cluster, "lease", "grant", "10s"))
            kept = cluster.dir / "kept.json"
            kept.write_text('{"entries": [{"key": "kept", "value": "1"}]}')
            # import opens a session, which is rejected. It then deletes without one.
            cluster.ok("import", kept, "--prefix", "/", "--delete")
            await_writable(cluster)


if __name__ == "__main__":
    unittest.main()
