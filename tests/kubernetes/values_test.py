"""The chart's schema, and the values whose effects chart_test.py cannot observe, through `helm template`."""
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import yaml

import argo
from cluster import BIN
from programs import CHART, OLD_CHART, program

OWN_ISSUER = {"name": "prod", "url": "https://issuer.example", "inCluster": True}


def helm(*words):
    with tempfile.TemporaryDirectory() as home:
        return subprocess.run([program("helm"), *words], env={"HOME": home, "KUBECONFIG": os.devnull}, capture_output=True, text=True,
                              timeout=120, check=False)


def template(values, release="holdfast", chart=CHART):
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump(values, file)
        file.flush()
        return helm("template", release, chart, "--namespace=shop", f"--values={file.name}")


class Rendered(dict):
    """The objects of a release by kind and name."""

    def __init__(self, release="holdfast", chart=CHART, **values):
        done = template(values, release, chart)
        assert done.returncode == 0, done.stderr
        super().__init__({(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(done.stdout) if one})
        self.pods = {name: one["spec"]["template"] for (kind, name), one in self.items() if kind in ("StatefulSet", "Job")}
        self.stateful_set, = (one for (kind, _), one in self.items() if kind == "StatefulSet")
        self.pod = self.stateful_set["spec"]["template"]["spec"]
        self.server = self.pod["containers"][0]
        self.args = self.server["args"]


def with_issuers(*issuers, **values):
    return Rendered(users={"enabled": True}, jwt={"issuers": issuers}, **values)


def selects(selector, metadata):
    return selector.items() <= metadata["labels"].items()


def secret_keys(pod):
    return {(volume["secret"]["secretName"], item["key"]) for volume in pod["spec"]["volumes"] if "secret" in volume
            for item in volume["secret"]["items"]}


def run_resize_hook(target, running, can_stop=0):
    """Runs the hook's script with a mock of the holdfast command. `running` is the data of the installed ConfigMap.

    Returns: the exit status, and the `member` commands that ran.
    """
    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name)
        for key, value in running.items():
            (directory / key).write_text(value)
        (directory / "calls").touch()
        mock = f"""holdfast() {{
            echo $2 >>calls
            [ $2 != can-stop ] || return {can_stop}
        }}
        """
        script = target.pods["holdfast-resize"]["spec"]["containers"][0]["command"][-1].replace("/etc/holdfast/size", name)
        done = subprocess.run(["sh", "-c", mock + script], cwd=name, capture_output=True, check=False)
        return done.returncode, (directory / "calls").read_text().split()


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

    def test_members_with_full_disks_stay_in_the_service(self) -> None:
        self.assertEqual(Rendered().server["readinessProbe"]["httpGet"]["path"], "/readyz?exclude=short_of_space")

    def test_every_value_has_a_comment(self):
        text = (CHART / "values.yaml").read_text()

        def undocumented(mapping, prefix=""):
            for key, value in mapping.value:
                if text.splitlines()[key.start_mark.line - 1].lstrip().startswith("#"):
                    continue
                if isinstance(value, yaml.MappingNode) and value.value:
                    yield from undocumented(value, f"{prefix}{key.value}.")
                else:
                    yield f"{prefix}{key.value}"
        self.assertEqual(list(undocumented(yaml.compose(text))), [])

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
                ({"jwt": {"issuers": [OWN_ISSUER]}}, "jwt.issuers requires users.enabled"),
                ({"jwt": {"issuers": [{"name": "prod"}]}}, "url"),
                ({"jwt": {"issuers": [OWN_ISSUER | {"name": "a:b"}]}}, "a:b"),
                ({"jwt": {"issuers": [OWN_ISSUER | {"keys": "keys.json"}]}}, "keys.json"),
                ({"users": {"enabled": True}, "jwt": {"issuers": [OWN_ISSUER, OWN_ISSUER]}}, "the name prod twice"),
                ({"users": {"enabled": True}, "jwt": {"issuers": [OWN_ISSUER | {"keys": "https://a.example"}]}}, "inCluster or keys"),
                ({"backups": {"emptyStart": "never"}}, "emptyStart"),
                ({"serviceAccount": {"annotations": {"a": "b"}}}, "requires serviceAccount.create"),
                ({"restore": {"upload": True, "path": "a", "volume": {"emptyDir": {}}}}, "either restore.upload or restore.path"),
                ({"restore": {"upload": True, "newPasswords": True}}, "requires users.enabled"),
                ({"restore": {"newPasswords": True}, "users": {"enabled": True}}, "restore.upload or restore.path"),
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
        self.assertEqual({secret for secret, _ in secret_keys(pods["holdfast"])}, {"holdfast-peer", "holdfast-users", "tls"})

    def test_names_follow_the_release_and_the_cluster_domain(self):
        rendered = Rendered("locks", clusterDomain="k8s.test", ipv6=True)
        self.assertIn("--member-address=locks-holdfast-{n}.locks-holdfast.$(POD_NAMESPACE).svc.k8s.test:2380", rendered.args)
        self.assertIn("--peer-listen=[::]:2380", rendered.args)
        self.assertNotIn("shop", json.dumps(rendered.pods), "a copy in another namespace must not reach the original")
        longest = Rendered("r" * 53, users={"enabled": True}, dns={"enabled": True, "user": "dns"}, serviceAccount={"create": True})
        self.assertLessEqual(max(len(name) for _, name in longest), 63)
        limits = {"CronJob": 52}
        self.assertEqual([name for kind, name in with_issuers(OWN_ISSUER, release="r" * 53) if len(name) > limits.get(kind, 63)], [])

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

    def test_all_values_of_the_released_chart_keep_its_immutable_fields_and_its_options(self):
        values = {"users": {"enabled": True}, "dns": {"enabled": True, "user": "dns"}, "storage": {"className": "fast"},
                  "tls": {"client": {"existingSecret": "a", "requireClientCert": True}, "peer": {"existingSecret": "b"}},
                  "backups": {"enabled": True, "volume": {"emptyDir": {}}}, "restore": {"path": "a"}, "forceNewCluster": "holdfast-1",
                  "serviceMonitor": {"enabled": True}, "image": {"tag": "previous"}}
        old, new = Rendered(chart=OLD_CHART, **values), Rendered(**values)
        self.assertEqual(new.keys(), old.keys())
        self.assertEqual(new.stateful_set["spec"] | {"template": None}, old.stateful_set["spec"] | {"template": None})
        self.assertEqual([word.replace("$(POD_NAMESPACE)", "shop") for word in new.args], old.args, "a release rejects new options")

        with tempfile.TemporaryDirectory() as directory:  # `helm upgrade --reuse-values` replaces the defaults with the old ones.
            chart = shutil.copytree(CHART, pathlib.Path(directory, "holdfast"))
            (chart / "values.yaml").write_text(helm("show", "values", OLD_CHART).stdout)
            self.assertEqual(Rendered(chart=chart, **values).pods, new.pods)
            self.assertEqual(with_issuers(OWN_ISSUER, chart=chart)["CronJob", "holdfast-issuers"],
                             with_issuers(OWN_ISSUER)["CronJob", "holdfast-issuers"])

    def test_the_hook_checks_the_quorum_only_if_running_members_would_restart(self):
        def installed(rendered):
            return rendered["ConfigMap", "holdfast-size"]["data"]
        default, changed, stopped = Rendered(), Rendered(image={"tag": "next"}), Rendered(image={"tag": "next"}, stopped=True)
        running, unchecked, rejected = installed(default), (0, ["resize"]), (1, ["can-stop"])
        for case, target, data, expected in (
                ("a new image", changed, running, rejected),
                ("the chart of 0.5.0", default, installed(Rendered(chart=OLD_CHART)), rejected),
                ("after rejected storage values", changed, installed(Rendered(image={"tag": "next"}, storage={"size": "1Gi"})), rejected),
                ("the same pod template", Rendered(replicas=5), running, unchecked),
                ("stopping", stopped, running, unchecked),
                ("starting", default, installed(stopped), unchecked),
                ("the override", Rendered(image={"tag": "next"}, skipQuorumCheck=True), running, unchecked),
                ("the first sync", default, {}, (0, []))):
            with self.subTest(case):
                self.assertEqual(run_resize_hook(target, data, can_stop=4), expected)
        self.assertEqual(run_resize_hook(changed, running), (0, ["can-stop", "resize"]))
        self.assertEqual(run_resize_hook(changed, running, can_stop=3), rejected)

    def test_the_cron_job_and_its_first_run_load_the_keys_of_every_issuer(self):
        self.assertNotIn("CronJob", {kind for kind, _ in Rendered(users={"enabled": True})})
        public = {"name": "ci", "url": "https://ci.example", "audience": "shop", "keys": "https://ci.example/keys", "overlap": "0s"}
        rendered = with_issuers(OWN_ISSUER, public, {"name": "1", "url": "https://id.example"}, tls={"client": {"existingSecret": "tls"}},
                                jobs={"labels": {"a": "1"}, "annotations": {"b": "2"}})
        job = rendered["CronJob", "holdfast-issuers"]["spec"]["jobTemplate"]
        self.assertEqual((job["metadata"]["labels"]["a"], job["metadata"]["annotations"]), ("1", {"b": "2"}))
        pod = job["spec"]["template"]
        self.assertEqual(pod, rendered.pods["holdfast-issuers"])
        self.assertEqual(secret_keys(pod), {("holdfast-users", "resize-password"), ("tls", "ca.crt")})
        containers = {container["name"]: container for container in pod["spec"]["containers"]}
        self.assertEqual(containers["ci"]["command"][3:],
                         ["ci", "--url=https://ci.example", "--audience=shop", "--overlap=0s", "--keys=https://ci.example/keys"])
        self.assertEqual(containers["1"]["command"][3:], ["1", "--url=https://id.example", "--audience=holdfast"])
        self.assertEqual([name for name, container in containers.items() if "kubernetes" in json.dumps(container)], ["prod"],
                         "only the API server receives the token")
        self.assertNotIn("serviceAccountToken", json.dumps(with_issuers(public).pods))
        users, issuers = (int(argo.annotation(rendered["Job", name], "helm.sh/hook-weight", "0"))
                          for name in ("holdfast-users", "holdfast-issuers"))
        self.assertLess(users, issuers)

    def test_issuers_restart_no_member_and_their_pods_pass_the_network_policy(self):
        rendered = with_issuers(OWN_ISSUER, networkPolicy={"enabled": True, "clients": [{"podSelector": {"matchLabels": {"a": "b"}}}]})
        self.assertEqual(rendered.stateful_set, Rendered(users={"enabled": True}).stateful_set)
        metadata = rendered.pods["holdfast-issuers"]["metadata"]
        rule, = (rule for rule in rendered["NetworkPolicy", "holdfast"]["spec"]["ingress"] if rule["ports"][0]["port"] == 2379)
        self.assertTrue(any(selects(source["podSelector"]["matchLabels"], metadata) for source in rule["from"]))
        self.assertFalse(selects(rendered["Service", "holdfast"]["spec"]["selector"], metadata))

    def test_no_keys_are_loaded_while_the_members_do_not_run(self):
        for values, is_suspended in (({}, False), ({"stopped": True}, True), ({"restore": {"upload": True}}, True)):
            with self.subTest(values=values):
                rendered = with_issuers(OWN_ISSUER, **values)
                self.assertEqual(rendered["CronJob", "holdfast-issuers"]["spec"]["suspend"], is_suspended)
                self.assertEqual(("Job", "holdfast-issuers") not in rendered, is_suspended)

    def test_argo_cd_never_applies_a_generated_secret(self):
        secrets = [one for (kind, _), one in Rendered(users={"enabled": True}).items() if kind == "Secret"]
        self.assertEqual([argo.phases(secret) for secret in secrets], [{"Skip"}, {"Skip"}])

    def test_service_accounts(self):
        def accounts(rendered):
            return ([pod["spec"].get("serviceAccountName") for _, pod in sorted(rendered.pods.items())],
                    {name for kind, name in rendered if kind == "ServiceAccount"})
        self.assertEqual(accounts(Rendered()), ([None, None], set()))
        self.assertEqual(accounts(Rendered(serviceAccount={"name": "mine"})), (["mine", "mine"], set()))
        created = Rendered(serviceAccount={"create": True, "annotations": {"role": "backups"}})
        self.assertEqual(accounts(created), (["holdfast", "holdfast-jobs"], {"holdfast", "holdfast-jobs"}))
        self.assertEqual(created["ServiceAccount", "holdfast"]["metadata"]["annotations"], {"role": "backups"})

    def test_the_network_policy_admits_the_members_the_jobs_and_the_listed_sources(self):
        def admitted(rendered, port):
            rule, = (rule for rule in rendered["NetworkPolicy", "holdfast"]["spec"]["ingress"]
                     if port in (one["port"] for one in rule["ports"]))
            return {name for name, metadata in pods.items()
                    if "from" not in rule or any(selects(source["podSelector"]["matchLabels"], metadata) for source in rule["from"])}
        self.assertNotIn(("NetworkPolicy", "holdfast"), Rendered())
        shop, prometheus = ([{"podSelector": {"matchLabels": {"app": name}}}] for name in ("shop", "prometheus"))
        strict = Rendered(networkPolicy={"enabled": True, "clients": shop, "metrics": prometheus}, dns={"enabled": True})
        pods = {name: pod["metadata"] for name, pod in strict.pods.items()}
        pods |= {name: {"labels": {"app": name}} for name in ("shop", "prometheus")}
        self.assertEqual([admitted(strict, port) for port in (2379, 2380, 2381, 8600)],
                         [{"holdfast", "holdfast-resize", "shop"}, {"holdfast"}, {"prometheus"}, set(pods)])
        default = Rendered(networkPolicy={"enabled": True})
        self.assertEqual([admitted(default, port) for port in (2379, 2380, 2381)], [set(pods), {"holdfast"}, set(pods)])

    def test_additions_to_the_jobs_and_to_the_members(self):
        volume, mount = {"name": "audit", "emptyDir": {}}, {"name": "audit", "mountPath": "/audit"}
        jobs = {"labels": {"a": "1"}, "annotations": {"b": "2", "helm.sh/hook": "test"}, "podLabels": {"c": "3"},
                "podAnnotations": {"d": "4"}}
        rendered = Rendered(users={"enabled": True}, jobs=jobs, extraVolumes=[volume], extraVolumeMounts=[mount], assignedUserIds=True)
        for name in ("holdfast-resize", "holdfast-users"):
            job, pod = rendered["Job", name]["metadata"], rendered.pods[name]["metadata"]
            self.assertEqual([job["labels"]["a"], job["annotations"]["b"], pod["labels"]["c"], pod["annotations"]["d"]], list("1234"))
            self.assertIn("upgrade", job["annotations"]["helm.sh/hook"])
        self.assertIn(volume, rendered.pod["volumes"])
        self.assertIn(mount, rendered.server["volumeMounts"])
        for pod in rendered.pods.values():
            self.assertEqual(set(pod["spec"]["securityContext"]), {"runAsNonRoot", "fsGroupChangePolicy", "seccompProfile"})
