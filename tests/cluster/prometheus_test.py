"""/prometheus/sd, as curl and as Debian's Prometheus see it."""
import contextlib
import http.server
import json
import pathlib
import re
import signal
import subprocess
import threading
import unittest
import urllib.error
import urllib.request

from cluster import Cluster, eventually, free_ports
from proxies import HAPROXY, start_program

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "guides/dns-and-prometheus.md"


def example(language):
    return re.search(rf"```{language}\n(.*?)```", PAGE.read_text(), re.S).group(1)


def fetch(address, path, body=None, token=None):
    """Returns: the status, and the JSON of the answer."""
    request = urllib.request.Request(f"http://{address}{path}", body and json.dumps(body).encode(), {"Authorization": f"Bearer {token}"} if token else {})
    try:
        with urllib.request.urlopen(request, timeout=20) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as error:
        with error:
            return error.code, json.load(error)


def register(member, service, **instance):
    status, answer = fetch(member, "/v1/registry/register", {"service": service, "withoutLease": True, "instance": {"address": "127.0.0.1"} | instance})
    assert status == 200, answer


def targets(address, query="", token=None):
    status, groups = fetch(address, "/prometheus/sd" + query, token=token)
    assert status == 200, groups
    return [target for group in groups for target in group["targets"]]


class Figures(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"answer 42\n")

    def log_message(self, *_):
        pass


class Targets(unittest.TestCase):
    def test_labels_say_all_of_an_instance_and_parameters_select(self):
        with Cluster(members=1) as cluster:
            member = cluster.endpoint("n1")
            self.assertEqual(targets(member, "?service=web"), [])
            register(member, "web", id='a"\n', port=80, ports=[{"name": "metrics", "port": 9100}, {"name": "admin-ui", "port": 81}], zone="z1",
                     version="1.2", tags=["canary", "blue"], metadata=[{"key": "räck.row", "value": "7\\"}], health="critical", maintenance=True)
            register(member, "web", id="b", address="::1", port=82, tags=["blue"])
            register(member, "shop/db 1", id="c", port=5432)
            register(member, "portless", id="d")
            labels = fetch(member, "/prometheus/sd?service=web")[1][0]["labels"]
            self.assertEqual({name.removeprefix("__meta_holdfast_"): value for name, value in labels.items()}, {
                "service": "web", "id": 'a"\n', "address": "127.0.0.1", "port": "80", "zone": "z1", "version": "1.2", "weight": "1", "health": "critical",
                "maintenance": "true", "tags": ",blue,canary,", "metadata_r__ck_row": "7\\", "port_metrics": "9100", "port_admin_ui": "81"})
            for query, expected in {"": ["127.0.0.1:5432", "127.0.0.1:9100", "[::1]:82"], "?service=shop%2Fdb+1&service=none": ["127.0.0.1:5432"],
                                    "?tag=blue&tag=canary": ["127.0.0.1:9100"], "?zone=z1": ["127.0.0.1:9100"], "?port=admin-ui": ["127.0.0.1:81"],
                                    "?service=WEB": []}.items():
                self.assertEqual(targets(member, query), expected, query)
            for query in ("?servce=web", "?service=", "?service=%f", "?port=a&port=b"):
                self.assertEqual(fetch(member, "/prometheus/sd" + query)[0], 400, query)

    def test_a_list_of_many_pieces_is_whole(self):
        with Cluster(members=1) as cluster:
            member = cluster.endpoint("n1")
            for number in range(60):
                register(member, f"s{number % 3}", id=str(number), port=1000 + number, metadata=[{"key": "text", "value": "x" * 4000}])
            self.assertEqual(sorted(targets(member)), [f"127.0.0.1:{1000 + number}" for number in range(60)])

    def test_a_user_gets_the_services_that_it_may_read(self):
        with Cluster(members=1) as cluster:
            member = cluster.endpoint("n1")
            register(member, "web", id="a", port=80)
            register(member, "db", id="b", port=5432)
            right = {"kind": "services", "read": True, "begin": "web", "end": "wec"}
            for change in ({"action": "addUser", "name": "root", "password": "secret"}, {"action": "grantRoles", "name": "root", "items": ["root"]},
                           {"action": "addRole", "name": "scraper"}, {"action": "grantRights", "name": "scraper", "rights": [right]},
                           {"action": "addUser", "name": "prometheus", "password": "other"},
                           {"action": "grantRoles", "name": "prometheus", "items": ["scraper"]}, {"action": "enable"}):
                status, answer = fetch(member, "/v1/auth/change", change)
                self.assertEqual(status, 200, answer)
            token = fetch(member, "/v1/auth/logIn", {"user": "prometheus", "password": "other"})[1]["token"]
            self.assertEqual(fetch(member, "/prometheus/sd")[0], 401)
            self.assertEqual(targets(member, token=token), ["127.0.0.1:80"])
            self.assertEqual(fetch(member, "/prometheus/sd?service=db", token=token)[0], 403)


class WithPrometheus(unittest.TestCase):
    """Runs Prometheus and HAProxy with the configurations in guides/dns-and-prometheus.md and operating/deploying.md."""

    def setUp(self):
        self.cluster = self.enterContext(Cluster())
        self.stack = self.enterContext(contextlib.ExitStack())
        self.prometheus = f"127.0.0.1:{free_ports(1)[0]}"

    def start_prometheus(self, address, more_jobs=""):
        directory = self.cluster.dir
        jobs = example("yaml").replace("127.0.0.1:2379", address).replace("15s", "1s") + more_jobs
        (directory / "prometheus.yml").write_text("global: {scrape_interval: 1s}\n" + jobs)
        process = subprocess.Popen(["prometheus", f"--config.file={directory}/prometheus.yml", f"--storage.tsdb.path={directory}/tsdb",
                                    f"--web.listen-address={self.prometheus}", "--scrape.discovery-reload-interval=100ms"], stderr=subprocess.DEVNULL)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)

    def start_load_balancer(self):
        """Returns: its address."""
        address = f"127.0.0.1:{free_ports(1)[0]}"
        page = (PAGE.parents[1] / "operating/deploying.md").read_text()
        text, = (block for block in re.findall(r"```haproxy\n(.*?)```", page, re.S) if "mode http" in block)
        text = re.sub(r"bind :2379 .*", f"bind {address}", text)
        text = re.sub(r"default-server ssl .*", "default-server proto h2", text)  # as the page describes for members without TLS
        for name in self.cluster.names:
            text = text.replace(f"{name}.example:2379", self.cluster.endpoint(name))
        file = self.cluster.dir / "haproxy.cfg"
        file.write_text("global\n    maxconn 100\n" + text)
        start_program(self.stack, HAPROXY, "-db", "-f", file)
        return address

    def query(self, path, field):
        """Returns: a list from Prometheus's API, which is empty while Prometheus starts."""
        try:
            return fetch(self.prometheus, f"/api/v1/{path}")[1]["data"][field]
        except (OSError, ValueError):
            return []

    def discovered(self, job):
        """Returns: the IDs of the instances that the job scrapes."""
        active = self.query("targets", "activeTargets")
        return {target["discoveredLabels"]["__meta_holdfast_id"] for target in active if target["scrapePool"] == job}

    def await_targets(self, job, *ids):
        eventually(lambda: self.discovered(job) == set(ids), f"the job {job} scrapes {ids}", limit=60)

    def metric(self, name):
        with urllib.request.urlopen(f"http://{self.prometheus}/metrics", timeout=20) as page:
            return sum(map(int, re.findall(rf"(?m)^{name}\b\S* (\d+)", page.read().decode())))

    def test_prometheus_scrapes_what_is_registered_and_keeps_it_without_a_majority(self):
        exporter = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Figures)
        threading.Thread(target=exporter.serve_forever, daemon=True).start()
        self.addCleanup(exporter.server_close)
        self.addCleanup(exporter.shutdown)
        member = self.cluster.endpoint("n1")
        register(member, "web", id="web-1", port=1, ports=[{"name": "metrics", "port": exporter.server_port}], health="critical")
        self.start_prometheus(member)
        series = eventually(lambda: self.query("query?query=answer", "result"), "Prometheus has scraped the instance", limit=60)
        self.assertEqual([one["metric"] for one in series], [{"__name__": "answer", "job": "services", "service": "web", "instance": "web-1"}])
        before = self.metric("prometheus_sd_http_failures_total")
        self.cluster.kill("n2")
        self.cluster.kill("n3")
        self.assertEqual(fetch(member, "/prometheus/sd?service=web")[0], 503)
        eventually(lambda: self.metric("prometheus_sd_http_failures_total") > before, "Prometheus was refused")
        self.assertEqual(self.discovered("services"), {"web-1"})

    def test_a_load_balancer_leaves_no_stale_target_while_a_member_is_down(self):
        cluster = self.cluster
        ports = dict(zip("abc", free_ports(3)))
        leader = cluster.leader()
        failing = next(name for name in cluster.names if name != leader)
        member = cluster.endpoint(leader)

        def replace(old, new):
            register(member, "web", id=new, port=ports[new])
            cluster.ok("deregister", "web", old, endpoints=member)

        register(member, "web", id="a", port=ports["a"])
        # For comparison, a second job uses the setup that the page warns against.
        urls = [{"url": f"http://{cluster.endpoint(name)}/prometheus/sd", "refresh_interval": "1s"} for name in cluster.names]
        self.start_prometheus(self.start_load_balancer(), f"  - {json.dumps({'job_name': 'url_per_member', 'http_sd_configs': urls})}\n")
        self.await_targets("services", "a")
        eventually(lambda: self.metric("prometheus_sd_discovered_targets") == 1 + len(urls), "every URL has returned the instance")

        cluster.kill(failing, signal.SIGSTOP)
        replace("a", "b")
        self.await_targets("services", "b")
        cluster.kill(failing)
        replace("b", "c")
        self.await_targets("services", "c")
        self.await_targets("url_per_member", "a", "c")


if __name__ == "__main__":
    unittest.main()
