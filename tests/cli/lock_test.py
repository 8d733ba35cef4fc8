"""lock without COMMAND, and locks: the fine print that scripts rely on."""
import os
import re
import signal
import subprocess
import time
import unittest

from background import in_background, load_tests  # noqa: F401
from cluster import BIN, PATIENCE, Running, eventually
from single_node import SingleNode


class Locking(SingleNode):
    def hold(self, name, *words):
        """A lock held for as long as its standard input is open."""
        running = self.spawn("lock", name, *words, stdin=subprocess.PIPE)
        return running, running.json()

    def lock(self, name):
        locks = self.ok("locks", name)["locks"]
        return locks[0] if locks else {"lock": name, "holders": [], "queue": []}

    def await_queue(self, name, length):
        eventually(lambda: len(self.lock(name)["queue"]) == length, f"{length} wait for {name}")

    def test_shapes(self):
        holder, locked = self.hold("shape", "--owner", "alice")
        self.assert_keys(locked, "lock", "token", "lease")
        self.assertEqual(locked["lock"], "shape")
        self.assertRegex(locked["lease"], r"^[0-9a-f]{16}$")
        self.spawn("lock", "shape", "--owner", "bob", stdin=subprocess.PIPE)
        self.await_queue("shape", 1)
        shown = self.ok("locks", "shape")
        self.assert_keys(shown, "locks")
        lock = shown["locks"][0]
        self.assert_keys(lock, "lock", "holders", "queue")
        self.assert_keys(lock["holders"][0], "token", "lease", "mode", "owner", "held_ms")
        self.assert_keys(lock["queue"][0], "position", "lease", "mode", "owner", "waiting_ms")
        held, waiting = lock["holders"][0], lock["queue"][0]
        self.assertEqual((held["token"], held["lease"], held["mode"], held["owner"]),
                         (locked["token"], locked["lease"], "exclusive", "alice"))
        self.assertEqual((waiting["position"], waiting["mode"], waiting["owner"]), (1, "exclusive", "bob"))
        self.assertIn("shape", [one["lock"] for one in self.ok("locks")["locks"]])
        holder.process.stdin.close()
        self.assertEqual(holder.end(), 0)

    def test_it_holds_until_the_end_of_input_and_then_it_is_free(self):
        holder, locked = self.hold("input")
        holder.process.stdin.write(b"what is typed is not heeded\n")
        holder.process.stdin.flush()
        self.assertEqual(self.run_cli("lock", "input", "--try").status, 1)
        holder.process.stdin.close()
        self.assertEqual(holder.end(), 0)
        again = self.ok("lock", "input", "--try")
        self.assertGreater(again["token"], locked["token"])
        self.assertEqual(self.ok("locks", "input"), {"locks": []})

    def test_it_holds_until_a_signal_and_then_it_is_free(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            holder, _ = self.hold("signal")
            holder.send(number)
            self.assertEqual(holder.end(), 0)
            self.assertEqual(self.lock("signal")["holders"], [])

    def test_try_is_told_at_once_who_holds_it(self):
        self.hold("tried", "--owner", "alice of the night shift")
        began = time.monotonic()
        done = self.run_cli("lock", "tried", "--try", "--timeout", "50s")
        self.assert_refused(done, 1, "tried", "alice of the night shift")
        self.assertEqual(done.out, b"")
        self.assertLess(time.monotonic() - began, PATIENCE)

    @in_background
    def test_wait_is_bounded_by_itself_and_not_by_the_timeout(self):
        self.hold("waited", "--owner", "alice")
        began = time.monotonic()
        done = self.cluster.run("lock", "waited", "--wait", "5s", options=("--timeout", "3s"))
        self.assert_refused(done, 1, "waited", "alice", "5s")
        self.assertGreaterEqual(time.monotonic() - began, 5.0)
        self.assertEqual(self.lock("waited")["queue"], [])

    @in_background
    def test_without_wait_it_waits_as_long_as_it_takes(self):
        holder, first = self.hold("patient")
        waiter = self.spawn("lock", "patient", options=("-o", "json", "--timeout", "3s"), stdin=subprocess.PIPE)
        self.await_queue("patient", 1)
        self.outlast(7)  # two timeouts
        self.assertFalse(waiter.has_output())
        holder.process.stdin.close()
        self.assertGreater(waiter.json()["token"], first["token"])

    def test_the_end_of_input_counts_only_once_it_holds(self):
        holder, _ = self.hold("early")
        read_end, write_end = os.pipe()
        os.close(write_end)  # its input has ended from the start
        waiter = self.spawn("lock", "early", stdin=read_end)
        os.close(read_end)
        self.await_queue("early", 1)
        holder.process.stdin.close()
        self.assertEqual(waiter.json()["lock"], "early")
        self.assertEqual(waiter.end(), 0)

    def test_a_signal_ends_the_wait_and_gives_up_the_place(self):
        self.hold("given-up")
        for number in (signal.SIGTERM, signal.SIGINT):
            waiter = self.spawn("lock", "given-up", stdin=subprocess.PIPE)
            self.await_queue("given-up", 1)
            waiter.send(number)
            self.assertEqual(waiter.end(), 128 + number)
            self.assertEqual(self.lock("given-up")["queue"], [])

    @in_background
    def test_a_killed_holder_is_released_by_the_end_of_its_lease(self):
        holder, _ = self.hold("killed", "--ttl", "6s")
        holder.send(signal.SIGKILL)
        self.assertEqual(self.run_cli("lock", "killed", "--try").status, 1)
        self.ok("lock", "killed", "--wait", "10s")

    @in_background
    def test_a_lost_lock_exits_1(self):
        holder, locked = self.hold("revoked", "--ttl", "6s")
        self.ok("lease", "revoke", locked["lease"])
        self.assertEqual(holder.end(), 1)
        self.assertIn("lost", holder.errors())

    @in_background
    def test_a_lock_lost_while_it_was_stopped_exits_1_once_it_continues(self):
        holder, _ = self.hold("stopped", "--ttl", "2s")
        holder.send(signal.SIGSTOP)
        self.ok("lock", "stopped", "--wait", "10s")
        holder.send(signal.SIGCONT)
        self.assertEqual(holder.end(), 1)
        self.assertIn("lost", holder.errors())

    @in_background
    def test_a_stopped_holder_whose_input_ended_meanwhile_exits_1_too(self):
        holder, _ = self.hold("stopped-input", "--ttl", "2s")
        holder.send(signal.SIGSTOP)
        self.ok("lock", "stopped-input", "--wait", "10s")
        holder.process.stdin.close()
        holder.send(signal.SIGCONT)
        self.assertEqual(holder.end(), 1)

    @in_background
    def test_its_lease_is_kept_alive(self):
        holder, locked = self.hold("kept", "--ttl", "6s")
        self.outlast(9)  # longer than one renewal lasts
        self.assertEqual(self.lock("kept")["holders"][0]["token"], locked["token"])
        self.assertIsNone(holder.process.poll())

    def test_text_says_what_is_held(self):
        running = self.spawn("lock", "said", options=())
        self.assertRegex(running.line(), re.compile(r"said.*token \d+"))
        running.send(signal.SIGTERM)
        self.assertEqual(running.end(), 0)

    @in_background
    def test_an_input_that_never_was_one_is_no_wish_to_release(self):
        """/dev/null is what a script gives to what it starts in the background; closed is what some daemons leave."""
        program = str(BIN / "holdfast")
        holders = {}
        for name, redirection in (("null", "</dev/null"), ("closed", "<&-"), ("write-only", "0>/dev/null")):
            script = f'exec "$0" lock {name} --ttl 6s {redirection}'
            holders[name] = Running(["/bin/sh", "-c", script, program], self.cluster.environment())
            self.addCleanup(holders[name].close)
            holders[name].line()
        self.outlast(6)
        for name, holder in holders.items():
            self.assertEqual(len(self.lock(name)["holders"]), 1, name)
            holder.send(signal.SIGTERM)
            self.assertEqual(holder.end(), 0, name)
            self.assertEqual(self.lock(name)["holders"], [])

    def test_in_the_background_of_a_script_it_holds_until_it_is_killed(self):
        script = '"$0" lock script & read line; kill $!; wait $!; echo status $?'
        running = Running(["/bin/sh", "-c", script, str(BIN / "holdfast")], self.cluster.environment(), stdin=subprocess.PIPE)
        self.addCleanup(running.close)
        self.assertIn("held", running.line())
        self.assertEqual(self.run_cli("lock", "script", "--try").status, 1)
        running.process.stdin.close()
        self.assertEqual(running.line(), "status 0")
        self.assertEqual(self.lock("script")["holders"], [])


if __name__ == "__main__":
    unittest.main()
