"""The library as a guest in processes that end, fork and run out of descriptors, each against a real member."""
import contextlib
import pathlib
import re
import socket
import subprocess
import unittest

from cluster import PATIENCE, Cluster, eventually
from with_users import WithUsers


class Guest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(members=1)
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.close)

    def start(self, what, endpoint=None):
        return self.cluster.spawn_program("library_guest", what, endpoint or self.cluster.endpoints)

    def expect_success(self, program):
        status = program.end(2 * PATIENCE)
        if status == 77:
            self.skipTest("not possible under a sanitizer")
        self.assertEqual(status, 0, (program.rest + program.process.stdout.read(), program.errors()))

    def end_lease(self, lock):
        self.cluster.ok("lease", "revoke", self.cluster.ok("locks", lock)["locks"][0]["holders"][0]["lease"])

    def run_lock_programs(self, *programs):
        for what in programs:
            with self.subTest(what):
                self.expect_success(self.cluster.spawn_program("library_locks", what, self.cluster.endpoints))

    def test_locks_and_elections_by_several_threads(self):
        self.run_lock_programs("count-by-thread", "lose-all-guards", "hand-over", "name-a-cycle", "outlive-the-client")

    def test_the_default_owner_is_the_host_and_pid(self):
        self.run_lock_programs("default-owner")

    def test_destroying_a_client_before_its_guard_is_a_clean_release(self):
        self.run_lock_programs("close-before-guard")

    def test_a_minimum_hold_time_survives_a_release_but_not_a_cancel(self):
        self.run_lock_programs("minimum-hold")

    def test_only_the_thread_that_blocks_a_multi_lock_claim_overtakes_it(self):
        self.run_lock_programs("overtake")

    def test_releasing_the_last_write_guard_downgrades_the_lock(self):
        self.run_lock_programs("downgrade")

    def test_a_nested_reader_follows_the_enclosing_hold(self):
        self.run_lock_programs("nested-reader", "second-reader-of-a-thread", "lose-nested-reader")

    def test_a_client_changes_a_password_without_a_login_and_follows_its_own_change(self):
        with WithUsers(members=1) as cluster:
            cluster.file("ana.password", "first")
            cluster.add_user("ana", "write keys:")
            cluster.enable()
            self.expect_success(cluster.spawn_program("library_guest", "change-password", cluster.endpoints))

    def test_a_program_that_calls_exit_when_its_lock_is_lost_ends(self):
        program = self.start("exit-when-lost")
        self.assertEqual(program.line(), "held")
        self.end_lease("job")
        self.assertEqual(program.end(), 7)

    def test_a_global_client_reconnects_and_releases_its_lock_while_the_program_exits(self):
        # The client used asio's error categories after their destruction, and OpenSSL after its cleanup.
        for tls in (False, True):
            with self.subTest(tls=tls), Cluster(members=1, tls=tls) as cluster:
                program = cluster.spawn_program("library_guest", "return-with-global-lock", cluster.endpoints, stdin=subprocess.PIPE)
                self.assertEqual(program.line(), "held")
                cluster.kill("n1")
                program.process.stdin.close()
                cluster.start("n1")
                self.expect_success(program)
                self.assertEqual(cluster.ok("locks")["locks"], [])

    def test_a_client_that_its_own_callback_destroys_lets_go_of_everything(self):
        program = self.start("close-when-lost")
        self.assertEqual(program.line(), "held")
        self.end_lease("job")
        self.expect_success(program)

    def test_a_forked_child_is_told_so_and_leaves_its_parent_what_it_has(self):
        self.expect_success(self.start("fork"))

    def test_a_client_made_before_a_fork_works_in_both_processes_if_neither_has_used_it(self):
        self.expect_success(self.start("fork-before-first-call"))

    def test_a_value_that_is_not_there_ends_the_program_with_the_error(self):
        program = self.start("use-missing-value", "127.0.0.1:1")
        self.assertEqual(program.end(), 128 + 6)
        self.assertRegex(program.errors(), "unavailable: .*127.0.0.1:1")

    def test_without_descriptors_calls_fail_until_there_are_some(self):
        self.expect_success(self.start("run-out-of-descriptors"))

    def test_programs_started_while_a_connection_is_made_inherit_nothing(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            self.expect_success(self.start("connect-in-vain", f"127.0.0.1:{silent.getsockname()[1]}"))

    def test_leases_are_renewed_by_a_clock_that_goes_on_while_the_machine_sleeps(self):
        program = self.start("exit-when-lost")
        self.assertEqual(program.line(), "held")
        boot_time = 7  # CLOCK_BOOTTIME

        def alarm():
            timers = []
            for path in pathlib.Path(f"/proc/{program.pid}/fdinfo").iterdir():
                with contextlib.suppress(FileNotFoundError):  # The program may close a descriptor at any time.
                    timers.append(path.read_text())
            return any(re.search(rf"clockid: {boot_time}\n(.*\n)*it_value: \((?!0, 0\))", timer) for timer in timers)
        eventually(alarm, "an alarm is set")


if __name__ == "__main__":
    unittest.main()
