"""bench/compare/interference.py: its table, and a short run of every load. Nothing here judges how fast it was."""
import unittest

from compare_test import run

import interference


class Interference(unittest.TestCase):
    def test_the_table_marks_a_missed_target(self):
        text = interference.table({"tokens": {"p99_ms": 49.9, "max_ms": 80}, "json": {"p99_ms": 50, "max_ms": 1200}})
        self.assertIn("exist | 49.9 | 80.0 | yes |", text)
        self.assertIn("objects | 50.0 | 1,200.0 | NO |", text)

    def test_every_load_is_measured(self):
        measured = run("interference.py", "--scale", "0.005", "--seconds", "0.1", "--nice", "0")
        self.assertEqual(list(measured), list(interference.LOADS))
        for name, figures in measured.items():
            self.assertGreaterEqual(figures["max_ms"], figures["p99_ms"], name)
            self.assertGreater(figures["p99_ms"], 0, name)


if __name__ == "__main__":
    unittest.main()
