"""Bootstrap from DNS SRV records (docs/operating/deploying.md).

Members dial their peers through the system's resolver. The targets that members dial are therefore loopback addresses, which
are also the members' names.
"""
import signal

from discovering import Discovering, DiscoveryCase, SrvServer

HOSTS = {"n1": "127.0.0.1", "n2": "127.0.0.2", "n3": "127.0.0.3"}


class Listed(Discovering):
    def __init__(self, dns, size):
        super().__init__(*dns.options, "--discovery-size", size)
        self.dns = dns

    def peer(self, name):
        return f"{HOSTS[name]}:{self.peer_ports[name]}"

    def start(self, name, *extra):
        super().start(name, "--name", HOSTS[name], *extra)

    def publish(self, *names):
        self.dns.records = [(HOSTS[name], self.peer_ports[name]) for name in names]


class Srv(DiscoveryCase):
    def test_members_wait_until_all_are_listed_and_later_starts_ignore_dns(self):
        with SrvServer() as dns, Listed(dns, 2) as cluster:
            dns.is_failing = True
            cluster.start("n1")
            cluster.await_log("n1", "the DNS server returned SERVFAIL")
            dns.is_failing = False
            cluster.await_log("n1", "missing=2")
            cluster.publish("n1")
            cluster.await_log("n1", "missing=1")
            cluster.publish("n1", "n2")
            cluster.await_log("n1", "event=waiting_for_founders names=127.0.0.2")
            cluster.publish("n2", "n1", "n2")
            cluster.bootstrap("n2")
            self.assertEqual(cluster.member_names("n2"), ["127.0.0.1", "127.0.0.2"])

            cluster.publish("n1", "n2", "n3")
            cluster.kill("n1")
            cluster.bootstrap("n1")
            self.assertNotIn("event=discovery", cluster.log("n1"))

    def test_the_log_names_the_queried_records_and_a_port_that_differs(self):
        with SrvServer() as dns, Listed(dns, 1) as cluster:
            cluster.start("n1")
            cluster.await_log("n1", "source=_holdfast-peer._tcp.")
            dns.records = [(HOSTS["n1"], cluster.peer_ports["n2"])]
            cluster.await_log("n1", f"event=discovery_port_differs listed=127.0.0.1:{cluster.peer_ports['n2']}")

    def test_a_late_member_and_a_wiped_member_do_not_start_a_second_cluster(self):
        with SrvServer() as dns, Listed(dns, 2) as cluster:
            cluster.publish("n1", "n2")
            cluster.bootstrap("n1", "n2")
            self.assert_fails(cluster.failure("n3"), 2, "but not this member", "--join")
            cluster.publish("n1", "n2", "n3")
            self.assert_fails(cluster.failure("n3"), 2, "more than --discovery-size 2", "--join")

            cluster.start("n3", "--discovery-size", 3)
            cluster.await_log("n3", "event=waiting_for_founders")
            cluster.await_log("n3", "reason=wrong_cluster")
            self.assertNotIn("event=ready", cluster.log("n3"))
            self.assertEqual(cluster.member_names("n1"), ["127.0.0.1", "127.0.0.2"])

            cluster.publish("n1", "n2")
            cluster.ok("put", "kept", "yes", endpoints=cluster.endpoint("n1"))
            cluster.wipe("n2")
            self.assert_fails(cluster.failure("n2"), 1, "event=other_data_on_record")

    def test_a_wiped_majority_does_not_start_a_second_cluster(self):
        with SrvServer() as dns, Listed(dns, 3) as cluster:
            cluster.publish(*HOSTS)
            cluster.bootstrap(*HOSTS)
            cluster.ok("put", "kept", "yes", endpoints=cluster.endpoint("n1"))
            cluster.ok("get", "kept", endpoints=cluster.endpoint("n1"))  # n1 has caught up, and knows the others' data directories
            cluster.kill("n1", signal.SIGTERM)
            for name in ("n2", "n3"):
                cluster.wipe(name)
            for name in ("n2", "n3"):
                cluster.start(name)
            for name in ("n2", "n3"):
                cluster.await_log(name, "event=waiting_for_founders")
            write = cluster.run("put", "lost", "yes", endpoints=cluster.endpoint("n2"), options=("--timeout", "2s"))
            self.assertNotEqual(write.status, 0)

            cluster.start("n1")
            for name in ("n2", "n3"):
                cluster.await_log(name, "event=other_data_on_record")
                self.assertNotIn("event=ready", cluster.log(name))

    def test_members_that_disagree_about_the_size_form_one_cluster_after_it_is_corrected(self):
        with SrvServer() as dns, Listed(dns, 2) as cluster:
            cluster.publish("n1", "n2")
            cluster.start("n1")
            self.assert_fails(cluster.failure("n2", "--discovery-size", 1), 2, "more than --discovery-size 1", "correct the size")
            cluster.start("n2", "--discovery-size", 3)
            cluster.await_log("n2", "size=3 missing=1")
            cluster.await_log("n1", "event=waiting_for_founders names=127.0.0.2")
            cluster.kill("n2")
            cluster.kill("n1")
            cluster.bootstrap("n1", "n2")
            self.assertEqual(cluster.member_names("n1"), ["127.0.0.1", "127.0.0.2"])

    def test_the_first_label_of_a_target_is_the_name_of_the_member(self):
        with SrvServer() as dns, Listed(dns, 3) as cluster:
            dns.records = [("Holdfast-0.cluster.test", 2380)]
            cluster.start("n1")
            cluster.await_log("n1", "holdfast-0=holdfast-0.cluster.test:2380")
            cluster.kill("n1")
            dns.records = [("db.a.test", 2380), ("db.b.test", 2380)]
            self.assert_fails(cluster.failure("n1"), 2, 'member "db" is listed twice', "unique first label")

    def test_an_advertised_address_must_match_the_record(self):
        with SrvServer() as dns, Listed(dns, 1) as cluster:
            cluster.publish("n1")
            self.assert_fails(cluster.failure("n1", "--peer-advertise", cluster.peer("n2")), 2, "use the listed address")
