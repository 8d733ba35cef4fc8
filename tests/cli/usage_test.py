"""What is wrong with a command line is said in one line, with exit status 2, and nobody is asked."""
import re
import shlex
import subprocess
import time
import unittest

from background import in_background, load_tests  # noqa: F401
from cluster import BIN, Cluster


class Usage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(members=1)  # never started: usage is judged without it
        cls.addClassCleanup(cls.cluster.close)

    def refused(self, *words, says=()):
        done = self.cluster.run(*words, text=True)
        self.assertEqual(done.status, 2, done)
        self.assertEqual(done.out, b"", done)
        message = done.err.decode()
        self.assertEqual(message.count("\n"), 1, done)
        for word in says:
            self.assertIn(word, message)

    def test_a_missing_word_is_named(self):
        self.refused()
        self.refused("put", says=["KEY"])
        self.refused("put", "k", says=["VALUE"])
        self.refused("history", says=["KEY"])
        self.refused("diff", "app/", says=["--from"])
        self.refused("rollback", "app/", says=["--to"])
        self.refused("export", says=["PREFIX"])
        self.refused("import", says=["PATH"])
        self.refused("lease")
        self.refused("lease", "revoke", says=["ID"])
        self.refused("member")
        self.refused("member", "add", says=["NAME"])
        self.refused("member", "add", "n4", says=["PEER"])
        self.refused("member", "add", "n4", "nowhere", says=["PEER", "nowhere"])
        self.refused("member", "replace", "n1", "n4", says=["PEER"])
        self.refused("leader", "transfer", says=["NAME"])
        self.refused("snapshot")
        self.refused("snapshot", "save", says=["FILE"])
        self.refused("snapshot", "show", says=["FILE"])
        self.refused("register", "web", "--address", "h:1", says=["--id"])
        self.refused("register", "web", "--id", "a", says=["--address"])
        self.refused("lock", says=["NAME"])
        self.refused("lock", "x", "--", says=["COMMAND"])

    def test_users_rights_and_their_files_are_checked(self):
        self.refused("user", "add", says=["USER"])
        self.refused("user", "add", "ana", says=["no terminal", "--password-file"])
        self.refused("user", "add", "ana", "--no-password", "--password-file", "f", says=["--no-password"])
        self.refused("user", "grant", "ana", says=["ROLE"])
        self.refused("user", "token", "ana", says=["--ttl"])
        self.refused("role", "grant", "shop", "read", says=["SCOPE"])
        self.refused("role", "grant", "shop", "raed", "keys:shop/", says=["raed", "read, write or administer"])
        self.refused("role", "grant", "shop", "read", "shop/", says=["shop/", "keys:PREFIX"])
        self.refused("auth", "check", "ana", "read", "keys:a", "keys:b", says=["keys:b"])
        self.refused("login", "ana", "--token-file", "-", says=["user token"])
        self.refused("--user", "ana", "get", "k", says=["no terminal", "--password-file"])
        self.refused("--password-file", "f", "user", "add", "ana", says=["--user"])
        self.refused("--token-file", self.cluster.dir / "nowhere", "get", "k", says=["nowhere", "No such file"])

    def test_quotas_and_cleanups_are_checked(self):
        for size in ("0", "1.5", "MiB", "20MiBs", "1e3", "9999999999TiB"):
            self.refused("quota", "set", "shop", "keys:shop/", "--memory", size, says=["--memory", size])
        for line, says in (("quota set shop keys:shop/", "--memory"), ("quota set shop shop/ --memory 1MiB", "keys:PREFIX"),
                           ("quota set shop cluster --memory 1MiB", "keys:PREFIX"), ("quota set shop keys:a --memory 20", "unit"),
                           ("runs forget a --older-than 7", "unit"), ("top --limit 501", "500"),
                           ("lease revoke 00000000000000a7 --owner ana", "--owner"), ("lease revoke 00000000000000a7 --dry-run", "--owner"),
                           ("lease revoke --owner=", "empty"), ("runs forget", "PREFIX"), ("runs shop/ forget", "unexpected argument"),
                           ("lock x --keep 1h", "--once")):
            self.refused(*line.split(), says=[says])

    def test_a_password_on_the_command_line_is_refused_and_not_repeated(self):
        for line in ("--user ana:sesame get k", "login ana:sesame", "user add ana:sesame", "--password=sesame get k"):
            self.refused(*line.split(), says=["--password-file"])
            self.assertNotIn(b"sesame", self.cluster.run(*line.split()).err)

    def test_a_word_too_many_is_named(self):
        self.refused("frobnicate", says=["frobnicate"])
        self.refused("put", "k", "v", "extra", says=["extra"])
        self.refused("get", "k", "--sideways", says=["--sideways"])
        self.refused("lock", "x", "echo", says=["echo"])

    def test_durations_are_checked(self):
        for text in ("1m30", "1s1m", "s", "0.5ms", "-1s", "10 s", "10w", "99999999999999999999s"):
            self.refused("lease", "grant", text, says=["TTL"] if not text.startswith("-") else [])
            self.refused("lock", "x", f"--wait={text}", says=["--wait", text])
            self.refused(f"--timeout={text}", "status", says=["--timeout", text])
        self.refused("lease", "grant", "0s", says=["greater than zero"])
        self.refused("lock", "x", "--ttl", "0ms", says=["--ttl"])

    def test_numbers_addresses_leases_and_pairs_are_checked(self):
        self.refused("get", "k", "--limit", "-1", says=["--limit", "-1"])
        self.refused("compact", "new", says=["REVISION", "new"])
        self.refused("put", "k", "v", "--if-revision", "seven", says=["--if-revision", "seven"])
        self.refused("put", "k", "v", "--lease", "xyz", says=["--lease", "xyz"])
        self.refused("lease", "show", "11112222333344445", says=["16 hexadecimal digits"])
        for address in ("host", "host:", ":80", "host:0", "host:65536", "::1:80"):
            self.refused("register", "web", "--id", "a", "--address", address, says=["--address", address])
            self.refused("--endpoints", address, "status", says=["--endpoints", address])
        self.refused("--endpoints", "a:1,,b:2", "status", says=["--endpoints"])
        self.refused("register", "web", "--id", "a", "--address", "h:1", "--meta", "novalue", says=["--meta", "novalue"])
        self.refused("-o", "xml", "status", says=["xml"])
        self.refused("lock", "x", "--try", "--wait", "1s", says=["--try", "--wait"])

    def test_the_environment_is_checked_too_and_gives_way_to_the_command_line(self):
        environment = self.cluster.environment()
        environment["HOLDFAST_TIMEOUT"] = "soon"
        words = [self.cluster.server_words("n1")[0].replace("holdfastd", "holdfast"), "status"]
        done = subprocess.run(words, env=environment, capture_output=True, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn(b"HOLDFAST_TIMEOUT", done.stderr)

    def test_the_options_for_tls_are_checked(self):
        self.refused("--tls", "on", "status", says=["--tls", "on"])
        self.refused("--auto-tls=perhaps", "status", says=["--auto-tls", "perhaps"])
        for option in ("--config", "--certs", "--tls", "--ca", "--cert", "--key", "--crl"):
            self.refused(option, says=[option])
            self.refused(option, "off", "frobnicate", says=["frobnicate"])  # its value is not taken for the command

    def options_file(self, content):
        path = self.cluster.dir / "options.toml"
        path.write_text(content, encoding="utf-8")
        return path

    def test_a_mistake_in_the_options_file_is_named(self):
        for content, says in (("colour = 'blue'", ["colour"]), ("config = 'other.toml'", ["config"]), ("help = true", ["help"]),
                              ("timeout = -5", ["--timeout", "-5"]), ("tls = 'on'", ["--tls", "on"]), ("endpoints = [1]", ["endpoints"]),
                              ("output = 'xml'", ["xml"]), ("[tls]\nca = 'x'", ["tls"]),
                              ("\ntimeout", ["line 2"])):
            path = self.options_file(content)
            self.refused("--config", path, "status", says=["--config", str(path), *says])
        self.refused("--config", self.cluster.dir / "nowhere", "status", says=["nowhere", "No such file"])
        self.refused("--config", self.cluster.dir, "status", says=[str(self.cluster.dir), "directory"])

    def test_the_command_line_comes_before_variables_and_these_before_the_options_file(self):
        path = self.options_file("endpoints = ['localhost:1', 'localhost:2']\ntimeout = '100ms'\nauto_tls = false\n")
        program = self.cluster.server_words("n1")[0].replace("holdfastd", "holdfast")
        for words, variables, used in (([], {}, b"localhost:2 "), ([], {"HOLDFAST_ENDPOINTS": "localhost:3"}, b"localhost:3 "),
                                       (["--endpoints", "localhost:4"], {"HOLDFAST_ENDPOINTS": "localhost:3"}, b"localhost:4 ")):
            environment = {"HOLDFAST_CLI_CONFIG": str(path), **variables}
            done = subprocess.run([program, *words, "status"], env=environment, capture_output=True, check=False)
            self.assertEqual(done.returncode, 3, done)
            self.assertIn(used, done.stderr)

    def test_a_wrong_call_is_told_what_was_meant(self):
        for line, says in (("resolv web", "unknown command resolv: did you mean resolve?"), ("GET k", "mean get?"), ("set k v", "mean put?"),
                           ("member lsit", "mean list?"), ("get k --prefx", "mean --prefix?"), ("get k -prefix", "mean --prefix?"),
                           ("lock deploy ./x.sh --fast", "missing -- before the command ./x.sh; see holdfast lock --help"),
                           ("lease show a b c", "unexpected argument b; see holdfast lease show --help"), ("del -hello", "unknown option -hello"),
                           ("get k --limit 1 --limit 2", "twice"), ("get k --limit", "missing NUMBER"), ("get k --from a", "--prefix"),
                           ("lock x --busy-status 256", "0 to 255"), ("lock x --at-least 1m", "COMMAND"), ("put k v --file f", "--file")):
            self.refused(*line.split(), says=[says])

    def test_every_command_has_an_example_that_is_right_usage(self):
        def check(*words):
            page = self.cluster.run("help", *words).out.decode()
            if " COMMAND [OPTIONS]" in page:
                for name in self.cluster.run("__complete", *words, "", text=True).out.decode().split():
                    check(*words, name)
                return
            examples = re.findall(r"^  \$ holdfast (.*)", page, re.M)
            self.assertTrue(examples, words)
            for example in examples:
                example = example.replace("elect ", "elect --wait 10ms ")  # --timeout does not end a candidate's wait
                done = subprocess.run([BIN / "holdfast", "--timeout", "10ms", *shlex.split(example.replace("auto:", "127.0.0.1:"))], cwd=self.cluster.dir,
                                      env=self.cluster.environment(), capture_output=True, input=b"", timeout=15, check=False)
                self.assertTrue(done.returncode in (0, 1, 3, 6, 127) or re.search(b"cannot be read|no terminal", done.stderr), done)
        check()

    def test_the_version_is_told_and_empty_variables_are_not_set(self):
        empty = {f"HOLDFAST_{name}": "" for name in ("ENDPOINTS", "TIMEOUT", "CLI_CONFIG", "TLS", "AUTO_TLS", "CERTS")}
        for word in ("version", "--version"):
            self.assertRegex(subprocess.check_output([BIN / "holdfast", word], env=empty), rb"^holdfast \d+\.\d+\.\d+\n$")

    def test_help_is_no_failure(self):
        for words in (["--help"], ["lock", "--help"], ["lease", "grant", "--help"]):
            done = self.cluster.run(*words, text=True)
            self.assertEqual((done.status, done.err), (0, b""), done)
            self.assertIn(b"Usage", done.out)


@in_background
class Unreachable(unittest.TestCase):
    def test_without_a_cluster_every_command_exits_3_within_its_timeout(self):
        cluster = Cluster(members=1)
        self.addCleanup(cluster.close)
        lease = "00000000000000aa"
        backup = cluster.dir / "backup"
        for words in (["put", "k", "v"], ["get", "k"], ["del", "k"], ["get", "k", "--at", "1m"], ["put", "k", "v", "--prev"], ["watch", "k"], ["history", "k"],
                      ["diff", "k", "--from", "1"], ["rollback", "k", "--to", "1"], ["export", "k", "--output", backup], ["compact"], ["snapshot", "save", backup], ["lease", "grant", "10s"],
                      ["lease", "keep-alive", lease], ["lease", "revoke", lease], ["lease", "show", lease],
                      ["lease", "list"], ["register", "web", "--id", "a", "--address", "h:1"], ["deregister", "web", "a"], ["maintenance", "web", "a", "on"],
                      ["services"], ["resolve", "web"], ["resolve", "web", "--watch"], ["lock", "x"], ["lock", "x", "--try"],
                      ["lock", "x", "--wait", "1m"], ["locks"], ["status"], ["member", "list"], ["member", "add", "n4", "h:1"], ["member", "promote", "n4"],
                      ["member", "remove", "n4"], ["member", "replace", "n1", "n4", "h:1"], ["leader", "transfer", "n1"],
                      ["events"], ["events", "--watch"], ["locks", "--consul"],
                      ["top"], ["quota", "list"], ["runs"], ["runs", "forget", "x"], ["lease", "revoke", "--owner", "ana"],
                      ["whoami"], ["user", "list"], ["role", "add", "shop"], ["auth", "enable"], ["auth", "status"]):
            began = time.monotonic()
            done = cluster.run(*words, options=("--timeout", "300ms"))
            self.assertEqual(done.status, 3, done)
            self.assertEqual(done.out, b"", done)
            self.assertEqual(done.err.count(b"\n"), 1, done)
            self.assertLess(time.monotonic() - began, 5.0, done)
        self.assertEqual(list(cluster.dir.iterdir()), [])


if __name__ == "__main__":
    unittest.main()
