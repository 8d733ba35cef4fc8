"""Scheduled jobs: --at-least, --at-most and --once."""
import signal
import time
import unittest

from background import in_background, load_tests  # noqa: F401
from claims import Claims
from cluster import BIN, PATIENCE, eventually
from guard_test import runs


class Jobs(Claims):
    def is_free(self, name):
        return self.ok("locks", name)["locks"] == []

    def script(self, name, text, mode=0o755):
        path = self.cluster.dir / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        path.chmod(mode)
        return path


class MinimumHold(Jobs):
    def test_one_of_three_machines_runs_a_short_job(self):
        job = ("--try", "--at-least", "1m", "--busy-status", "0", "--", "echo", "ran")
        jobs = [self.run_cli("lock", "cron", "--owner", f"web-{number}", *job, text=True) for number in range(3)]
        self.assertEqual([(done.status, done.out) for done in jobs], [(0, b"ran\n"), (0, b""), (0, b"")])
        lock = self.lock("cron")
        self.assertEqual((lock["holders"], lock["at_least_owner"]), ([], "web-0"))
        self.assertAlmostEqual(lock["at_least_ms"], 50_000, delta=10_000)
        self.assert_refused(self.run_cli("lock", "cron", "--wait", "100ms"), 1, "minimum hold time", "web-0")
        self.ok("unlock", "cron", "--now")
        self.assertTrue(self.is_free("cron"))

    @in_background
    def test_it_counts_from_the_grant(self):
        first = self.claim("first", "lock", "least")
        second = self.claim("second", "lock", "least", "--at-least", "4s", "--ttl", "1h", "--", "true")
        eventually(lambda: self.lock("least")["queue"][0]["waiting_ms"] > 600, "it has waited")
        began = time.monotonic()
        first.process.stdin.close()
        self.assertEqual(second.end(), 0)
        second.process.stdout.read()  # nothing keeps the pipe open
        self.ok("lock", "least", "--wait", f"{PATIENCE:g}s")
        self.assertGreaterEqual(time.monotonic() - began, 4)

    def test_it_adds_nothing_to_a_longer_command_or_one_that_cannot_start(self):
        self.ok("lock", "longer", "--at-least", "100ms", "--", "sleep", "0.3")
        script = self.script("longer", "#!/bin/sh\n")
        holder = self.claim("holder", "lock", "longer")
        job = self.claim("job", "lock", "longer", "--at-least", "1h", "--", script)
        script.unlink()
        self.finish(holder)
        self.assertEqual(job.end(), 127)
        self.assertTrue(self.is_free("longer"))

    def test_it_leaves_no_process_behind(self):
        done = self.run_cli("lock", "clean", "--at-least", "1m", "--ttl", "1h", "--", "sh", "-c", "echo $PPID", text=True)
        self.assertFalse(runs(int(done.out)))
        self.assertFalse(self.is_free("clean"))

    @in_background
    def test_the_lease_keeps_its_ttl_so_the_holder_notices_unlock_now(self):
        job = self.claim("job", "lock", "noticed", "--at-least", "1h", "--ttl", "8s", "--lost-status", "9", "--", "sleep", "60")
        self.assertEqual(self.ok("lease", "show", job.json()["lease"])["ttl_ms"], 8000)
        self.assertGreater(self.lock("noticed")["holders"][0]["at_least_ms"], 3_500_000)
        self.ok("unlock", "noticed", "--now")
        self.assertEqual(job.end(), 9)
        self.assertTrue(self.is_free("noticed"))

    @in_background
    def test_it_survives_a_killed_holder(self):
        job = self.claim("killed", "lock", "survives", "--at-least", "1h", "--ttl", "5s", "--", "sh", "-c", "echo started; exec sleep 60")
        self.assertEqual((job.json()["lock"], job.line()), ("survives", "started"))
        job.send(signal.SIGKILL)
        self.outlast(5)
        eventually(lambda: not self.owners("survives"), "the lease expires")
        self.assertEqual(self.lock("survives")["at_least_owner"], "killed")
        self.assertEqual(self.run_cli("lock", "survives", "--try", "--busy-status", "9").status, 9)

    def test_it_is_available_over_http(self):
        lease = self.post("leases/grant", ttlMs=60_000)[1]["lease"]
        token = self.post("locks/acquire", acquire={"lock": "http", "lease": lease, "owner": "curl", "atLeastMs": 60_000})[1]["token"]
        self.assertEqual(self.post("locks/release", lock="http", token=token)[0], 200)
        lock, = self.post("locks/show", lock="http")[1]["locks"]
        self.assertEqual((lock["holders"], lock["atLeastOwner"]), ([], "curl"))
        self.assertAlmostEqual(lock["atLeastMs"], 50_000, delta=10_000)


class MaximumHold(Jobs):
    @in_background
    def test_a_stuck_command_gets_a_grace_period_and_is_dead_before_the_next_grant(self) -> None:
        stuck = "trap 'sleep 0.5; echo cleaned up' TERM; echo $$; while :; do sleep 60 & wait; done"
        job = self.spawn("lock", "stuck", "--at-most", "1s", "--ttl", "4s", "--lost-status", "9", "--", "sh", "-c", stuck)
        job.json()
        successor = self.run_cli("lock", "stuck", "--", "test", "!", "-e", f"/proc/{job.line()}")
        self.assertEqual((successor.status, job.line(), job.end()), (0, "cleaned up", 9))
        self.assertIn("lock stuck was lost (the maximum hold time of 1s has passed); the command was terminated", job.errors())
        self.assertIn(b"unlocked by the maximum hold time: 1s", self.run_cli("locks", "stuck", "--past", text=True).out)
        self.assertIn(b"max_hold_time", self.run_cli("events", text=True).out)

    def test_it_does_not_affect_a_shorter_command(self) -> None:
        self.assertEqual(self.run_cli("lock", "short", "--at-most", "1h", "--", "sh", "-c", "exit 7").status, 7)
        self.assertTrue(self.is_free("short"))

    def test_it_cannot_be_shorter_than_the_minimum(self) -> None:
        self.assert_refused(self.run_cli("lock", "a", "--at-most", "1s", "--at-least", "2s", "--", "true"), 2, "--at-most", "--at-least")


class SpareLeases(Jobs):
    def test_the_lease_of_a_finished_claim_is_marked(self) -> None:
        lease = self.post("leases/grant", ttlMs=60_000)[1]["lease"]
        token = self.post("locks/acquire", acquire={"lock": "a", "lease": lease, "attempt": 1, "sequence": 1})[1]["token"]
        listed, = self.ok("lease", "list")["leases"]
        self.assertFalse(listed["spare"])
        self.post("locks/release", lock="a", token=token)
        self.assertTrue(self.ok("lease", "list")["leases"][0]["spare"] and self.ok("lease", "show", listed["lease"])["spare"])
        for words in (["list"], ["show", listed["lease"]]):
            self.assertIn(b"(spare", self.run_cli("lease", *words, text=True).out)


class Once(Jobs):
    def run_with_path(self, path, *words):
        running = self.cluster.spawn_program("/usr/bin/env", f"PATH={path}", BIN / "holdfast", "lock", *words)
        return running.end(), running.errors()

    def test_a_command_that_cannot_start_does_not_use_up_the_run(self):
        directory = self.script("denied/job", "#!/bin/sh\n", 0o644).parent
        path = f"/nonexistent:{directory}:/etc/passwd:{self.cluster.dir}"
        for command, status in (("missing", 127), ("", 127), (directory / "missing", 127), ("job", 126), (directory / "job", 126),
                                (directory, 126), ("/etc/passwd/job", 126),
                                (self.script("no-interpreter", "#! /nonexistent/sh -e\n"), 127),
                                (self.script("crlf", "#!/bin/sh\r\n"), 127)):
            with self.subTest(command):
                checked = self.run_with_path(path, "nightly", "--once", "monday", "--", command)
                self.assertEqual(checked[0], status)
                self.assertEqual(checked, self.run_with_path(path, "unchecked", "--", command))
        allowed = self.script("allowed/job", "exit 7\n").parent
        self.assertEqual(self.run_with_path(f"{path}:{allowed}", "nightly", "--once", "monday", "--", "job"), (7, ""))
        self.assertEqual([past["once"] for past in self.ok("locks", "nightly", "--past")["past"]], ["monday"])
        self.assertRegex(self.run_cli("locks", "nightly", "--past", text=True).out.decode(),
                         r"END +RUN\n.*released; failed: exit status 7 +monday\n")

    def test_a_missing_interpreter_behind_env_does_not_use_up_the_run(self):
        for line, status in (("missing", 127), ("sh\r", 127), ("sh ", 7)):
            with self.subTest(line):
                script = self.script("env-job", f"#!/usr/bin/env {line}\nexit 7\n")
                checked = self.run_with_path("/usr/bin:/bin", "env", "--once", "monday", "--", script)
                self.assertEqual(checked[0], status)
                self.assertEqual("the interpreter of" in checked[1], status == 127)

    def test_without_once_the_command_may_appear_during_the_wait(self):
        builder = self.claim("builder", "lock", "build")
        user = self.claim("user", "lock", "build", "--", self.cluster.dir / "built")
        self.script("built", "exit 7\n")
        self.finish(builder)
        self.assertEqual(user.end(), 7)


if __name__ == "__main__":
    unittest.main()
