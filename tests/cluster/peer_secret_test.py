"""Members prove to each other that they are members: by a shared secret, or by their certificates."""
import hashlib
import os
import signal
import subprocess
import unittest

from cluster import PATIENCE, eventually
from load import Load, stored
from with_users import WithUsers, needs_openssl

WARNING = "has root access; start all members with --peer-secret-file"


class Proving(WithUsers):
    """Each member has options of its own for the members' port."""

    def __init__(self, *words, **more):
        super().__init__(*words, **more)
        self.own = {}

    def tls_words(self, name):
        return self.own.get(name, [])

    def restart(self, name, *options):
        assert self.kill(name, signal.SIGTERM) == 0, self.log(name)
        self.own[name] = options
        self.start(name)

    def warning(self):
        return next((line for line in self.run("status", text=True).out.decode().splitlines() if WARNING in line), "")

    def check_is_kept_out(self, name, reason):
        others = [other for other in self.names if other != name]
        eventually(lambda: reason in self.log(name) and any(reason in self.log(other) for other in others), f"both sides say: {reason}")
        self.ok("put", "kept", "out", endpoints=",".join(map(self.endpoint, others)), options=("--timeout", "15s"))
        assert self.servers[name].poll() is None and "event=ready" not in self.log(name), self.log(name)


class Secret(unittest.TestCase):
    def test_it_is_introduced_member_by_member_and_then_keeps_others_out(self):
        with Proving() as cluster:
            text = os.urandom(16).hex()
            cluster.secrets.add(text)
            secret = ("--peer-secret-file", cluster.file("secret", text))
            self.assertIn(f"n1, n2, n3 {WARNING}", cluster.enable().err.decode())
            with Load(cluster, writers=1) as load:
                for options in ((*secret, "--peer-secret", "optional"), secret):
                    for name in cluster.names:
                        eventually(lambda: name in cluster.warning(), f"status warns of {name}")
                        cluster.restart(name, *options)
                        cluster.await_ready(name)
                        load.await_more(3)
            self.assertEqual((load.unknown, stored(cluster)), (set(), load.acknowledged))
            self.assertEqual((cluster.warning(), cluster.run("auth", "enable").err), ("", b""))

            cluster.restart("n3")
            cluster.check_is_kept_out("n3", "has no shared secret")
            cluster.restart("n3", "--peer-secret-file", cluster.file("other", text[::-1]), "--peer-secret", "optional")
            eventually(lambda: "different secrets" in cluster.log("n3"), "n3 says why it is alone")
            cluster.check_is_kept_out("n3", "different secrets")
            cluster.restart("n3", "--peer-secret-file", cluster.file("from windows", f"\ufeff{text}\r\n"))
            cluster.await_ready("n3")

            cluster.add_name("n4")
            cluster.ok("member", "add", "n4", cluster.peer("n4"), "--learner")
            cluster.join("n4", *secret)
            eventually(lambda: cluster.has("n4", "kept", "out"), "a new member with the secret is let in")
            for name in cluster.names:
                cluster.check_no_secret(cluster.log(name).encode(), f"the log of {name}")

    def test_it_is_rotated_while_members_restart_at_every_step(self) -> None:
        cluster = Proving()
        old, new = os.urandom(16).hex(), os.urandom(16).hex()
        cluster.secrets |= {old, new}
        cluster.own = {name: ("--peer-secret-file", cluster.file(f"{name}.primary", old), "--peer-extra-secret-file", cluster.dir / f"{name}.extra")
                       for name in cluster.names}

        def install(name: str, primary: str, extra: str) -> None:
            for kind, secret in (("primary", primary), ("extra", extra)):
                cluster.file("next", secret + "\r\n").rename(cluster.dir / f"{name}.{kind}")
            first, second = (hashlib.sha256(secret.encode()).hexdigest()[:8] if secret else "none" for secret in (primary, extra))
            cluster.await_log(name, f"event=peer_secrets primary={first} extra={second}")

        with cluster:
            with Load(cluster, writers=1) as load:
                for step in ((old, new), (new, old), (new, "")):
                    for name in cluster.names:
                        install(name, *step)
                        # n1 and n2 never restart, and must accept n3 whether it is behind them or not.
                        cluster.restart("n3", *cluster.own["n3"])
                        for other in ("n1", "n2"):
                            cluster.await_log("n3", f"event=peer_connected peer={other}")
                        cluster.await_ready("n3")
                        self.assertNotIn("different secrets", cluster.log("n3"))
                        load.await_more(3)
            self.assertEqual((load.unknown, stored(cluster)), (set(), load.acknowledged))

            cluster.file("n1.primary", "too short")
            cluster.check_no_secret(cluster.await_log("n1", "event=peer_secrets_not_read").encode(), "the log of n1")
            cluster.restart("n3", "--peer-secret-file", cluster.file("only new", new))
            cluster.await_log("n3", "event=peer_connected peer=n1")
            cluster.restart("n3", "--peer-secret-file", cluster.file("only old", old))
            cluster.check_is_kept_out("n3", "different secrets")

    def test_a_member_does_not_start_with_a_secret_that_is_none(self):
        cluster = Proving(members=1)
        self.addCleanup(cluster.close)
        for options, says in ((["--peer-secret-file", cluster.file("short", "x" * 31 + "\n")], b"32 to 1024 random bytes"),
                              (["--peer-secret-file", cluster.dir / "nowhere"], b"No such file"), (["--peer-secret", "optional"], b"--peer-secret-file"),
                              (["--peer-extra-secret-file", cluster.dir / "short"], b"requires --peer-secret-file"),
                              (["--peer-secret-file", cluster.file("good", "x" * 32), "--peer-extra-secret-file", cluster.dir / "short"], b"32 to 1024")):
            done = subprocess.run([*cluster.server_words("n1"), *options], capture_output=True, timeout=PATIENCE, check=False)
            self.assertEqual((done.returncode, says in done.stderr), (2, True), done)


@needs_openssl
class OneAuthority(unittest.TestCase):
    def test_a_clients_certificate_does_not_stand_for_a_member_and_a_shared_authority_is_warned_of(self):
        cluster = Proving()

        def shown(certs):
            return ["--peer-ca", certs / "ca.pem", "--peer-cert", certs / "cert.pem", "--peer-key", certs / "key.pem"]
        cluster.own = {name: shown(cluster.certs(name)) for name in cluster.names}
        with cluster:
            self.assertEqual((cluster.enable().err, cluster.warning()), (b"", ""))
            # Its clients are certified by the members' authority: one whose certificate names a host could claim to have moved there.
            cluster.restart("n3", "--certs", cluster.certs("n3"), "--tls", "optional", *cluster.own["n3"])
            eventually(lambda: f"port of n3 {WARNING}" in cluster.warning(), "status warns of n3 alone")
            self.assertIn("in --client-ca has the same key as", cluster.warning())
            cluster.restart("n3", *shown(cluster.certs("root", "client")))
            self.assertNotEqual(cluster.servers["n3"].wait(PATIENCE), 0)
            self.assertIn("is a client certificate", cluster.log("n3"))
            cluster.own["n3"] = shown(cluster.certificate("web", "DNS:localhost"))
            cluster.start("n3")
            cluster.check_is_kept_out("n3", "does not match the host in its peer address")


class ReloadedCa(unittest.TestCase):
    def test_the_warning_follows_the_ca_files(self):
        cluster = Proving(members=1)
        certs = cluster.certs("n1")
        cluster.own["n1"] = ["--certs", certs, "--tls", "optional"]
        with cluster:
            self.assertEqual(cluster.enable().err, b"")
            separate = (certs / "peer-ca.pem").read_text()
            (certs / "peer-ca.pem").write_text(separate + (certs / "ca.pem").read_text())
            cluster.servers["n1"].send_signal(signal.SIGHUP)
            eventually(lambda: "event=shared_ca" in cluster.log("n1"), "the log names the shared CA")
            self.assertRegex(cluster.run("auth", "enable").err.decode(), "on n1, the CA .* in --client-ca has the same key as .* in --peer-ca")
            (certs / "peer-ca.pem").write_text(separate)
            eventually(lambda: not cluster.warning(), "status notices the changed file")
            self.assertEqual(cluster.log("n1").count("event=shared_ca"), 1)


if __name__ == "__main__":
    unittest.main()
