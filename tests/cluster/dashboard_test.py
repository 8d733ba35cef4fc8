"""The queries of the Grafana dashboard and of the alerts, run by a Prometheus that scrapes real members."""
import contextlib
import json
import math
import pathlib
import re
import subprocess
import time
import unittest
import urllib.error
import urllib.parse
import urllib.request

from cluster import FIXED_LEADER, Cluster, eventually, free_ports

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
DASHBOARD = json.loads((DOCS / "grafana-dashboard.json").read_text())
TARGETS = [(panel["title"], target) for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]
VARIABLES = {variable["name"]: variable for variable in DASHBOARD["templating"]["list"]}
# The values that Grafana substitutes when the dashboard is opened.
DEFAULTS = {"job": "holdfast", "__rate_interval": "1m"} | {name: one["allValue"] for name, one in VARIABLES.items() if "allValue" in one}
LIMIT = 60


class MonitoredCluster(Cluster):
    """A cluster with every feature that adds metrics, and a Prometheus that has loaded the alerts."""

    def __init__(self, members, labels):
        super().__init__(members, options=(*FIXED_LEADER, "--max-memory", "4GiB"), tls=True)
        self.prometheus, *pages = (f"127.0.0.1:{port}" for port in free_ports(members + 1))
        self.pages = dict(zip(self.names, pages))
        self.labels = labels
        self.backups = self.dir
        self.started = time.time()

    def server_words(self, name):
        backups = self.backups / f"{name}-backups"
        return [*super().server_words(name), "--pages-listen", self.pages[name], "--backup-dir", str(backups), "--backup-interval", "5s"]

    @contextlib.contextmanager
    def scraped(self):
        job = {"job_name": "holdfast", "static_configs": [{"targets": list(self.pages.values()), "labels": self.labels}]}
        file = self.dir / "prometheus.yml"
        file.write_text(json.dumps({"global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                                    "rule_files": [str(DOCS / "alerts.yml")], "scrape_configs": [job]}))
        with subprocess.Popen(["prometheus", f"--config.file={file}", f"--storage.tsdb.path={self.dir}/tsdb", "--log.level=error",
                               f"--web.listen-address={self.prometheus}", "--scrape.discovery-reload-interval=100ms"]) as process:
            try:
                eventually(self.is_scraped, "Prometheus scrapes every member", LIMIT)
                yield
            finally:
                process.kill()

    def is_scraped(self):
        try:
            return self.values("up") == [1] * len(self.names)
        except OSError:  # Prometheus is still starting.
            return False

    def api(self, path, **parameters):
        url = f"http://{self.prometheus}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        try:
            with urllib.request.urlopen(url, timeout=20) as page:
                return json.load(page)["data"]
        except urllib.error.HTTPError as error:
            with error:
                raise OSError(f"{parameters}: {error.read().decode()}") from None

    def values(self, query):
        return [float(series["value"][1]) for series in self.api("query", query=query)["result"]]

    def shown(self, title):
        """Returns the current values of the panel's first query."""
        return self.values(expand(next(target for name, target in TARGETS if name == title)["expr"]))

    def series_of(self, target, **variables):
        """Returns the labels of each series that has a finite value, which Grafana can draw."""
        query = expand(target["expr"], **variables)
        if target.get("instant"):
            result = [one | {"values": [one["value"]]} for one in self.api("query", query=query)["result"]]
        else:
            result = self.api("query_range", query=query, start=self.started, end=time.time(), step=1)["result"]
        return [one["metric"] for one in result if any(math.isfinite(float(value)) for _, value in one["values"])]

    def rules(self):
        return self.api("rules")["groups"][0]["rules"]

    def active_alerts(self):
        """Includes the alerts that are still waiting for their `for` duration."""
        return {rule["name"] for rule in self.rules() if rule["state"] != "inactive"}

    def await_silence(self):
        """Waits for an evaluation of the complete metrics in which no alert is active."""
        def evaluations():
            return {rule["lastEvaluation"] for rule in self.rules()}
        before = evaluations()
        eventually(lambda: before.isdisjoint(evaluations()), "the rules are evaluated", LIMIT)
        # The speed of the test machine decides whether these two are pending.
        eventually(lambda: self.active_alerts() <= {"HoldfastSlowDisk", "HoldfastSlowCalls"}, "no alert is active", LIMIT)


def expand(query, **variables):
    return re.sub(r"\$(\w+)", lambda found: (DEFAULTS | variables)[found.group(1)], query)


class Dashboard(unittest.TestCase):
    def monitored(self, members, **labels):
        cluster = self.enterContext(MonitoredCluster(members, labels))
        self.enterContext(cluster.scraped())
        return cluster

    def await_data(self, cluster, targets):
        def has_data(target):
            series = cluster.series_of(target)
            legend = set(re.findall(r"{{(\w+)}}", target.get("legendFormat", "")))
            return series and all(legend <= set(labels) for labels in series)

        def all_have_data():
            cluster.ok("put", "a", "1")  # A percentile exists only while there are requests.
            missing[:] = [(title, target) for title, target in missing if not has_data(target)]
            return not missing
        missing = list(targets)
        with contextlib.suppress(AssertionError):
            eventually(all_have_data, "every query returns data", LIMIT)
        self.assertEqual(missing, [])

    def await_panel(self, cluster, title, value):
        eventually(lambda: cluster.shown(title) == [value], f"{title} shows {value}", LIMIT)

    def options_of(self, cluster, variable):
        match, label = re.fullmatch(r"label_values\((.*), (\w+)\)", VARIABLES[variable]["query"]).groups()
        return set(cluster.api(f"label/{label}/values", **{"match[]": expand(match)}))

    def test_every_query_returns_data_and_follows_the_loss_of_members(self):
        cluster = self.monitored(3, namespace="shop")
        self.assertEqual([self.options_of(cluster, name) for name in ("job", "namespace", "instance")],
                         [{"holdfast"}, {"shop"}, set(cluster.pages.values())])
        self.await_data(cluster, [(title, target) for title, target in TARGETS if title != "Conditions"])
        for title, target in TARGETS:
            self.assertEqual(cluster.series_of(target, namespace="other"), [], title)
            self.assertLessEqual({labels.get("instance") for labels in cluster.series_of(target, instance=cluster.pages["n2"])},
                                 {None, cluster.pages["n2"]}, title)
        for title, value in {"Members up": 3, "Leader": 1, "Failure tolerance": 1, "Unhealthy members": 0, "Keys": 1}.items():
            self.await_panel(cluster, title, value)
        self.assertAlmostEqual(cluster.shown("Next certificate expiry")[0] / 86400, 365, delta=1)
        cluster.await_silence()

        leader = cluster.leader()
        first, second = (name for name in cluster.names if name != leader)
        cluster.kill(first)
        self.await_panel(cluster, "Failure tolerance", 0)
        eventually(lambda: cluster.active_alerts() >= {"HoldfastMemberDown", "HoldfastNoFailureTolerance"}, "the loss is noticed", LIMIT)

        cluster.kill(second)
        for title, value in {"Members up": 1, "Leader": 0, "Failure tolerance": -1, "Unhealthy members": 1, "Conditions": 1}.items():
            self.await_panel(cluster, title, value)
        eventually(lambda: cluster.active_alerts() >= {"HoldfastNoLeader", "HoldfastCondition"}, "the outage is noticed", LIMIT)
        self.assertEqual([rule for rule in cluster.rules() if rule["health"] != "ok"], [])
        # This cluster is close to no limit. tests/rpc/http/sharing_test.cc checks the series of such a warning.
        absent = {'holdfast_limit_warning{job="holdfast"}'}
        for selector in set(re.findall(r'\w+\{job="holdfast"\}', (DOCS / "alerts.yml").read_text())) - absent:
            self.assertTrue(cluster.values(f"last_over_time({selector}[10m])"), selector)

    def test_a_single_node_without_a_namespace_fills_the_dashboard_and_raises_no_alert(self):
        cluster = self.monitored(1)
        empty = ("Conditions", "Peer round trip, 99th percentile")
        self.await_data(cluster, [(title, target) for title, target in TARGETS if title not in empty])
        self.await_panel(cluster, "Failure tolerance", 0)
        cluster.await_silence()

    def test_a_member_without_a_backup_shows_no_backup_age(self) -> None:
        cluster = MonitoredCluster(1, {})
        cluster.backups = cluster.dir / "volume"
        with cluster, cluster.scraped():
            eventually(lambda: "HoldfastBackupMissing" in cluster.active_alerts(), "the missing backup is noticed", LIMIT)
            self.assertEqual((cluster.shown("Newest backup"), cluster.shown("Backup age")), ([], []))
            cluster.backups.mkdir()
            eventually(lambda: cluster.shown("Newest backup") and cluster.shown("Backup age"), "the age is shown", LIMIT)

    def test_the_health_panels_are_red_without_data(self) -> None:
        panels = {panel["title"]: panel for panel in DASHBOARD["panels"]}
        for title in ("Members up", "Leader", "Failure tolerance", "Unhealthy members", "Newest backup"):
            field = panels[title]["fieldConfig"]["defaults"]
            mapped = [one["options"]["result"] for one in field.get("mappings", []) if one["options"].get("match") == "null"]
            self.assertEqual((mapped or field["thresholds"]["steps"])[0]["color"], "red", title)

    def test_panels_are_distinct_and_use_the_selected_data_source(self):
        panels = DASHBOARD["panels"]
        for field in ("id", "title"):
            self.assertEqual(len({panel[field] for panel in panels}), len(panels), field)
        cells = [(x, y) for box in (panel["gridPos"] for panel in panels)
                 for x in range(box["x"], box["x"] + box["w"]) for y in range(box["y"], box["y"] + box["h"])]
        self.assertEqual(len(set(cells)), len(cells), "panels overlap")
        self.assertEqual({panel["datasource"]["uid"] for panel in panels if panel["type"] != "row"}, {"${datasource}"})


if __name__ == "__main__":
    unittest.main()
