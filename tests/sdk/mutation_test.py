"""Proves that the suite can fail: each test seeds one bug into a copy of the Python SDK, and a named test must detect it."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import sdks


class Mutations(unittest.TestCase):
    def check(self, file, correct, broken, test, message):
        """The test must fail at the assertion with `message`. A crash of the mutated SDK proves nothing."""
        copy = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        if sys.pycache_prefix:  # The bytecode of the copies would accumulate.
            self.addCleanup(shutil.rmtree, f"{sys.pycache_prefix}{copy}", ignore_errors=True)
        path = shutil.copytree(sdks.PYTHON_SDK / "holdfast", copy / "holdfast") / file
        source = path.read_text()
        self.assertEqual(source.count(correct), 1, f"the patch does not apply: {file} must contain {correct!r} exactly once")
        path.write_text(source.replace(correct, broken))
        module, case = test.split(": ")
        module_path = sdks.ROOT / "tests/sdk" / module
        environment = os.environ | {"SDK": "python", "SDK_PYTHONPATH": str(copy), "PYTHONPATH": str(sdks.ROOT / "tests/cluster")}
        report = subprocess.run([sdks.python(), "-m", "unittest", "--failfast", module_path.name, "-k", case], cwd=module_path.parent,
                                env=environment, capture_output=True, text=True, timeout=300, check=False).stderr
        self.assertRegex(report, r"Ran 1 test .*\s+FAILED \(failures=1\)", report)
        self.assertIn(message, report.partition("\nAssertionError: ")[2], report)

    def test_a_write_is_retried_without_a_session(self):
        self.check("_session.py", '{**request, "call": call}', "request",
                   "keys_test: a_write_whose_response_is_lost", "the put was applied twice")

    def test_an_ambiguous_write_is_reported_as_rejected(self):
        self.check("_transport.py", "write.is_ambiguous = True", "pass",
                   "keys_test: stays_unknown", "put must fail as unknown")

    def test_a_lost_run_is_forgotten_with_its_lease(self):
        self.check("_acquisition.py", "self._may_have_lost_grant |= self._may_have_claim()", "pass",
                   "outages_test: grant_and_lease_are_lost", "lock must fail as unknown")

    def test_an_unlocked_run_is_reported_as_held(self):
        self.check("_acquisition.py", "await self._core.leases.is_renewable(claim.lease, end)", "True",
                   "outages_test: lost_and_unlocked", "lock must fail as unknown")

    def test_a_transaction_is_not_fenced(self):
        self.check("_locks.py", '"compares": [fence]', '"compares": []',
                   "locks_test: a_fenced_transaction", "transact must fail as lost")

    def test_a_cancelled_request_only_revokes_its_lease(self):
        self.check("_acquisition.py", "if claim.state is ClaimState.NEW:", "if True:",
                   "cancellation_test: never_received", "the cancellation started the lock delay")

    def test_a_partial_revision_is_delivered(self):
        self.check("_keys.py", 'if event["more"]:', "if False:",
                   "watches_test: arrives_whole_and_once", "not the next whole revision")

    def test_a_resumed_watch_repeats_a_revision(self):
        self.check("_keys.py", "_Assembler(self._keys, self._assembler.position)",
                   "_Assembler(self._keys, Position(self._assembler.position.revision - 1) "
                   "if self.is_open else self._assembler.position)",
                   "watches_test: arrives_whole_and_once", "not the next whole revision")

    def test_a_hung_member_is_noticed_late(self):
        self.check("_streams.py", "_HEARTBEAT = 0.5", "_HEARTBEAT = 2.5",
                   "python/timing_test: leaves_a_silent_member", "the watch does not move on time")

    def test_a_member_without_a_leader_is_kept(self):
        self.check("_transport.py", 'if name == "leaderLost"', "if False",
                   "python/timing_test: leaves_a_member_without_a_leader", "the watch does not move on time")

    def test_a_member_that_responds_is_left(self) -> None:
        self.check("_transport.py", "self.search.failed(loan, error)", "self.members.leave(loan, error)",
                   "python/search_test: renewals_keep_their_connection", "unavailable")

    def test_a_registration_overrides_an_operator(self):
        self.check("_services.py", 'request["registeredAt"] = self._revision', "pass",
                   "services_test: does_not_return", "the instance stays deregistered")

    def test_a_lease_is_trusted_too_long(self) -> None:
        self.check("_lease_state.py", "_SAFE_FRACTION = 0.9", "_SAFE_FRACTION = 0.901",
                   "python/timing_test: a_failed_renewal_does_not_change_it", "the loss is not reported in time")

    def test_the_safe_time_counts_from_the_response(self) -> None:
        self.check("_leases.py", "lease.ttl = sent, ttl", "lease.ttl = now(), ttl",
                   "python/timing_test: from_the_send_time_of_a_renewal", "the loss is not reported in time")

    def test_a_loss_is_reported_only_at_the_next_renewal(self) -> None:
        self.check("_leases.py", "min(lapses + [lease.due", "min([lease.due",
                   "python/timing_test: a_block_is_cancelled", "the work is not cancelled in time")

    def test_a_late_response_revives_a_lock(self) -> None:
        self.check("_leases.py", " and (lease.safe_for() or not lease.guards_lock):", ":",
                   "python/timing_test: .Suspends.test_a_response_does_not_revive", "the lock is revived")

    def test_the_clock_stops_during_a_suspend(self) -> None:
        self.check("_clock.py", "time.clock_gettime(_BOOTTIME)", "monotonic()",
                   "python/timing_test: .Suspends.test_a_long_suspend", "the suspend is not counted")

    def test_a_renewal_is_due_late(self) -> None:
        self.check("_leases.py", "sent + ttl / 3)", "now() + ttl / 3)",
                   "python/timing_test: a_renewal_is_due", "the renewal is not on time")
