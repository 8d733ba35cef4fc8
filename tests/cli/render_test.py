"""holdfast render: what templates can name, how values are escaped, and when files are written and reloaded."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from cluster import eventually, free_ports
from proxies import EXAMPLES, HAPROXY, NGINX, get, needs_haproxy, needs_nginx, start_program
from single_node import SingleNode

HOSTILE = [b"plain", b"two words", b'"; } x {', b"'; x '", b"back\\slash\\", b"\\n\\x41", b"#comment", b"tab\there", b"<b>&amp;",
           b"`x` ~ * !", b"{{id}}", "grüß".encode(), b"\x1b[2J", b"a;b", b")"]
DOLLARS = [b"$HOME", b"${HOME}", b"$(echo x)", b"\\$"]
LINES = [b"one\ntwo\n", b"\r\n"]
NOT_UTF8 = [b"\xff\xc3"]


class InFolder(SingleNode):
    def setUp(self):
        self.dir = pathlib.Path(tempfile.mkdtemp(dir=self.cluster.dir))
        self.file = self.dir / "out"
        self.stack = self.enterContext(contextlib.ExitStack())

    def pair(self, template, file="out"):
        path = self.dir / f"{file}.mustache"
        path.write_bytes(template if isinstance(template, bytes) else template.encode())
        return f"{path}:{self.dir / file}"

    def once(self, template, *options, syntax="shell"):
        return self.run_cli("render", self.pair(template), "--once", "--syntax", syntax, *options)

    def rendered(self, template, syntax="shell"):
        done = self.once(template, syntax=syntax)
        self.assertEqual(done.status, 0, done)
        return self.file.read_bytes()

    def follow(self, template, *options):
        return self.spawn("render", self.pair(template), "--syntax", "shell", "--quiet-time", "10ms", *options)

    def register(self, service, name, *options, address="127.0.0.1:1"):
        self.ok("register", service, "--id", name, "--address", address, "--no-lease", *options)

    def await_content(self, content):
        eventually(lambda: self.file.exists() and self.file.read_text() == content, f"the file has {content!r}")

    def await_message(self, running, text):
        eventually(lambda: text in running.errors(), f"it says {text!r}")


class Templates(InFolder):
    def test_an_instance_has_its_fields_and_is_selected_by_them(self):
        self.register("shop.eu/a", "a", "--tag", "blue", "--tag", "v1.x", "--meta", "k8s.io/name=x y", "--port", "http=81", "--zone", "z1",
                      "--version", "1.2", "--weight", "1000", address="[::1]:80")
        self.register("shop.eu/a", "b", "--weight", "1")
        found = json.loads(self.rendered("""[{{#service shop.eu/a}}
            [{{id}}, {{endpoint}}, {{address}}, {{host}}, {{port}}, {{weight}}, {{proxy_weight}}, {{zone}}, {{version}}, {{health}}, {{first}},
             [{{#tags}}{{.}}{{^last}},{{/last}}{{/tags}}], "{{#meta}}{{name}}={{value}}{{/meta}}", "{{#ports}}{{name}}={{port}}{{/ports}}",
             {{#ports.http}}{{.}}{{/ports.http}}{{^ports.http}}null{{/ports.http}},
             "{{#tags.v1.x}}{{meta.k8s.io/name}}{{/tags.v1.x}}"]{{^last}},{{/last}}{{/service shop.eu/a}}]""", "json"))
        self.assertEqual(found, [
            ["a", "[::1]:80", "::1", "[::1]", 80, 1000, 256, "z1", "1.2", "passing", True, ["blue", "v1.x"], "k8s.io/name=x y", "http=81", 81, "x y"],
            ["b", "127.0.0.1:1", "127.0.0.1", "127.0.0.1", 1, 1, 1, "", "", "passing", False, [], "", "", None, ""]])
        selections = ("tag=blue tag=v1.x", "zone=z1", "version=1.2", 'meta.k8s.io/name="x y"', "tag=blue zone=z2", "tag=red", "")
        template = "|".join("{{#service shop.eu/a %s}}{{id}}{{/service shop.eu/a %s}}" % (one, one) for one in selections)
        self.assertEqual(self.rendered(template), b"a|a|a|a|||ab")

    def test_keys_and_prefixes_are_named_as_they_are_however_the_template_was_saved(self):
        self.ok("put", "t/a.b", "1", "t/c d", "<2>", "t0", "outside")
        template = ('{{! a comment }}\n  {{#keys t/}}\n{{index}} {{{key}}} {{{name}}} {{{value}}}\n  {{/keys t/}}\n{{#key t/no}}\nno\n{{/key t/no}}\n'
                    '{{^key t/no}}default{{/key t/no}} {{key t/a.b}} {{{key "t/c d"}}}\n')
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            self.assertEqual(self.rendered(template.replace("\n", "\r\n").encode(encoding)), b"0 t/a.b a.b 1\n1 t/c d c d <2>\ndefault 1 <2>\n")
        printed = self.run_cli("render", self.pair("{{{key t/a.b}}}").split(":")[0] + ":-", "--once")
        self.assertEqual((printed.status, printed.out), (0, b"1"))

    def test_a_mistake_is_named_with_its_line_also_where_no_data_would_show_it(self):
        for template, message in (("{{#service none}}{{adress}}{{/service none}}", "did you mean address?"),
                                  ("{{^service none}}{{id}}{{/service none}}", "{{id}} is unknown"),
                                  ("{{#services web}}{{/services web}}", "service NAME"),
                                  ("{{#service web}}{{/service}}", "Unclosed section"),
                                  ("{{key a", "Unclosed tag"),
                                  ("{{service web}}", "is a list"),
                                  ("{{#service web color=x}}{{/service web color=x}}", "cannot filter by color=x"),
                                  ("{{key a b}}", "two names"),
                                  ("{{>other}}", "cannot include")):
            self.assert_refused(self.once("\n\n" + template), 2, "out.mustache, line 3", message)
        self.assertFalse(self.file.exists())

    def test_what_is_missing_is_an_error(self):
        self.register("bare", "b-1")
        self.assert_refused(self.once("{{key no/such}}"), 1, "{{key no/such}} does not exist")
        self.assert_refused(self.once("{{#service bare}}{{ports.http}}{{/service bare}}"), 1, "{{ports.http}} of the instance b-1 does not")
        self.assertFalse(self.file.exists())

    def test_the_syntax_comes_from_the_names_or_is_asked_for(self):
        self.ok("put", "guess", "a b")
        for file, content in (("nginx.json", '"a b"'), ("nginx.sh", "'a b'"), ("nginx.conf", '"a b"'), ("haproxy.cfg", "'a b'")):
            self.ok("render", self.pair("{{key guess}}", file), "--once")
            self.assertEqual((self.dir / file).read_text(), content)
        self.assert_refused(self.run_cli("render", self.pair("{{key guess}}"), "--once"), 2, "--syntax")

    def test_files_that_cannot_be_meant_are_refused(self):
        template = self.pair("text").split(":")[0]
        for pair, message in ((template, "is not TEMPLATE:FILE"), (f"{template}:{template}", "is already used as a TEMPLATE"),
                              (f"{template}:{self.dir}", "not a regular file"), (f"{template}:{self.dir}/no/out", "its directory"),
                              (f"{template}:-", "requires --once"), (f"{self.dir}/no:{self.file}", "cannot be read")):
            self.assert_refused(self.run_cli("render", pair), 2, message)
        self.assert_refused(self.run_cli("render", self.pair("\n"), "--once"), 2, "is empty")


class Escaping(InFolder):
    """Each value outside of quotes and inside of each kind, read back by the program that the file is for."""

    def put_all(self, prefix, values):
        self.ok("put", "--", *(word for index, value in enumerate(values) for word in (f"{prefix}{index:02}", value)))

    def assert_served(self, port, values):
        eventually(lambda: get(port)[0], "it answers")
        for index, value in enumerate(values):
            self.assertEqual([get(port, f"/{place}{index}")[1] for place in "bds"], [value, b"<" + value + b">", b"<" + value + b">"])

    @needs_nginx
    def test_nginx_reads_the_value_that_was_put(self):
        values = HOSTILE + LINES + NOT_UTF8 + [b""]
        self.put_all("nginx/", values)
        port, = free_ports(1)
        example = (EXAMPLES / "nginx.conf.mustache").read_text()
        self.rendered(example[:example.index("upstream")] + """server { listen 127.0.0.1:%d; # it's a "comment
            {{#keys nginx/}}
            location = /b{{index}} { return 200 {{value}}; }
            location = /d{{index}} { return 200 "<{{value}}>"; }
            location = /s{{index}} { return 200 '<{{value}}>'; }
            {{/keys nginx/}} } }""" % port, "nginx")
        start_program(self.stack, NGINX, "-e", "stderr", "-p", self.dir, "-c", self.file, "-g", "daemon off;")
        self.assert_served(port, values)

    @needs_haproxy
    def test_haproxy_reads_the_value_that_was_put(self):
        values = HOSTILE + DOLLARS + NOT_UTF8
        self.put_all("haproxy/", values)
        port, = free_ports(1)
        self.rendered("""frontend values # it's a "comment
            bind 127.0.0.1:%d
            mode http
            timeout client 15s
            {{#keys haproxy/}}
            http-request return content-type text/plain string {{value}} if { path /b{{index}} }
            http-request return content-type text/plain string "<{{value}}>" if { path /d{{index}} }
            http-request return content-type text/plain string '<{{value}}>' if { path /s{{index}} }
            {{/keys haproxy/}}""" % port, "haproxy")
        start_program(self.stack, HAPROXY, "-db", "-n", "10", "-f", self.file)
        self.assert_served(port, values)

    def test_a_shell_reads_the_value_that_was_put(self):
        values = HOSTILE + DOLLARS + LINES + NOT_UTF8 + [b""]
        self.put_all("shell/", values)
        self.rendered("""# it's a "comment
            x="$(echo ")'" ${#HOME})" y=`echo \\"` z=$((1 + (2))) w=a#b\\'
            {{#keys shell/}}
            printf '%s\\0' {{value}} "${z}{{value}}" '3{{value}}' 3{{value}}
            {{/keys shell/}}""")
        for shell in ("sh", "bash"):
            printed = subprocess.check_output([shell, self.file], cwd=self.dir).split(b"\0")[:-1]
            self.assertEqual(printed, [one for value in values for one in (value, *[b"3" + value] * 3)])

    def test_a_json_parser_reads_the_value_that_was_put(self):
        values = HOSTILE + DOLLARS + LINES + [b"", b"12"]
        self.put_all("json/", values)
        found = json.loads(self.rendered('[{{#keys json/}}{{value}}, "\\"{{value}}"{{^last}},{{/last}}{{/keys json/}}]', "json"))
        self.assertEqual(found, [one for value in values for one in (value.decode(), '"' + value.decode())])

    def test_a_value_that_the_syntax_cannot_hold_leaves_the_old_file(self):
        self.file.write_text("old")
        for syntax, line, value, why in (("nginx", 'a "X";', b"$host", "contains a $"), ("nginx", "a b/X;", b"c; d", "quote the whole word"),
                                         ("nginx", "# X", b"\nuser x;", "end the comment"), ("nginx", 'a "$hostX";', b"name", "variable"),
                                         ("haproxy", "a X", b"b\nc", "newline"), ("haproxy", "a X", b"%[env(HOME)]", "contains a %"),
                                         ("haproxy", "a X check", b"", "is empty"), ("haproxy", 'a "X" check', b"", "is empty"),
                                         ("shell", "a=X", b"\0", "NUL byte"), ("shell", 'a="$(b X)"', b"c", "substitution"),
                                         ("shell", 'a="$(case b in *) echo X;; esac)"', b"c; d", "substitution"),
                                         ("shell", "a=`b X`", b"c", "substitution"), ("shell", "a=${b:-X}", b"c", "substitution"),
                                         ("shell", "cat <<END\nX\nEND", b"$(a)", "after a here-document"), ("shell", "a=\\X", b"b c", "backslash"),
                                         ("json", "X", b"\xff", "not valid UTF-8")):
            with self.subTest(syntax=syntax, line=line):
                (self.dir / "value").write_bytes(value)
                self.ok("put", "unfit", "--file", self.dir / "value")
                self.assert_refused(self.once(line.replace("X", "{{key unfit}}"), syntax=syntax), 1, "was not updated", "{{key unfit}}", why)
                self.assertEqual(self.file.read_text(), "old")

    @needs_haproxy
    @needs_nginx
    def test_the_examples_take_any_weight_id_and_kind_of_address(self):
        self.register("web", "a b'\"; }", "--weight", "0", address="[::1]:80")
        for weight in ("0", "100000"):
            self.register("web", "c", "--weight", weight)
            for file, check in (("nginx.conf", f"{NGINX} -e stderr -p {self.dir} -t -c"), ("haproxy.cfg", f"{HAPROXY} -c -f")):
                template = (EXAMPLES / f"{file}.mustache").read_text().replace("8080", str(*free_ports(1)))
                self.ok("render", self.pair(template, file), "--once", "--check", check + ' "$HOLDFAST_CANDIDATE"')


class Files(InFolder):
    def test_a_file_is_replaced_behind_its_link_with_its_owner_and_mode_and_only_if_it_differs(self):
        real = self.dir / "real"
        self.file.symlink_to("real")
        self.addCleanup(os.umask, os.umask(0o027))
        self.rendered("one")
        self.assertEqual(real.stat().st_mode & 0o777, 0o640)
        real.chmod(0o604)
        if os.getuid() == 0:
            os.chown(real, 1, 2)
        before = real.stat()
        self.assertEqual(self.once("one", "--reload", "false").lines, [])
        self.assertEqual(real.stat().st_ino, before.st_ino)
        self.assertEqual(self.once("two", "--reload", "echo noise").lines, [{"event": "wrote", "file": str(self.file)}, {"event": "reloaded"}])
        after = real.stat()
        self.assertEqual((after.st_mode, after.st_uid, after.st_gid), (before.st_mode, before.st_uid, before.st_gid))
        self.assertNotEqual(after.st_ino, before.st_ino)
        self.assertEqual((self.file.is_symlink(), real.read_text()), (True, "two"))

    def test_the_check_sees_the_candidate_and_a_refusal_leaves_the_old_file_without_a_reload(self):
        self.file.write_text("old")
        done = self.once("new", "--check", f'cat "$HOLDFAST_FILE" "$HOLDFAST_CANDIDATE" >{self.dir}/seen; exit 7', "--reload", f"touch {self.dir}/reloaded")
        self.assert_refused(done, 1, "--check failed with exit status 7")
        self.assertEqual(((self.dir / "seen").read_text(), self.file.read_text()), ("oldnew", "old"))
        self.assertEqual(sorted(os.listdir(self.dir)), ["out", "out.mustache", "seen"])

    def test_a_hung_command_is_ended_with_what_it_has_started(self):
        # once() returns when nothing has its standard error open any more.
        done = self.once("new", "--reload", "trap '' TERM; sleep 100 & wait", "--command-timeout", "200ms")
        self.assert_refused(done, 3, "--reload was terminated after 200ms")


class Following(InFolder):
    def test_changes_during_a_reload_make_one_more_for_all_files(self):
        gate = self.dir / "gate"
        os.mkfifo(gate)
        self.ok("put", "burst", "0")
        running = self.follow("{{key burst}}", self.pair("{{key burst}}", "other"), "--reload", f"cat {gate}")
        self.await_content("0")
        for number in range(1, 6):
            self.ok("put", "burst", number)
        for _ in range(2):
            self.assertEqual([running.json()["event"], running.json()["event"]], ["wrote", "wrote"])
            gate.write_text("")
            self.assertEqual(running.json()["event"], "reloaded")
        self.assertEqual(self.file.read_text(), "5")
        running.send(signal.SIGTERM)
        self.assertEqual((running.end(), running.rest + running.process.stdout.read()), (0, b""))

    def test_changes_wait_for_a_quiet_time_but_no_longer_than_the_most_delay(self):
        self.ok("put", "quiet", "0")
        self.spawn("render", self.pair("{{{key quiet}}}", "late"), "--quiet-time", "1h", "--max-delay", "1h").json()
        self.spawn("render", self.pair("{{{key quiet}}}"), "--quiet-time", "1h", "--max-delay", "300ms").json()
        self.ok("put", "quiet", "1")
        self.await_content("1")
        self.assertEqual((self.dir / "late").read_text(), "0")

    def test_a_failed_check_and_a_failed_reload_are_tried_again(self):
        second_time = "test -e {0} || ! touch {0}".format
        running = self.follow("text", "--check", second_time(self.dir / "checked"), "--reload", second_time(self.dir / "reloaded"))
        self.assertEqual([running.json()["event"], running.json()["event"]], ["wrote", "reloaded"])
        self.assertRegex(running.errors(), "(?s)--check failed.*--reload failed with exit status 1; retrying in 1s")

    def test_a_missing_key_holds_up_its_own_file_until_it_is_put(self):
        running = self.follow("{{key later}}", self.pair("text", "other"))
        self.assertEqual(running.json()["file"], str(self.dir / "other"))
        self.assertIn("{{key later}} does not exist", running.errors())
        self.ok("put", "later", "here")
        self.await_content("here")

    def test_a_broken_check_does_not_empty_the_file(self):
        for name in "abc":
            self.register("sick", name)
        self.register("sick", "never-passed", "--health", "critical")
        self.register("sick", "strict", "--strict-health")
        self.ok("mark", "sick", "strict", "critical")
        running = self.follow("{{#service sick}}{{id}}{{/service sick}}")
        for name, health, content in (("a", "critical", "bc"), ("b", "critical", "c"), ("c", "critical", "abc"), ("a", "passing", "a")):
            self.ok("mark", "sick", name, health)
            self.await_content(content)
        self.assertRegex(running.errors(), "service sick: .*failing open.*\n.*service sick: using its healthy instances")

    def test_instances_that_all_went_with_their_leases_stay_until_one_is_listed(self):
        owner = self.spawn("register", "cut", "--id", "a", "--address", "127.0.0.1:1", "--ttl", "1m")
        lease = owner.json()["lease"]
        running = self.follow("{{#service cut}}{{id}}{{/service cut}}")
        self.await_content("a")
        owner.close()
        self.ok("lease", "revoke", lease)
        self.await_message(running, "the leases of all instances expired")
        self.assertEqual(self.file.read_text(), "a")
        self.register("cut", "b")
        self.await_content("b")


class Outages(InFolder):
    def test_it_outlasts_a_cluster_that_is_down_and_a_history_that_was_compacted_meanwhile(self):
        self.ok("put", "o/a", "1")
        self.register("db", "x")
        self.cluster.kill("n1")
        template = "{{#keys o/}}{{value}}{{/keys o/}}{{#service db}}{{id}}{{/service db}}"
        self.assertEqual(self.once(template, "--timeout", "100ms").status, 3)
        running = self.spawn("render", self.pair(template), "--syntax", "shell", "--timeout", "1s")
        self.await_message(running, "no files are written until the cluster is available")
        self.assertFalse(self.file.exists())
        self.cluster.start("n1")
        self.await_content("1x")

        running.send(signal.SIGSTOP)
        self.cluster.kill("n1")
        self.cluster.start("n1")
        self.cluster.leader()
        self.ok("put", "o/b", "2")
        self.ok("compact")  # A watch can still resume from before the latest compaction.
        self.ok("del", "o/a")
        self.ok("compact")
        running.send(signal.SIGCONT)
        self.await_content("2x")
        self.ok("put", "o/c", "3")
        self.register("db", "y")
        self.await_content("23xy")


class LostData(InFolder):
    def wipe(self, *options: object) -> None:
        self.cluster.kill("n1")
        shutil.rmtree(self.cluster.dir / "n1")
        self.cluster.options = list(options)
        self.cluster.start("n1")
        self.cluster.leader()

    def test_the_last_keys_are_kept_until_a_key_is_written_or_a_backup_is_restored(self) -> None:
        template, backup = "{{#keys l/}}{{value}}{{/keys l/}}.{{#service db}}{{id}}{{/service db}}", self.dir / "backup"
        self.ok("snapshot", "save", backup)
        self.ok("put", "l/a", "1")
        running = self.follow(template)
        self.await_content("1.")
        self.wipe()
        self.await_message(running, "has lost its data")
        self.register("db", "x")
        self.await_content("1.x")
        self.ok("put", "l/b", "2")
        self.await_content("2.x")
        self.ok("del", "l/b")
        self.await_content(".x")
        self.ok("put", "l/b", "3")
        self.await_content("3.x")
        running.close()

        self.wipe()
        self.assert_refused(self.once("{{key l/b}}"), 1, "has lost its data", "--no-cache")
        running = self.follow(template)
        self.await_message(running, "has lost its data")
        self.assertEqual(self.file.read_text(), "3.x")
        self.wipe("--restore", backup)
        self.await_content(".")

    def test_folders_are_restored_one_at_a_time(self) -> None:
        template = "{{#keys app/}}{{value}}{{/keys app/}}.{{#keys acl/}}{{value}}{{/keys acl/}}"
        self.ok("put", "app/a", "1", "acl/a", "deny")
        running = self.follow(template)
        self.await_content("1.deny")
        self.wipe()
        self.await_message(running, "has lost its data")
        self.ok("put", "app/a", "2")
        self.await_content("2.deny")
        running.close()
        self.assert_refused(self.once(template), 1, "has lost its data", "acl/")
        self.ok("put", "acl/b", "allow")
        self.follow(template)
        self.await_content("2.allow")
