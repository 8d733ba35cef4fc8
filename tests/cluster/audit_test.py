"""--audit-log with real members: forwarded requests, streams, DNS, rotation, and files that block or fail."""
import base64
import json
import os
import re
import resource
import signal
import socket
import stat
import subprocess
import unittest

from cluster import BIN, PATIENCE, STABLE_LEADER, eventually, free_ports
from with_users import WithUsers, basic, bearer, request


class Audited(WithUsers):
    def audit_path(self, name="n1"):
        return self.dir / f"{name}.audit"

    def server_words(self, name):
        return [*super().server_words(name), "--audit-log", str(self.audit_path(name))]

    def lines(self, **fields):
        """The complete lines of all members that have these fields."""
        text = "".join(self.audit_path(name).read_text().rpartition("\n")[0] + "\n" for name in self.names)
        return [line for line in map(json.loads, filter(None, text.splitlines())) if fields.items() <= line.items()]

    def await_line(self, **fields):
        return eventually(lambda: self.lines(**fields), f"the audit log has {fields}")[0]

    def await_event(self, event):
        eventually(lambda: f"event={event}" in self.log("n1"), f"the server logs {event}")

    def dropped(self):
        with request(self.endpoint("n1"), "/metrics") as answer:
            return int(float(re.search(rb"^holdfast_audit_dropped_lines_total (\S+)", answer.read(), re.MULTILINE).group(1)))

    def put_many(self, count):
        subprocess.run([BIN / "holdfast-bench", "put", "--endpoints", self.endpoint("n1"), "--in-flight", "1000", "--total", str(count)],
                       capture_output=True, timeout=120, check=True)


class WithPipe(Audited):
    """The audit log is a FIFO that is read only when the test says so."""

    def start(self, name):
        os.mkfifo(self.audit_path())
        self.pipe = os.open(self.audit_path(), os.O_RDONLY | os.O_NONBLOCK)
        super().start(name)

    def close(self):
        super().close()
        os.close(self.pipe)


def encoded(text):
    return base64.b64encode(text.encode()).decode()


class Requests(unittest.TestCase):
    def test_each_request_has_one_line_on_the_member_that_received_it(self):
        with Audited(options=STABLE_LEADER) as cluster:
            cluster.add_user("shop", "read,write keys:shop/")
            cluster.enable()
            cluster.secrets.add("a private value")
            token = cluster.issue("shop")
            for name in cluster.names:
                cluster.ok_as(token, "put", f"shop/{name}", "a private value", endpoints=cluster.endpoint(name))
                for _ in range(2):
                    self.assertEqual(cluster.post("config/put", {"put": {"key": f"shop/{name}"}}, basic("shop"), member=name)[0], 200)
            self.assertEqual(cluster.post("config/put", {"put": {"key": "shop/x"}}, basic("shop", "wrong"))[0], 401)
            cluster.ok_as(token, "get", "shop/n1")
            for name in cluster.names:
                self.assertEqual(cluster.kill(name, signal.SIGTERM), 0)

            for name in cluster.names:
                self.assertEqual([line["outcome"] for line in cluster.lines(user="shop", resource=f"key:shop/{name}")], ["ok"] * 3)
                cluster.check_no_secret(cluster.audit_path(name).read_bytes(), "the audit log")
                self.assertEqual(stat.S_IMODE(cluster.audit_path(name).stat().st_mode), 0o600)
                self.assertEqual(cluster.audit_path(name).read_text().count('"method":"log_in","outcome":"ok"'), 1)
            self.assertEqual(len(cluster.lines(method="put", protocol="http")), 6)
            self.assertEqual(len(cluster.lines(method="log_in", user="shop", outcome="wrong_password")), 1)
            self.assertEqual(cluster.lines(action="grant_permissions", resource="role:shop")[0]["permissions"], ["read,write keys:shop/"])
            self.assertEqual(cluster.lines(category="read"), [])

    def test_streams_that_lose_their_permission_and_refused_dns_queries_are_denials(self):
        port = free_ports(1)[0]
        with Audited(members=1, options=("--dns-listen", f"127.0.0.1:{port}", "--audit-reads")) as cluster:
            cluster.add_user("shop", "read,write keys:shop/")
            cluster.enable()
            token = cluster.issue("shop")
            watch = cluster.watch_as(token, "shop/k")
            cluster.await_line(user="shop", method="watch_keys", outcome="ok")
            cluster.ok("user", "remove", "shop")
            self.assertEqual(watch.end(), 1)
            cluster.await_line(user="shop", method="watch_keys", outcome="permission_denied", resource="key:shop/k")

            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
                client.settimeout(PATIENCE)
                client.connect(("127.0.0.1", port))
                client.send(b"\0\1\0\0\0\1\0\0\0\0\0\0\3web\7service\10holdfast\0\0\1\0\1")
                client.recv(512)
                cluster.await_line(protocol="dns", outcome="not_logged_in", resource="service:web",
                                   address=f"127.0.0.1:{client.getsockname()[1]}")

    def test_an_etcd_lock_waiter_that_loses_its_permission_is_a_denial(self):
        with Audited(members=1) as cluster:
            cluster.add_user("shop", "read,write keys:shop/")
            cluster.enable()
            token = bearer(cluster.issue("shop")).split()[1]
            cluster.ok("put", "shop/lock/holder", "")
            host, port = cluster.endpoint("n1").split(":")
            body = json.dumps({"name": encoded("shop/lock")})
            with socket.create_connection((host, int(port))) as waiter:
                waiter.sendall(f"POST /v3/lock/lock HTTP/1.1\r\nHost: {host}\r\nAuthorization: {token}\r\n"
                               f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
                joined = cluster.await_line(user="shop", protocol="etcd", method="transact", outcome="ok")
                cluster.ok("role", "revoke", "shop", "write", "keys:shop/")
                cluster.await_line(user="shop", protocol="etcd", outcome="permission_denied", resource=joined["resource"])

    def test_a_certificate_is_logged_with_its_user(self):
        with Audited(members=1, tls=True) as cluster:
            cluster.add_user("client", "write keys:shop/")
            cluster.enable()
            cluster.ok_as(None, "put", "shop/k", "v")
            cluster.await_line(method="put", user="client", certificate="client")


class File(unittest.TestCase):
    def test_sighup_reopens_the_file_and_a_restart_appends(self):
        with Audited(members=1) as cluster:
            path, rotated = cluster.audit_path(), cluster.dir / "rotated"
            path.rename(rotated)
            path.mkdir()
            cluster.kill("n1", signal.SIGHUP)
            cluster.await_event("audit_log_not_reopened")
            cluster.ok("put", "old", "v")
            eventually(lambda: "key:old" in rotated.read_text(), "the old file stays in use")
            path.rmdir()
            cluster.kill("n1", signal.SIGHUP)
            cluster.await_event("audit_log_reopened")
            cluster.ok("put", "new", "v")
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            cluster.start("n1")
            cluster.await_ready("n1")
            cluster.ok("put", "restarted", "v")
            cluster.await_line(resource="key:restarted")
            self.assertEqual([line["resource"] for line in cluster.lines(method="put")], ["key:new", "key:restarted"])

    def test_a_deleted_file_is_created_again(self):
        with Audited(members=1) as cluster:
            cluster.audit_path().unlink()
            cluster.ok("put", "after", "v")
            eventually(cluster.audit_path().exists, "the file exists again")
            cluster.await_line(resource="key:after")

    def test_a_partial_line_from_a_power_failure_does_not_corrupt_the_next_line(self):
        with Audited(members=1) as cluster:
            cluster.kill("n1", signal.SIGTERM)
            cluster.audit_path().write_text('{"time":"2026')
            cluster.start("n1")
            cluster.await_ready("n1")
            cluster.ok("put", "after", "v")
            eventually(lambda: "key:after" in cluster.audit_path().read_text(), "the put is logged")
            partial, *lines = cluster.audit_path().read_text().splitlines()
            self.assertEqual(partial, '{"time":"2026')
            self.assertIn("key:after", [json.loads(line)["resource"] for line in lines])

    def test_a_blocked_file_drops_lines_and_marks_the_gap(self):
        with WithPipe(members=1) as cluster:
            puts = 0
            while cluster.dropped() == 0:
                self.assertLess(puts, 200_000)
                cluster.put_many(20_000)
                puts += 20_000
            cluster.await_event("audit_log_dropping")
            cluster.kill("n1", signal.SIGHUP)
            dropped = cluster.dropped()
            os.set_blocking(cluster.pipe, True)
            with open(cluster.pipe, closefd=False, encoding="utf-8") as pipe:
                written = 0
                while (line := json.loads(pipe.readline()))["category"] != "gap":
                    written += line["method"] == "put"
            self.assertEqual(line["dropped"], dropped)
            self.assertGreaterEqual(written + dropped, puts)
            cluster.await_event("audit_log_recovered")

            cluster.put_many(2000)
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            self.assertIn("event=audit_log_not_flushed", cluster.log("n1"))

    def test_a_failed_write_leaves_no_partial_line(self):
        with Audited(members=1) as cluster:
            # A sparse file that is larger than the data files, so that the size limit affects only the audit log.
            size = 1 << 32
            os.truncate(cluster.audit_path(), size)
            pid = cluster.servers["n1"].pid
            limits = resource.prlimit(pid, resource.RLIMIT_FSIZE)
            resource.prlimit(pid, resource.RLIMIT_FSIZE, (size + 20, limits[1]))
            cluster.ok("put", "lost", "v")
            cluster.await_event("audit_log_dropping")
            self.assertEqual(cluster.dropped(), 1)
            resource.prlimit(pid, resource.RLIMIT_FSIZE, limits)
            cluster.ok("put", "kept", "v")
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            with cluster.audit_path().open("rb") as file:
                file.seek(size)
                gap, put = map(json.loads, file)
            self.assertEqual((gap["dropped"], put["resource"]), (1, "key:kept"))

    def test_the_log_can_go_to_standard_output(self):
        with WithUsers(members=1, options=("--audit-log", "/dev/stdout")) as cluster:
            cluster.ok("put", "k", "v")
            eventually(lambda: '"resource":"key:k"' in cluster.log("n1"), "the line is on standard output")

    def test_unusable_options_are_an_error_at_the_start(self):
        cluster = WithUsers(members=1)
        self.addCleanup(cluster.close)
        os.mkfifo(cluster.dir / "fifo")
        for words, status, message in ((["--audit-log", cluster.dir / "missing/audit"], 1, "No such file or directory"),
                                       (["--audit-log", cluster.dir / "fifo"], 1, "start its reader first"),
                                       (["--audit-log", ""], 2, "is empty"),
                                       (["--audit-reads"], 2, "requires --audit-log")):
            done = subprocess.run([*cluster.server_words("n1"), *words], capture_output=True, text=True, timeout=PATIENCE, check=False)
            self.assertEqual(done.returncode, status, done)
            self.assertRegex(done.stderr, f"--audit-.*{message}")
        self.assertFalse((cluster.dir / "n1").exists())


if __name__ == "__main__":
    unittest.main()
