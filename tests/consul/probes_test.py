"""The checks that members run: what they call, what they send and store, who runs them, and how dead instances leave."""
import concurrent.futures
import contextlib
import http.server
import itertools
import os
import signal
import socket
import ssl
import subprocess
import threading
import time
import unittest
from unittest import mock

from cluster import BIN, STABLE_LEADER, eventually, free_ports
from consul_api import ClusterTest, ConsulCluster

try:
    import grpc
except ImportError:
    grpc = None

CLIENT, OTHER = "127.0.0.2", "127.0.0.3"
BODY = b"the confidential body"
NOT_ALLOWED = "Not allowed to call "
# A label of more than 63 characters fails to resolve without a query to a name server.
UNRESOLVABLE = "a" * 64 + ".invalid"
NUMBERS = itertools.count()


class Instance(http.server.ThreadingHTTPServer):
    """Responds with `status`, or with a redirect if the path is in `redirects`. Use it in `with`.

    It closes the connection without a response if `drops(number of the request)` is true."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            instance = self.server
            instance.requests.append(self)
            if instance.drops(len(instance.requests)):
                return
            location = instance.redirects.get(self.path)
            self.send_response(302 if location else instance.status)
            if location:
                self.send_header("Location", location)
            self.send_header("Content-Length", str(len(instance.body)))
            self.end_headers()
            if self.command == "GET":
                self.wfile.write(instance.body)

        do_HEAD = do_GET

        def log_message(self, *_):
            pass

    def __init__(self, host=CLIENT, port=0, context=None):
        # A reserved port is free on every loopback address, and stays free after stop().
        super().__init__((host, port or free_ports(1)[0]), self.Handler)
        if context:
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.status, self.body, self.redirects, self.drops = 200, BODY, {}, lambda _: False
        self.requests, self.connections = [], 0
        self.port = self.server_address[1]
        self.address = f"{host}:{self.port}"
        self.url = f"{'https' if context else 'http'}://{self.address}/health"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_bind(self):
        """The base class would look up the name of the address."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)
        self.server_address = self.socket.getsockname()

    def get_request(self):
        self.connections += 1
        return super().get_request()

    def handle_error(self, *_):
        """A member may disconnect at any time."""

    def await_requests(self, more):
        count = len(self.requests) + more
        eventually(lambda: len(self.requests) >= count, f"{more} more requests")

    def stop(self):
        # Refuses connections first. A connection that arrived during shutdown() would be reset, and a check keeps its first error.
        with contextlib.suppress(OSError):  # The instance may have stopped already.
            self.socket.shutdown(socket.SHUT_RDWR)
        self.shutdown()
        self.server_close()

    def __exit__(self, *_):
        self.stop()


def register(api, service=None, **check):
    """Registers an instance with one check. Returns: the check's ID."""
    number = next(NUMBERS)
    api.register(service or f"service{number}", ID=f"i{number}", Port=1000 + number, Check={"Interval": "1s", **check})
    return f"service:i{number}"


def expect(api, status, output="", **check):
    """Registers a check, waits for its result, and deregisters it. Returns: the output."""
    check_id = register(api, **check)
    try:
        return api.await_check(check_id, status, output)["Output"]
    finally:
        api.deregister(check_id.removeprefix("service:"))


class Probes(ClusterTest):
    def setUp(self):
        self.client = self.api.at(CLIENT)
        self.instance = self.enterContext(Instance())

    def tearDown(self):
        """The cluster is shared, so a remaining check would run during later tests."""
        for service_id in self.client.read("agent/services"):
            self.client.deregister(service_id)


class Results(Probes):
    def test_the_http_status_decides(self):
        check = register(self.client, HTTP=self.instance.url)
        for code, status in ((200, "passing"), (429, "warning"), (503, "critical"), (204, "passing"), (304, "critical")):
            self.instance.status = code
            self.client.await_check(check, status, f"HTTP GET {self.instance.url}: {code}")

    def test_a_killed_instance_is_critical(self):
        checks = [register(self.client, HTTP=self.instance.url), register(self.client, TCP=self.instance.address)]
        for check in checks:
            self.client.await_check(check, "passing")
        self.instance.stop()
        for check in checks:
            self.client.await_check(check, "critical", "connection refused")

    def test_a_check_runs_immediately_after_it_is_registered_or_redefined(self):
        for path in ("/first", "/second"):
            self.client.register("prompt", Check={"HTTP": f"http://{self.instance.address}{path}", "Interval": "1h"})
            self.client.await_check("service:prompt", "passing", path)
        self.assertEqual([request.path for request in self.instance.requests], ["/first", "/second"])

    def test_a_deregistered_check_stops(self):
        expect(self.client, "passing", HTTP=self.instance.url)
        with Instance() as clock:
            register(self.client, HTTP=clock.url)
            clock.await_requests(3)  # A run that was in progress ends in this time.
            count = self.instance.connections
            clock.await_requests(3)
        self.assertEqual(self.instance.connections, count)

    def test_thresholds_count_consecutive_results(self):
        self.instance.drops = lambda number: number > 2 and number != 5
        check = register(self.client, HTTP=self.instance.url, SuccessBeforePassing=2, FailuresBeforeCritical=3)
        self.client.await_check(check, "passing")
        self.assertGreaterEqual(len(self.instance.requests), 2)
        self.client.await_check(check, "critical")
        self.assertGreaterEqual(len(self.instance.requests), 8)

    def test_hanging_targets_time_out_and_delay_no_other_check(self):
        with socket.create_server((CLIENT, 0), backlog=128) as silent:
            url = f"http://{CLIENT}:{silent.getsockname()[1]}/"
            hanging = [register(self.client, HTTP=url, Timeout="60s", Interval="1h") for _ in range(50)]
            expect(self.client, "passing", HTTP=self.instance.url)
            expect(self.client, "critical", "timed out", HTTP=url, Timeout="200ms")
            self.assertEqual(self.client.check(hanging[0])["Output"], "")

    def test_a_large_body_does_not_fail_the_check(self):
        self.instance.body = b"x" * (8 << 20)
        expect(self.client, "passing", "200 OK", HTTP=self.instance.url)

    @unittest.skipUnless(grpc, "python3-grpcio is not installed")
    def test_grpc_passes_only_when_serving(self):
        with grpc_health(f"{CLIENT}:0") as port:
            expect(self.client, "passing", "SERVING", GRPC=f"{CLIENT}:{port}")
            expect(self.client, "passing", "SERVING", GRPC=f"localhost:{port}/up")
            expect(self.client, "critical", "NOT_SERVING", GRPC=f"{CLIENT}:{port}/down")
            expect(self.client, "critical", "gRPC status 5", GRPC=f"{CLIENT}:{port}/unknown")
        expect(self.client, "critical", "gRPC check", GRPC=self.instance.address)


@contextlib.contextmanager
def grpc_health(address, credentials=None):
    """Serves grpc.health.v1.Health with the services "", "up" and "down". Yields: the port."""
    def check(request, context):
        status = {b"": 1, b"\n\x02up": 1, b"\n\x04down": 2}.get(request)
        if status is None:
            context.abort(grpc.StatusCode.NOT_FOUND, "unknown service")
        return bytes([8, status])
    handler = grpc.method_handlers_generic_handler("grpc.health.v1.Health", {"Check": grpc.unary_unary_rpc_method_handler(check)})
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [handler])
    port = server.add_secure_port(address, credentials) if credentials else server.add_insecure_port(address)
    server.start()
    try:
        yield port
    finally:
        server.stop(0).wait()


class Requests(Probes):
    def test_the_method_and_the_headers_are_sent(self):
        expect(self.client, "passing", "HTTP HEAD", HTTP=self.instance.url, Method="HEAD", Header={"X-Key": ["one"], "Host": ["web"]})
        request = self.instance.requests[0]
        self.assertEqual((request.command, request.headers["X-Key"], request.headers.get_all("Host")), ("HEAD", "one", ["web"]))

    def test_other_methods_bodies_and_scripts_are_rejected(self):
        url = self.instance.url
        for check in ({"HTTP": url, "Method": "POST"}, {"HTTP": url, "Body": "x"}, {"HTTP": url, "Header": {"A": ["b\r\nC: d"]}},
                      {"Args": ["true"]}):
            response = self.client.put("agent/service/register", {"Name": "rejected", "Check": {"Interval": "1s", **check}})
            self.assertEqual(response.status, 400, check)
        self.assertEqual(self.instance.connections, 0)

    def test_the_body_and_the_secrets_are_never_shown(self):
        check = register(self.client, HTTP=f"http://user:hunter2@{self.instance.address}/?key=hunter2", Header={"X-Key": ["hunter2"]})
        shown = str(self.client.await_check(check, "passing"))
        self.instance.status = 500
        shown += str(self.client.await_check(check, "critical", "500")) + self.cluster.await_log("n1", "event=check_changed")
        self.assertNotIn("hunter2", shown)
        self.assertNotIn("confidential", shown)
        stored = [path.read_bytes() for path in (self.cluster.dir / "n1").rglob("*") if path.is_file()]
        self.assertTrue(any(check.encode() in content for content in stored))
        self.assertFalse(any(BODY in content for content in stored))

    def test_proxy_variables_are_ignored(self):
        with Instance(OTHER) as proxy:
            variables = dict.fromkeys(("http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"), f"http://{proxy.address}")
            with mock.patch.dict(os.environ, variables | {"no_proxy": "", "NO_PROXY": ""}), ConsulCluster(1) as cluster:
                expect(cluster.api(source=CLIENT), "passing", HTTP=self.instance.url)
            self.assertEqual(proxy.connections, 0)


class Addresses(Probes):
    def test_another_host_is_not_called(self):
        with Instance(OTHER) as other:
            for check in ({"HTTP": other.url}, {"TCP": other.address}, {"GRPC": other.address}):
                output = expect(self.client, "critical", NOT_ALLOWED + other.address, Status="passing", **check)
                self.assertIn("--check-networks", output)
            self.assertEqual(other.connections, 0)

    def test_status_counts_the_checks_that_are_not_allowed(self):
        def reasons():
            conditions = self.cluster.ok("status")["members"][0]["conditions"]
            return [condition["reason"] for condition in conditions if condition["name"] == "checks_not_allowed"]
        with Instance(OTHER) as other:
            checks = [register(self.client, HTTP=other.url) for _ in range(2)]
            eventually(lambda: any(reason.startswith("2 checks") for reason in reasons()), "status counts both checks")
            self.assertEqual(self.cluster.run("health").status, 0)
            for check in checks:
                self.client.deregister(check.removeprefix("service:"))
        self.assertEqual(reasons(), [])

    def test_localhost_and_unknown_names_stand_for_the_client(self):
        with Instance("127.0.0.1", self.instance.port) as members_host:
            for host in ("localhost", "127.0.0.1", "[::1]", "0.0.0.0", "127.1", UNRESOLVABLE):
                expect(self.client, "passing", HTTP=f"http://{host}:{self.instance.port}/")
            self.assertEqual(members_host.connections, 0)
        self.assertEqual(self.instance.requests[0].headers["Host"], f"localhost:{self.instance.port}")

    def test_the_ports_of_members_are_not_called(self):
        with ConsulCluster(3, options=("--check-networks", "127.0.0.0/8", *STABLE_LEADER)) as cluster:
            for port in (*cluster.client_ports.values(), *cluster.peer_ports.values()):
                expect(cluster.api(), "critical", "belongs to a member", TCP=f"localhost:{port}")
            with Instance("127.0.0.1") as local:
                local.redirects["/health"] = f"http://{cluster.endpoint('n2')}/v1/agent/self"
                expect(cluster.api(), "critical", "belongs to a member", HTTP=local.url)

    def test_redirects_are_followed_five_times(self):
        self.instance.redirects = {f"/{number}": f"/{number - 1}" for number in range(1, 7)}
        expect(self.client, "passing", HTTP=f"http://{self.instance.address}/5")
        expect(self.client, "critical", "more than 5 redirects", HTTP=f"http://{self.instance.address}/6")

    def test_each_redirect_is_subject_to_the_rules(self):
        with Instance(OTHER) as other:
            self.instance.redirects["/health"] = other.url
            expect(self.client, "critical", f"{NOT_ALLOWED}{other.address} (after a redirect)", HTTP=self.instance.url)
            self.assertEqual(other.connections, 0)
        self.instance.redirects["/health"] = f"ftp://{self.instance.address}/"
        expect(self.client, "critical", "not a valid http or https URL", HTTP=self.instance.url)

    def test_check_networks_allows_more_hosts(self):
        with ConsulCluster(1, options=("--check-networks", f"{OTHER}/32")) as cluster, Instance(OTHER) as other, \
                Instance("127.0.0.4") as outside:
            client = cluster.api(source=CLIENT)
            self.instance.redirects["/health"] = other.url
            expect(client, "passing", HTTP=self.instance.url, Header={"X-Key": ["one"]})
            self.assertNotIn("X-Key", other.requests[0].headers)
            expect(client, "passing", TCP=other.address)
            expect(client, "critical", NOT_ALLOWED, TCP=outside.address)
            self.assertEqual(outside.connections, 0)

    def test_off_allows_nothing(self):
        with ConsulCluster(1, options=("--check-networks", "off")) as cluster:
            for source in (CLIENT, "127.0.0.1"):
                expect(cluster.api(source=source), "critical", "--check-networks is off", HTTP=self.instance.url, Status="passing")
        self.assertEqual(self.instance.connections, 0)


class Tls(unittest.TestCase):
    """The member has a certificate of its own, and trusts the CA of the instance's certificate for the name "web"."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = ConsulCluster(1, tls=True)
        cls.certs = cls.cluster.dir / "certs" / "web"
        subprocess.run([BIN / "holdfast", "cert", "member", "web", "--dir", cls.certs.parent], stdout=subprocess.DEVNULL, check=True)
        with mock.patch.dict(os.environ, {"SSL_CERT_FILE": str(cls.certs / "ca.pem")}):
            cls.enterClassContext(cls.cluster)
        cls.client = cls.cluster.api(source=CLIENT)

    def serve(self, verify_mode=ssl.CERT_NONE):
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=self.certs / "ca.pem")
        context.load_cert_chain(self.certs / "cert.pem", self.certs / "key.pem")
        context.verify_mode = verify_mode
        return self.enterContext(Instance(context=context))

    def test_the_name_in_the_certificate_is_verified_unless_that_is_skipped(self):
        instance = self.serve()
        expect(self.client, "passing", HTTP=instance.url, TLSServerName="web")
        self.assertEqual(instance.requests[0].headers["Host"], instance.address)
        expect(self.client, "critical", "certificate", HTTP=instance.url)
        expect(self.client, "passing", HTTP=instance.url, TLSSkipVerify=True)

    def test_an_unknown_ca_is_rejected(self):
        with ConsulCluster(1) as cluster:
            expect(cluster.api(source=CLIENT), "critical", "certificate", HTTP=self.serve().url, TLSServerName="web")

    def test_no_client_certificate_is_presented(self):
        instance = self.serve(ssl.CERT_REQUIRED)
        expect(self.client, "critical", "HTTP GET", HTTP=instance.url, TLSServerName="web")
        self.assertGreater(instance.connections, 0)
        self.assertEqual(instance.requests, [])

    @unittest.skipUnless(grpc, "python3-grpcio is not installed")
    def test_grpc_over_tls(self):
        credentials = grpc.ssl_server_credentials([((self.certs / "key.pem").read_bytes(), (self.certs / "cert.pem").read_bytes())])
        with grpc_health(f"{CLIENT}:0", credentials) as port:
            expect(self.client, "passing", "SERVING", GRPC=f"{CLIENT}:{port}", GRPCUseTLS=True, TLSServerName="web")
            expect(self.client, "critical", "certificate", GRPC=f"{CLIENT}:{port}", GRPCUseTLS=True)


class Members(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(ConsulCluster(3, options=STABLE_LEADER))

    def test_another_member_tries_before_a_check_turns_critical(self):
        client = self.cluster.api(source=CLIENT)
        with Instance() as instance:
            instance.drops = lambda number: number % 2 == 1  # every attempt of the leader
            check = register(client, "web", HTTP=instance.url)
            client.await_check(check, "passing")
            index = client.get("health/service/web").index
            instance.await_requests(6)
            self.assertEqual(client.get("health/service/web").index, index)
            instance.drops = lambda _: True
            client.await_check(check, "critical")

    def test_a_new_leader_continues_the_checks_and_changes_no_status(self):
        client = self.cluster.api(self.cluster.follower(), CLIENT)
        with Instance() as instance:
            check = register(client, "web", HTTP=instance.url)
            client.await_check(check, "passing")
            index = client.get("health/service/web").index
            self.cluster.kill(self.cluster.leader())
            instance.await_requests(3)
            self.assertEqual(client.get("health/service/web").index, index)
            instance.status = 503
            client.await_check(check, "critical", "503")

    def test_a_member_runs_the_checks_of_its_host_and_they_fail_with_it(self):
        leader, follower = self.cluster.api(self.cluster.leader()), self.cluster.follower()
        with Instance("127.0.0.1") as instance:
            check = register(self.cluster.api(follower), "web", HTTP=instance.url)
            self.cluster.api(follower).await_check(check, "passing")
            self.cluster.kill(follower)
            killed, count = time.monotonic(), instance.connections
            eventually(lambda: leader.read("health/checks/web")[0]["Status"] == "critical", "the check is critical", 45)
            self.assertGreater(time.monotonic() - killed, 24)  # 30 s after the last contact, which a stall makes earlier
            self.assertIn(f"member {follower} has been unreachable", leader.read("health/checks/web")[0]["Output"])
            self.assertLessEqual(instance.connections, count + 1)
            self.cluster.start(follower)
            eventually(lambda: leader.ids("web", passing=1), "the check passes again")

    def test_a_member_stops_while_a_check_hangs(self):
        with socket.create_server((CLIENT, 0)) as silent:
            register(self.cluster.api(source=CLIENT), HTTP=f"http://{CLIENT}:{silent.getsockname()[1]}/", Timeout="60s")
            silent.settimeout(15)
            with silent.accept()[0]:
                leader = self.cluster.leader()
                self.assertEqual(self.cluster.kill(leader, signal.SIGTERM), 0)
        self.assertNotIn("stop_cut_short", self.cluster.log(leader))


class DeadInstances(unittest.TestCase):
    def start(self, unreachable_after):
        self.client = self.enterContext(ConsulCluster(1, options=("--unreachable-after", unreachable_after))).api(source=CLIENT)

    def add(self, service, name):
        instance = self.enterContext(Instance())
        self.client.register(service, ID=name, Port=instance.port, Check={"HTTP": instance.url, "Interval": "1s"})
        self.client.await_check(f"service:{name}", "passing")
        return instance

    def test_an_unreachable_instance_leaves_and_returns_but_others_stay(self):
        self.start("2s")
        healthy, failing, dead = (self.add("web", name) for name in ("healthy", "failing", "dead"))
        self.add("db", "last").stop()
        failing.status = 503
        dead.stop()
        eventually(lambda: self.client.ids("web") == ["failing", "healthy"], "the dead instance is unlisted")
        healthy.await_requests(3)
        self.assertEqual((self.client.ids("web"), self.client.ids("db")), (["failing", "healthy"], ["last"]))
        with Instance(port=dead.port):
            eventually(lambda: self.client.ids("web", passing=1) == ["dead", "healthy"], "the instance is listed again")

    def test_spring_clouds_callers_stop_seeing_a_killed_instance(self):
        """Spring Cloud's defaults: one ID on all hosts, the host's name, null for unset fields, and no filter on health."""
        self.start("2s")
        instances = {}
        for host in (CLIENT, OTHER):
            instance = instances[host] = self.enterContext(Instance(host))
            check = {"HTTP": f"http://{UNRESOLVABLE}:{instance.port}/actuator/health", "Interval": "1s", "Timeout": None,
                     "TTL": None, "Header": {}, "Script": None, "DeregisterCriticalServiceAfter": None}
            self.client.at(host).register("app", ID="app-8080", Address=UNRESOLVABLE, Port=instance.port, Tags=[],
                                          Meta={"secure": "false"}, EnableTagOverride=None, Check=check, Checks=None)

        def ports(passing):
            return sorted(entry["Service"]["Port"] for entry in self.client.instances("app", passing=passing))
        both = sorted(instance.port for instance in instances.values())
        eventually(lambda: ports("true") == both, "both instances pass")
        instances[OTHER].stop()
        eventually(lambda: ports("false") == [instances[CLIENT].port], "the killed instance is unlisted")

    def test_never_keeps_an_unreachable_instance(self):
        self.start("never")
        healthy = self.add("web", "healthy")
        self.add("web", "dead").stop()
        self.client.await_check("service:dead", "critical")
        healthy.await_requests(4)
        self.assertEqual(self.client.ids("web"), ["dead", "healthy"])


if __name__ == "__main__":
    unittest.main()
