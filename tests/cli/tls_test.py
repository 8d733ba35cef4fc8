"""The command and the examples with a server that takes only clients with a certificate."""
import os
import subprocess
import unittest

from background import in_background, load_tests  # noqa: F401
from cluster import BIN, Cluster


class Tls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(members=1)
        cls.addClassCleanup(cls.cluster.close)
        cls.certs = cls.cluster.dir / "certs"
        for words in (["member", "n1", "127.0.0.1"], ["client", "web"]):
            done = cls.cluster.run("cert", *words, "--dir", cls.certs)
            assert done.status == 0, done
        cls.web = cls.certs / "web"
        cls.cluster.options += ["--certs", cls.certs / "n1", "--require-client-cert"]
        cls.cluster.__enter__()

    def run_program(self, program, *words, **variables):
        environment = {**self.cluster.environment(), **{name: str(value) for name, value in variables.items()}}
        return subprocess.run([BIN / program, *map(str, words)], env=environment, cwd=self.certs, capture_output=True, text=True, input="",
                              timeout=60, check=False)

    def ok(self, program, *words, **variables):
        done = self.run_program(program, *words, **variables)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout

    def test_options_variables_and_the_options_file_say_the_same(self):
        files = ["ca", "cert", "key"]
        self.ok("holdfast", "--certs", self.web, "put", "k", "v")
        self.assertEqual(self.ok("holdfast", *[f"--{name}={self.web}/{name}.pem" for name in files], "get", "k"), "v\n")
        self.assertEqual(self.ok("holdfast", "get", "k", HOLDFAST_CERTS=self.web), "v\n")
        options = self.cluster.dir / "options.toml"
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            options.write_text(f"certs = '{self.web}'\r\n", encoding=encoding)
            self.assertEqual(self.ok("holdfast", "--config", options, "get", "k"), "v\n")

    def test_a_command_under_a_lock_or_registration_reaches_the_same_cluster(self):
        script = 'cd / && holdfast put inside "$HOLDFAST_LEASE"'
        path = f"{BIN}:{os.environ['PATH']}"
        self.ok("holdfast", "--certs", "web", "lock", "x", "--", "sh", "-c", script, PATH=path)
        self.ok("holdfast", "--certs", "web", "register", "s", "--id", "a", "--address", "127.0.0.1:1", "--", "sh", "-c", script, PATH=path)

    @in_background
    def test_who_is_refused_reads_why_and_that_nothing_was_changed(self):
        for options, reason in (([], "TLS"), (["--ca", self.web / "ca.pem"], "requires a certificate"), (["--tls", "required"], "not signed by a trusted CA")):
            done = self.run_program("holdfast", *options, "--timeout", "2s", "put", "refused", "v")
            self.assertEqual(done.returncode, 3, done)
            self.assertIn(reason, done.stderr)
            self.assertIn(self.cluster.endpoint("n1"), done.stderr)
            self.assertNotIn("unknown", done.stderr)
        done = self.run_program("holdfast", "--certs", "nowhere", "put", "refused", "v")
        self.assertEqual(done.returncode, 1, done)
        self.assertIn("certs: nowhere", done.stderr)

    @in_background
    def test_who_is_refused_does_not_wait_for_a_lock_for_ever(self):
        for options, reason in (([], "TLS"), (["--ca", self.web / "ca.pem"], "requires a certificate"), (["--tls", "required"], "not signed by a trusted CA")):
            done = self.run_program("holdfast", *options, "lock", "refused", "--", "true")
            self.assertEqual(done.returncode, 3, done)
            self.assertIn(reason, done.stderr)

    @in_background
    def test_who_is_refused_starts_no_service(self):
        done = self.run_program("holdfast", "--timeout", "3s", "register", "s", "--id", "a", "--address", "127.0.0.1:1", "--", "echo", "started")
        self.assertEqual((done.returncode, done.stdout), (3, ""), done)
        self.assertIn("TLS", done.stderr)

    @in_background
    def test_an_https_endpoint_is_never_called_in_plaintext(self):
        endpoint = f"https://{self.cluster.endpoints}/"
        self.assertIn("not signed by a trusted CA", self.run_program("holdfast", "status", HOLDFAST_ENDPOINTS=endpoint, HOLDFAST_TIMEOUT=3).stderr)
        self.ok("holdfast", "status", HOLDFAST_ENDPOINTS=endpoint, HOLDFAST_CERTS=self.web, HOLDFAST_TLS="off")

    def test_the_examples_and_the_load_generator_need_nothing_but_variables(self):
        self.assertIn('"unit":1', self.ok("worker_queue", "--units", 1, HOLDFAST_CERTS=self.web))
        for options in ([], ["--library"]):
            self.ok("holdfast-bench", "put", "--in-flight", 2, "--total", 20, *options, HOLDFAST_CERTS=self.web)


if __name__ == "__main__":
    unittest.main()
