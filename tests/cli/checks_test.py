"""Health: register --check, mark, instances without a lease, and the daemon that checks these."""
import http.server
import os
import pathlib
import signal
import socket
import threading
import unittest

from background import in_background, load_tests  # noqa: F401
from cluster import Cluster, eventually, free_ports
from single_node import SingleNode
from with_users import WithUsers

QUICK = ("--check-interval", "100ms")


class Site(http.server.ThreadingHTTPServer):
    """Answers with `status`, after those in `next`, and keeps the paths that were asked for."""

    def __init__(self, test: unittest.TestCase) -> None:
        site = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                self.send_response(site.next.pop(0) if site.next else site.status)
                self.send_header("Location", "/elsewhere")
                self.end_headers()
                site.paths.append(self.path)

            def log_message(self, format: str, *args: object) -> None:
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        self.status = 200
        self.next: list[int] = []
        self.paths: list[str] = []
        self.address = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        test.addCleanup(self.server_close)
        test.addCleanup(self.shutdown)

    def await_requests(self, count: int) -> None:
        until = len(self.paths) + count
        eventually(lambda: len(self.paths) >= until, f"{count} further requests")


def is_running(pid: int) -> bool:
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def shown(cluster: Cluster, service: str, name: str = "one") -> dict:
    """Empty if it is not listed."""
    done = cluster.run("resolve", service)
    return next((one for one in done.json["instances"] if one["id"] == name), {}) if done.status == 0 else {}


def await_health(cluster: Cluster, service: str, health: str, note: str = "", name: str = "one") -> None:
    def has_it() -> bool:
        one = shown(cluster, service, name)
        return one.get("health") == health and note in one["note"]
    eventually(has_it, f"{service}/{name} is {health}: {note}")


def add(cluster: Cluster, service: str, address: str, *words: str, name: str = "one") -> dict:
    """Registers an instance without a lease."""
    return cluster.ok("register", service, "--id", name, "--address", address, "--no-lease", *words)


class WithChecks(SingleNode):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        add(cls.cluster, "first", "127.0.0.1:1")


class Register(WithChecks):
    def register(self, service: str, address: str, *words: str):
        running = self.spawn("register", service, "--id", "one", "--address", address, *words)
        running.json()
        return running

    def test_an_instance_without_a_lease_has_its_details_and_stays_until_it_is_deregistered(self) -> None:
        registered = add(self.cluster, "details", "127.0.0.1:1", "--port", "metrics=9100", "--port", "admin=81", "--zone", "eu-1a",
                         "--version", "2.1", "--maintenance")
        self.assertEqual(registered, {"service": "details", "id": "one", "lease": ""})
        one = shown(self.cluster, "details")
        self.assertEqual([one[key] for key in ("ports", "zone", "version", "maintenance", "health", "lease")],
                         [{"admin": 81, "metrics": 9100}, "eu-1a", "2.1", True, "passing", ""])
        self.ok("deregister", "details", "one")
        self.assertEqual(shown(self.cluster, "details"), {})

    def test_options_that_are_wrong_or_do_not_go_together_are_refused_with_the_way_out(self) -> None:
        for words, says in ((("--no-lease", "--", "true"), "COMMAND"), (("--no-lease", "--ttl", "5s"), "--check ttl="),
                            (("--no-lease", "--check", "exec=true"), "holdfast check web --exec"),
                            (("--check", "exec"), "exec=COMMAND"), (("--check", "udp"), "http=PATH"),
                            (("--check", "http=health"), "/health"), (("--check", "ttl=soon"), "duration"),
                            (("--check", "ttl=5s", "--check-failures", "2"), "remove the --check-"),
                            (("--check", "tcp", "--check-port", "admin"), "--port admin="),
                            (("--check", "tcp", "--check-successes", "0"), "1 to 100"),
                            (("--check", "tcp", "--health", "passing"), "--health"), (("--remove-after", "1m"), "--check"),
                            (("--port", "8080"), "NAME=NUMBER"), (("--port", "a=65536"), "65535")):
            with self.subTest(words):
                self.assert_refused(self.run_cli("register", "web", "--id", "one", "--address", "127.0.0.1:1", *words), 2, says)

    def test_a_tcp_check_of_a_named_port_passes_without_waiting_for_its_interval(self) -> None:
        port = free_ports(1)[0]
        self.register("tcp", "127.0.0.1:1", "--check", "tcp", "--check-interval", "1h", "--port", f"admin={port}", "--check-port", "admin")
        await_health(self.cluster, "tcp", "critical", "not checked yet")
        with socket.create_server(("127.0.0.1", port)):
            await_health(self.cluster, "tcp", "passing")

    def test_an_http_check_follows_the_status_and_no_redirect_and_overlooks_two_failures(self) -> None:
        site = Site(self)
        running = self.register("http", site.address, "--check", "http=/health?full=1", *QUICK, "--check-timeout", "10s")
        await_health(self.cluster, "http", "passing", "HTTP 200 OK")
        site.next = [500, 500, 200, 500, 500]
        site.await_requests(7)
        self.assertNotIn("fails", running.errors())
        for site.status, health in ((429, "warning"), (302, "critical"), (204, "passing")):
            await_health(self.cluster, "http", health, f"HTTP {site.status}")
        self.assertEqual(set(site.paths), {"/health?full=1"})
        self.assertIn("its check fails: HTTP 302 Found", running.errors())

    def test_an_http_check_fails_when_no_answer_comes(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            self.register("silent", f"localhost:{silent.getsockname()[1]}", "--check", "http=/", "--check-timeout", "200ms",
                          "--check-failures", "1")
            await_health(self.cluster, "silent", "critical", "no HTTP response within 200ms")

    def test_an_exec_check_works_beside_a_command_and_inherits_neither_descriptors_nor_blocked_signals(self) -> None:
        check = "echo $(ls /proc/self/fd) $(grep -E 'Sig(Blk|Ign)' /proc/self/status | cut -f2 | cut -c10-); exit 1"
        running = self.register("exec", "127.0.0.1:1", "--check", f"exec={check}", *QUICK, "--", "tail", "-f", "/dev/null")
        self.addCleanup(running.end)
        self.addCleanup(running.send, signal.SIGTERM)
        await_health(self.cluster, "exec", "warning")
        self.assertEqual(shown(self.cluster, "exec")["note"], "0 1 2 3 0000000 0000000")  # 3 is the one that ls reads

    def test_all_that_an_exec_check_has_started_ends_at_its_timeout_and_with_holdfast(self) -> None:
        for timeout, number in (("500ms", None), ("1h", signal.SIGTERM), ("1h", signal.SIGKILL)):
            with self.subTest(number):
                pids = self.cluster.dir / f"pids-{number}"
                running = self.register(f"hung-{number}", "127.0.0.1:1", "--check", f"exec=tail -f /dev/null & echo $! >>{pids}; wait",
                                        "--check-timeout", timeout, "--check-failures", "1")
                pid = int(eventually(lambda: pids.exists() and pids.read_text().split(), "the check runs")[0])
                if number is None:
                    await_health(self.cluster, "hung-None", "critical", "did not exit within 500ms")
                else:
                    running.send(number)
                    running.end()
                eventually(lambda: not is_running(pid), "what the check has started is killed")

    @in_background
    def test_a_removed_instance_keeps_its_lease_and_is_listed_again_when_its_check_passes(self) -> None:
        add(self.cluster, "removed", "127.0.0.1:1", name="other")
        site = Site(self)
        site.status = 500
        self.register("removed", site.address, "--check", "http=/", *QUICK, "--remove-after", "300ms", "--ttl", "6s")
        eventually(lambda: not shown(self.cluster, "removed"), "it is removed")
        site.await_requests(25)  # longer than between two keepalives, which must not miss it
        self.assertEqual(shown(self.cluster, "removed"), {})
        site.status = 200
        await_health(self.cluster, "removed", "passing")

    def test_an_instance_with_a_ttl_check_is_critical_unless_it_is_marked_in_time(self) -> None:
        self.register("ttl", "127.0.0.1:1", "--check", "ttl=1s")
        await_health(self.cluster, "ttl", "critical", "not marked")
        self.assertEqual(self.ok("mark", "ttl", "one", "passing"), {"service": "ttl", "id": "one", "health": "passing", "note": ""})
        await_health(self.cluster, "ttl", "critical", "not marked in time")

    def test_mark_sets_health_and_note(self) -> None:
        add(self.cluster, "marked", "127.0.0.1:1")
        done = self.run_cli("mark", "marked", "one", "warning", "--note", "disk\x1b[2J", text=True)
        self.assertEqual(done.out, b'marked/one warning: "disk\\x1b[2J"\n')
        await_health(self.cluster, "marked", "warning", "disk\x1b[2J")
        self.assert_refused(self.run_cli("mark", "marked", "two", "passing"), 1, "two")
        self.assert_refused(self.run_cli("mark", "marked", "one", "ill"), 2, "passing, warning, critical")


class Daemon(WithChecks):
    def test_it_checks_instances_without_a_lease_also_removed_ones_and_corrects_the_registry(self) -> None:
        site = Site(self)
        add(self.cluster, "db", "127.0.0.1:1", name="plain")
        self.spawn("register", "db", "--id", "leased", "--address", site.address).json()
        daemon = self.spawn("check", "db", "--every", "100ms")
        add(self.cluster, "db", site.address, "--check", "http=/up", "--check-timeout", "10s", "--remove-after", "300ms")
        self.assertEqual(daemon.json(), {"service": "db", "id": "one", "health": "passing", "note": "HTTP 200 OK"})
        site.await_requests(3)
        self.assertFalse(daemon.has_output())
        self.ok("mark", "db", "one", "critical")
        self.assertEqual(daemon.json()["health"], "passing")
        site.status = 307
        self.assertEqual(daemon.json()["health"], "critical")
        eventually(lambda: not shown(self.cluster, "db"), "it is removed")
        site.status = 200
        await_health(self.cluster, "db", "passing")
        self.assertEqual(set(site.paths), {"/up"})
        self.assertEqual(daemon.errors().count("is not checked"), 1)
        self.assertIn("db/plain is not checked", daemon.errors())
        daemon.send(signal.SIGTERM)
        self.assertEqual(daemon.end(), 0)

    def test_its_command_has_the_instance_in_variables(self) -> None:
        name = f"$(touch {self.cluster.dir}/pasted)"
        add(self.cluster, "run", "localhost:81", "--check", "exec", name=name)
        daemon = self.spawn("check", "run", "--exec", 'echo "$HOLDFAST_INSTANCE $HOLDFAST_HOST $HOLDFAST_ADDRESS $HOLDFAST_PORT"')
        self.assertEqual(daemon.json()["note"], f"{name} localhost 127.0.0.1 81")
        self.assertFalse(os.path.exists(self.cluster.dir / "pasted"))

    @in_background
    def test_a_second_one_takes_over_and_the_first_marks_nothing_after_its_lock_was_lost(self) -> None:
        add(self.cluster, "pair", "127.0.0.1:1")
        first = self.spawn("check", "pair", "--every", "100ms", "--ttl", "6s", "--exec", "echo first")
        await_health(self.cluster, "pair", "passing", "first")
        second = self.spawn("check", "pair", "--every", "100ms", "--exec", "echo second")
        eventually(lambda: "standing by" in second.errors(), "the second stands by")
        first.send(signal.SIGSTOP)
        self.assertEqual(second.json()["note"], "second")
        first.send(signal.SIGCONT)
        eventually(lambda: "standing by" in first.errors(), "the first stands by")
        self.assertEqual(shown(self.cluster, "pair")["note"], "second")
        self.assertFalse(second.has_output())
        second.send(signal.SIGTERM)
        await_health(self.cluster, "pair", "passing", "first")


class OwnCluster(unittest.TestCase):
    @in_background
    def test_what_changed_in_an_outage_is_marked_after_it(self) -> None:
        site = Site(self)
        with Cluster(members=1) as cluster:
            add(cluster, "db", site.address, "--check", "http=/", *QUICK)
            daemon = cluster.spawn("check", "db", "--ttl", "8s")
            own = cluster.spawn("register", "web", "--id", "one", "--address", site.address, "--check", "http=/", *QUICK, "--timeout", "3s")
            for service in ("db", "web"):
                await_health(cluster, service, "passing")
            cluster.kill("n1")
            site.status = 503
            eventually(lambda: "was lost" in daemon.errors() and "fails" in own.errors(), "both have noticed")
            cluster.start("n1")
            for service in ("db", "web"):
                await_health(cluster, service, "critical", "HTTP 503")

    def test_the_daemon_needs_rights_to_its_service_and_its_lock(self) -> None:
        with WithUsers(members=1) as cluster:
            add(cluster, "db", "127.0.0.1:1")
            cluster.enable()
            cluster.add_user("checker", "read,write services:db")
            words = ("check", "db", "--every", "100ms", "--exec", "echo fine")
            self.assertIn("db/holdfast-check", cluster.refusal("checker", *words))
            cluster.ok("role", "grant", "checker", "write", "locks:db/holdfast-check")
            self.assertEqual(cluster.spawn("--token-file", cluster.issue("checker"), *words).json()["note"], "fine")


if __name__ == "__main__":
    unittest.main()
