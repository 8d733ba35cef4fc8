"""Proves that the rules of history.py can fail: each test damages a correct history in one way."""
import unittest

from history import ORPHAN_LIMIT, Acquisition, Claim, History, Instance, Report, Sample, Terms, violations


def sample(time: float, *claims: Claim, health: str = "passing", lease: str = "r") -> Sample:
    return Sample(time, time + 0.1, {"job": list(claims)}, {"go": Instance(lease, health)})


class Rules(unittest.TestCase):
    def setUp(self) -> None:
        """Go and Java wait behind a holder, and then hold the lock in turn. Go reports two changes of its health."""
        self.go = Acquisition("go", "job", "unlimited", started=1, outcome="ok", token=7, granted=4, last_safe=6, ended=7)
        self.java = Acquisition("java", "job", "unlimited", started=2, outcome="ok", token=8, granted=8, last_safe=10, ended=11)
        self.history = History(
            [self.go, self.java], [Report("go", "critical", 5.5, confirmed=6), Report("go", "passing", 7, confirmed=8)],
            [sample(0), sample(3, Claim("other", 6), Claim("g"), Claim("j")), sample(5, Claim("g", 7), Claim("j")),
             sample(9, Claim("j", 8)), sample(100)], faults_ended=0.5)

    def insert(self, *samples: Sample) -> None:
        self.history.samples = sorted([*self.history.samples, *samples], key=lambda one: one.began)

    def assert_only(self, pattern: str) -> None:
        found = violations(self.history)
        self.assertEqual(len(found), 1, found)
        self.assertRegex(found[0], pattern)

    def test_a_correct_history_passes(self) -> None:
        self.assertEqual(violations(self.history), [])

    def test_two_holders_are_safe(self) -> None:
        self.go.last_safe = 8.5
        self.assert_only("^exclusion: .*'go'.* safe after the grant .*'java'")

    def test_only_readers_may_overlap(self) -> None:
        self.go.last_safe = 8.5
        for self.go.terms, self.java.terms in ((Terms(shared=True), Terms()), (Terms(), Terms(shared=True))):
            self.assert_only("^exclusion: .* safe after the grant")
        self.go.terms = self.java.terms = Terms(shared=True)
        self.assertEqual(violations(self.history), [])

    def test_a_semaphore_has_too_many_holders(self) -> None:
        self.go.terms = self.java.terms = Terms(permits=2)
        self.go.last_safe = 8.5
        self.assertEqual(violations(self.history), [])
        self.history.acquisitions.append(Acquisition("js", "job", "try", 8, Terms(permits=2), outcome="ok", token=9, granted=8.2, ended=9))
        self.assert_only("^exclusion: .*'go'.*'java'.* safe after the grant .*'js'")

    def test_one_of_several_locks_is_not_held(self) -> None:
        self.go.terms = Terms(also=("other",))
        self.assert_only("^exclusion: .*lock='other'.* did not list")
        self.history.samples[2].claims["other"] = [Claim("g", 7)]
        self.assertEqual(violations(self.history), [])

    def test_a_run_starts_twice(self) -> None:
        self.go.terms, self.java.terms = Terms(once="monday"), Terms(once="tuesday")
        self.assertEqual(violations(self.history), [])
        self.java.terms = self.go.terms
        self.assert_only("^runs: .* the same run")

    def test_a_run_is_used_up_by_a_request_that_reported_a_failure(self) -> None:
        failed = Acquisition("go", "job", "limited", 12, Terms(once="monday"), outcome="wait_timed_out", ended=13)
        self.history.acquisitions += [failed, Acquisition("java", "job", "unlimited", 12, failed.terms, outcome="lock_held", ended=14)]
        self.assert_only("^runs: .*'java'.* skipped")
        failed.outcome = "unknown"
        self.assertEqual(violations(self.history), [])

    def test_a_nested_request_waits_for_a_free_lock(self) -> None:
        self.go.outer = Acquisition("go", "outer", "unlimited", started=0, last_safe=7)
        self.history.samples[1] = sample(3, Claim("other", 6), Claim("j"), Claim("g"))
        self.assertEqual(violations(self.history), [], "a nested request may wait for a holder, and overtake a waiter")
        self.insert(sample(3.5, Claim("j"), Claim("g")))
        self.assert_only("^nesting: .*'go'")
        self.go.outer.last_safe = 3
        self.assertEqual(violations(self.history), [], "the outer hold may have ended")

    def test_a_nested_request_is_cancelled_while_its_outer_lock_is_safe(self) -> None:
        inner = Acquisition("go", "inner", "unlimited", started=4, outer=self.go, outcome="cancelled", ended=5)
        self.history.acquisitions.append(inner)
        self.assert_only("^outcomes: ")
        inner.ended = 6.5
        self.assertEqual(violations(self.history), [])

    def test_an_expired_lock_is_safe(self) -> None:
        self.insert(sample(9.5))
        self.assert_only("^exclusion: .*'java'.* did not list")

    def test_a_sample_that_overlaps_the_last_check_proves_nothing(self) -> None:
        self.insert(sample(9.95))
        self.assertEqual(violations(self.history), [])

    def test_a_token_is_inherited(self) -> None:
        self.history.acquisitions.append(Acquisition("java", "job", "try", started=12, outcome="ok", token=8, granted=13, ended=14))
        self.assert_only("^tokens: .* repeats")

    def test_a_token_falls(self) -> None:
        self.history.acquisitions.append(Acquisition("go", "job", "try", started=5, outcome="ok", token=3, granted=13, ended=14))
        self.assert_only("^tokens: .* lower")

    def test_a_waiter_is_overtaken(self) -> None:
        self.history.samples[1] = sample(3, Claim("other", 6), Claim("j"), Claim("g"))
        self.assert_only("^queue_order: .*'go'.* overtook .*'java'")

    def test_a_waiter_that_lost_its_lease_may_be_overtaken(self) -> None:
        self.history.samples[1] = sample(3, Claim("other", 6), Claim("expires"), Claim("g"))
        self.assertEqual(violations(self.history), [])

    def test_a_grant_that_no_application_received_lasts(self) -> None:
        self.insert(sample(20, Claim("x", 9)), sample(20 + ORPHAN_LIMIT, Claim("x", 9)))
        self.assertEqual(violations(self.history), [])
        self.insert(sample(21 + ORPHAN_LIMIT, Claim("x", 9)))
        self.assert_only("^orphans: .*token=9.* without an application")

    def test_a_released_lock_lasts(self) -> None:
        self.insert(sample(12 + ORPHAN_LIMIT, Claim("j", 8)))
        self.assert_only("^orphans: .*token=8.* without an application")

    def test_a_late_request_claims_the_lock_again(self) -> None:
        self.insert(sample(13, Claim("g", 9)))
        self.assert_only("^orphans: .*'go'.* again")
        self.history.acquisitions.append(Acquisition("go", "job", "try", started=12, outcome="unavailable", ended=14))
        self.assertEqual(violations(self.history), [], "the claim can belong to the next request")

    def test_a_waiter_remains(self) -> None:
        self.insert(sample(101, Claim("x")))
        self.assert_only("^orphans: .* remain")

    def test_a_request_is_cancelled_by_itself(self) -> None:
        request = Acquisition("go", "job", "limited", started=12, outcome="cancelled", ended=13)
        self.history.acquisitions.append(request)
        self.assert_only("^outcomes: ")
        request.was_cancelled = True
        self.assertEqual(violations(self.history), [])

    def test_a_client_starves(self) -> None:
        self.history.faults_ended = 1.5
        self.assert_only("^progress: go did not")

    def test_a_late_report_wins_for_a_while(self) -> None:
        self.insert(sample(50, health="critical"))
        self.assert_only("^health: .*'passing'.* undone")

    def test_the_last_report_is_not_sent_again(self) -> None:
        self.insert(sample(101, health="critical", lease="new"))
        self.assert_only("^health: the last report .*'critical'")

    def test_an_instance_does_not_return(self) -> None:
        self.insert(Sample(101, 102, {}, {}))
        self.assert_only("^health: the last report .* None")
