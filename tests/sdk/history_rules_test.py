"""Proves that the rules of history.py can fail: each test damages a correct history in one way."""
import unittest

from history import ORPHAN_LIMIT, Acquisition, Claim, History, Instance, Report, Sample, violations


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
