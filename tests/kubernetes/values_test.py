"""The chart's schema, and the values whose effects chart_test.py cannot observe, through `helm template`."""
import json
import os
import re
import subprocess
import tempfile
import unittest

import yaml

from cluster import BIN
from programs import CHART, TREE, program


def helm(*words):
    with tempfile.TemporaryDirectory() as home:
        return subprocess.run([program("helm"), *words], env={"HOME": home, "KUBECONFIG": os.devnull}, capture_output=True, text=True,
                              timeout=120, check=False)


def template(values, release="holdfast"):
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump(values, file)
        file.flush()
        return helm("template", release, CHART, "--namespace=shop", f"--values={file.name}")


class Rendered(dict):
    """The objects of a release by kind and name."""

    def __init__(self, release="holdfast", **values):
        done = template(values, release)
        assert done.returncode == 0, done.stderr
        super().__init__({(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(done.stdout) if one})
        self.pods = {name: one["spec"]["template"] for (kind, name), one in self.items() if kind in ("StatefulSet", "Job")}
        self.stateful_set, = (one for (kind, _), one in self.items() if kind == "StatefulSet")
        self.pod = self.stateful_set["spec"]["template"]["spec"]
        self.server, = self.pod["containers"]
        self.args = self.server["args"]


def selects(selector, metadata):
    return selector.items() <= metadata["labels"].items()


def secret_keys(pod):
    return {(volume["secret"]["secretName"], item["key"]) for volume in pod["spec"]["volumes"] if "secret" in volume
            for item in volume["secret"]["items"]}


class Values(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        program("helm")  # Skips the whole class without micromamba.

    def test_the_chart_passes_lint_and_has_the_version_of_the_programs(self):
        done = helm("lint", "--strict", CHART)
        self.assertEqual(done.returncode, 0, done)
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        version = subprocess.run([BIN / "holdfast", "version"], capture_output=True, text=True, check=True).stdout.split()[1]
        self.assertEqual((chart["version"], Rendered().server["image"]), (version, f"holdfast:{version}"))

    def test_the_manual_lists_every_value(self):
        def names(values, prefix=""):
            for name, value in values.items():
                if f"{prefix}{name}" in documented or not (isinstance(value, dict) and value):
                    yield f"{prefix}{name}"
                else:
                    yield from names(value, f"{prefix}{name}.")
        table = (TREE / "docs/operating/kubernetes.md").read_text().split("\n## Values\n")[1].split("\n## ")[0]
        documented = set(re.findall(r"`([\w.]+)`", " ".join(re.findall(r"^\| (.*?) \|", table, re.M))))
        self.assertEqual(set(names(yaml.safe_load((CHART / "values.yaml").read_text()))), documented)

    def test_invalid_values_are_rejected(self):
        self.assertIn("must start with a letter", template({}, "1a").stderr)
        for values, message in (
                ({"replicas": 0}, "replicas"),
                ({"replicas": 8}, "replicas"),
                ({"replicaCount": 5}, "replicaCount"),
                ({"users": {"enable": True}}, "enable"),
                ({"resources": {"limits": {"memory": None}}}, "memory"),
                ({"backups": {"interval": "60"}}, "interval"),
                ({"backups": {"interval": "0s"}}, "interval"),
                ({"backups": {"keep": 0}}, "keep"),
                ({"backups": {"volume": {"claimName": "backups"}}}, "claimName"),
                ({"cors": ["shop.example"]}, "cors"),
                ({"tls": {"peer": {"mode": "off"}}}, "mode"),
                ({"forceNewCluster": True}, "forceNewCluster"),
                ({"forceNewCluster": "holdfast-3"}, "must be one of holdfast-0, holdfast-1, holdfast-2"),
                ({"tls": {"client": {"requireClientCert": True}}}, "requires tls.client.existingSecret"),
                ({"users": {"existingSecret": "mine"}}, "requires users.enabled"),
                ({"users": {"enabled": True}, "dns": {"enabled": True}}, "dns.user is required"),
                ({"restore": {"path": "shop.backup"}}, "requires restore.volume or backups.volume"),
                ({"restore": {"volume": {"emptyDir": {}}}}, "requires restore.path")):
            with self.subTest(values=values):
                done = template(values)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(message, done.stderr)

    def test_the_defaults_limit_memory_and_allow_no_foreign_origin(self):
        default = Rendered()
        self.assertEqual(default.server["resources"]["limits"], {"memory": "1Gi"})
        self.assertEqual(default.args[default.args.index("--cors") + 1], "")
        self.assertIn("https://a.example,http://b.example:8080", Rendered(cors=["https://a.example", "http://b.example:8080"]).args)

    def test_members_are_spread_over_zones_and_nodes(self):
        for level, policy in (("preferred", "ScheduleAnyway"), ("required", "DoNotSchedule")):
            rendered = Rendered(spread={"zones": level, "nodes": level})
            zones, = rendered.pod["topologySpreadConstraints"]
            self.assertEqual((zones["topologyKey"], zones["whenUnsatisfiable"]), ("topology.kubernetes.io/zone", policy))
            term, = rendered.pod["affinity"]["podAntiAffinity"][f"{level}DuringSchedulingIgnoredDuringExecution"]
            for rule in (zones, term.get("podAffinityTerm", term)):
                self.assertTrue(selects(rule["labelSelector"]["matchLabels"], rendered.pods["holdfast"]["metadata"]))

    def test_the_service_monitor_scrapes_each_member_once_as_the_job_of_the_alert_rules(self):
        self.assertNotIn(("ServiceMonitor", "holdfast"), Rendered())
        rendered = Rendered("shop", serviceMonitor={"enabled": True, "labels": {"release": "prometheus"}}, dns={"enabled": True})
        monitor = rendered["ServiceMonitor", "shop-holdfast"]
        self.assertEqual(monitor["metadata"]["labels"]["release"], "prometheus")
        service, = (one for (kind, _), one in rendered.items()
                    if kind == "Service" and selects(monitor["spec"]["selector"]["matchLabels"], one["metadata"]))
        self.assertEqual(service["metadata"]["labels"][monitor["spec"]["jobLabel"]], "holdfast")
        port, = (port for port in service["spec"]["ports"] if port["name"] == monitor["spec"]["endpoints"][0]["port"])
        self.assertIn(f"--pages-listen=0.0.0.0:{port['port']}", rendered.args)

    def test_each_pod_gets_only_the_secrets_that_it_needs(self):
        pods = Rendered(users={"enabled": True}, tls={"client": {"existingSecret": "tls"}}).pods
        self.assertEqual(secret_keys(pods["holdfast-resize"]), {("holdfast-users", "resize-password"), ("tls", "ca.crt")})
        self.assertEqual({secret for secret, _ in secret_keys(pods["holdfast"])}, {"holdfast-peer", "tls"})

    def test_names_follow_the_release_and_the_cluster_domain(self):
        rendered = Rendered("locks", clusterDomain="k8s.test", ipv6=True)
        self.assertIn("--member-address=locks-holdfast-{n}.locks-holdfast.shop.svc.k8s.test:2380", rendered.args)
        self.assertIn("--peer-listen=[::]:2380", rendered.args)
        longest = Rendered("r" * 53, users={"enabled": True}, dns={"enabled": True, "user": "dns"})
        self.assertLessEqual(max(len(name) for _, name in longest), 63)

    def test_placement_and_image_values_also_apply_to_the_jobs(self):
        placement = {"nodeSelector": {"pool": "a"}, "tolerations": [{"key": "a", "operator": "Exists"}], "priorityClassName": "high"}
        rendered = Rendered(users={"enabled": True}, podLabels={"team": "a", "app.kubernetes.io/component": "other"},
                            image={"repository": "registry.example/holdfast", "tag": "1", "pullSecrets": ["pull"]}, **placement)
        selector = rendered["Service", "holdfast"]["spec"]["selector"]
        self.assertEqual({name: selects(selector, pod["metadata"]) for name, pod in rendered.pods.items()},
                         {"holdfast": True, "holdfast-resize": False, "holdfast-users": False})
        for pod in rendered.pods.values():
            self.assertEqual({name: pod["spec"][name] for name in placement}, placement)
            self.assertEqual(pod["spec"]["imagePullSecrets"], [{"name": "pull"}])
            self.assertEqual(pod["spec"]["containers"][0]["image"], "registry.example/holdfast:1")
            self.assertEqual(pod["metadata"]["labels"]["team"], "a")

    def test_storage_backups_and_a_restore_from_another_volume(self):
        download = {"name": "download", "image": "downloader", "volumeMounts": [{"name": "restore", "mountPath": "/restore"}]}
        rendered = Rendered(storage={"size": "50Gi", "className": "fast"}, backups={"enabled": True},
                            restore={"path": "shop.backup", "volume": {"emptyDir": {}}}, initContainers=[download])
        claim, = rendered.stateful_set["spec"]["volumeClaimTemplates"]
        self.assertEqual((claim["spec"]["storageClassName"], claim["spec"]["resources"]), ("fast", {"requests": {"storage": "50Gi"}}))
        mounts = {mount["name"]: mount["mountPath"] for mount in rendered.server["volumeMounts"]}
        self.assertIn(f"--backup-dir={mounts['data']}/backups", rendered.args)
        self.assertIn(f"--restore={mounts['restore']}/shop.backup", rendered.args)
        self.assertIn({"name": "restore", "emptyDir": {}}, rendered.pod["volumes"])
        self.assertEqual(rendered.pod["initContainers"], [download])
