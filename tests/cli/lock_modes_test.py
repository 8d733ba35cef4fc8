"""Modes and terms of lock, unlock, and elections: what the page's examples do not show."""
import os
import signal
import time
import unittest

import bulk
from background import in_background, load_tests  # noqa: F401
from claims import Claims
from cluster import BIN, eventually
from command_clock import ClockedCommand
from faults import Faulty

# A watch of locks repeats its request after 5 s, and would then find a change that it was not notified of.
BEFORE_NEXT_POLL = 4


class Modes(Claims):
    def test_every_mode_can_try_wait_and_give_up(self):
        for name, held, asked in (("m1", [], ["--shared"]), ("m2", ["--permits", "1"], ["--permits", "1"]), ("m3", [], ["--also", "m4"])):
            with self.subTest(asked):
                holder = self.claim("first", "lock", name, *held)
                self.assert_refused(self.run_cli("lock", name, *asked, "--try", "--busy-status", "9"), 9, "first")
                self.assert_refused(self.run_cli("lock", name, *asked, "--wait", "100ms"), 1, "within 100ms")
                cancelled = self.claim("cancelled", "lock", name, *asked)
                waiter = self.claim("second", "lock", name, *asked)
                cancelled.send(signal.SIGTERM)
                self.assertEqual(cancelled.end(), 143)
                self.finish(holder)
                self.assertEqual(waiter.json()["token"], self.lock(name)["holders"][0]["token"])
                self.finish(waiter)
        self.assertEqual(self.ok("locks", "m4"), {"locks": []})

    def test_shapes(self):
        self.claim("a", "lock", "pool", "--permits", "2")
        lock = self.lock("pool")
        self.assert_keys(lock, "lock", "holders", "queue", "permits")
        self.assertEqual((lock["permits"], lock["holders"][0]["mode"]), (2, "permit"))
        token = lock["holders"][0]["token"]
        self.assertEqual(self.ok("locks", "pool", "--holds", token), {"lock": "pool", "token": token, "holds": True})
        self.assertEqual(self.ok("unlock", "pool", "--now", "--by", "me", "--reason", "test"), {"lock": "pool", "freed": True})
        past = self.ok("locks", "pool", "--past")["past"][0]
        self.assert_keys(past, "token", "mode", "owner", "waited_ms", "held_ms", "ended", "ending", "unlocked")
        self.assertEqual((past["ending"], past["unlocked"]), ("freed", {"by": "me", "why": "test"}))
        self.assertAlmostEqual(past["ended"], time.time(), delta=60)
        self.assertEqual(self.run_cli("locks", "pool", "--holds", token).status, 1)

    def test_wrong_usage_is_said_before_anybody_is_asked(self):
        for words, said in ((["lock", "x", "--permits", "0"], "greater than 0"), (["lock", "x", "--permits", "2", "--shared"], "--shared"),
                            (["lock", "x", "--once", ""], "--once"), (["locks", "--past"], "NAME"), (["locks", "--holds", "1"], "NAME"),
                            (["proclaim", "x", "value"], "--token"), (["elect", "x"], "VALUE"),
                            (["elect", "x", "value", "--signal-command-only"], "needs a COMMAND"),
                            (["register", "x", "--id", "a", "--address", "h:1", "--signal-command-only"], "needs a COMMAND")):
            self.assert_refused(self.run_cli(*words), 2, said)

    def test_what_the_cluster_refuses_names_the_limit(self):
        self.assert_refused(self.run_cli("lock", "x", "--also", "x"), 1, "twice")
        self.assert_refused(self.run_cli("lock", "x", "--lock-delay", "2d"), 1, "at most")
        self.assert_refused(self.run_cli("elect", "x", "v" * 5000), 1, "4096")
        self.assert_refused(self.run_cli("unlock", "x"), 1, "the lock has no holder")
        self.assert_refused(self.run_cli("observe", "", "--once"), 1, "empty")

    def test_a_lock_further_out_is_known_too_and_a_shared_one_is_granted(self):
        inner = [BIN / "holdfast", "lock", "middle", "--", BIN / "holdfast", "lock", "outer", "--busy-status", "9"]
        self.assert_refused(self.run_cli("lock", "outer", "--", *inner, "--", "true"), 9, "enclosing holdfast command")
        self.assertEqual(self.run_cli("lock", "outer", "--shared", "--", *inner, "--shared", "--", "true").status, 0)

    def test_of_machines_that_wait_for_the_same_run_one_makes_it(self):
        holder = self.claim("holder", "lock", "job")
        machines = [self.claim(f"m{number}", "lock", "job", "--once", "monday", "--busy-status", "9", "--", "true") for number in range(3)]
        self.finish(holder)
        self.assertEqual([machine.end() for machine in machines], [0, 9, 9])
        self.assertIn('already started by "m0"', machines[2].errors())

    def test_the_smallest_number_of_permits_applies(self):
        old = self.claim("old", "lock", "rolling", "--permits", "2")
        for owner in ("new-1", "new-2", "new-3", "new-4"):
            self.claim(owner, "lock", "rolling", "--permits", "3")
        self.assertEqual((self.owners("rolling"), self.lock("rolling")["permits"]), (["old", "new-1"], 2))
        self.finish(old)
        self.assertEqual((self.owners("rolling"), self.owners("rolling", "queue")), (["new-1", "new-2", "new-3"], ["new-4"]))
        self.assertEqual(self.run_cli("lock", "rolling", "--shared", "--busy-status", "9", "--try").status, 1)

    def test_two_owners_cannot_hold_a_lock_under_one_lease(self):
        lease = self.post("leases/grant", ttlMs=60_000)[1]["lease"]
        first, retry, second = (self.post("locks/acquire", acquire={"lock": "threads", "lease": lease, "owner": owner})
                                for owner in ("thread-1", "thread-1", "thread-2"))
        self.assertEqual((first[0], retry[0], second[0]), (200, 200, 400), second)
        self.assertEqual(retry[1]["token"], first[1]["token"])
        self.assertEqual(self.owners("threads"), ["thread-1"])

    def test_a_watch_shows_each_new_state(self):
        watch = self.spawn("locks", "watched", "--watch")
        self.assertEqual(watch.json(), {"locks": []})
        holder = self.claim("a", "lock", "watched")
        self.assertEqual(watch.json(BEFORE_NEXT_POLL)["locks"][0]["holders"][0]["owner"], "a")
        self.finish(holder)
        self.assertEqual(watch.json(BEFORE_NEXT_POLL), {"locks": []})


@in_background
class Losses(Claims):
    def test_no_delay_follows_a_release_nor_the_end_of_at_least(self):
        self.ok("lock", "clean", "--lock-delay", "1m", "--", "true")
        self.ok("lock", "clean", "--try", "--lock-delay", "1m", "--ttl", "4s", "--at-least", "4s", "--", "true")
        self.ok("lock", "clean", "--wait", "10s", "--", "true")

    def test_the_delay_follows_a_holder_that_was_killed(self):
        holder = self.claim("killed", "lock", "delayed", "--ttl", "4s", "--lock-delay", "4s")
        waiter = self.claim("next", "lock", "delayed")
        holder.send(signal.SIGKILL)
        killed = time.monotonic()
        eventually(lambda: "delay_ms" in self.lock("delayed"), "the delay")
        waiter.json()
        self.assertGreater(time.monotonic() - killed, 4)
        self.assertEqual(self.ok("locks", "delayed", "--past")["past"][0]["ending"], "lost")

    def test_the_delay_follows_a_command_that_was_ended_although_a_member_answers_again_in_time(self):
        holder = self.claim("cut-off", "lock", "outage", "--ttl", "6s", "--lock-delay", "1m", "--", "sleep", "60")
        holder.json()
        self.cluster.kill("n1", signal.SIGSTOP)
        try:
            self.assertEqual(holder.end(), 1)
        finally:
            self.cluster.kill("n1", signal.SIGCONT)
        eventually(lambda: "delay_ms" in self.lock("outage"), "the delay")

    def test_an_unlocked_command_is_ended_and_told_why_before_the_next_one_starts(self):
        script = "trap '' TERM; echo $$; exec sleep 60"
        holder = self.claim("old", "lock", "stuck", "--ttl", "8s", "--lost-status", "9", "--", "sh", "-c", script)
        token = holder.json()["token"]
        old_is_gone = f"test ! -e /proc/{int(holder.line())}"
        waiter = self.claim("new", "lock", "stuck", "--", "sh", "-c", old_is_gone)
        self.assertEqual(self.ok("unlock", "stuck", "--by", "ana", "--reason", "it hangs"), {"lock": "stuck", "freed": False})
        self.assertEqual((holder.end(), waiter.end()), (9, 0))
        self.assertIn("unlocked by ana: it hangs", holder.errors())
        self.assertEqual(self.run_cli("locks", "stuck", "--holds", token).status, 1)
        self.assertRegex(self.cluster.await_log("n1", "event=unlocked lock=stuck"), rf'event=unlocked lock=stuck token={token} owner=old by=ana why="it hangs"')


@in_background
class GracePeriods(Claims):
    """supervisor_test.cc checks the exact times. All durations here are on the holder's clock, and the member's clock is stopped."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Faulty(members=1))
        cls.cluster.ok("put", "ready", "yes")
        cls.cluster.freeze_time()

    def terminate_holder(self, name, take_away):
        """Returns a holder whose command has received SIGTERM, and cleans up until its input is closed."""
        script = "trap 'echo terminated; read line; echo cleaned; exit' TERM; echo $$; read line"
        holder = ClockedCommand(self.cluster, "lock", name, "--ttl", "6s", "--", "sh", "-c", script)
        self.addCleanup(holder.close)
        lease = holder.json()["lease"]
        self.command = f"/proc/{int(holder.line())}"
        take_away(lease)

        def has_output():
            """A member batches renewals until a timer expires or a linearizable read arrives. With a stopped clock, it needs the read."""
            bulk.post(self.cluster.endpoints, "config/get", {"get": {"range": {"key": "ready"}}})
            return holder.has_output()
        # The renewal after 2 s reports the loss. Without a response, SIGTERM would follow after 3.9 s. The full grace period ends at 5.1 s.
        self.assertLess(holder.run_until(has_output, "the command receives SIGTERM"), 3)
        self.assertEqual(holder.line(), "terminated")
        return holder

    def assert_killed_while_cleaning(self, holder):
        self.assertLess(holder.run_until(lambda: not os.path.exists(self.command), "the command is killed"), 1)
        self.assertEqual(holder.end(), 1)
        self.assertNotIn(b"cleaned", holder.rest + holder.process.stdout.read())

    def test_an_unlocked_command_may_clean_up_while_its_token_is_confirmed(self):
        holder = self.terminate_holder("grace", lambda _: self.ok("unlock", "grace"))
        holder.run_for(1)
        holder.process.stdin.close()
        self.assertEqual((holder.line(), holder.end()), ("cleaned", 1))

    def test_the_grace_period_ends_when_the_cluster_stops_responding(self):
        holder = self.terminate_holder("silent", lambda _: self.ok("unlock", "silent"))
        holder.run_for(0.3)
        self.assertTrue(os.path.exists(self.command), "a confirmation has extended the grace period")
        self.cluster.kill("n1", signal.SIGSTOP)
        self.addCleanup(self.cluster.kill, "n1", signal.SIGCONT)
        holder.members = ()
        self.assert_killed_while_cleaning(holder)

    def test_unlock_now_allows_no_longer_grace_period(self):
        self.assert_killed_while_cleaning(self.terminate_holder("forced", lambda _: self.ok("unlock", "forced", "--now")))

    def test_a_revoked_lease_allows_no_longer_grace_period(self):
        self.assert_killed_while_cleaning(self.terminate_holder("revoked", lambda lease: self.ok("lease", "revoke", lease)))


class Elections(Claims):
    def test_observers_see_each_leader_and_its_value(self):
        self.assert_refused(self.run_cli("observe", "e1", "--once"), 1, "no leader in election e1")
        observer = self.spawn("observe", "e1")
        self.assertEqual(observer.json(), {"election": "e1", "leader": None})
        first = self.claim("a", "elect", "e1", "one")
        token = first.json()["token"]
        self.assertEqual(observer.json(BEFORE_NEXT_POLL)["leader"], {"value": "one", "owner": "a", "token": token})
        second = self.claim("b", "elect", "e1", "two")
        self.ok("proclaim", "e1", "uno", "--token", token)
        self.assertEqual(observer.json(BEFORE_NEXT_POLL)["leader"]["value"], "uno")
        self.assertEqual(self.ok("resign", "e1")["leader"]["value"], "two")
        self.assertEqual((first.end(), observer.json(BEFORE_NEXT_POLL)["leader"]["owner"]), (0, "b"))
        self.assert_refused(self.run_cli("proclaim", "e1", "late", "--token", token), 1, "does not hold")
        self.finish(second)
        self.assertIsNone(observer.json(BEFORE_NEXT_POLL)["leader"])

    def test_a_candidate_can_try_wait_and_give_up(self):
        self.claim("first", "elect", "e5", "one")
        self.assert_refused(self.run_cli("elect", "e5", "two", "--try", "--busy-status", "9"), 9, "first")
        self.assert_refused(self.run_cli("elect", "e5", "two", "--wait", "100ms"), 1, "within 100ms")
        cancelled = self.claim("cancelled", "elect", "e5", "two")
        cancelled.send(signal.SIGTERM)
        self.assertEqual((cancelled.end(), self.owners("e5", "queue")), (143, []))
        for number in (signal.SIGTERM, signal.SIGHUP):
            standby = self.claim("standby", "elect", "e5", "two", "--", "true")
            standby.send(number)
            self.assertEqual((standby.end(), self.owners("e5", "queue")), (128 + number, []))

    def test_the_successor_leads_only_when_all_of_the_old_command_has_ended(self):
        log = self.cluster.dir / "handover"
        slow = f"trap 'sleep 0.5; echo old >>{log}; exit' TERM; {BIN}/holdfast proclaim e2 ready; while sleep 0.05; do :; done"
        old = self.claim("old", "elect", "e2", "starting", "--", "sh", "-c", 'trap "exit 5" TERM; sh -c "$0" & wait', slow)
        eventually(lambda: self.ok("observe", "e2", "--once")["leader"]["value"] == "ready", "its own proclamation")
        self.claim("next", "elect", "e2", "v2")
        named = self.claim("named", "elect", "e2", "v3", "--", "sh", "-c", f"echo new >>{log}; exec sleep 60")
        self.assert_refused(self.run_cli("resign", "e2", "--to", "nobody"), 1, "no waiting candidate")
        self.assertEqual(self.ok("resign", "e2", "--to", "v3")["leader"]["owner"], "named")
        self.assertEqual(old.end(), 5)
        eventually(lambda: log.read_text() == "old\nnew\n", "the old command first")
        named.send(signal.SIGTERM)
        eventually(lambda: self.owners("e2") == ["next"], "the next in the queue")

    def test_what_a_command_leaves_behind_is_ended_before_the_next_leads(self):
        log = self.cluster.dir / "left"
        daemon = f"trap 'sleep 0.3; echo ended >>{log}; exit' TERM; : >{log}; while sleep 0.05; do :; done"
        done = self.run_cli("elect", "e3", "v", "--", "sh", "-c", f'setsid sh -c "$0" >/dev/null 2>&1 & until [ -e {log} ]; do sleep 0.02; done', daemon)
        self.assertEqual((done.status, log.read_text()), (0, "ended\n"))

    def test_a_leader_that_does_not_end_goes_on_leading(self):
        deaf = self.claim("deaf", "elect", "e4", "v", "--", "sh", "-c", "trap '' TERM; echo ready; exec sleep 60")
        self.assertEqual((deaf.json()["lock"], deaf.line()), ("e4", "ready"))
        self.claim("next", "elect", "e4", "w")
        self.assert_refused(self.run_cli("resign", "e4", "--wait", "300ms"), 3, "still the leader", "unlock")
        self.assertEqual(self.lock("e4")["holders"][0]["asked_to_resign"], {"successor": ""})


if __name__ == "__main__":
    unittest.main()
