"""A member that cannot start says why, in the words in which it was set up."""
import os
import subprocess
import unittest
from unittest import mock

from cluster import BIN, PATIENCE, Cluster, eventually, free_ports


class Starting(unittest.TestCase):
    def test_empty_variables_are_not_set(self):
        empty = {f"HOLDFAST_{name}": "" for name in ("JOIN", "CLUSTER", "ADVERTISE", "LOG_LEVEL", "REJOIN", "CONFIG", "CERTS")}
        with mock.patch.dict(os.environ, empty), Cluster(members=1) as cluster:
            cluster.ok("put", "k", "v")

    def test_an_option_is_named_as_it_was_typed(self):
        with Cluster(members=1) as cluster:
            taken, (free, other) = cluster.endpoint("n1"), (f"127.0.0.1:{port}" for port in free_ports(2))
            (cluster.dir / "a.toml").write_text(f"pages-listen = '{taken}'")
            for words, variables, says in ((["--listen", f"http://{taken}/"], {}, "--listen: cannot"), ([], {"HOLDFAST_PEER_LISTEN": taken}, "HOLDFAST_PEER_LISTEN"),
                                           (["--config", "a.toml"], {}, "pages-listen in a.toml"), ([], {"HOLDFAST_DATA_DIR": "/dev/null/x"}, "HOLDFAST_DATA_DIR"),
                                           ([], {"HOLDFAST_REJOIN": "true"}, "HOLDFAST_REJOIN"), (["--datadir", "x"], {}, "did you mean --data-dir?"),
                                           (["--listen", f"https://{free}"], {}, "--certs")):
                done = subprocess.run([BIN / "holdfastd", *words], env={"HOLDFAST_LISTEN": free, "HOLDFAST_PEER_LISTEN": other} | variables,
                                      cwd=cluster.dir, capture_output=True, text=True, timeout=PATIENCE, check=False)
                self.assertIn(done.returncode, (1, 2), done)
                self.assertIn(says, done.stderr)

    def test_a_removed_member_that_comes_back_is_told_so(self):
        with Cluster() as cluster:
            cluster.ok("put", "k", "v")
            cluster.kill("n3")
            eventually(lambda: cluster.run("member", "remove", "n3").status == 0, "n3 is removed")
            cluster.start("n3")
            self.assertEqual(cluster.servers["n3"].wait(PATIENCE), 1)
            self.assertRegex(cluster.log("n3"), "'n3' was removed.*--rejoin")

    def test_a_name_that_is_used_twice_is_told(self):
        cluster = Cluster()
        self.addCleanup(cluster.close)
        cluster.start("n1")
        twin = cluster.spawn_program("holdfastd", *cluster.server_words("n2")[1:], "--name", "n1")
        for log in (twin.errors, lambda: cluster.log("n1")):
            eventually(lambda: "'n1' is used twice" in log(), "both are told")


if __name__ == "__main__":
    unittest.main()
