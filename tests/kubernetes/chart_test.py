"""The Helm chart under real Kubernetes controllers, with the procedures of docs/operating/kubernetes.md."""
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import unittest

import yaml

import argo
import manual
from cluster import BIN
from control_plane import ISSUER, ApiError, ControlPlane, system_program
from images import Image, machine_image
from programs import CHART, OLD_CHART, TREE
from release import MEMBERS, Release, Workload, member_names

sys.path.append(str(TREE / "tests/package"))
from released_image import unpack_image  # noqa: E402


class Chart(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dig = system_program("dig")
        cls.rclone = system_program("rclone")
        cls.api = cls.enterClassContext(ControlPlane())
        cls.addClassCleanup(cls.api.disconnect)
        [archive] = (BIN.parent / "tests/kubernetes/dist").glob("holdfast-image-*.tar")
        cls.image = Image(unpack_image(archive, cls.api.dir / "image").root)

    def release(self, namespace):
        release = Release(self.api, namespace)
        release.kubelet.images["holdfast"] = self.image
        release.kubelet.images["rclone/rclone"] = machine_image(release.dir, pathlib.Path(self.rclone).parent)
        if old_programs := os.environ.get("HOLDFAST_OLD_BIN"):
            release.kubelet.images["holdfast:previous"] = machine_image(release.dir, pathlib.Path(old_programs))
        return release

    def test_routine_operations_fail_no_write_and_keep_a_lock(self):
        with self.release("routine") as release:
            release.install("users.enabled=true", "image.tag=previous", chart=OLD_CHART)
            self.assertEqual(release.ready_pods(), member_names(3))
            self.assertIn(b"authentication required", release.run("put", "key", "value").err)
            self.assert_admission_rejects_an_unrestricted_pod(release)
            release.use_root_password()
            generated = [release.get(f"secrets/holdfast-{name}") for name in ("peer", "users")]
            with Workload(release) as workload:
                for step in (self.upgrade_only_the_chart, self.upgrade_while_a_member_is_down, self.evict, self.scale, self.lose_a_volume,
                             self.roll_back_the_size, self.rotate_the_peer_secret):
                    step(release)
                    workload.check()
            self.reinstall(release)
            self.assertEqual([release.get(f"secrets/holdfast-{name}") for name in ("peer", "users")], generated)

            release.helm("uninstall", "holdfast")
            release.await_pods(0)
            release.kubectl("delete", "pvc", "data-holdfast-0")
            refused = release.helm("install", "holdfast", CHART, "--set=replicas=1", must_succeed=False)
            self.assertIn("data-holdfast-1 remains from a larger cluster", refused.stderr)

    def assert_admission_rejects_an_unrestricted_pod(self, release):
        pod = {"metadata": {"name": "plain"}, "spec": {"containers": [{"name": "plain", "image": "holdfast"}]}}
        with self.assertRaisesRegex(ApiError, "violates PodSecurity"):
            self.api.request("POST", f"{release.kubelet.path}/pods?dryRun=All", pod)

    def upgrade_only_the_chart(self, release):
        """With --reuse-values, the new values do not even have their defaults."""
        pods, voters = release.pod_ids(), release.voters()
        release.helm("upgrade", "holdfast", CHART, "--reuse-values", "--wait")
        release.await_pods(3)
        self.assertFalse(set(pods.values()) & set(release.pod_ids().values()), "every pod was replaced")
        self.assertEqual(release.voters(), voters)

    def upgrade_while_a_member_is_down(self, release):
        self.assert_rejected_without_member_0(release, "upgrade", "holdfast", CHART, "--reset-then-reuse-values", "--set=image.tag=")

        release.take_down("holdfast-2")  # The rolling update starts with this pod, so it costs no further member.
        release.upgrade("image.tag=", wait=False)
        release.kubelet.unschedulable.clear()
        release.kubectl("rollout", "status", "statefulset/holdfast", "--timeout=2m")

        release.take_down("holdfast-0")
        release.upgrade("jobs.timeout=3m", wait=False)  # The pod template is unchanged.
        release.kubelet.unschedulable.clear()
        release.await_pods(3)

    def rotate_the_peer_secret(self, release):
        rotation, = manual.commands("Rotate the peer secret")
        release.shell(rotation)
        for name, pod in release.pods().items():
            secrets = {volume["secret"]["secretName"] for volume in pod["spec"]["volumes"] if "secret" in volume}
            self.assertEqual(secrets, {"holdfast-peer-2", "holdfast-users"}, name)
        self.assert_rejected_without_member_0(release, "rollback", "holdfast")

    def assert_rejected_without_member_0(self, release, *helm_words):
        path = f"/apis/apps/v1/namespaces/{release.namespace}/statefulsets/holdfast"
        before = self.api.get(path)["spec"]
        release.take_down("holdfast-0")
        self.assertIn("holdfast-resize", release.helm(*helm_words, must_succeed=False).stderr)
        self.assertRegex(release.log("holdfast-resize"), r"(?s)holdfast-0.*skipQuorumCheck")
        self.assertEqual(self.api.get(path)["spec"], before)
        release.kubelet.unschedulable.clear()
        release.await_pods(3)

    def evict(self, release):
        def is_evicted(name):
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
            try:
                return self.api.request("POST", f"{release.kubelet.path}/pods/{name}/eviction", eviction)
            except ApiError as error:
                self.assertIn("disruption budget", str(error))
                return False
        voters, leader = release.voters(), release.ok("member", "list")["leader"]
        other = next(name for name in voters if name != leader)
        release.kubelet.unschedulable.add(leader)
        release.eventually(lambda: is_evicted(leader), "the budget allows one eviction")
        release.eventually(lambda: "nodeName" not in release.pods().get(leader, {"spec": {"nodeName": ""}})["spec"], "a new pod is pending")
        self.assertFalse(is_evicted(other))
        release.kubelet.unschedulable.clear()
        release.await_pods(3)
        self.assertEqual(release.voters(), voters)

    def scale(self, release):
        pods = release.pod_ids()
        added = []
        for size in (5, 3, 5):  # The second growth finds the volumes of the removed members.
            release.upgrade(f"replicas={size}")
            release.await_pods(size)
            voters = release.voters()
            self.assertEqual(sorted(voters), member_names(size))
            added.append((voters.get("holdfast-4"), release.kubelet.claim_directory("data-holdfast-4")))
        self.assertNotEqual(added[0][0], added[2][0], "a removed member returns under a new identity")
        self.assertEqual(added[0][1], added[2][1], "with its old volume")
        self.assertLessEqual(pods.items(), release.pod_ids().items(), "scaling restarts no member")

    def lose_a_volume(self, release):
        before = release.voters()
        release.kubelet.pod("holdfast-0").kill()
        release.kubectl("delete", "pvc", "data-holdfast-0", "--wait=false")
        release.kubectl("delete", "pod", "holdfast-0")
        release.await_pods(5)
        after = release.voters()
        self.assertNotEqual(after.pop("holdfast-0"), before.pop("holdfast-0"))
        self.assertEqual(after, before)

    def roll_back_the_size(self, release):
        release.helm("rollback", "holdfast", "--wait")
        release.await_pods(3)
        self.assertEqual(sorted(release.voters()), member_names(3))

    def reinstall(self, release):
        """All members return at new addresses, and the users Job finds its work done."""
        voters, job = release.voters(), release.api.get(f"/apis/batch/v1/namespaces/{release.namespace}/jobs/holdfast-users")
        release.helm("uninstall", "holdfast")
        release.await_pods(0)
        release.install("users.enabled=true")
        self.assertNotEqual(release.api.get(f"/apis/batch/v1/namespaces/{release.namespace}/jobs/holdfast-users"), job)
        self.assertEqual(release.voters(), voters)

    def test_the_runbook_recovers_from_quorum_loss(self):
        with self.release("quorum") as release:
            release.install("dns.enabled=true", "dns.user=root")
            release.upgrade("users.enabled=true")
            self.assertIn(b"authentication required", release.run("put", "key", "value").err)
            release.use_root_password()
            release.ok("put", "before", "kept")
            survivor = f"holdfast-1.{release.domain}"
            self.assertEqual(release.value("before", host=survivor), "kept")
            old_cluster = release.ok("member", "list")["cluster_id"]
            with contextlib.closing(release.spawn("register", "web", "--id=web-1", "--address=127.0.0.9:80")):
                self.assert_dns_resolves_web(release)
                for name in ("holdfast-0", "holdfast-2"):
                    release.kubelet.pod(name).kill()
                release.eventually(lambda: not release.ready_pods(), "no pod is ready")
            self.assert_dns_resolves_web(release, is_serving=False)

            find, save, *_ = manual.commands("Recover from quorum loss")
            self.assertIn("holdfast-1", release.shell(find, status=3).splitlines()[-1])
            release.shell(save)
            self.assertEqual(release.ok("snapshot", "show", release.dir / "survivor.backup")["keys"], 1)

            refused = release.upgrade("replicas=1", "jobs.timeout=1s", wait=False, must_succeed=False)
            self.assertIn("pre-upgrade hooks failed", refused.stderr)
            self.assertEqual((release.get("configmaps/holdfast-size")["data"]["members"], len(release.pods())), ("3", 3))
            release.upgrade("podAnnotations.changed=yes", wait=False)  # An upgrade that keeps the size needs no quorum.

            release.stop_all_pods()
            release.kubectl("delete", "pvc", "data-holdfast-0")
            release.upgrade("stopped=false", "forceNewCluster=holdfast-1", wait=False)
            # The operator has missed the volume of holdfast-2, which must not serve its old data.
            release.eventually(lambda: release.ready_pods() == member_names(2), "the survivor and the empty member are ready")
            missed = release.kubelet.pod("holdfast-2")
            release.eventually(lambda: missed.probe(missed.spec["containers"][0], "livenessProbe") == 200, "the member has started")
            self.assertEqual(release.run("health", "--alive", host=missed.address, timeout="1s").status, 3)
            release.kubectl("delete", "pvc", "data-holdfast-2", "--wait=false")
            release.kubectl("delete", "pod", "holdfast-2")
            release.await_pods(3)
            release.ok("put", "after", "kept")
            voters = release.voters()

            release.upgrade("forceNewCluster=")
            release.await_pods(3)
            self.assertEqual(release.voters(), voters)
            self.assertEqual(sorted(voters), member_names(3))
            clusters = set()
            for host in (f"{name}.{release.domain}" for name in voters):
                clusters.add(release.ok("--no-discovery", "member", "list", host=host)["cluster_id"])
                self.assertEqual([release.value(key, host=host) for key in ("before", "after")], ["kept", "kept"])
            self.assertEqual(len(clusters - {old_cluster}), 1, clusters)

    def test_a_cluster_with_tls_is_restored_from_its_scheduled_backup(self):
        with self.release("restore") as release:
            self.create_secrets(release)
            claim = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
            self.api.request("POST", f"{release.kubelet.path}/persistentvolumeclaims", {"metadata": {"name": "backups"}, "spec": claim})
            secured = ("tls.client.existingSecret=client-tls", "tls.client.requireClientCert=true", "tls.peer.existingSecret=peer-tls",
                       "peerSecret.existingSecret=mine", "users.enabled=true", "users.existingSecret=mine",
                       "backups.volume.persistentVolumeClaim.claimName=backups",
                       f"jwt.issuers[0].name=prod,jwt.issuers[0].url={ISSUER},jwt.issuers[0].inCluster=true")
            release.install(*secured, "backups.enabled=true", "backups.interval=2s", "backups.keep=1000")
            self.assertEqual([release.get(f"secrets/holdfast-{name}") for name in ("peer", "users")], [None, None])
            self.assertEqual(release.run("member", "list", options=[f"--ca={release.dir}/certs/ca.pem"], timeout="1s").status, 3)
            revision = release.ok("put", "saved", "yes")["revision"]
            volume = release.kubelet.claim_directory("backups")

            def backup_with_the_key():
                newest = max(volume.glob("*-holdfast-2-*.backup"), default=None)
                return newest and release.ok("snapshot", "show", newest)["revision"] >= revision and newest
            backup = release.eventually(backup_with_the_key, "a backup contains the key")
            release.ok("put", "unsaved", "yes")

            self.lose_all_volumes(release)
            release.eventually(lambda: re.search(r"member_waiting.*\.backup", release.log("holdfast-0")), "the members wait")
            self.assertIn(backup.name, release.shell("kubectl exec holdfast-0 -- holdfast snapshot list /var/backups/holdfast"))
            self.assertEqual(release.ready_pods(), [])
            release.stop_all_pods()
            release.upgrade("stopped=false", f"restore.path={backup.name}")
            self.assertEqual(release.value("saved"), "yes")
            self.assertEqual(release.run("get", "unsaved").status, 1)
            release.upgrade("replicas=1")  # The resize Job connects with TLS.
            release.await_pods(1)
            self.assertEqual(sorted(release.voters()), member_names(1))

    def lose_all_volumes(self, release):
        """Returns when the pods of all members have started again with empty volumes."""
        old = release.pod_ids()
        release.kubelet.unschedulable.update(old)
        release.kubectl("delete", "pvc", f"--selector={MEMBERS}", "--wait=false")
        release.kubectl("delete", "pod", f"--selector={MEMBERS}")
        release.kubelet.unschedulable.clear()
        release.eventually(lambda: all(release.kubelet.pod(name).uid != uid for name, uid in old.items()), "new pods run")

    def test_the_drill_restores_an_off_site_backup_after_the_namespace_was_deleted(self):
        from_pod, from_off_site, verify, install, upload, finish = manual.commands("Restore a backup")
        with self.release("lost") as lost:
            off_site = self.install_with_off_site_copies(lost)
            lost.use_root_password()
            old_password = lost.secret("holdfast-users", "root-password")
            revision = lost.ok("put", "saved", "yes")["revision"]

            def copied_backup():
                files = lost.ok("snapshot", "list", off_site)["files"]
                return next((file["file"] for file in files if file["state"] == "valid" and file["revision"] >= revision), None)
            name = lost.eventually(copied_backup, "a backup with the key is off-site")
            self.assertIn(name, lost.shell(from_pod.replace("FILE", name)))
            self.assertEqual((lost.dir / "restore.backup").read_bytes(), (off_site / name).read_bytes())
            (lost.dir / "restore.backup").unlink()
            lost.kubectl("delete", "namespace", "lost")

        # The default namespace of the commands is gone, so a command that would touch the original release fails.
        self.assertIn(name, lost.shell(from_off_site.replace("FILE", name)))
        lost.shell(verify)
        lost.shell(install)
        with self.release("drill") as drill:
            lost.shell(upload)
            self.assertIn("saved", lost.shell(finish))
            self.assertIn(b"authentication required", drill.run("get", "saved").err)
            self.assertNotEqual(drill.secret("holdfast-users", "root-password"), old_password)
            self.assertEqual(drill.run("get", "saved", options=lost.client_options).status, 1)
            drill.use_root_password()
            self.assertEqual((drill.value("saved"), sorted(drill.voters())), ("yes", member_names(3)))
            self.assertIn("desired size: 3", drill.log("holdfast-resize"))
            self.assertNotIn("did not confirm", drill.log("holdfast-resize"), "the Job's user has its new password too")

    def install_with_off_site_copies(self, release):
        """Returns: the directory in which a WebDAV server stores the copies."""
        storage = release.dir / "storage"
        (storage / "holdfast").mkdir(parents=True)
        server = self.enterContext(subprocess.Popen([self.rclone, "serve", "webdav", "--addr=127.0.0.1:18080", storage],
                                                    env=self.api.environment, stderr=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        (release.dir / "rclone.conf").write_text("[offsite]\ntype = webdav\nurl = http://127.0.0.1:18080\n")
        create_secret, = manual.commands("Copy backups off-site")
        release.shell(create_secret)
        (release.dir / "values.yaml").write_text(manual.values("Copy backups off-site").replace("sleep 60", "sleep 1"))
        release.helm("install", "holdfast", CHART, "--wait", f"--values={release.dir}/values.yaml",
                     "--set=replicas=1,users.enabled=true,backups.interval=2s,backups.keep=1000")
        return storage / "holdfast"

    def test_argo_cd_installs_and_shrinks_a_cluster_that_stays_closed_after_losing_its_volumes(self):
        with self.release("argo") as release:
            secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "mine"},
                      "stringData": {"peer-secret": "p" * 32, "root-password": "open sesame", "resize-password": "tulips in may"}}
            values = ("peerSecret.existingSecret=mine", "users.enabled=true", "users.existingSecret=mine", "serviceAccount.create=true",
                      "networkPolicy.enabled=true", "networkPolicy.clients[0].podSelector.matchLabels.app=shop")
            argo.sync(release, *values, others=(secret,))
            release.use_root_password("mine")
            release.ok("put", "key", "value")
            argo.sync(release, *values, "replicas=1", others=(secret,))
            self.assertEqual((sorted(release.voters()), release.value("key")), (member_names(1), "value"))

            self.lose_all_volumes(release)  # No hook runs.
            self.assertIn(b"authentication required", release.run("put", "key", "value", options=[]).err)
            self.assertEqual(release.ok("get", "key", "--prefix")["entries"], [])

    def test_the_pod_of_the_manual_logs_in_with_keys_that_the_chart_loads(self):
        title = "Log in with a service account"
        (values, pod), (create_user,) = manual.yaml_blocks(title), manual.commands(title)
        with self.release("tokens") as release:
            (release.dir / "values.yaml").write_text(values)
            release.helm("install", "holdfast", CHART, "--wait", f"--values={release.dir}/values.yaml",
                         "--set=replicas=1,serviceAccount.create=true", "--set=jwt.schedule=0 0 29 2 *")
            release.use_root_password()
            release.shell(create_user)
            self.run_application(release, yaml.safe_load(release.in_namespace(pod)))

            def hook_runs():
                return sum(pod.name.startswith("holdfast-issuers") for pod in release.kubelet.pods)
            release.upgrade("jobs.labels.changed=label")
            self.assertEqual(hook_runs(), 1, "an upgrade with the same issuers depends on no issuer")
            self.add_an_unavailable_issuer(release)

            release.ok("issuer", "remove", "prod")
            release.kubectl("patch", "cronjob", "holdfast-issuers", '--patch={"spec": {"schedule": "* * * * *"}}')
            release.eventually(lambda: ISSUER in str(release.ok("issuer", "list")), "the CronJob loads the available issuer")

    def run_application(self, release, pod):
        """The holdfast command stands in for the application's entry point."""
        script = "holdfast put web/started yes && touch /var/cache/web/settings && echo started; trap 'exit 0' TERM; sleep 600 & wait"
        pod["spec"]["containers"][0]["command"] = ["sh", "-c", script]
        argo.apply(release, [pod])
        release.eventually(lambda: any(pod.name == "web" for pod in release.kubelet.pods), "the pod is scheduled")
        release.eventually(lambda: release.log("web").endswith("started\n"), "the application logs in and writes its cache")
        self.assertEqual(release.value("web/started"), "yes")

    def add_an_unavailable_issuer(self, release):
        issuers = [{"name": "down", "url": "https://127.0.0.1:1"}, {"name": "prod", "url": ISSUER, "inCluster": True}]
        (release.dir / "issuers.yaml").write_text(yaml.safe_dump({"jwt": {"issuers": issuers}, "jobs": {"timeout": "10s"}}))
        for _ in range(2):  # The second upgrade finds the CronJob unchanged, and must still report the failure.
            failed = release.helm("upgrade", "holdfast", CHART, "--reset-then-reuse-values", f"--values={release.dir}/issuers.yaml",
                                  must_succeed=False)
            self.assertIn("holdfast-issuers", failed.stderr)
        self.assertIn("127.0.0.1:1", release.log("holdfast-issuers"))

    def create_secrets(self, release):
        certs = release.dir / "certs"
        for words in (["member", "members", release.domain, f"*.{release.domain}"], ["client", "web"]):
            subprocess.run([BIN / "holdfast", "cert", *words, "--dir", certs], capture_output=True, check=True)
        for secret, prefix in (("client-tls", ""), ("peer-tls", "peer-")):
            files = {"ca.crt": "ca.pem", "tls.crt": "cert.pem", "tls.key": "key.pem"}
            release.kubectl("create", "secret", "generic", secret,
                            *(f"--from-file={key}={certs}/members/{prefix}{file}" for key, file in files.items()))
        release.kubectl("create", "secret", "generic", "mine", f"--from-literal=peer-secret={'p' * 32}",
                        "--from-literal=root-password=open sesame", "--from-literal=resize-password=tulips in may")
        (release.dir / "root-password").write_text("open sesame", encoding="ascii")
        release.client_options = [f"--certs={certs}/web", "--user=root", f"--password-file={release.dir}/root-password"]

    def assert_dns_resolves_web(self, release, is_serving=True):
        """Queries holdfast-1, once the Service forwards to that pod. `is_serving` is the pod's readiness."""
        def target():
            slices = self.api.get(f"/apis/discovery.k8s.io/v1/namespaces/{release.namespace}/endpointslices"
                                  "?labelSelector=kubernetes.io/service-name=holdfast-dns")["items"]
            return next(((endpoint["addresses"][0], one["ports"][0]["port"]) for one in slices for endpoint in one["endpoints"] or []
                         if endpoint["targetRef"]["name"] == "holdfast-1" and endpoint["conditions"]["ready"]
                         and endpoint["conditions"]["serving"] == is_serving), None)
        address, port = release.eventually(target, "the DNS Service forwards to holdfast-1")
        query = [self.dig, f"@{address}", "-p", str(port), "+short", "web.service.holdfast"]
        release.eventually(lambda: subprocess.run(query, capture_output=True, check=False).stdout == b"127.0.0.9\n", "web resolves")
