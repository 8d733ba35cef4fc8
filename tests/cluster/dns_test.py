"""--dns-listen, as dig sees it."""
import json
import re
import signal
import socket
import struct
import subprocess
import unittest

import background
from cluster import PATIENCE, Cluster, eventually, free_ports
from with_users import basic, request

load_tests = background.load_tests

TRUNCATED = 0x0200


class WithDns(Cluster):
    """n1 serves DNS."""

    def __init__(self, members=1, options=(), host="127.0.0.1"):
        super().__init__(members=members)
        self.port = free_ports(1)[0]
        self.dns_options = ["--dns-listen", f"{host}:{self.port}", *options]

    def server_words(self, name):
        return super().server_words(name) + (self.dns_options if name == "n1" else [])

    def post(self, path, body, authorization=None):
        with request(self.endpoint("n1"), f"/v1/{path}", body, authorization) as answer:
            assert answer.status == 200, answer.read()

    def register(self, service, name, address, **more):
        self.post("registry/register", {"service": service, "withoutLease": True, "instance": {"id": name, "address": address, "port": 80} | more})

    def dig(self, *words):
        done = subprocess.run(["dig", "-r", "@127.0.0.1", "-p", str(self.port), "+tries=1", "+time=10", *words], capture_output=True, text=True, check=False)
        return done.stdout

    def short(self, *words):
        return sorted(self.dig("+short", *words).splitlines())

    def status(self, *words):
        found = re.search(r"status: (\w+)", self.dig(*words))
        return found and found.group(1)

    def await_dns(self):
        eventually(lambda: self.status("none.addr.holdfast") not in (None, "SERVFAIL"), "n1 has caught up")

    def connect(self):
        return socket.create_connection(("127.0.0.1", self.port), PATIENCE)


def query(name, number=1):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    return struct.pack("!6H", number, 0, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, 1, 1)


def framed(message):
    return struct.pack("!H", len(message)) + message


def header(reply):
    """Returns: the id, the flags, and the number of answers."""
    number, flags, _, answers = struct.unpack("!4H", reply[:8])
    return number, flags, answers


def next_reply(stream):
    return stream.read(struct.unpack("!H", stream.read(2))[0])


class Names(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(WithDns())
        cls.cluster.await_dns()
        cls.cluster.register("Web", "a", "10.0.1.5", tags=["Blue"], weight=3, ports=[{"name": "metrics", "port": 9100}])
        cls.cluster.register("web", "b", "10.0.1.6", port=81)

    def test_services_are_found_over_udp_and_tcp_in_any_letter_case(self):
        for way in ("+notcp", "+tcp", "+noedns"):
            self.assertEqual(self.cluster.short(way, "WEB.service.HOLDFAST"), ["10.0.1.5", "10.0.1.6"])
            self.assertEqual(self.cluster.short(way, "blue.web.service.holdfast"), ["10.0.1.5"])
            self.assertEqual(self.cluster.short(way, "_web._tcp.service.holdfast", "SRV"), ["1 1 81 0a000106.addr.holdfast.", "1 3 80 0a000105.addr.holdfast."])
        self.assertEqual(self.cluster.short("_metrics._tcp.web.service.holdfast", "SRV"), ["1 3 9100 0a000105.addr.holdfast."])
        self.assertEqual(self.cluster.short("0a000105.addr.holdfast"), ["10.0.1.5"])
        self.assertRegex(self.cluster.dig("blue.wEb.service.holdfast", "SRV"),
                         r"(?s)flags: qr aa rd;.*\nblue\.wEb\.service\.holdfast\.\s+0\s+IN\s+SRV.*ADDITIONAL SECTION:\n0a000105\.addr\.holdfast\.\s+0\s+IN\s+A\s+10\.0\.1\.5")

    def test_what_is_not_there_has_the_code_that_says_why(self):
        for words, expected in {"web.service.holdfast AAAA": "NOERROR", "service.holdfast": "NOERROR", "none.service.holdfast": "NXDOMAIN"}.items():
            self.assertRegex(self.cluster.dig(*words.split()), rf"(?s)status: {expected}.*ANSWER: 0.*\nholdfast\.\s+5\s+IN\s+SOA\s+7f000001\.addr[^\n]* 5\n")
        for words, expected in {"example.com": "REFUSED", "version.bind CH TXT": "REFUSED", "+opcode=update holdfast": "NOTIMP",
                                "+header-only holdfast": "FORMERR", "+edns=1 +noednsnegotiation holdfast": "BADVERS"}.items():
            self.assertEqual(self.cluster.status(*words.split()), expected, words)

    def test_a_change_shows_at_once_and_a_broken_check_empties_nothing(self):
        cluster = self.cluster
        for number in (1, 2, 3):
            cluster.register("db", str(number), f"10.0.2.{number}", health="critical" if number == 1 else "passing")
        self.assertEqual(cluster.short("db.service.holdfast"), ["10.0.2.2", "10.0.2.3"])
        cluster.register("db", "2", "10.0.2.2", health="critical")
        self.assertEqual(cluster.short("db.service.holdfast"), ["10.0.2.3"])
        self.assertNotIn("EDE", cluster.dig("db.service.holdfast"))
        cluster.register("db", "3", "10.0.2.3", health="critical")
        self.assertEqual(cluster.short("db.service.holdfast"), ["10.0.2.2", "10.0.2.3"], "instance 1 has never passed")
        self.assertRegex(cluster.dig("db.service.holdfast"), "EDE: 0 .*health is ignored")
        self.assertEqual(cluster.await_log("n1", "event=dns_ignores_health").count("event=dns_ignores_health service=db"), 1)
        for number in (1, 2, 3):
            cluster.ok("deregister", "db", str(number))
        self.assertEqual(cluster.status("db.service.holdfast"), "NXDOMAIN")

    def test_an_alias_of_another_service_has_its_addresses(self):
        self.cluster.register("shop", "a", "blue.web.service.dc1.holdfast")
        self.cluster.register("loop", "a", "loop.service.holdfast")
        for way in ("+notcp", "+tcp"):
            self.assertEqual(self.cluster.short(way, "shop.service.holdfast"), ["10.0.1.5", "blue.web.service.dc1.holdfast."])
            self.assertEqual(self.cluster.short(way, "loop.service.holdfast"), ["loop.service.holdfast."])

    def test_a_truncated_answer_leads_to_the_whole_one_over_tcp(self):
        for number in range(40):
            self.cluster.register("large", str(number), f"10.0.3.{number}")
        self.assertRegex(self.cluster.dig("+ignore", "large.service.holdfast", "SRV"), "flags: qr aa tc")
        self.assertRegex(self.cluster.dig("large.service.holdfast", "SRV"), r"(?s)ANSWER: 40, AUTHORITY: 0, ADDITIONAL: 41.*\(TCP\)")

    def test_queries_on_one_connection_are_answered_in_order_also_after_its_end(self):
        with self.cluster.connect() as connection, connection.makefile("rb") as stream:
            split = framed(query("web.service.holdfast"))
            connection.sendall(split + split[:1])
            self.assertEqual(header(next_reply(stream))[2], 2)
            names = ("web.service.holdfast", "example.com")
            connection.sendall(split[1:] + b"".join(framed(query(names[number % 2], number)) for number in range(2, 300)))
            connection.shutdown(socket.SHUT_WR)
            self.assertEqual([header(next_reply(stream))[0] for _ in range(299)], list(range(1, 300)))
            self.assertEqual(stream.read(), b"")

    def test_a_reply_gets_no_reply_and_what_is_no_query_ends_its_connection(self):
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(PATIENCE)
            udp.connect(("127.0.0.1", self.cluster.port))
            udp.send(query("holdfast"))
            reply = udp.recv(2000)
            for message in (reply, b"", b"short", query("holdfast", 2) + bytes(5000)):
                udp.send(message)
            self.assertEqual(header(udp.recv(2000)), (2, 0x8001, 0))
        for message in (framed(reply), framed(b""), b"GET / HTTP/1.1\r\n\r\n"):
            with self.cluster.connect() as connection:
                connection.settimeout(5)  # less than the idle time
                connection.sendall(message)
                self.assertEqual(connection.recv(1), b"")


class Bounds(unittest.TestCase):
    @background.case
    def test_above_its_rate_an_address_is_sent_to_tcp(self):
        with WithDns(options=("--dns-rate", "2", "--dns-domain", "Consul.", "--handshake-timeout", "3s")) as cluster, socket.socket(type=socket.SOCK_DGRAM) as udp:
            cluster.register("web", "a", "10.0.1.5")
            eventually(lambda: cluster.short("+tcp", "web.service.consul") == ["10.0.1.5"], "n1 has caught up")
            udp.settimeout(PATIENCE)
            for _ in range(50):
                udp.sendto(query("web.service.consul"), ("127.0.0.1", cluster.port))
            replies = {(flags & TRUNCATED, answers) for _, flags, answers in (header(udp.recv(2000)) for _ in range(50))}
            self.assertEqual(replies, {(0, 1), (TRUNCATED, 0)})
            self.assertEqual(cluster.short("web.service.consul"), ["10.0.1.5"])
            self.assertEqual(cluster.status("web.service.holdfast"), "REFUSED")
            with cluster.connect() as idle:
                idle.sendall(b"\0")
                self.assertEqual(idle.recv(1), b"")

    def test_silent_connections_make_way_for_new_ones(self):
        with WithDns(options=("--handshake-timeout", "10m")) as cluster:
            cluster.await_dns()
            silent = [self.enterContext(cluster.connect()) for _ in range(300)]
            self.assertEqual(cluster.status("+tcp", "holdfast", "SOA"), "NOERROR")
            self.assertEqual(silent[0].recv(1), b"")
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)

    def test_on_a_wildcard_the_answer_comes_from_the_address_that_was_asked(self):
        for host in ("0.0.0.0", "[::]") if socket.has_dualstack_ipv6() else ("0.0.0.0",):
            with WithDns(host=host) as cluster, socket.socket(type=socket.SOCK_DGRAM) as udp:
                cluster.await_dns()
                udp.settimeout(PATIENCE)
                udp.sendto(query("holdfast"), ("127.0.0.2", cluster.port))
                reply, sender = udp.recvfrom(2000)
                self.assertEqual(sender, ("127.0.0.2", cluster.port))
                self.assertIn(b"7f000002", reply)

    def test_wrong_options_are_refused_at_the_start(self):
        cluster = WithDns()
        self.addCleanup(cluster.close)
        with socket.socket(type=socket.SOCK_DGRAM) as taken:
            taken.bind(("127.0.0.1", cluster.port))
            for words, status, said in (([], 1, "--dns-listen: .* for UDP: address already in use"), (["--dns-domain", "a..b"], 2, "is not a valid domain"),
                                        (["--dns-rate", "1000001"], 2, "0 for no limit"), (["--dns-listen", cluster.endpoint("n1")], 2, "use the same port"),
                                        (["--dns-udp-size", "511"], 2, "between 512 and 65507"), (["--dns-udp-size", "64KiB"], 2, "between 512 and 65507"),
                                        (["--dns-max-addresses", "few"], 2, "0 for no limit"), (["--dns-ttl", "1500ms"], 2, "whole number of seconds"),
                                        (["--dns-max-stale", "10ms"], 2, "between 1s and")):
                done = subprocess.run(cluster.server_words("n1") + words, capture_output=True, text=True, timeout=PATIENCE, check=False)
                self.assertEqual(done.returncode, status, done.stderr)
                self.assertRegex(done.stderr, said)


class State(unittest.TestCase):
    @background.case
    def test_a_member_that_restarts_without_a_quorum_serves_its_stored_data_and_denies_no_name(self):
        with WithDns(members=3, options=("--dns-ttl", "7s")) as cluster:
            cluster.register("web", "a", "10.0.1.5")
            eventually(lambda: cluster.short("web.service.holdfast") == ["10.0.1.5"], "n1 has the instance")
            cluster.kill("n2")
            cluster.kill("n3")
            self.assertNotEqual(cluster.run("get", "a", options=("--timeout", "2s")).status, 0)
            self.assertEqual(cluster.short("web.service.holdfast"), ["10.0.1.5"])
            cluster.kill("n1", signal.SIGTERM)
            cluster.start("n1")
            eventually(lambda: "event=serving_dns" in cluster.log("n1"), "n1 listens")
            eventually(lambda: cluster.status("web.service.holdfast") == "NOERROR", "n1 serves its stored data")
            self.assertRegex(cluster.dig("web.service.holdfast"), r"(?s)EDE: 3 .*\s7\s+IN\s+A\s+10\.0\.1\.5")
            self.assertRegex(cluster.dig("none.service.holdfast"), "(?s)status: SERVFAIL.*EDE: 14")
            self.assertEqual(cluster.await_log("n1", "event=dns_stale").count("event=dns_stale"), 1)
            cluster.start("n2")
            cluster.await_dns()
            self.assertEqual(cluster.status("none.service.holdfast"), "NXDOMAIN")
            self.assertNotIn("EDE", cluster.dig("web.service.holdfast"))

    @background.case
    def test_with_max_stale_a_member_answers_only_while_it_reaches_a_quorum(self):
        with WithDns(members=3, options=("--dns-max-stale", "2s")) as cluster:
            def await_response(pattern):
                eventually(lambda: re.search(pattern, cluster.dig("web.service.holdfast"), re.DOTALL), pattern)
            cluster.register("web", "a", "10.0.1.5")
            await_response(r"10\.0\.1\.5")
            cluster.kill("n2")
            cluster.kill("n3")
            await_response("SERVFAIL.*--dns-max-stale")
            cluster.start("n2")
            await_response(r"10\.0\.1\.5")
            cluster.kill("n2")
            cluster.kill("n1", signal.SIGTERM)
            cluster.start("n1")
            await_response("SERVFAIL.*--dns-max-stale")

    def test_with_users_it_shows_what_its_user_may_read_and_nothing_without_one(self):
        with WithDns() as cluster:
            cluster.register("web", "a", "10.0.1.5")
            cluster.register("db", "a", "10.0.1.6")
            right = {"kind": "services", "read": True, "begin": "web", "end": "wec"}
            for change in ({"action": "addUser", "name": "root", "password": "secret"}, {"action": "grantRoles", "name": "root", "items": ["root"]},
                           {"action": "addRole", "name": "dns"}, {"action": "grantRights", "name": "dns", "rights": [right]},
                           {"action": "addUser", "name": "dns", "password": "other"}, {"action": "grantRoles", "name": "dns", "items": ["dns"]},
                           {"action": "enable"}):
                cluster.post("auth/change", change)
            plain = cluster.dns_options
            for more, hint in (([], "start this member with --dns-user"), (["--dns-user", "nobody"], "nobody is not a known user"), (["--dns-user", "dns"], None)):
                if more:
                    cluster.kill("n1")
                    cluster.dns_options = plain + more
                    cluster.start("n1")
                cluster.await_dns()
                seen = [cluster.status(way, f"{name}.service.holdfast") for way in ("+notcp", "+tcp") for name in ("web", "db")]
                self.assertEqual(seen, ["REFUSED"] * 4 if hint else ["NOERROR", "NXDOMAIN"] * 2)
                if hint:
                    self.assertEqual(cluster.await_log("n1", hint).count(hint), 1)

    def test_warn_mode_lists_dns_and_prometheus_before_they_break(self):
        with WithDns() as cluster:
            def listed():
                return "\n".join(cluster.ok("status", options=root)["members"][0]["would_refuse"])

            def change(**fields):
                cluster.post("auth/change", fields, basic("root", "secret"))
            cluster.register("web", "a", "10.0.1.5")
            cluster.register("db", "a", "10.0.1.6")
            (cluster.dir / "password").write_text("secret\n")
            root = ("--user", "root", "--password-file", cluster.dir / "password")
            for first in ({"action": "addUser", "name": "root", "password": "secret"}, {"action": "grantRoles", "name": "root", "items": ["root"]},
                          {"action": "warn"}):
                cluster.post("auth/change", first)
            eventually(lambda: "event=would_refuse" in cluster.log("n1"), "the log names DNS without a query or a status request")
            self.assertRegex(listed(), "^dns: has no user.*--dns-user USER$")
            cluster.kill("n1")
            cluster.dns_options += ["--dns-user", "dns"]
            cluster.start("n1")
            cluster.await_dns()
            self.assertEqual(cluster.status("web.service.holdfast"), "NOERROR")
            self.assertRegex(listed(), "^dns: --dns-user dns is not a known user.*$")
            change(action="addUser", name="dns", password="other")
            self.assertRegex(listed(), "^dns: --dns-user dns may not read any service.*$")
            change(action="addRole", name="dns")
            change(action="grantRights", name="dns", rights=[{"kind": "services", "read": True, "begin": "web", "end": "wec"}])
            change(action="grantRoles", name="dns", items=["dns"])
            self.assertEqual((cluster.status("web.service.holdfast"), listed()), ("NOERROR", ""))
            self.assertEqual(cluster.status("db.service.holdfast"), "NOERROR")
            self.assertIn("dns at dns: may not read service:db", listed())
            for authorization, entry in ((None, "127.0.0.1: is not authenticated"), (basic("dns", "other"), "dns at 127.0.0.1: may not read service:db")):
                with request(cluster.endpoint("n1"), "/prometheus/sd", authorization=authorization) as answer:
                    self.assertEqual(len(json.load(answer)), 2)
                self.assertIn(entry, listed())


if __name__ == "__main__":
    unittest.main()
