"""The HTTP side of the web console: its files, their headers, --ui, and the login challenge. tests/console tests the pages."""
import contextlib
import http.client
import json
import os
import re
import subprocess
import unittest

from cluster import BIN, PATIENCE, Cluster, free_ports
from http2_client import Http2
from with_users import WithUsers

FILES = {"/ui/": "text/html; charset=utf-8", "/ui/console.js": "text/javascript; charset=utf-8",
         "/ui/console.css": "text/css; charset=utf-8", "/ui/icon.svg": "image/svg+xml"}
CACHE = BIN.parent / "CMakeCache.txt"
IS_LEFT_OUT = CACHE.exists() and "HOLDFAST_CONSOLE:BOOL=OFF" in CACHE.read_text()


def fetch(port, path, method="GET", headers=(), body=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)) as link:
        link.request(method, path, body, dict(headers))
        response = link.getresponse()
        return response.status, response.headers, response.read().decode()


@unittest.skipUnless(IS_LEFT_OUT, "this build includes the console")
class WithoutConsole(unittest.TestCase):
    def test_the_page_explains_how_to_get_the_console(self):
        with Cluster(members=1) as cluster:
            status, _, text = fetch(cluster.client_ports["n1"], "/ui/")
        self.assertEqual(status, 404)
        self.assertRegex(text, "(?s)built without the web console.*scripts/deps")


@unittest.skipIf(IS_LEFT_OUT, "configured with HOLDFAST_CONSOLE=OFF")
class Files(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.metrics_port, = free_ports(1)
        cls.cluster = cls.enterClassContext(Cluster(members=1, options=("--pages-listen", f"127.0.0.1:{cls.metrics_port}")))
        cls.port = cls.cluster.client_ports["n1"]

    def test_every_file_has_its_type_and_an_etag(self):
        tags = set()
        for path, content_type in FILES.items():
            status, headers, text = fetch(self.port, path)
            self.assertEqual((status, headers["Content-Type"], headers["Cache-Control"]), (200, content_type, "no-cache"), text[:400])
            tags.add(headers["ETag"])
            self.assertEqual(fetch(self.port, path, headers={"If-None-Match": headers["ETag"]})[::2], (304, ""))
            self.assertEqual(fetch(self.port, path, headers={"If-None-Match": '"old"'})[::2], (200, text))
            self.assertEqual(fetch(self.port, path, "HEAD")[1]["Content-Length"], str(len(text.encode())))
            with Http2(self.cluster) as client:
                self.assertEqual(client.body(client.send(path, method="GET")).decode(), text)
        self.assertEqual(len(tags), len(FILES))

    def test_every_response_has_the_security_headers(self):
        for path in (*FILES, "/ui/config.json", "/ui/missing"):
            for cached in ({}, {"If-None-Match": "*"}):
                headers = fetch(self.port, path, headers=cached)[1]
                policy = dict(directive.split(" ", 1) for directive in headers["Content-Security-Policy"].split("; "))
                self.assertEqual([policy[name] for name in ("default-src", "base-uri", "form-action", "frame-ancestors")], ["'none'"] * 4)
                self.assertEqual(set(policy.values()), {"'none'", "'self'"})
                self.assertEqual([headers[name] for name in ("X-Frame-Options", "X-Content-Type-Options", "Referrer-Policy")],
                                 ["DENY", "nosniff", "same-origin"], path)

    def test_the_redirect_and_the_links_keep_the_prefix_of_a_proxy(self):
        status, headers, _ = fetch(self.port, "/ui")
        self.assertEqual((status, headers["Location"]), (302, "ui/"))
        links = re.findall(r'(?:src|href)="(?:\./)?([^"]*)"', fetch(self.port, "/ui/")[2])
        self.assertEqual({"/ui/" + link for link in links}, FILES.keys() - {"/ui/"})

    def test_other_paths_methods_and_ports_are_rejected(self):
        for path in ("/ui/missing", "/ui//", "/ui/../ui/", "/ui/%2e%2e/metrics", "/ui/console.js/", "/uix"):
            self.assertEqual(fetch(self.port, path)[0], 404, path)
        status, headers, _ = fetch(self.port, "/ui/", "POST")
        self.assertEqual((status, headers["Allow"]), (405, "GET, HEAD"))
        self.assertEqual(fetch(self.metrics_port, "/ui/")[0], 404)

    def test_the_config_names_the_member_and_the_default_mode(self):
        _, headers, text = fetch(self.port, "/ui/config.json")
        self.assertEqual((json.loads(text), headers["Cache-Control"]), ({"mode": "auto", "member": "n1"}, "no-store"))


@unittest.skipIf(IS_LEFT_OUT, "configured with HOLDFAST_CONSOLE=OFF")
class Modes(unittest.TestCase):
    def test_write_is_reported_to_the_page(self):
        with Cluster(members=1, options=("--ui", "write")) as cluster:
            self.assertEqual(json.loads(fetch(cluster.client_ports["n1"], "/ui/config.json")[2])["mode"], "write")

    def test_off_disables_the_console_but_not_the_api(self):
        with Cluster(members=1, options=("--ui", "off")) as cluster:
            port = cluster.client_ports["n1"]
            for path in (*FILES, "/ui", "/ui/config.json"):
                status, _, text = fetch(port, path)
                self.assertEqual(status, 404, path)
                self.assertIn("--ui off", text)
            self.assertEqual(fetch(port, "/v1/config/put", "POST", body='{"put": {"key": "a"}}')[0], 200)

    def test_an_unknown_mode_is_rejected(self):
        done = subprocess.run([BIN / "holdfastd"], env={**os.environ, "HOLDFAST_UI": "on"}, capture_output=True, text=True,
                              timeout=PATIENCE)
        self.assertEqual(done.returncode, 2)
        self.assertRegex(done.stderr, "HOLDFAST_UI.*auto, write or off")


class Login(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(WithUsers(members=1))
        cluster.enable()
        cls.port = cluster.client_ports["n1"]

    @unittest.skipIf(IS_LEFT_OUT, "configured with HOLDFAST_CONSOLE=OFF")
    def test_the_files_need_no_login(self):
        for path in (*FILES, "/ui/config.json"):
            self.assertEqual(fetch(self.port, path)[0], 200, path)

    def test_only_the_console_gets_no_basic_challenge(self):
        requests = [("/v1/config/get", {"get": {"range": {"key": "a"}}}, {}),
                    ("/v1/config/get", {"get": {"range": {"key": "a"}}}, {"Authorization": "Bearer expired.1"}),
                    ("/v1/config/watch", {"range": {"key": "a"}}, {}),
                    ("/v1/auth/logIn", {"user": "root", "password": "wrong"}, {})]
        for path, body, headers in requests:
            for marker, expected in (({}, ["Basic", "Bearer"]), ({"X-Holdfast-Console": "1"}, ["Bearer"])):
                status, received, text = fetch(self.port, path, "POST", headers | marker, json.dumps(body))
                self.assertEqual((status, received["Content-Type"]), (401, "application/json"), text)
                self.assertEqual([challenge.split()[0] for challenge in received.get_all("WWW-Authenticate")], expected, path)


if __name__ == "__main__":
    unittest.main()
