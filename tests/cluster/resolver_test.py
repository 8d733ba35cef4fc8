"""Finding instances in a real cluster: resolve, services --watch, and the library's resolver as examples/http_caller uses it."""
import concurrent.futures
import http.server
import json
import signal
import subprocess
import threading
import time
import unittest
import urllib.request

import background
from cluster import Cluster, Running, connections, eventually, free_ports

load_tests = background.load_tests


class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def call(caller: Running) -> dict[str, str]:
    """One call of http_caller. Returns: the fields of its line."""
    caller.process.stdin.write(b"/\n")
    caller.process.stdin.flush()
    return dict(word.split("=") for word in f"status={caller.line()}".split())


def called(caller: Running, count: int = 6) -> tuple[str, str]:
    """Who got the next calls, and on which basis."""
    calls = [call(caller) for _ in range(count)]
    return "".join(sorted({one["id"] for one in calls})), calls[-1]["basis"]


def ids(listing: dict) -> str:
    return "".join(one["id"] for one in listing["instances"])


class WithServices(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        server = http.server.HTTPServer(("127.0.0.1", 0), Answer)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        cls.addClassCleanup(server.server_close)
        cls.addClassCleanup(server.shutdown)
        cls.address = f"127.0.0.1:{server.server_port}"

    def add(self, service: str, name: str, *words: object, address: str = "") -> None:
        self.cluster.ok("register", service, "--id", name, "--address", address or self.address, "--no-lease", *words)

    def caller(self, *words: object, endpoints: str | None = None) -> Running:
        return self.cluster.spawn_program("http_caller", *words, endpoints=endpoints, stdin=subprocess.PIPE)

    def await_calls(self, caller: Running, names: str, basis: str = "health") -> None:
        eventually(lambda: called(caller) == (names, basis), f"{names} get the calls, by {basis}")


class OneMember(WithServices):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.cluster = cls.enterClassContext(Cluster(members=1))

    def one(self, *words: object) -> str:
        return self.cluster.ok("resolve", *words, "--one")["instance"]["id"]

    def test_resolve_and_its_watch_filter_alike_and_put_the_nearest_first(self) -> None:
        self.add("shop", "a", "--zone", "us-1", "--version", "1", "--meta", "k=v")
        self.add("shop", "b", "--zone", "eu-2", "--version", "2")
        self.add("shop", "c", "--zone", "eu-1", "--version", "2", "--port", "metrics=9100")
        self.cluster.ok("mark", "shop", "b", "warning", "--note", "slow")
        for words, expected in ((["--meta", "k=v"], "a"), (["--zone", "eu-1"], "c"), (["--version", "2"], "bc"), (["--healthy"], "ac"),
                                (["--health", "warning", "--health", "critical"], "b"), (["--near", "eu-1"], "cba")):
            self.assertEqual(ids(self.cluster.ok("resolve", "shop", *words)), expected, words)
            self.assertEqual(ids(self.cluster.spawn("resolve", "shop", "--watch", *words).json()), expected, words)
        table = self.cluster.run("resolve", "shop", text=True).out.decode()
        self.assertRegex(table, r"^INSTANCE +ADDRESS +HEALTH +SINCE +TAGS +METADATA +ZONE +VERSION +PORTS +NOTE\n")
        self.assertRegex(table, r"\nb .* warning for \S+ .* eu-2 +2 +- +slow\n")
        for words in (["--health", "sick"], ["--port", "http"], ["--wait", "1s"], ["--one", "--watch"], ["--removed", "--watch"]):
            self.assertEqual(self.cluster.run("resolve", "shop", *words).status, 2, words)

    def test_an_instance_that_was_removed_is_shown_only_on_request(self) -> None:
        self.add("old", "a")
        self.add("old", "b", "--check", "tcp", "--remove-after", "1s")
        self.cluster.ok("mark", "old", "b", "critical")
        eventually(lambda: ids(self.cluster.ok("resolve", "old")) == "a", "b is removed")
        removed = self.cluster.ok("resolve", "old", "--removed")["instances"][1]
        self.assertEqual((removed["removed"], removed["check"]["kind"], removed["check"]["remove_after_ms"]), (True, "tcp", 1000))

    def test_one_is_drawn_by_weight_among_those_that_get_calls(self) -> None:
        self.add("db", "a", "--weight", 1, "--zone", "eu", "--port", "admin=9000", address="[::1]:5432")
        self.add("db", "b", "--weight", 2_000_000_000)
        self.add("db", "c", "--weight", 2_000_000_000)
        self.add("db", "d", "--weight", 0, "--zone", "us")
        self.assertEqual({self.one("db") for _ in range(25)}, {"b", "c"})
        self.assertEqual(self.one("db", "--near", "eu"), "a")
        self.assertNotEqual(self.one("db", "--near", "us"), "d")
        self.assertEqual(self.cluster.run("resolve", "db", "--one", "--port", "admin", text=True).out, b"[::1]:9000\n")
        self.cluster.ok("mark", "db", "a", "critical")
        for service, reason in (("db", "no available instance"), ("nobody", "no instances")):
            none = self.cluster.run("resolve", service, "--one", "--zone", "eu")
            self.assertEqual((none.status, none.out), (1, b""))
            self.assertIn(f"{service} has {reason}".encode(), none.err)
        for name in "bcd":
            self.cluster.ok("mark", "db", name, "critical")
        ignored = self.cluster.run("resolve", "db", "--one", "--zone", "eu")
        self.assertEqual(ignored.json["endpoint"], "[::1]:5432")
        self.assertIn(b"failing open", ignored.err)
        self.assertEqual(self.cluster.run("resolve", "db", "--one", "--healthy").status, 1)
        self.cluster.ok("mark", "db", "d", "passing")
        self.assertEqual(self.one("db", "--healthy"), "d")

    def test_wait_for_ends_when_enough_match_or_the_wait_is_over(self) -> None:
        self.add("pool", "a")
        self.add("pool", "b", "--health", "critical")
        waiting = self.cluster.spawn("resolve", "pool", "--healthy", "--wait-for", 2)
        late = self.cluster.run("resolve", "pool", "--healthy", "--wait-for", 2, "--wait", "200ms")
        self.assertEqual((late.status, late.out), (1, b""))
        self.assertIn(b"pool has 1 of 2 matching instances after 200ms", late.err)
        self.cluster.ok("mark", "pool", "b", "passing")
        self.assertEqual((ids(waiting.json()), waiting.end()), ("ab", 0))

    def test_the_live_table_tells_services_apart_whose_instances_have_the_same_ids(self) -> None:
        for service in ("left", "right"):
            self.add(service, "a")
        watch = self.cluster.spawn("services", "--watch")

        def rows() -> list[list]:
            return [list(row.values()) for row in watch.json()["services"] if row["name"] in ("left", "right")]
        self.assertEqual(rows(), [["left", 1, 1, 0, 0, 0, False], ["right", 1, 1, 0, 0, 0, False]])
        self.cluster.ok("mark", "left", "a", "critical")
        eventually(lambda: rows() == [["left", 1, 0, 0, 1, 0, True], ["right", 1, 1, 0, 0, 0, False]], "left is critical")
        self.cluster.ok("deregister", "left", "a")
        self.cluster.ok("maintenance", "right", "a", "on")
        eventually(lambda: rows() == [["right", 1, 0, 0, 0, 1, False]], "left is gone")
        table = self.cluster.spawn("services", "--watch", options=())
        self.assertRegex(table.line(), r"^SERVICE +INSTANCES +PASSING +WARNING +CRITICAL +MAINTENANCE$")

    def test_a_change_of_more_instances_than_a_message_has_comes_as_one(self) -> None:
        lease = self.cluster.ok("lease", "grant", "1m")["lease"]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def register(number: int) -> None:
            body = {"service": "many", "instance": {"id": str(number), "address": "127.0.0.1", "port": 1, "lease": int(lease, 16)}}
            opener.open(f"http://{self.cluster.endpoints}/v1/registry/register", json.dumps(body).encode()).close()
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(register, range(2000)))
        watch = self.cluster.spawn("resolve", "many", "--watch")
        self.assertEqual(len(watch.json()["instances"]), 2000)
        self.cluster.ok("lease", "revoke", lease)
        self.assertEqual(len(watch.json()["instances"]), 0)

    def test_a_failed_call_goes_to_another_instance_and_the_next_ones_too(self) -> None:
        self.add("api", "a")
        self.add("api", "b", address=f"127.0.0.1:{free_ports(1)[0]}")
        caller = self.caller("api")
        calls = [call(caller) for _ in range(6)]
        self.assertEqual({(one["status"], one["id"]) for one in calls}, {("200", "a")})
        self.assertEqual(sorted(one["tries"] for one in calls), list("111112"))

    def test_a_broken_check_does_not_empty_a_service(self) -> None:
        for name in "abc":
            self.add("web", name)
        caller = self.caller("web")
        self.cluster.ok("mark", "web", "a", "critical")
        self.await_calls(caller, "bc")
        self.cluster.ok("mark", "web", "b", "critical")
        self.await_calls(caller, "c")
        self.cluster.ok("mark", "web", "c", "critical")
        self.await_calls(caller, "abc", "health_ignored")
        self.assertEqual(ids(self.cluster.ok("resolve", "web", "--healthy")), "")

    def test_a_service_does_not_fail_open_to_strict_instances_or_to_instances_that_never_passed(self) -> None:
        self.add("sql", "a")
        self.add("sql", "b", "--strict-health")
        self.add("sql", "c", "--health", "critical")
        caller = self.caller("sql")
        self.await_calls(caller, "ab")
        for name in "ab":
            self.cluster.ok("mark", "sql", name, "critical")
        self.await_calls(caller, "a", "health_ignored")
        self.cluster.ok("maintenance", "sql", "a", "on")
        eventually(lambda: called(caller)[0] == "-", "no instance gets calls")

    def test_instances_that_lost_their_leases_stay_in_use_also_after_a_restart_of_the_caller(self) -> None:
        cache = self.cluster.dir / "cut.cache"
        leases = []
        for name in "ab":
            registered = self.cluster.spawn("register", "cut", "--id", name, "--address", self.address, "--ttl", "1m")
            leases.append(registered.json()["lease"])
            registered.send(signal.SIGKILL)
        caller = self.caller("cut", cache)
        self.await_calls(caller, "ab")
        self.cluster.ok("lease", "revoke", leases[0])
        self.await_calls(caller, "b")
        self.cluster.ok("lease", "revoke", leases[1])
        self.await_calls(caller, "ab", "leases_lost")
        caller.process.stdin.close()
        self.assertEqual(caller.end(), 0)
        caller = self.caller("cut", cache)
        self.assertEqual(called(caller), ("ab", "leases_lost"))
        self.add("cut", "c")
        self.await_calls(caller, "c")
        self.cluster.ok("deregister", "cut", "c")
        self.await_calls(caller, "-")


class Outages(WithServices):
    def assert_grows_old(self, caller: Running, cut_at: float, current_at: float) -> None:
        """Its age counts from between `current_at` and `cut_at`."""
        eventually(lambda: call(caller)["age_ms"] != "0", "the caller notices")
        least = time.monotonic() - cut_at - 0.1
        answer = call(caller)
        self.assertEqual(answer["status"], "200")
        self.assertGreaterEqual(int(answer["age_ms"]) / 1000, least)
        self.assertLessEqual(int(answer["age_ms"]) / 1000, time.monotonic() - current_at)

    @background.case
    def test_a_caller_serves_on_while_its_member_hangs_and_starts_from_its_cache_while_it_is_down(self) -> None:
        cluster = self.cluster = self.enterContext(Cluster(members=1))
        cache = cluster.dir / "web.cache"
        self.add("web", "a")
        begun = time.monotonic()
        caller = self.caller("web", cache)
        self.assertEqual(call(self.caller("web", cluster.dir / "missing" / "web.cache"))["id"], "a")
        eventually(cache.exists, "the cache is written")
        cluster.kill("n1", signal.SIGSTOP)
        cut_at = time.monotonic()
        self.assert_grows_old(caller, cut_at, begun)
        caller.close()
        cluster.kill("n1")

        cluster.variables["HOLDFAST_TIMEOUT"] = "300ms"
        foreign = self.caller("db", cache)
        self.assertEqual(foreign.end(), 1)
        self.assertRegex(foreign.errors(), "no member could be reached.*belongs to another service")
        cluster.variables["HOLDFAST_TIMEOUT"] = "1s"
        caller = self.caller("web", cache)
        self.assert_grows_old(caller, cut_at, begun)
        del cluster.variables["HOLDFAST_TIMEOUT"]
        cluster.start("n1")
        cluster.await_ready("n1")
        self.add("web", "b")
        self.await_calls(caller, "ab")
        eventually(lambda: call(caller)["age_ms"] == "0", "it is served again")

    @background.case
    def test_nobody_goes_back_in_time_at_a_lagging_member_and_no_quorum_is_no_service(self) -> None:
        cluster = self.cluster = self.enterContext(Cluster())
        leader = cluster.leader()
        lagging, other = [name for name in cluster.names if name != leader]
        there = cluster.endpoint(lagging)
        self.add("web", "a")
        cluster.ok("resolve", "web", endpoints=there)
        cluster.kill(lagging, signal.SIGTERM)
        self.add("web", "b")
        begun = time.monotonic()
        watch = cluster.spawn("resolve", "web", "--watch", endpoints=cluster.endpoint(leader))
        caller = self.caller("web", endpoints=cluster.endpoint(leader))
        self.assertEqual((ids(watch.json()), called(caller)[0]), ("ab", "ab"))

        cluster.kill(other)
        eventually(lambda: call(caller)["age_ms"] != "0", "the member notices that it has no quorum")
        self.assert_grows_old(caller, time.monotonic(), begun)
        cluster.kill(leader)
        cluster.start(lagging)
        for process in (watch, caller):
            eventually(lambda pid=process.pid: connections(pid, {lagging: cluster.client_ports[lagging]}), "it has moved")
        self.assertNotIn("b", ids(cluster.spawn("resolve", "web", "--watch", endpoints=there).json()))
        self.assertEqual(called(caller)[0], "ab")
        cluster.start(leader)
        cluster.await_ready(leader)
        cluster.leader()
        self.add("web", "c")
        self.assertEqual(ids(watch.json()), "abc")
        self.await_calls(caller, "abc")
