"""--root-password-file and --restore-passwords. tests/node/user_setup_test.cc interrupts the setup at each step."""
import http.client
import json
import shutil
import signal
import socket
import subprocess
import unittest
from pathlib import Path

import background
from cluster import PATIENCE, Cluster, eventually, free_ports
from command_clock import ClockedCommand
from with_users import WithUsers, password_of

load_tests = background.load_tests

# A read of each HTTP protocol that needs no leader, and a write.
ANONYMOUS_REQUESTS = (
    ("POST", "/v3/kv/range", json.dumps({"key": "aw==", "serializable": True})),
    ("POST", "/v3/kv/put", json.dumps({"key": "aw==", "value": "dg=="})),
    ("GET", "/v1/catalog/services?stale", None),
    ("PUT", "/v1/kv/k", "v"),
)
SERVICE_QUERY = b"\0\1\0\0\0\1\0\0\0\0\0\0\3web\7service\10holdfast\0\0\1\0\1"
SERVFAIL = 2


def status_of(cluster: Cluster, name: str, method: str, path: str, body: str | None = None) -> int | None:
    link = http.client.HTTPConnection("127.0.0.1", cluster.client_ports[name], timeout=PATIENCE)
    try:
        link.request(method, path, body)
        return link.getresponse().status
    except ConnectionRefusedError:
        return None
    finally:
        link.close()


def user_options(cluster: WithUsers) -> list[str | Path]:
    return ["--root-password-file", cluster.password_file("root"), "--operator-user", "resize",
            "--operator-password-file", cluster.password_file("resize")]


def secured(members: int = 3) -> WithUsers:
    cluster = WithUsers(members=members)
    cluster.options += user_options(cluster)
    return cluster


def restart_all(cluster: WithUsers, wipe: bool = False) -> None:
    for name in cluster.names:
        cluster.kill(name)
        if wipe:
            shutil.rmtree(cluster.dir / name)
    for name in cluster.names:
        cluster.start(name)
    for name in cluster.names:
        cluster.await_ready(name)


class UsersCase(unittest.TestCase):
    def assert_closed(self, cluster: WithUsers) -> None:
        for name in cluster.names:
            self.assertIn("holdfast login", cluster.refusal(None, "get", "k", "--serializable", endpoints=cluster.endpoint(name)))

    def assert_password_fails(self, cluster: WithUsers, user: str, file: Path) -> None:
        done = cluster.run("whoami", options=("--user", user, "--password-file", file))
        self.assertEqual((done.status, b"password" in done.err), (1, True), done)


class NewCluster(UsersCase):
    def test_no_anonymous_request_succeeds_from_the_start_or_after_the_loss_of_all_data(self) -> None:
        cluster = secured()
        self.addCleanup(cluster.close)
        cluster.file("root.password", f"\ufeff{password_of('root')}\r\n")
        for _ in range(2):
            for name in cluster.names:
                cluster.start(name)

            def is_rejected() -> bool:
                statuses = {status_of(cluster, name, *request) for name in cluster.names for request in ANONYMOUS_REQUESTS}
                self.assertNotIn(200, statuses)
                return statuses <= {400, 401, 403}
            eventually(is_rejected, "every member requires a login", 4 * PATIENCE)
            self.assert_closed(cluster)
            cluster.ok("put", "k", "v", options=("--user", "root", "--password-file", cluster.file("clean", password_of("root"))))
            cluster.ok_as("resize", "snapshot", "save", cluster.dir / f"backup-{_}")
            self.assertIn("lacks the permission", cluster.refusal("resize", "get", "k"))
            for name in cluster.names:
                cluster.check_no_secret(cluster.log(name).encode(), f"the log of {name}")
                cluster.kill(name)
                shutil.rmtree(cluster.dir / name)

    @background.case
    def test_a_member_without_the_users_serves_only_its_health(self) -> None:
        cluster = secured(members=2)
        self.addCleanup(cluster.close)
        dns_port = free_ports(1)[0]
        cluster.options += ["--dns-listen", f"127.0.0.1:{dns_port}", "--audit-log", cluster.dir / "audit"]
        cluster.start("n1")
        self.assertNotIn("event=ready", cluster.await_log("n1", "event=waiting_for_founders"))
        self.assertEqual(status_of(cluster, "n1", "GET", "/livez"), 200)
        self.assertEqual(status_of(cluster, "n1", "GET", "/readyz?exclude=linearizable_read&exclude=behind"), 503)
        for request in ANONYMOUS_REQUESTS[::2]:
            self.assertIn(status_of(cluster, "n1", *request), (500, 503), request)
        for words in (("get", "k", "--serializable"), ("put", "k", "v"), ("user", "add", "eve", "--no-password")):
            command = ClockedCommand(cluster, "--timeout", "1s", *words)
            self.assertEqual((command.end(), "initial users" in command.errors()), (3, True), command.errors())
        with socket.socket(type=socket.SOCK_DGRAM) as dns:
            dns.settimeout(PATIENCE)
            dns.sendto(SERVICE_QUERY, ("127.0.0.1", dns_port))
            self.assertEqual(dns.recv(512)[3] & 15, SERVFAIL)
        audited = eventually((cluster.dir / "audit").read_text, "the rejected writes are audited")
        self.assertRegex(audited, r'^\{"time":"2\d{3}-')
        del cluster.options[-4:]
        cluster.start("n2")
        for name in cluster.names:
            cluster.await_ready(name)
        self.assert_closed(cluster)

    def test_restarts_keep_a_changed_password_and_disabled_authentication(self) -> None:
        with secured() as cluster:
            changed = cluster.file("changed", "another password")
            cluster.ok_as("root", "user", "passwd", "resize", "--password-file", changed)
            restart_all(cluster)
            self.assert_password_fails(cluster, "resize", cluster.password_file("resize"))
            cluster.ok("auth", "disable", options=("--user", "resize", "--password-file", changed))
            restart_all(cluster)
            cluster.ok("put", "k", "v")

    def test_an_existing_cluster_stays_as_it_is(self) -> None:
        with WithUsers() as cluster:
            cluster.options += user_options(cluster)
            for name in cluster.names:
                cluster.kill(name, signal.SIGTERM)
                cluster.start(name)
                eventually(lambda: status_of(cluster, name, "GET", "/readyz") == 200, f"{name} is ready")
            cluster.ok("put", "k", "v")
            self.assertEqual(cluster.ok("user", "list")["users"], [])
            cluster.await_log("n3", "event=authentication_disabled")

    def test_invalid_options_are_rejected_before_the_data_directory_is_created(self) -> None:
        cluster = WithUsers(members=1)
        self.addCleanup(cluster.close)
        good = cluster.password_file("root")
        (cluster.dir / "no-mark").write_text("open sesame", encoding="utf-16-le")
        root = ("--root-password-file", good)
        for options, message in (
                (("--root-password-file", cluster.dir / "missing"), "No such file"),
                (("--root-password-file", cluster.file("empty", "\n")), "must be 1 to"),
                (("--root-password-file", cluster.dir / "no-mark"), "save it as UTF-8"),
                ((*root, "--operator-user", "resize"), "must be set together"),
                ((*root, "--operator-user", "root", "--operator-password-file", good), "another name than root"),
                (("--operator-user", "resize", "--operator-password-file", good), "requires --root-password-file"),
                (("--restore-passwords", "--restore", good), "requires --root-password-file"),
                ((*root, "--restore-passwords"), "requires --restore FILE")):
            done = subprocess.run([*cluster.server_words("n1"), *options], capture_output=True, text=True, timeout=PATIENCE, check=False)
            self.assertEqual((done.returncode, message in done.stderr), (2, True), done)
            self.assertFalse((cluster.dir / "n1").exists())


class Restore(UsersCase):
    def test_a_backup_without_users_does_not_come_back_open(self) -> None:
        with WithUsers() as cluster:
            cluster.ok("put", "k", "v")
            cluster.ok("snapshot", "save", cluster.dir / "backup")
            cluster.options += [*user_options(cluster), "--restore", cluster.dir / "backup"]
            restart_all(cluster, wipe=True)
            self.assert_closed(cluster)
            self.assertEqual(cluster.ok_as("root", "get", "k")["entries"][0]["value"], "v")

    def test_a_member_warns_if_the_leader_restores_without_the_passwords(self) -> None:
        with secured(members=2) as cluster:
            cluster.ok_as("root", "snapshot", "save", cluster.dir / "backup")
            common = [*cluster.options, "--restore", cluster.dir / "backup"]
            # The first leader depends on the member IDs, so the members take turns with the option.
            for chosen in cluster.names * 3:
                for name in cluster.names:
                    cluster.kill(name)
                    shutil.rmtree(cluster.dir / name)
                for name in cluster.names:
                    cluster.options = [*common, "--restore-passwords"] if name == chosen else common
                    cluster.start(name)
                if "role=leader" not in cluster.await_log(chosen, "event=ready"):
                    break
            cluster.await_log(chosen, "event=restore_passwords_ignored")

    def test_the_passwords_are_replaced_only_with_the_option_and_only_once(self) -> None:
        with secured() as cluster:
            cluster.ok_as("root", "put", "k", "v")
            cluster.ok_as("root", "snapshot", "save", cluster.dir / "backup")
            lost = cluster.password_file("root").rename(cluster.dir / "lost")
            cluster.file("root.password", "new for root\n")
            cluster.file("resize.password", "new for resize\n")
            cluster.options += ["--restore", cluster.dir / "backup"]
            restart_all(cluster, wipe=True)
            cluster.ok("get", "k", options=("--user", "root", "--password-file", lost))

            cluster.options.append("--restore-passwords")
            restart_all(cluster, wipe=True)
            self.assert_password_fails(cluster, "root", lost)
            cluster.ok_as("resize", "whoami")
            changed = cluster.file("changed", "another password")
            cluster.ok_as("root", "user", "passwd", "resize", "--password-file", changed)
            as_resize = ("--user", "resize", "--password-file", changed)
            self.assertNotIn("event=restore_passwords_ignored", cluster.log("n1"))
            restart_all(cluster)
            cluster.ok("whoami", options=as_resize)

            for name in cluster.names:
                cluster.kill(name)
            cluster.options.append("--force-new-cluster")
            cluster.start("n1")
            cluster.await_ready("n1")
            cluster.ok("whoami", options=as_resize)


if __name__ == "__main__":
    unittest.main()
