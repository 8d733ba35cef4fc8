"""holdfast commands inside the COMMAND of lock or elect: overtaking, nested readers and proclaim."""
import os
import signal
import unittest

from background import in_background, load_tests  # noqa: F401
from claims import Claims
from cluster import BIN, eventually
from guard_test import children, runs

HOLDFAST = BIN / "holdfast"


class Nested(Claims):
    def job(self, name, *inner, options=()):
        """Holds a lock, and runs the inner holdfast command under it after proceed()."""
        running = self.claim("outer", "lock", name, *options, "--", "sh", "-c", 'read line; exec "$@"', "sh", HOLDFAST, *inner)
        self.assertEqual(running.json()["lock"], name)
        return running

    def proceed(self, job):
        job.process.stdin.close()


class Overtaking(Nested):
    def test_a_nested_request_overtakes_the_claim_that_it_blocks_and_the_waiters_behind(self):
        for options in ((), ("--try",)):
            job = self.job("a1", "lock", "b1", *options, "--", "true")
            both = self.claim("both", "lock", "a1", "--also", "b1")
            behind = self.claim("behind", "lock", "b1", "--", "true")
            self.finish(job)
            self.assertEqual((self.owners("b1"), self.owners("b1", "queue")), (["both"], ["behind"]))
            self.finish(both)
            self.assertEqual(behind.end(), 0)

    def test_it_overtakes_a_claim_that_it_blocks_through_another_claim(self):
        job = self.job("a2", "lock", "c2", "--", "true")
        waiters = [self.claim(first, "lock", first, "--also", second, "--", "true") for first, second in (("a2", "b2"), ("b2", "c2"))]
        self.finish(job)
        self.assertEqual([waiter.end() for waiter in waiters], [0, 0])

    def test_it_still_waits_for_the_holder(self):
        holder = self.claim("holder", "lock", "b3")
        job = self.job("a3", "lock", "b3", "--owner", "inner", "--", "true")
        both = self.claim("both", "lock", "a3", "--also", "b3", "--", "true")
        self.proceed(job)
        eventually(lambda: self.owners("b3", "queue") == ["both", "inner"], "the nested request waits")
        self.finish(holder)
        self.assertEqual((job.end(), both.end()), (0, 0))

    def test_an_unrelated_nested_request_keeps_its_place(self):
        holder = self.claim("holder", "lock", "a4")
        both = self.claim("both", "lock", "a4", "--also", "b4")
        job = self.job("unrelated", "lock", "b4", "--owner", "inner", "--", "true")
        self.proceed(job)
        eventually(lambda: self.owners("b4", "queue") == ["both", "inner"], "the nested request waits")
        self.finish(holder)
        self.assertEqual(self.owners("b4"), ["both"])
        self.finish(both)
        self.assertEqual(job.end(), 0)


class Readers(Nested):
    def start_reader(self, name, *words):
        """Starts a nested reader that is no descendant of the outer holder. Returns its wrapper and its command's pid."""
        lease = self.lock(name)["holders"][0]["lease"]
        reader = self.cluster.spawn_program("/usr/bin/env", f"HOLDFAST_LEASE={lease}", HOLDFAST, "lock", name, "--shared",
                                            "--lost-status", "9", *words, "--", "sh", "-c", "echo $$; exec sleep 60")
        return reader, int(reader.line())

    def test_a_reader_uses_the_outer_hold_while_a_writer_waits(self):
        script = f'{HOLDFAST} lock db --shared -- sh -c \'echo $HOLDFAST_TOKEN $HOLDFAST_LEASE\' && ' \
                 f'{HOLDFAST} locks db --holds $HOLDFAST_TOKEN'
        for mode in ((), ("--shared",)):
            job = self.job("db", "lock", "db", "--shared", "--", "sh", "-c", script, options=mode)
            outer, = self.lock("db")["holders"]
            writer = self.claim("writer", "lock", "db", "--", "true")
            self.proceed(job)
            self.assertEqual(job.line(), f"{outer['token']} {outer['lease']}")
            self.assertEqual((job.end(), writer.end()), (0, 0), job.errors())

    @in_background
    def test_a_reader_follows_the_outer_lease_and_stops_when_the_outer_hold_ends(self):
        outer = self.claim("outer", "lock", "ends", "--ttl", "8s")
        reader, pid = self.start_reader("ends", "--ttl", "1h")
        self.outlast(8)
        self.assertTrue(runs(pid), reader.errors())
        self.finish(outer)
        self.assertEqual((reader.end(), runs(pid)), (9, False))

    def test_a_killed_reader_leaves_the_outer_hold_alone(self):
        outer = self.claim("outer", "lock", "kept")
        for victim in ("guard", "wrapper"):
            reader, pid = self.start_reader("kept")
            guard, = children(reader.pid)
            os.kill(guard if victim == "guard" else reader.pid, signal.SIGKILL)
            reader.end()
            eventually(lambda guard=guard, pid=pid: not runs(guard) and not runs(pid), "the guard and the command have exited", 5)
            self.assertEqual(self.owners("kept"), ["outer"])
        self.finish(outer)


class Proclaiming(Nested):
    def test_proclaim_uses_the_token_of_its_election_at_any_depth(self):
        names = ("outer, with: é", "inner")
        script = 'for name; do "$0" proclaim "$name" "new $name" && "$0" observe "$name" --once; done'
        done = self.run_cli("elect", names[0], "old", "--", HOLDFAST, "lock", "p1", "--", HOLDFAST, "elect", names[1], "old", "--",
                            HOLDFAST, "lock", "p2", "--", "sh", "-c", script, HOLDFAST, *names, text=True)
        self.assertEqual(done.out.decode().splitlines(), [f"new {name}" for name in names], done)

    def test_an_explicit_token_takes_precedence(self):
        self.assert_refused(self.run_cli("elect", "p3", "old", "--", HOLDFAST, "proclaim", "p3", "new", "--token", "999999"), 1, "999999")

    def test_outside_of_elect_the_token_comes_from_the_environment(self):
        token = self.claim("leader", "elect", "p4", "old").json()["token"]
        self.assertEqual(self.cluster.spawn_program("/usr/bin/env", f"HOLDFAST_TOKEN={token}", HOLDFAST, "proclaim", "p4", "new").end(), 0)


if __name__ == "__main__":
    unittest.main()
