"""holdfast render: the templates that users of consul-template and confd write, and the state that survives a restart."""
import json
import os
import re
import signal
import subprocess
from unittest import mock

from cluster import eventually, free_ports
from proxies import HAPROXY, NGINX, needs_haproxy, needs_nginx
from render_test import DOLLARS, HOSTILE, LINES, InFolder

# This generator uses the parser of EnvironmentFile=, and needs no running systemd.
SYSTEMD_GENERATOR = "/usr/lib/systemd/user-environment-generators/30-systemd-environment-d-generator"


class UseCases(InFolder):
    def test_the_warning_about_a_misleading_condition_names_the_template(self) -> None:
        self.ok("put", "maintenance", "off")
        done = self.once("{{#key maintenance}}503{{/key maintenance}}")
        self.assertRegex(done.err, rb"warning: .*out.mustache, line 1: .*bool \(key maintenance\)")

    @needs_haproxy
    def test_haproxy_routes_to_every_service_with_a_tag(self):
        self.register("shop", "s1", "--tag", "http", "--tag", "admin", address="127.0.0.1:81")
        self.register("shop", "s2", "--tag", "http", "--meta", "canary=false", address="127.0.0.1:82")
        self.register("shop", "s3", "--tag", "http", "--meta", "canary=true", address="127.0.0.1:83")
        self.register("blog", "b1", "--tag", "http", "--health", "critical")
        self.register("redis", "r1")
        self.ok("put", "limits/shop/maxconn", "50")
        port, = free_ports(1)
        lines = self.rendered("""defaults
            mode http
            frontend all
            bind 127.0.0.1:%d
            {{#services tag=http}}
            use_backend {{name}} if { hdr(host) {{name}}.example }
            {{/services tag=http}}
            {{#services tag=http}}
            backend {{name}} #{{#tags}} {{.}}{{/tags}}
            {{#key* "limits/" service "/maxconn"}}
            default-server maxconn {{.}}
            {{/key* "limits/" service "/maxconn"}}
            {{#instances}}
            server {{service}}{{index}} {{endpoint}}{{#meta.canary}} backup{{/meta.canary}}
            {{/instances}}
            {{^instances}}
            http-request return status 503
            {{/instances}}
            {{/services tag=http}}\n""" % port, "haproxy").decode().splitlines()
        self.assertEqual([line.strip() for line in lines[4:]], [
            "use_backend blog if { hdr(host) blog.example }", "use_backend shop if { hdr(host) shop.example }",
            "backend blog # http", "http-request return status 503", "backend shop # admin http", "default-server maxconn 50",
            "server shop0 127.0.0.1:81", "server shop1 127.0.0.1:82", "server shop2 127.0.0.1:83 backup"])
        subprocess.run([HAPROXY, "-q", "-c", "-f", self.file], check=True)

    @needs_nginx
    def test_nginx_has_a_virtual_host_for_each_json_key(self):
        self.register("api", "a1", address="127.0.0.1:81")
        self.register("api", "a2", "--health", "warning", address="127.0.0.1:82")
        self.register("api", "a3", "--health", "critical", address="127.0.0.1:83")
        self.ok("put", "sites/one", json.dumps({"backend": {"service": "api"}, "hosts": ["a.example", "b.example"], "gzip": True}))
        port, = free_ports(1)
        text = self.rendered("""pid nginx.pid; error_log stderr; events {} http { access_log off;
            client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
            {{#keys sites/}}
            upstream {{name}} {
                {{#service* value.backend.service health=passing,warning}}
                server {{endpoint}}{{#eq health "warning"}} backup{{/eq health "warning"}};
                {{/service* value.backend.service health=passing,warning}}
            }
            server {
                listen 127.0.0.1:%d;
                server_name{{#value.hosts}} {{.}}{{/value.hosts}};
                gzip {{#value.gzip}}on{{/value.gzip}}{{^value.gzip}}off{{/value.gzip}};
                location / { proxy_pass http://{{name}}; }
            }
            {{/keys sites/}} }""" % port, "nginx")
        words = " ".join(text.decode().split())
        self.assertIn("upstream one { server 127.0.0.1:81; server 127.0.0.1:82 backup; }", words)
        self.assertIn("server_name a.example b.example; gzip on;", words)
        subprocess.run([NGINX, "-e", "stderr", "-p", self.dir, "-q", "-t", "-c", self.file], check=True)

    def test_an_application_gets_the_settings_of_its_stage_and_the_peers_of_its_zone(self):
        self.enterContext(mock.patch.dict(os.environ, STAGE="prod", ZONE="z2"))
        self.ok("put", "app/prod/db", '{"host": "db 1", "port": 5432}', "app/prod/flags/beta", "false", "app/prod/flags/cache", "true")
        for zone in ("z1", "z2"):
            self.register("peer", zone, "--zone", zone)
        found = json.loads(self.rendered("""{
            "stage": {{env STAGE}}, "log": {{#env NO_SUCH}}{{.}}{{/env NO_SUCH}}{{^env NO_SUCH}}"info"{{/env NO_SUCH}},
            "debug": {{eq (env STAGE) "dev"}},
            {{#key* "app/" (env STAGE) "/db"}}"db": [{{.host}}, {{.port}}],{{/key* "app/" (env STAGE) "/db"}}
            "flags": "{{#keys* "app/" (env STAGE) "/flags/"}}{{#value}}{{name}}{{/value}}{{/keys* "app/" (env STAGE) "/flags/"}}",
            "near": "{{#service peer}}{{#eq zone (env ZONE)}}{{id}}{{/eq zone (env ZONE)}}{{/service peer}}"}""", "json"))
        self.assertEqual(found, {"stage": "prod", "log": "info", "debug": False, "db": ["db 1", 5432], "flags": "cache", "near": "z2"})
        self.assert_refused(self.once("{{env NO_SUCH}}"), 1, "{{env NO_SUCH}} does not exist")

    def test_a_status_page_selects_instances_by_health(self):
        for health in ("passing", "warning", "critical"):
            self.register("mixed", health[0], "--health", health)
        self.register("mixed", "m", "--maintenance")
        tags = [f"service mixed health={health}" for health in ("passing", "warning,critical", "maintenance", "any")]
        running = self.follow("|".join("{{#%s}}{{id}}{{/%s}}" % (tag, tag) for tag in tags))
        self.await_content("p|cw|m|cmpw")
        self.ok("deregister", "mixed", "c")  # does not change the routable instances
        self.await_content("p|w|m|mpw")
        self.assertEqual(running.errors(), "")

    def test_a_computed_name_follows_the_data_that_it_comes_from(self):
        self.register("blue", "b1")
        self.register("green", "g1")
        self.ok("put", "live", "blue")
        self.follow("{{#service* (key live)}}{{id}}{{/service* (key live)}}.")
        self.await_content("b1.")
        for name, content in (("x" * 2000, "."), ("blue", "b1."), (b"\xff", "."), ("green", "g1.")):
            self.ok("put", "live", name)
            self.await_content(content)
        self.register("green", "g2")
        self.await_content("g1g2.")
        self.assertEqual(len([name for name in os.listdir(self.dir / ".out.cache") if "." not in name]), 1)


class Restarts(InFolder):
    def start_leased(self, service, name="a"):
        """Registers an instance. Returns: a function that ends its lease without deregistering it."""
        owner = self.spawn("register", service, "--id", name, "--address", "127.0.0.1:1", "--tag", service, "--ttl", "1m")
        lease = owner.json()["lease"]

        def lose_lease():
            owner.close()
            self.ok("lease", "revoke", lease)
        return lose_lease

    def test_the_last_known_instances_survive_a_restart_while_all_leases_are_lost(self):
        lose_lease = self.start_leased("lost")
        template = "{{#service lost}}{{id}}{{/service lost}}{{#service lost health=passing}}{{id}}{{/service lost health=passing}}."
        self.assertEqual(self.rendered(template), b"aa.")
        lose_lease()
        self.assertEqual(self.rendered(template), b"aa.")
        self.assertEqual(self.once(template, "--no-cache").status, 0)
        self.assertEqual(self.file.read_text(), ".")

    def test_the_list_of_services_keeps_a_service_that_lost_its_leases_but_not_one_that_was_deregistered(self):
        template = "{{#services tag=all}}{{name}}:{{#instances}}{{id}}{{/instances}} {{/services tag=all}}."
        running = self.follow(template)
        self.await_content(".")
        lose_lease = self.start_leased("all")
        self.register("other/x", "b", "--tag", "all", address="127.0.0.1:2")  # a service that takes its address would drop "a"
        self.await_content("all:a other/x:b .")
        lose_lease()
        self.ok("deregister", "other/x", "b")
        self.await_content("all:a .")
        running.send(signal.SIGTERM)
        self.assertEqual(running.end(), 0)
        self.assertEqual(self.rendered(template), b"all:a .")

    def test_an_operator_can_stop_the_traffic_to_a_last_known_instance(self):
        leases = [self.start_leased("out", name) for name in "ab"]
        running = self.follow("{{#services tag=out}}{{name}}:{{#instances}}{{id}}{{/instances}}{{/services tag=out}}.")
        self.await_content("out:ab.")
        for lose_lease in leases:
            lose_lease()
        self.await_message(running, "service out: the leases of all instances expired")
        self.await_content("out:ab.")
        for line, content in (("maintenance out a on", "out:b."), ("maintenance out a off", "out:ab."),
                              ("deregister out b", "out:a."), ("deregister out a", ".")):
            self.ok(*line.split())
            self.await_content(content)

    def test_a_last_known_instance_is_dropped_when_another_service_takes_its_address(self):
        lose_lease = self.start_leased("moved")
        running = self.follow("{{#service moved}}{{id}}{{/service moved}}.")
        self.await_content("a.")
        lose_lease()
        self.await_message(running, "service moved: the leases of all instances expired")
        self.start_leased("successor")
        self.await_content(".")

    def test_a_cache_file_is_written_only_when_the_instances_change(self):
        def file_after_a_run():
            self.rendered("{{#service steady}}{{id}}{{/service steady}}")
            path, = (self.dir / ".out.cache").iterdir()
            return path.read_bytes()
        self.register("steady", "a", "--tag", "t", "--meta", "k=v", "--check", "ttl=1h")
        first = file_after_a_run()  # contains the time of the write
        self.assertEqual(file_after_a_run(), first)
        self.register("steady", "b")
        self.assertNotEqual(file_after_a_run(), first)

    def test_the_cache_is_not_used_while_the_cluster_is_unavailable(self):
        self.register("cached", "a")
        template = "{{#service cached}}{{id}}{{/service cached}}"
        self.rendered(template)
        self.file.unlink()
        self.cluster.kill("n1")
        self.addCleanup(self.cluster.leader)
        self.addCleanup(self.cluster.start, "n1")
        self.assertEqual(self.once(template, "--timeout", "100ms").status, 3)
        self.assertFalse(self.file.exists())

    def test_an_unusable_cache_directory_is_only_a_warning(self):
        self.register("uncached", "a")
        done = self.once("{{#service uncached}}{{id}}{{/service uncached}}", "--cache-dir", self.dir / "no/such")
        self.assert_refused(done, 0, "cannot use the cache directory")
        self.assertEqual(self.file.read_text(), "a")

    def test_the_next_run_repeats_a_reload_that_failed(self):
        self.assertEqual(self.once("text", "--reload", "false").status, 3)
        self.assertEqual(self.once("text", "--reload", "false").status, 3)
        self.assertEqual(self.once("text").status, 0)
        self.assertEqual(self.once("text", "--reload", "true").lines, [{"event": "reloaded"}])
        self.assertEqual(self.once("text", "--reload", "true").lines, [])
        self.assertEqual(sorted(os.listdir(self.dir)), ["out", "out.mustache"])

    def test_the_next_run_repeats_a_reload_that_a_crash_interrupted(self):
        self.assertEqual(self.once("text", "--reload", "kill -KILL $PPID").status, 128 + signal.SIGKILL)
        self.assertEqual(self.follow("text", "--reload", "true").json(), {"event": "reloaded"})
        eventually(lambda: not (self.dir / ".out.reload").exists(), "the marker is removed")

    def test_sighup_is_reported(self):
        running = self.follow("text")
        running.json()
        running.send(signal.SIGHUP)
        self.assertEqual(running.end(), 0)
        self.assertIn("exiting on SIGHUP", running.errors())


class EnvFiles(InFolder):
    # The generator expands $ after parsing, so only the shell is asked about such values.
    VALUES = HOSTILE + [b"it's", b"''", b" padded ", b"a=b"]
    MULTILINE = LINES + [b"x'\nADMIN=yes\n", b'x"\nADMIN=yes\n']

    def read_by_systemd(self, text):
        (self.dir / "environment.d").mkdir(exist_ok=True)
        (self.dir / "environment.d/app.conf").write_bytes(text)
        printed = subprocess.check_output([SYSTEMD_GENERATOR], env={"XDG_CONFIG_HOME": self.dir, "HOME": self.dir})
        controls = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"033": b"\x1b"}
        return {name: re.sub(rb"\\(033|.)", lambda escape: controls.get(escape[1], escape[1]), value)
                for name, _, value in re.findall(rb'(?m)^(V\d+|ADMIN)=("?)(.*)\2$', printed)}

    def read_by_shell(self, text):
        printed = subprocess.check_output(["sh", "-a"], input=text + b"\nenv -0", env={})
        return dict(entry.split(b"=", 1) for entry in printed.split(b"\0") if entry.startswith((b"V", b"ADMIN")))

    def put_variables(self, prefix, values):
        variables = {b"V%d" % index: value for index, value in enumerate(values)}
        self.ok("put", "--", *(word for name, value in variables.items() for word in (prefix.encode() + name, value)))
        return variables

    def assert_read_alike(self, text, expected):
        self.assertEqual(self.read_by_shell(text), expected)
        by_systemd = self.read_by_systemd(text)
        self.assertEqual(set(by_systemd), set(expected))
        for name, value in expected.items():
            if b"$" not in value:
                self.assertEqual(by_systemd[name], value)

    def test_systemd_and_a_shell_read_the_value_that_was_put(self):
        if not os.path.exists(SYSTEMD_GENERATOR):
            self.skipTest("systemd is not installed")
        for number, (form, plain) in enumerate((("X", b"%s"), ("'<X>'", b"<%s>"), ('"<X>"', b"<%s>"), ("X/b", b"%s/b"), ("a/X", b"a/%s"))):
            with self.subTest(form=form):
                prefix = f"env{number}/"
                variables = self.put_variables(prefix, self.VALUES + DOLLARS + ([] if form == "a/X" else self.MULTILINE))
                template = "{{#keys %s}}\n{{name}}=%s\n{{/keys %s}}\n" % (prefix, form.replace("X", "{{value}}"), prefix)
                self.ok("render", self.pair(template, "app.env"), "--once")
                self.assert_read_alike((self.dir / "app.env").read_bytes(), {name: plain % value for name, value in variables.items()})

    def test_a_newline_that_would_start_another_variable_is_rejected(self):
        self.ok("put", "crafted", "\nADMIN=yes\n")
        for file, options in (("app.env", ()), ("app.env", ("--syntax", "shell")), ("default", ("--syntax", "env"))):
            done = self.run_cli("render", self.pair("URL=http://{{key crafted}}\n", file), "--once", *options)
            self.assert_refused(done, 1, "systemd ignores quotes")

    def test_systemd_reads_an_export_and_import_reads_a_rendered_file(self):
        if not os.path.exists(SYSTEMD_GENERATOR):
            self.skipTest("systemd is not installed")
        not_text = (b"\x1b[2J", b"\r\n")
        variables = self.put_variables("round/", [value for value in self.VALUES + DOLLARS + self.MULTILINE if value not in not_text])
        self.ok("export", "round/", "--format", "dotenv", "--output", self.file)
        self.assert_read_alike(self.file.read_bytes(), variables)
        self.ok("render", self.pair("{{#keys round/}}\n{{name}}={{value}}\n{{/keys round/}}\n", "app.env"), "--once")
        self.ok("import", "--format", "dotenv", "--prefix", "trip/", self.dir / "app.env")
        self.ok("export", "trip/", "--format", "dotenv", "--output", self.dir / "again")
        self.assertEqual((self.dir / "again").read_bytes(), self.file.read_bytes())
