"""/prometheus/sd, as curl and as Debian's Prometheus see it."""
import http.server
import json
import pathlib
import re
import subprocess
import threading
import unittest
import urllib.error
import urllib.request

from cluster import Cluster, eventually, free_ports

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "PROMETHEUS.md"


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

    def test_prometheus_scrapes_what_is_registered_and_keeps_it_without_a_majority(self):
        exporter = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Figures)
        threading.Thread(target=exporter.serve_forever, daemon=True).start()
        self.addCleanup(exporter.server_close)
        self.addCleanup(exporter.shutdown)
        with Cluster() as cluster:
            member = cluster.endpoint("n1")
            register(member, "web", id="web-1", port=1, ports=[{"name": "metrics", "port": exporter.server_port}], health="critical")
            example = re.search(r"```yaml\n(.*?)```", PAGE.read_text(), re.S).group(1)
            (cluster.dir / "prometheus.yml").write_text("global: {scrape_interval: 1s}\n" + example.replace("127.0.0.1:2379", member).replace("15s", "1s"))
            own = f"127.0.0.1:{free_ports(1)[0]}"
            prometheus = subprocess.Popen(["prometheus", f"--config.file={cluster.dir}/prometheus.yml", f"--storage.tsdb.path={cluster.dir}/tsdb",
                                           f"--web.listen-address={own}", "--scrape.discovery-reload-interval=100ms"], stderr=subprocess.DEVNULL)
            self.addCleanup(prometheus.wait)
            self.addCleanup(prometheus.kill)

            def series():
                try:
                    return [one["metric"] for one in fetch(own, "/api/v1/query?query=answer")[1]["data"]["result"]]
                except (OSError, ValueError):  # it is starting
                    return []

            def failed_refreshes():
                with urllib.request.urlopen(f"http://{own}/metrics", timeout=20) as page:
                    return int(re.search(r"(?m)^prometheus_sd_http_failures_total (\d+)", page.read().decode()).group(1))

            self.assertEqual(eventually(series, "Prometheus has scraped the instance", limit=60),
                             [{"__name__": "answer", "job": "services", "service": "web", "instance": "web-1"}])
            before = failed_refreshes()
            cluster.kill("n2")
            cluster.kill("n3")
            self.assertEqual(fetch(member, "/prometheus/sd?service=web")[0], 503)
            eventually(lambda: failed_refreshes() > before, "Prometheus was refused")
            self.assertEqual(len(fetch(own, "/api/v1/targets")[1]["data"]["activeTargets"]), 1)


if __name__ == "__main__":
    unittest.main()
