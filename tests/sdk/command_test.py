"""The holdfast command behind one name, a load balancer and a proxy."""
import contextlib
import unittest

from cluster import BIN, Running, eventually
from fault_proxy import FaultProxy
from members import CLUSTER_NAME, LIMIT, Members
from name_server import NameServer
from routes import Balancer, OneName
from scenario import until
from with_users import WithUsers, password_of


class Commands(unittest.TestCase):
    tls = False

    def setUp(self) -> None:
        self.stack = self.enterContext(contextlib.ExitStack())
        self.cluster = self.stack.enter_context(Members(3, tls=self.tls, one_port=self.route_type.needs_one_port))
        self.route = self.route_type(self.stack, self.cluster)
        self.launcher, self.endpoint = self.route.launcher, self.route.endpoints()[0]

    def start(self, *words: str, timeout: str = "20s") -> Running:
        command = Running([*self.launcher, BIN / "holdfast", "--no-discovery", "--timeout", timeout, *words],
                          self.cluster.environment(self.endpoint))
        self.addCleanup(command.close)
        return command

    def output(self, command: Running, status: int = 0) -> str:
        self.assertEqual(command.end(LIMIT), status, command.errors())
        return command.process.stdout.read().decode().strip()


class BehindOneName(Commands):
    route_type = OneName

    def test_health_checks_every_address(self) -> None:
        def healthy_report() -> str:
            health = self.start("health")
            return self.output(health) if health.end(LIMIT) == 0 else ""
        report = until(healthy_report, "all members are healthy")
        for proxy in self.cluster.proxies.values():
            self.assertIn(proxy.host, report)
        for proxy in self.cluster.proxies.values():
            proxy.refuse()
            self.output(self.start("health", timeout="2s"), status=3)
            proxy.heal()
        self.cluster.partition("n3")
        self.output(self.start("health", timeout="2s"), status=3)
        self.output(self.start("health", "--alive"))

    def test_a_lookup_of_3_s_is_not_a_failed_connection(self) -> None:
        self.route.dns.delay = 3
        for command in (self.start("put", "color", "blue"), self.start("health", "--alive")):
            self.output(command)


class TlsPassthrough(Commands):
    tls, route_type = True, Balancer

    def test_the_members_certificates_need_the_name_of_the_balancer(self) -> None:
        by_address = self.start("put", "color", "red", timeout="2s")
        dns = NameServer(self.stack, self.cluster.dir / "etc")
        dns.records[CLUSTER_NAME] = [self.route.host]
        self.launcher, self.endpoint = dns.launcher, f"{CLUSTER_NAME}:{self.route.port}"
        self.output(self.start("put", "color", "blue"))
        self.output(self.start("health", "--alive"))
        self.assertNotEqual(by_address.end(LIMIT), 0)
        self.assertEqual(self.output(self.start("get", "color")), "blue")


class ChosenMember(unittest.TestCase):
    def test_a_serializable_backup_does_not_move_to_a_discovered_address(self) -> None:
        cluster = self.enterContext(WithUsers(members=1))
        cluster.enable()
        proxy = FaultProxy(cluster.client_ports["n1"])
        self.addCleanup(proxy.refuse)
        # The command gets the same token, and first sends it with the request for the backup.
        login = {"user": "root", "password": password_of("root"), "serializable": True}
        proxy.withhold_response(cluster.post("auth/logIn", login)[1]["token"])
        saving = cluster.spawn_as("root", "snapshot", "save", "--serializable", cluster.dir / "saved.backup", endpoints=proxy.address)
        eventually(lambda: proxy.request_marker is None, "the backup is requested")
        proxy.refuse()
        self.assertEqual(saving.end(LIMIT), 3, saving.errors())


class AfterRestore(unittest.TestCase):
    def test_a_script_does_not_skip_its_job_during_the_lock_pause(self) -> None:
        with Members(1) as cluster:
            cluster.ok("snapshot", "save", cluster.dir / "backup")
            cluster.restore(cluster.dir / "backup", lock_pause="1h")
            commands = [cluster.spawn("--timeout", "2s", "lock", "job", *limit, *once, "--busy-status", "0", "--", "true")
                        for limit in (["--try"], ["--wait", "0"], ["--wait", "1s"]) for once in ([], ["--once", "today"])]
            for command in commands:
                self.assertEqual(command.end(LIMIT), 3, command.errors())
                self.assertRegex(command.errors(), "restore|outcome unknown")
