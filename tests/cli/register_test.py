"""register keeps an instance registered, alone or for as long as COMMAND runs, and never reads standard input."""
import os
import signal
import socket
import subprocess
import time
import unittest

from background import in_background, load_tests  # noqa: F401
from cluster import BIN, Cluster, eventually, free_ports
from single_node import SingleNode


class Register(SingleNode):
    def instances(self, service):
        return [one["id"] for one in self.ok("resolve", service)["instances"]]

    def register(self, service, *words, **how):
        return self.spawn("register", service, "--id", "one", "--address", "127.0.0.1:80", *words, **how)

    def test_weight_and_health_are_what_its_options_say(self):
        def shown(*words):
            running = self.register("weighed", *words)
            running.json()
            one = self.ok("resolve", "weighed")["instances"][0]
            running.send(signal.SIGTERM)
            self.assertEqual(running.end(), 0)
            return one["weight"], one["health"]
        self.assertEqual(shown(), (1, "passing"))
        self.assertEqual(shown("--weight", "0", "--health", "warning"), (0, "warning"))
        for words in (("--weight", "-1"), ("--weight", "4294967296"), ("--health", "ill")):
            done = self.run_cli("register", "weighed", "--id", "one", "--address", "127.0.0.1:80", *words)
            self.assert_refused(done, 2, words[0], words[1])

    @in_background
    def test_it_stays_registered_until_a_signal(self):
        registered = {number: self.register(number.name, "--ttl", "5s") for number in (signal.SIGTERM, signal.SIGINT)}
        leases = {number: running.json()["lease"] for number, running in registered.items()}
        self.outlast(7)  # longer than one renewal lasts
        for number, running in registered.items():
            self.assertEqual([one["lease"] for one in self.ok("resolve", number.name)["instances"]], [leases[number]])
            running.send(number)
            self.assertEqual(running.end(), 0)
            self.assertEqual(self.instances(number.name), [])

    def test_the_end_of_input_does_not_end_it(self):
        running = self.register("deaf", stdin=subprocess.DEVNULL)
        running.line()
        self.ok("put", "a-call", "that takes a while")
        self.assertIsNone(running.process.poll())
        self.assertEqual(self.instances("deaf"), ["one"])

    def test_it_never_reads_standard_input(self):
        read_end, write_end = os.pipe()
        os.write(write_end, b"untouched")
        os.close(write_end)
        running = self.register("unread", stdin=read_end)
        running.line()
        running.process.terminate()
        running.end()
        self.assertEqual(os.read(read_end, 100), b"untouched")
        os.close(read_end)

    def test_a_command_gets_the_input_and_its_end_deregisters(self):
        read_end, write_end = os.pipe()
        running = self.register("command", "--", "sh", "-c", "read line; echo \"$line\"; exit 5", stdin=read_end)
        os.close(read_end)
        self.assertEqual(running.json()["service"], "command")
        self.assertEqual(self.instances("command"), ["one"])
        os.write(write_end, b"a line\n")
        os.close(write_end)
        self.assertEqual(running.line(), "a line")
        self.assertEqual(running.end(), 5)
        self.assertEqual(self.instances("command"), [])

    def test_a_command_outlives_a_lost_lease_and_is_registered_again(self):
        running = self.register("lost", "--ttl", "6s", "--", "sh", "-c", "read line; exit 5", stdin=subprocess.PIPE)
        lease = running.json()["lease"]
        self.ok("lease", "revoke", lease)
        eventually(lambda: [one["lease"] for one in self.ok("resolve", "lost")["instances"]] not in ([], [lease]),
                   "it is registered under another lease")
        running.process.stdin.close()
        self.assertEqual(running.end(), 5)
        self.assertEqual(self.instances("lost"), [])

    def test_told_to_end_it_is_deregistered_before_the_command_knows(self):
        look = f"{BIN / 'holdfast'} -o json resolve"
        for number, listed in ((signal.SIGTERM, 0), (signal.SIGINT, 0), (signal.SIGHUP, 1), (signal.SIGUSR1, 1)):
            name = f"told-{int(number)}"
            running = self.register(name, "--", "sh", "-c", f"trap '{look} {name}; exit 3' TERM INT HUP USR1; echo ready; while :; do sleep 0.02; done")
            running.line()
            self.assertEqual(running.line(), "ready")
            running.send(number)
            self.assertEqual(len(running.json()["instances"]), listed, name)
            self.assertEqual(running.end(), 3)
            self.assertEqual(self.instances(name), [])

    def test_a_command_outlives_the_wrapper_that_is_killed(self):
        running = self.register("orphan", "--ttl", "2s", "--", "sh", "-c", "echo $$; exec sleep 1000")
        running.line()
        service = int(running.line())
        self.addCleanup(os.kill, service, signal.SIGKILL)
        running.send(signal.SIGKILL)
        eventually(lambda: self.instances("orphan") == [], "the instance is gone")
        with open(f"/proc/{service}/status") as status:
            self.assertRegex(status.read(), r"State:\t[^ZX]")

    def test_alone_it_registers_anew_after_a_lost_lease(self):
        running = self.register("anew", "--ttl", "6s")
        lease = running.json()["lease"]
        self.ok("lease", "revoke", lease)
        eventually(lambda: [one["lease"] for one in self.ok("resolve", "anew")["instances"]] not in ([], [lease]),
                   "it is registered under another lease")
        running.process.terminate()
        self.assertEqual(running.end(), 0)
        self.assertEqual(self.instances("anew"), [])

    def test_a_killed_one_disappears_with_its_lease(self):
        running = self.register("killed", "--ttl", "2s")
        running.line()
        running.send(signal.SIGKILL)
        eventually(lambda: self.instances("killed") == [], "the instance is gone")

    def test_the_same_id_takes_the_place_of_the_one_before(self):
        self.register("replaced").line()
        second = self.register("replaced")
        lease = second.json()["lease"]
        self.assertEqual([one["lease"] for one in self.ok("resolve", "replaced")["instances"]], [lease])


class Starting(SingleNode):
    def register(self, service, *words, command=("cat",)):
        self.port, = free_ports(1)
        running = self.spawn("register", service, "--id", "1", "--address", f"127.0.0.1:{self.port}", *words, "--", *command, stdin=subprocess.PIPE)
        running.json()
        return running

    def listed(self, service, field="health"):
        return [one[field] for one in self.ok("resolve", service)["instances"]]

    @in_background
    def test_it_is_critical_until_its_address_accepts_connections_or_for_30_seconds(self):
        began = time.monotonic()
        worker = self.register("worker")
        for health in ("passing", "warning"):
            running = self.register(health, "--health", health)
            self.assertEqual(self.listed(health), ["critical"])
            with socket.create_server(("127.0.0.1", self.port)):
                eventually(lambda: self.listed(health) == [health], "it has the health that it was given")
            self.assertEqual(running.errors(), "")
        self.assertEqual(self.listed("worker"), ["critical"])
        eventually(lambda: "does not accept connections" in worker.errors(), "a warning", 45)
        self.assertGreater(time.monotonic() - began, 30)
        eventually(lambda: self.listed("worker") == ["passing"], "it passes all the same")

    def test_with_no_wait_it_passes_at_once(self):
        self.register("eager", "--no-wait")
        self.assertEqual(self.listed("eager"), ["passing"])

    def test_an_address_that_nobody_can_call_is_refused_or_replaced(self):
        for address in ("0.0.0.0:8080", "[::]:8080", "0:8080"):
            self.assert_refused(self.run_cli("register", "any", "--id", "1", "--address", address, "--", "true"), 2, address, "auto:8080")
        self.spawn("register", "any", "--id", "1", "--address", "auto:8080").line()
        own = subprocess.run(["hostname", "-I"], capture_output=True, text=True, check=False).stdout.split()
        self.assertIn(self.listed("any", "address")[0], [one for one in own if not one.startswith("169.254.")] or ["127.0.0.1"])

    def test_callers_drain_between_the_deregistration_and_the_signal(self):
        for drain, signals, least in (("1s", 1, 1), ("1h", 2, 0)):
            running = self.register("drained", "--drain", drain, command=("sh", "-c", "echo on; exec cat"))
            running.line()
            began = time.monotonic()
            for _ in range(signals):
                self.assertIsNone(running.process.poll())
                running.send(signal.SIGTERM)
                eventually(lambda: not self.listed("drained"), "it is off the list")
            self.assertEqual(running.end(), 128 + signal.SIGTERM)
            self.assertGreater(time.monotonic() - began, least)

    def test_a_second_start_that_fails_leaves_the_first_listed_and_both_are_told(self):
        first, port = self.register("twice", "--no-wait", "--ttl", "6s"), self.port
        second = self.register("twice", command=("false",))
        self.assertEqual(second.end(), 1)
        self.assertIn(f"another process with the same ID, at 127.0.0.1:{port}", second.errors())
        eventually(lambda: "it is registered again" in first.errors(), "the first is told")
        self.assertEqual((self.listed("twice", "port"), self.listed("twice")), ([port], ["passing"]))


class BeforeTheRegistry(unittest.TestCase):
    def start(self, **how):
        """A service without a certificate, and only then a member."""
        cluster = Cluster(members=1, **how)
        self.addCleanup(cluster.close)
        cluster.variables = {}
        running = cluster.spawn("register", "web", "--id", "1", "--address", "127.0.0.1:1", "--timeout", "500ms", "--ttl", "6s", "--",
                                "sh", "-c", "echo started; read line; exit 5", stdin=subprocess.PIPE)
        self.assertEqual(running.line(), "started")
        cluster.start("n1")
        cluster.await_ready("n1")
        return cluster, running

    @in_background
    def test_a_service_starts_is_listed_once_a_member_is_up_and_hears_of_outages(self):
        cluster, running = self.start()
        self.assertEqual(running.json()["lease"], cluster.ok("resolve", "web")["instances"][0]["lease"])
        cluster.kill("n1")
        eventually(lambda: "cannot be renewed" in running.errors(), "it tells of the outage")
        cluster.start("n1")
        eventually(lambda: "it is registered again" in running.errors(), "it tells of its end")

    def test_a_refusal_is_told_and_final_and_the_service_runs_on(self):
        _, running = self.start(tls=True)
        eventually(lambda: "restart this command" in running.errors(), "it gives up")
        self.assertIn("TLS", running.errors())
        running.process.stdin.close()
        self.assertEqual(running.end(), 5)


class Operated(SingleNode):
    """What an operator says of an instance holds, whatever its process does."""

    def register(self, *words):
        running = self.spawn("register", "web", "--id", "one", "--address", "127.0.0.1:80", "--ttl", "4s", *words)
        return running, running.json()["lease"]

    def listed(self, *words):
        return [one["lease"] for one in self.ok("resolve", "web", *words)["instances"]]

    def pause(self, running):
        """Stops the process until its lease has ended."""
        running.send(signal.SIGSTOP)
        self.outlast(4)
        eventually(lambda: not self.listed(), "the instance is gone with its lease")

    @in_background
    def test_maintenance_holds_over_a_pause_and_a_restart(self):
        running, lease = self.register()
        self.ok("maintenance", "web", "one", "on")
        self.pause(running)
        running.send(signal.SIGCONT)
        eventually(self.listed, "it is registered again")
        self.assertNotIn(lease, self.listed())
        self.assertEqual(self.listed("--healthy"), [])
        running.send(signal.SIGTERM)
        self.assertEqual(running.end(), 0)

        self.register()
        self.assertEqual((len(self.listed()), self.listed("--healthy")), (1, []))
        self.assertIn("in maintenance", self.run_cli("resolve", "web", text=True).out.decode())
        self.ok("maintenance", "web", "one", "off")
        self.assertEqual(len(self.listed("--healthy")), 1)

    @in_background
    def test_maintenance_is_set_and_cleared_while_the_instance_is_away(self):
        running, _ = self.register()
        self.pause(running)
        self.ok("maintenance", "web", "one", "on")
        running.send(signal.SIGCONT)
        eventually(self.listed, "it is registered again")
        self.assertEqual(self.listed("--healthy"), [])
        self.pause(running)
        self.ok("maintenance", "web", "one", "off")
        running.send(signal.SIGCONT)
        eventually(lambda: self.listed("--healthy"), "it is registered again, and in rotation")

    def test_a_deregistered_service_is_told_runs_on_and_stays_away(self):
        running, _ = self.register("--", "sleep", "1000")
        self.ok("deregister", "web", "one")
        eventually(lambda: "deregistered" in running.errors(), "its owner is told")
        self.assertEqual(running.errors().count("\n"), 1, running.errors())
        self.assertIsNone(running.process.poll())
        self.assertEqual(self.listed(), [])
        running.send(signal.SIGTERM)
        running.end()
        self.assertEqual(running.errors().count("\n"), 1, running.errors())

        again, lease = self.register()
        self.assertEqual(self.listed(), [lease])
        again.send(signal.SIGTERM)
        self.assertEqual(again.end(), 0)

    @in_background
    def test_a_service_that_was_deregistered_while_it_stood_still_stays_away(self):
        running, lease = self.register()
        running.send(signal.SIGSTOP)
        self.ok("deregister", "web", "one")
        self.outlast(4)
        eventually(lambda: self.run_cli("lease", "show", lease).status == 1, "its lease has ended, too")
        running.send(signal.SIGCONT)
        eventually(lambda: "deregistered" in running.errors(), "its owner is told")
        self.assertEqual(self.listed(), [])

    def test_a_service_comes_back_when_another_of_its_id_has_gone(self):
        first, lease = self.register()
        second, other = self.register()
        self.assertEqual(self.listed(), [other])
        eventually(lambda: "another process" in first.errors(), "the first is told")
        second.send(signal.SIGTERM)
        self.assertEqual(second.end(), 0)
        eventually(lambda: self.listed() == [lease], "the first is listed again")


TTL = 2.0


class Outage(SingleNode):
    def start(self, script):
        """A service that runs `script` and prints its lines."""
        running = self.spawn("register", "web", "--id", "one", "--address", "127.0.0.1:80", "--ttl", f"{TTL:g}s", "--", "sh", "-c", f"echo $$; {script}")
        running.line()
        service = int(running.line())
        self.addCleanup(lambda: running.process.poll() is None and os.kill(service, signal.SIGKILL))  # else it outlives a failed test
        return running

    @in_background
    def test_a_command_outlives_an_outage_that_is_longer_than_its_lease(self):
        running = self.start("trap 'exit 4' TERM; while :; do echo serving; sleep 0.05; done")
        self.cluster.kill("n1")
        back_at = time.monotonic() + 3 * TTL
        while time.monotonic() < back_at:
            self.assertEqual(running.line(), "serving")
        self.cluster.start("n1")
        self.cluster.await_ready("n1")

        def is_kept_alive():
            listed = [one["lease"] for one in self.ok("resolve", "web")["instances"]]
            return any(lease["lease"] in listed and lease["remaining_ms"] > 900 * TTL for lease in self.ok("lease", "list")["leases"])
        eventually(is_kept_alive, "it is listed again, under its lease or a new one")
        running.send(signal.SIGTERM)
        self.assertEqual(running.end(), 4)

    def test_told_to_end_in_an_outage_the_command_soon_knows(self):
        running = self.start("trap 'echo told; exit 4' TERM; echo ready; while :; do sleep 0.02; done")
        self.assertEqual(running.line(), "ready")
        self.addCleanup(self.cluster.kill, "n1", signal.SIGCONT)
        self.cluster.kill("n1", signal.SIGSTOP)
        running.send(signal.SIGTERM)
        self.assertEqual(running.line(limit=4), "told")  # --timeout is 5 s
        self.cluster.kill("n1", signal.SIGCONT)
        self.assertEqual(running.end(), 4)


if __name__ == "__main__":
    unittest.main()
