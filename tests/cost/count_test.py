"""What count.py says about what it counted."""
import contextlib
import io
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import count
import lockstep

BASELINE = {"compiler": "GCC 1", "instructions": {"put_leader": 1000, "get_leader": 500}}


class Verdict(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.baseline = folder / "baseline.json"
        self.baseline.write_text(json.dumps(BASELINE))
        self.enterContext(mock.patch.object(count, "BASELINE", self.baseline))
        self.enterContext(mock.patch.object(count, "TOP", folder))
        self.enterContext(mock.patch.object(count, "compiler", lambda _: "GCC 1"))

    def run_main(self, *words, counts=(), lock=1000):
        """`counts`: a put, a get, and a put with users, which without that figure costs the same."""
        counts = [{"put_leader": put, "get_leader": get, "put_leader_with_users": (*more, put)[0], "put_follower": 500,
                   "lock_leader": lock, "lock_follower": 500} for put, get, *more in counts]
        out = io.StringIO()
        with mock.patch.object(count, "count", mock.Mock(side_effect=counts)), mock.patch("sys.argv", ["count.py", *words]), \
                contextlib.redirect_stdout(out):
            return count.main(), out.getvalue()

    def test_growth_within_the_tolerance_is_good(self):
        status, said = self.run_main(counts=[(1029, 401)])
        self.assertEqual(status, 0)
        self.assertIn("put_leader: 1029 instructions, the baseline says 1000 (+2.9%)", said)

    def test_growth_beyond_the_tolerance_fails_with_both_numbers_and_the_way_out(self):
        status, said = self.run_main(counts=[(1000, 516), (1000, 610), (1300, 602)])
        self.assertEqual(status, 1)
        self.assertIn("get_leader: 516 instructions, the baseline says 500 (+3.2%)", said)
        self.assertIn("grown by more than 3%: get_leader.", said)
        self.assertIn("count.py --renew", said)

    def test_what_was_disturbed_is_counted_again(self):
        self.assertEqual(self.run_main(counts=[(2000, 500), (1500, 610), (1001, 900)])[0], 0)

    def test_the_audit_log_may_add_15_percent_to_a_put(self):
        self.assertEqual(count.verdict_on_features({"put_leader": 1000, "put_leader_with_audit": 1149})[1], [])
        self.assertEqual(count.verdict_on_features({"put_leader": 1000, "put_leader_with_audit": 1151})[1],
                         ["audit lines add more than 15%: put_leader_with_audit"])

    def test_users_may_add_a_tenth_to_the_put_of_the_same_count(self):
        self.assertEqual(self.run_main(counts=[(1020, 500, 1121)])[0], 0)
        self.assertEqual(self.run_main(counts=[(900, 500, 1100), (900, 500, 989)])[0], 0)
        status, said = self.run_main(counts=[(900, 500, 991)] * 3)
        self.assertEqual(status, 1)
        self.assertIn("put_leader_with_users: 991 instructions, 900 without users (+10.1%)", said)
        self.assertIn("users add more than 10%: put_leader_with_users", said)

    def test_a_lock_is_compared_with_the_put_of_the_same_count(self):
        at_the_limit = round(2000 * count.LOCK_IN_PUTS) - 1000
        self.assertEqual(self.run_main(counts=[(1000, 500)], lock=at_the_limit - 1)[0], 0)
        status, said = self.run_main(counts=[(1000, 500)] * 3, lock=at_the_limit + 1)
        self.assertEqual(status, 1)
        self.assertIn(f"the limit is {count.LOCK_IN_PUTS}", said)

    def test_what_became_much_cheaper_is_to_be_kept(self):
        status, said = self.run_main(counts=[(799, 500)])
        self.assertEqual(status, 0)
        self.assertIn("keep that with", said)

    def test_the_baseline_applies_to_another_compiler(self):
        with mock.patch.object(count, "compiler", lambda _: "clang 9"):
            status, said = self.run_main(counts=[(1300, 500)] * 3)
        self.assertEqual(status, 1)
        self.assertIn("GCC 1", said)
        self.assertIn("clang 9", said)

    def test_a_build_that_is_not_compared_says_why(self):
        self.assertEqual(self.run_main("--skip", "not optimised"), (count.SKIPPED, "skipped: not optimised\n"))

    def test_the_median_of_three_counts_is_the_new_baseline(self):
        status, _ = self.run_main("--renew", counts=[(900, 410), (880, 400), (910, 420)])
        self.assertEqual(status, 0)
        self.assertEqual(json.loads(self.baseline.read_text()),
                         {"compiler": "GCC 1", "instructions": {"put_leader": 900, "get_leader": 410, "put_follower": 500,
                                                                "lock_leader": 1000, "lock_follower": 500}})


class Run(unittest.TestCase):
    """Who leads may change while it is counted."""

    def run_with(self, *elections):
        elections = iter(elections)

        class Members:
            def __init__(self, program, **settings):
                self.seen = list(next(elections))

            def __enter__(self):
                return self

            def __exit__(self, *_):
                pass

            def elected(self):
                return self.seen.pop(0)

            def load(self, leader, operation, total):
                self.total = total

            def instructions(self):
                return {name: 1_000_000 + each * self.total for name, each in {"n1": 10, "n2": 20, "n3": 40}.items()}

        with mock.patch.object(count, "CountedCluster", Members):
            return count.run("holdfastd", ["put"])

    def test_the_leader_is_the_winner_of_the_latest_term(self):
        logs = {"n1": "event=role role=leader term=10 ", "n2": "event=role role=leader term=9 "}
        self.assertEqual(count.CountedCluster.elected(mock.Mock(names=list(logs), log=logs.get)), ["n2", "n1"])

    def test_the_figures_go_by_role(self):
        self.assertEqual(self.run_with((["n1"], ["n1"])), {"put_leader": 10, "put_follower": 30})
        self.assertEqual(self.run_with((["n2"], ["n2"])), {"put_leader": 20, "put_follower": 25})

    def test_a_run_whose_leader_changed_is_made_again_and_in_the_end_fails(self):
        changed = (["n1"], ["n1", "n2"])
        self.assertEqual(self.run_with(changed, changed, (["n2"], ["n2"])), {"put_leader": 20, "put_follower": 25})
        with self.assertRaisesRegex(AssertionError, "the roles changed"):
            self.run_with(changed, changed, changed)


class Lockstep(unittest.TestCase):
    def test_a_turn_handles_all_waiting_input_as_one_batch(self):
        program = "import os\nwhile data := os.read(0, 100): sum(range(1_000_000)); os.write(1, b'%d,' % len(data))"
        process = self.enterContext(subprocess.Popen([sys.executable, "-c", program], bufsize=0, stdin=subprocess.PIPE,
                                                     stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        lockstep.suspend_when_idle(process)
        for size in (64, 1, 7):
            for _ in range(size):
                process.stdin.write(b"x")
            lockstep.take_turn(process)
        process.kill()
        self.assertEqual(process.stdout.read(), b"64,1,7,")


if __name__ == "__main__":
    unittest.main()
