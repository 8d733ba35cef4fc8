"""Passwords and tokens that are replaced under running commands, and the fallback from an expired login to a certificate."""
import os
import signal
import subprocess
import time
import unittest

from background import in_background, load_tests  # noqa: F401
from cluster import PATIENCE, eventually
from command_clock import ClockedCommand
from faults import Faulty
from with_users import WithUsers, password_of


class Secret:
    """The token or password of a new user, in a file that is a symbolic link as in a Kubernetes volume."""

    def __init__(self, cluster, user, kind):
        self.cluster, self.user, self.kind = cluster, user, kind
        cluster.add_user(user, "read,write keys: locks: services:")
        self.version = 0
        self.path = cluster.dir / f"{user}.secret"
        self.value = password_of(user) if kind == "password" else cluster.issue(user).read_text()
        self.swap_link()
        self.options = ("--user", user, "--password-file", self.path) if kind == "password" else ("--token-file", self.path)

    def spawn(self, *words, **how):
        return self.cluster.spawn(*words, options=("-o", "json", *self.options), **how)

    def revoke(self):
        """Replaces the secret in the cluster, but not in the file."""
        self.version += 1
        if self.kind == "password":
            self.value = password_of(f"{self.user} {self.version}")
            self.cluster.ok("user", "passwd", self.user, "--password-file", self.cluster.file("new", self.value))
        else:
            self.cluster.ok("user", "token", self.user, "--revoke")
            self.value = self.cluster.issue(self.user).read_text()

    def swap_link(self):
        link = self.cluster.dir / "link"
        link.symlink_to(self.cluster.file(f"{self.user}.{self.version}", self.value))
        link.rename(self.path)

    def rename(self):
        self.cluster.file("renamed", self.value).rename(self.path)

    def rewrite(self):
        self.path.write_text(f"\ufeff{self.value.strip()}\r\n", encoding="utf-8")


class Members(WithUsers, Faulty):
    pass


class Rotation(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Members(members=1))
        self.cluster.enable()
        self.cluster.ok("put", "color", "blue")

    def secrets(self):
        return [Secret(self.cluster, kind, kind) for kind in ("token", "password")]

    def restart(self):
        self.cluster.kill("n1", signal.SIGTERM)
        self.cluster.start("n1")
        self.cluster.await_ready("n1")

    def render(self, secret):
        template = self.cluster.file(f"{secret.user}.mustache", "{{{key color}}}")
        running = secret.spawn("render", f"{template}:{self.cluster.dir / secret.user}.out", "--quiet-time", "10ms")
        running.line()
        return running

    def await_rendered(self, secret, color):
        eventually(lambda: (self.cluster.dir / f"{secret.user}.out").read_text() == color, f"render with a {secret.kind} writes {color}")

    def instances(self):
        return sorted(instance["id"] for instance in self.cluster.run("resolve", "web").json["instances"])

    def await_rejection(self, running):
        eventually(lambda: any(word in running.errors() for word in ("invalid", "revoked")),
                   f"{running.words} reports the rejection", 2 * PATIENCE)
        self.assertIsNone(running.process.poll(), running.errors())

    @in_background
    def test_lock_register_and_render_survive_a_rotation_and_a_restart(self):
        cluster, secrets = self.cluster, self.secrets()
        holders = [secret.spawn("lock", secret.user, "--ttl", "15s", stdin=subprocess.PIPE) for secret in secrets]
        registered = [secret.spawn("register", "web", "--id", secret.user, "--address", "127.0.0.1:1", "--ttl", "15s")
                      for secret in secrets]
        leases = [running.json()["lease"] for running in holders + registered]
        renderers = [self.render(secret) for secret in secrets]
        for secret in secrets:
            secret.revoke()
            secret.swap_link()
        self.restart()

        cluster.ok("put", "color", "green")
        for secret in secrets:
            self.await_rendered(secret, "green")
        cluster.await_renewal(*leases)
        self.assertEqual(self.instances(), ["password", "token"])
        for secret, holder in zip(secrets, holders):
            holder.process.stdin.close()
            self.assertEqual((holder.end(), holder.errors(), cluster.lock(secret.user)[0]), (0, "", []))
        for running in registered + renderers:
            self.assertIsNone(running.process.poll(), running.errors())
            cluster.check_no_secret(running.errors().encode(), running.words)

    def start_long_running_commands(self, secret):
        cluster, name = self.cluster, secret.user
        lease = cluster.ok("lease", "grant", "30s", options=secret.options)["lease"]
        running = {
            "holder": secret.spawn("lock", name, "--ttl", "30s", stdin=subprocess.PIPE),
            "keep-alive": secret.spawn("lease", "keep-alive", lease),
            "register": secret.spawn("register", "web", "--id", name, "--address", "127.0.0.1:1", "--ttl", "4s"),
            "watch": secret.spawn("watch", "color", "--from-revision", "1"),
            "observe": secret.spawn("observe", f"{name}/election"),
        }
        for command in running.values():
            command.line()
        running["render"] = self.render(secret)
        running["check"] = secret.spawn("check", name, "--exec", "true")
        running["elect"] = secret.spawn("elect", "busy", name, "--ttl", "4s", "--", "true")
        eventually(lambda: "checking" in running["check"].errors(), "check is active")
        return running

    def check_late_update(self, kind, update):
        cluster, secret = self.cluster, Secret(self.cluster, kind, kind)
        blocker = cluster.spawn("elect", "busy", "root", "--ttl", "1m", stdin=subprocess.PIPE)
        blocker.line()
        running = self.start_long_running_commands(secret)
        eventually(lambda: cluster.lock("busy")[1], "the candidate is queued")
        secret.revoke()
        self.restart()
        cluster.ok("put", "color", "green")
        for command in running.values():
            self.await_rejection(command)
        eventually(lambda: not self.instances() and not cluster.lock("busy")[1], "the short leases expire")
        while running["keep-alive"].has_output():
            running["keep-alive"].line()

        update(secret)
        self.assertEqual(running["keep-alive"].json()["ttl_ms"], 30000)
        self.assertEqual(running["watch"].json()["value"], "green")
        self.await_rendered(secret, "green")
        eventually(self.instances, "the instance is registered again")
        cluster.ok("register", kind, "--id", "a", "--address", "127.0.0.1:1", "--no-lease", "--health", "critical")
        self.assertEqual(running["check"].json()["id"], "a")
        cluster.spawn("elect", f"{kind}/election", "elected", stdin=subprocess.PIPE)
        self.assertIn("elected", running["observe"].line())
        blocker.process.stdin.close()
        running["holder"].process.stdin.close()
        for name in ("elect", "holder"):
            self.assertEqual(running[name].end(), 0, running[name].errors())
        # The command also reports the member's restart if that takes long.
        errors = running["watch"].errors()
        restart = ("holdfast: the cluster is unavailable: ", "holdfast: the cluster is available again ")
        self.assertEqual(sum(not line.startswith(restart) for line in errors.splitlines()), 1, errors)

    @in_background
    def test_commands_wait_for_a_token_file_that_is_updated_late(self):
        self.check_late_update("token", Secret.rename)

    @in_background
    def test_commands_wait_for_a_password_file_that_is_updated_late(self):
        self.check_late_update("password", Secret.rewrite)

    def test_a_new_password_is_tried_without_the_pause_after_a_wrong_password(self):
        secret = Secret(self.cluster, "ana", "password")
        running = self.render(secret)
        secret.revoke()
        self.cluster.ok("put", "color", "green")
        self.await_rejection(running)
        rejected = time.monotonic()
        secret.rename()
        self.await_rendered(secret, "green")
        self.assertLess(time.monotonic() - rejected, 4)

    def test_a_call_waits_for_a_file_that_is_being_rewritten(self):
        self.cluster.freeze_time()  # The holder renews its lease only while its own clock advances.
        for secret in self.secrets():
            holder = ClockedCommand(self.cluster, *secret.options, "lock", "deploy")  # The call waits for at most 1 s.
            holder.line()
            secret.path.write_text("")  # first, so that no renewal finds the revoked secret in the file
            secret.revoke()
            holder.process.stdin.close()
            holder.run_for(0.3)
            secret.rewrite()
            self.assertEqual((holder.end(), holder.errors(), self.cluster.lock("deploy")[0]), (0, "", []))

    def test_a_secret_that_is_rejected_at_startup_or_cannot_be_read_again_ends_the_command(self):
        cluster, secret = self.cluster, Secret(self.cluster, "ana", "token")
        pipe = cluster.dir / "pipe"
        os.mkfifo(pipe)
        watch = cluster.spawn_as(pipe, "watch", "color", "--from-revision", "1")
        pipe.write_text(secret.value)
        watch.line()
        secret.revoke()
        self.restart()
        self.assertEqual(watch.end(), 1)
        self.assertIn("the token was revoked", watch.errors())

        template = cluster.file("template", "{{{key color}}}")
        for line in ("watch color", "lock a -- true", "register web --id a --address 127.0.0.1:1", f"render {template}:{template}.out",
                     "check web", "observe a", "lease keep-alive 1"):
            self.assertIn("the token is invalid", cluster.refusal(secret.path, *line.split()))

    @in_background
    def test_a_command_switches_to_a_newer_login_of_the_same_user(self):
        cluster = self.cluster
        cluster.add_user("ana", "read keys:")

        def log_in(user):
            cluster.ok_as(None, "login", user, "--password-file", cluster.password_file(user))
        log_in("ana")
        watch = cluster.spawn_as(None, "watch", "color", "--from-revision", "1")
        watch.line()
        cluster.ok("user", "token", "ana", "--revoke")
        log_in("root")
        self.restart()
        cluster.ok("put", "color", "green")
        self.await_rejection(watch)
        self.assertFalse(watch.has_output())
        log_in("ana")
        self.assertEqual(watch.json()["value"], "green")


class Emergency(unittest.TestCase):
    def test_a_certificate_on_the_command_line_replaces_an_expired_login(self):
        with WithUsers(members=2, tls=True) as cluster:
            cluster.add_user("ana")
            cluster.enable()
            root = cluster.certs("root", "client")
            cluster.variables = {"HOLDFAST_CERTS": str(root)}
            cluster.ok("login", "ana", "--password-file", cluster.password_file("ana"))
            self.assertEqual(cluster.ok("--certs", root, "whoami")["users"][0]["name"], "ana", "a valid login takes precedence")
            cluster.ok_as("root", "user", "token", "ana", "--revoke")
            unknown = cluster.file("unknown", "unknown.1")
            for options in ((), ("--certs", root, "--user", "ana"), ("--certs", root, "--token-file", unknown)):
                done = cluster.run(*options, "whoami")
                self.assertEqual((done.status, b"log in again" in done.err), (1, True), done)

            notice = "holdfast: the saved login of ana has expired or was revoked; using the client certificate\n"
            done = cluster.run("--certs", root, "user", "passwd", "root", "--password-file", cluster.password_file("ana"))
            self.assertEqual((done.status, done.err.decode()), (0, notice))

            cluster.ok("--certs", root, "user", "list", endpoints=cluster.endpoint("n1"))
            cluster.kill("n2")
            survivor = cluster.endpoint("n1")
            eventually(lambda: cluster.run("health", "--timeout", "500ms", endpoints=survivor).status != 0, "the quorum is lost")
            done = cluster.run("--certs", root, "status", endpoints=survivor)
            self.assertEqual((len(done.json["members"]), done.err.decode().count(notice)), (2, 1), done)


if __name__ == "__main__":
    unittest.main()
