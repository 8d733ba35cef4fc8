"""/livez/NAME and /readyz/NAME respond as in etcd 3.5."""
import contextlib
import http.client
import unittest

from cluster import PATIENCE, Cluster, eventually
from discovering import Discovering
from with_users import WithUsers

CHECKS = ("livez/serializable_read", "readyz/serializable_read", "readyz/data_corruption", "readyz/non_learner", "readyz/linearizable_read")


def page(cluster, path, member="n1"):
    with contextlib.closing(http.client.HTTPConnection(cluster.endpoint(member), timeout=PATIENCE)) as link:
        link.request("GET", "/" + path)
        response = link.getresponse()
        return response.status, response.read().decode()


class NamedChecks(unittest.TestCase):
    def test_a_healthy_member_passes_every_check_and_rejects_unknown_names(self):
        with Cluster(1) as cluster:
            for path in CHECKS:
                self.assertEqual(page(cluster, path), (200, "ok\n"))
                self.assertEqual(page(cluster, path + "?verbose"), (200, f"[+]{path.split('/')[1]} ok\nok\n"))
            for path in ("livez/linearizable_read", "readyz/nonsense", "readyz/serializable_read/more"):
                status, text = page(cluster, path)
                self.assertEqual(status, 404)
                self.assertRegex(text, "unknown check .*available: .*serializable_read")

    def test_the_checks_need_no_login(self):
        with WithUsers(1) as cluster:
            cluster.enable()
            self.assertEqual([page(cluster, path) for path in CHECKS], [(200, "ok\n")] * len(CHECKS))

    def test_a_learner_fails_until_it_is_promoted(self):
        with Discovering() as cluster:
            cluster.bootstrap("n1")
            cluster.ok("member", "add", "n2", cluster.peer("n2"), "--learner", endpoints=cluster.endpoint("n1"))
            cluster.start("n2", "--join", cluster.endpoint("n1"))
            cluster.await_ready("n2")
            self.assertEqual(page(cluster, "readyz/non_learner", "n2"), (503, "[-]non_learner failed: this member is a learner\n\n"))
            eventually(lambda: cluster.run("member", "promote", "n2", endpoints=cluster.endpoint("n1")).status == 0, "n2 is promoted")
            eventually(lambda: page(cluster, "readyz/non_learner", "n2") == (200, "ok\n"), "n2 passes")

    def test_without_a_quorum_only_the_linearizable_read_fails(self):
        with Cluster(3) as cluster:
            cluster.kill("n2")
            cluster.kill("n3")
            self.assertEqual([page(cluster, path)[0] for path in CHECKS[:-1]], [200] * 4)
            status, text = page(cluster, CHECKS[-1])
            self.assertEqual(status, 503)
            self.assertTrue(text.startswith("[-]linearizable_read failed: "), text)


if __name__ == "__main__":
    unittest.main()
