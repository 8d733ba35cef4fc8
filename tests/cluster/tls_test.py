"""TLS on both ports of whole clusters: the first one, one that moves there, certificates that change, members that come."""
import http.client
import json
import os
import pathlib
import shlex
import signal
import socket
import ssl
import subprocess
import unittest

import background
from changing import Changing
from cluster import BIN, PATIENCE, Cluster, eventually
from load import Load, stored

load_tests = background.load_tests

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "operating/tls.md"
WITH_PROGRAMS = {"PATH": f"{BIN.resolve()}:{os.environ['PATH']}"}
ONLY_TLS = "only TLS is taken here"


class FirstMember(unittest.TestCase):
    @background.case
    def test_it_takes_the_three_commands_of_the_documentation(self):
        cluster = Cluster(members=1)  # for its directory and ports
        self.addCleanup(cluster.close)
        environment = cluster.environment() | WITH_PROGRAMS | {
            "HOLDFAST_LISTEN": cluster.endpoint("n1"), "HOLDFAST_PEER_LISTEN": f"127.0.0.1:{cluster.peer_ports['n1']}"}

        def run(*words):
            return subprocess.run(words, cwd=cluster.dir, env=environment, capture_output=True, text=True, timeout=60, check=False)
        block = PAGE.read_text(encoding="utf-8").split("\n\n    ", 1)[1].split("\n\n")[0]
        make, serve, ask = (shlex.split(line, comments=True) for line in block.splitlines())
        made = run(*make)
        self.assertEqual(made.returncode, 0, made)
        self.assertIn(shlex.join(serve), made.stdout)
        with open(cluster.log_path("n1"), "wb") as log:
            cluster.servers["n1"] = subprocess.Popen(serve, cwd=cluster.dir, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        cluster.await_ready("n1")
        status = run(*ask)
        self.assertEqual(status.returncode, 0, status)
        self.assertIn("leader n1", status.stdout)

        for options, reasons in (([], [ONLY_TLS, "--certs"]), (["--tls", "required"], ["certificate is not signed by a trusted CA"])):
            refused = run("holdfast", *options, "--timeout", "2s", "put", "k", "v")
            self.assertEqual(refused.returncode, 3, refused)
            for reason in [cluster.endpoint("n1"), *reasons]:
                self.assertIn(reason, refused.stderr)


class Moving(Cluster):
    """It begins in plaintext."""

    options_of_tls = None  # beside the certificates

    def tls_words(self, name):
        return [] if self.options_of_tls is None else ["--certs", self.certs(name), *self.options_of_tls]

    def restart_with(self, load, *options):
        """Gives these options to one member after the other."""
        self.options_of_tls = options
        for name in self.names:
            self.restart(name)
            load.await_more(4)

    def restart(self, name):
        assert self.kill(name, signal.SIGTERM) == 0, self.log(name)
        self.start(name)
        self.await_ready(name)


class Move(unittest.TestCase):
    def test_a_cluster_moves_to_tls_member_by_member_and_fails_no_call(self):
        with Moving() as cluster:
            certs = cluster.certs("client", "client")
            both = ("-o", "json", "--certs", certs, "--tls", "optional")
            watch = cluster.spawn("watch", "load/", "--prefix", "--from-revision", "1", options=both)
            holder = cluster.spawn("lock", "kept", "--ttl", "15s", "--", "sleep", "1000", options=both)
            held = holder.json()
            with Load(cluster) as load:
                load.await_more()
                cluster.restart_with(load, "--tls", "optional", "--peer-tls", "optional")
                cluster.variables["HOLDFAST_CERTS"] = str(certs)
                load.await_more()
                cluster.restart_with(load)
            self.assertEqual(load.unknown, set(), "what became of a call is known")
            found = stored(cluster)
            self.assertEqual(found, load.acknowledged)
            events = [watch.json() for _ in found]
            self.assertEqual([event["mod_revision"] for event in events], sorted(found.values()), "in order, each once")
            self.assertEqual([one["token"] for one in cluster.ok("locks", "kept")["locks"][0]["holders"]], [held["token"]])
            cluster.await_renewal(held["lease"])
            self.assertIsNone(holder.process.poll())
            self.check_that_plaintext_is_refused(cluster)

    def check_that_plaintext_is_refused(self, cluster):
        del cluster.variables["HOLDFAST_CERTS"]
        for get in [cluster.spawn("--timeout", "2s", "get", "load/", endpoints=cluster.endpoint(name)) for name in cluster.names]:
            self.assertEqual(get.end(), 3, get.errors())
            self.assertIn(ONLY_TLS, get.errors())
        cluster.options_of_tls = ["--peer-tls", "off"]
        cluster.kill("n3", signal.SIGTERM)
        cluster.start("n3")
        eventually(lambda: ONLY_TLS in cluster.log("n1") and ONLY_TLS in cluster.log("n3"), "n1 refuses n3, and both say why")
        self.assertNotIn("event=ready", cluster.log("n3"))


def presented(port, authority, own):
    """The certificate that is shown there to who has the files `own`cert.pem and key.pem."""
    context = ssl.create_default_context(cafile=authority)
    context.load_cert_chain(f"{own}cert.pem", f"{own}key.pem")
    with socket.create_connection(("127.0.0.1", port), PATIENCE) as plain, context.wrap_socket(plain, server_hostname="127.0.0.1") as connection:
        return ssl.DER_cert_to_PEM_cert(connection.getpeercert(binary_form=True))


class Certificates(unittest.TestCase):
    @background.case
    def test_new_files_are_used_without_a_restart_and_open_connections_stay(self):
        with Cluster(tls=True) as cluster:
            me = cluster.certs("me", "client")
            first = cluster.ok("put", "k", "first")["revision"]
            watches = [self.watch(cluster, name, me, first) for name in cluster.names]

            for name in cluster.names:
                self.cert(cluster, "member", name)
            for name in cluster.names:
                eventually(lambda: self.uses_files(cluster, name), f"{name} shows its new certificates")
            self.cert(cluster, "revoke", "me")
            for name in cluster.names:
                def refused():
                    done = cluster.run("get", "k", endpoints=cluster.endpoint(name), options=("--certs", me, "--timeout", "1s"))
                    return done.status == 3 and "revoked" in done.err.decode()
                eventually(refused, f"{name} refuses who was revoked")

            last = cluster.ok("put", "k", "last")["revision"]
            for revisions in watches:
                self.assertEqual([next(revisions), next(revisions)], [first, last])

    def watch(self, cluster, name, certs, revision):
        """Returns the revisions that one connection delivers. An SDK would replace the connection after any stall."""
        context = ssl.create_default_context(cafile=certs / "ca.pem")
        context.load_cert_chain(certs / "cert.pem", certs / "key.pem")
        link = http.client.HTTPSConnection(cluster.endpoint(name), timeout=PATIENCE, context=context)
        self.addCleanup(link.close)
        link.request("POST", "/v1/config/watch", json.dumps({"range": {"key": "k"}, "startRevision": revision}))
        response = link.getresponse()
        self.assertEqual(response.status, 200)
        events = (json.loads(line.removeprefix(b"data: ")) for line in response if line.startswith(b"data: "))
        return (change["entry"]["modRevision"] for event in events for change in event.get("changes", ()))

    def cert(self, cluster, *words):
        done = cluster.run("cert", *words, "--dir", cluster.dir / "certs")
        self.assertEqual(done.status, 0, done)

    def uses_files(self, cluster, name):
        certs, client = cluster.certs(name), cluster.certs("client", "client")
        return (presented(cluster.client_ports[name], client / "ca.pem", f"{client}/") == (certs / "cert.pem").read_text() and
                presented(cluster.peer_ports[name], certs / "peer-ca.pem", f"{certs}/peer-") == (certs / "peer-cert.pem").read_text())

    def test_sighup_reads_the_files_and_those_that_are_damaged_change_nothing(self):
        with Cluster(members=1, tls=True) as cluster:
            def reads(event):
                before = cluster.log("n1").count(event)
                cluster.kill("n1", signal.SIGHUP)
                eventually(lambda: cluster.log("n1").count(event) > before, f"there is a new {event}")
            reads("event=certificates_read ")
            key = cluster.certs("n1") / "key.pem"
            key.write_text("nothing\n", encoding="ascii")
            reads("event=certificates_not_read ")
            cluster.ok("put", "k", "v")
            self.assertIn(str(key), cluster.log("n1"))

    def test_a_clients_certificate_does_not_open_the_members_port(self):
        with Cluster(members=1, tls=True) as cluster:
            member, client = cluster.certs("n1"), cluster.certs("client", "client")
            context = ssl.create_default_context(cafile=member / "peer-ca.pem")
            context.load_cert_chain(client / "cert.pem", client / "key.pem")
            with socket.create_connection(("127.0.0.1", cluster.peer_ports["n1"]), PATIENCE) as plain:
                with self.assertRaises((ssl.SSLError, ConnectionError)):
                    with context.wrap_socket(plain, server_hostname="127.0.0.1") as connection:
                        connection.recv(1)
            eventually(lambda: "event=peer_refused" in cluster.log("n1"), "n1 says that it refuses it")


class Inside(unittest.TestCase):
    @background.case
    def test_without_certificates_everything_is_encrypted_all_the_same(self):
        with Cluster(options=("--auto-tls", "--auto-peer-tls")) as cluster:
            refused = cluster.run("put", "k", "v", options=("--timeout", "2s"))
            self.assertEqual((refused.status, ONLY_TLS in refused.err.decode()), (3, True), refused)
            self.check_commands(cluster, "--auto-tls")
            cluster.variables["HOLDFAST_AUTO_TLS"] = "true"
            leader = cluster.leader()
            cluster.kill(leader)
            self.assertNotEqual(cluster.leader(), leader)
            self.assertEqual(cluster.ok("get", "by/", "--prefix")["count"], 2)

    def test_a_command_under_a_lock_or_a_registration_reaches_the_cluster_as_its_parent_does(self):
        with Cluster(tls=True) as cluster:
            del cluster.variables["HOLDFAST_CERTS"]
            self.check_commands(cluster, "--certs", cluster.certs("client", "client"))

    def check_commands(self, cluster, *options):
        cluster.variables |= WITH_PROGRAMS
        for words in (["lock", "deploy"], ["register", "web", "--id", "one", "--address", "127.0.0.1:80"]):
            done = cluster.run(*words, "--", "holdfast", "put", f"by/{words[0]}", "v", options=options, text=True)
            self.assertEqual(done.status, 0, done)
            self.assertEqual(cluster.run("get", f"by/{words[0]}", options=options, text=True).out, b"v\n")


class Joining(unittest.TestCase):
    def test_a_member_comes_in_and_another_takes_the_place_of_one(self):
        with Changing(tls=True) as cluster:
            cluster.ok("put", "k", "v")
            cluster.add_name("n4")
            cluster.ok("member", "add", "n4", cluster.peer("n4"), "--learner")
            cluster.join("n4")
            cluster.await_ready("n4")
            cluster.promote("n4")

            cluster.add_name("n5")
            replacing = cluster.spawn("member", "replace", "n1", "n5", cluster.peer("n5"), options=("-o", "json", "--timeout", "30s"))
            eventually(lambda: "n5" in cluster.parts(), "the successor was added")
            cluster.join("n5")
            self.assertEqual(replacing.end(40), 0, replacing.errors())
            self.assertEqual(cluster.servers["n1"].wait(PATIENCE), 1)
            cluster.names.remove("n1")
            self.assertEqual(cluster.parts(), {name: "voter" for name in ("n2", "n3", "n4", "n5")})
            eventually(lambda: cluster.has("n5", "k", "v"), "the successor has what was written before")


if __name__ == "__main__":
    unittest.main()
