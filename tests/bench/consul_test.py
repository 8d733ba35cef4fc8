"""bench/compare/consul.py: one short run against Holdfast. The figures are not judged."""
import resource
import unittest

from compare_test import run


class Consul(unittest.TestCase):
    def measure(self, *options: str) -> dict[str, object]:
        return run("consul.py", "--services", "holdfast", "--rounds", "1", *options)

    def test_every_part_is_measured(self) -> None:
        measured = self.measure("--seconds", "1", "--samples", "2", "--instances", "3", "--rest", "0", "--queries", "3", "--interval", "1")
        self.assertEqual({figure.split(":")[0] for figure in measured},
                         {"catalog/register", "agent/service/register", "notification", "lock handover", "memory of three servers",
                          "3 blocking queries", "3 checks every 1 s"})

    @unittest.skipIf(resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 14_000, "needs a limit of 14,000 open files")
    def test_the_default_number_of_blocking_queries_fits_the_connection_limit(self) -> None:
        self.assertIn("10,000 blocking queries: until all are notified, ms", self.measure("--parts", "queries"))


if __name__ == "__main__":
    unittest.main()
