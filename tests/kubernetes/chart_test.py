"""The Helm chart under real Kubernetes controllers, with the procedures of docs/operating/kubernetes.md."""
import contextlib
import subprocess
import unittest

from cluster import BIN
from control_plane import ApiError, ControlPlane, system_program
from programs import CHART
from release import MEMBERS, Release, Workload, member_names


class Chart(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dig = system_program("dig")
        cls.api = cls.enterClassContext(ControlPlane())
        cls.addClassCleanup(cls.api.disconnect)

    def test_routine_operations_fail_no_write_and_keep_a_lock(self):
        with Release(self.api, "routine") as release:
            release.install("users.enabled=true")
            self.assertEqual(release.ready_pods(), member_names(3))
            self.assertIn(b"authentication required", release.run("put", "key", "value").err)
            self.assert_admission_rejects_an_unrestricted_pod(release)
            release.use_root_password()
            generated = [release.get(f"secrets/holdfast-{name}") for name in ("peer", "users")]
            with Workload(release) as workload:
                for step in (self.roll, self.evict, self.scale, self.lose_a_volume, self.roll_back_the_size):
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

    def roll(self, release):
        pods, voters = release.pod_ids(), release.voters()
        release.upgrade("extraArgs={--history-age=1d}")
        release.await_pods(3)
        self.assertFalse(set(pods.values()) & set(release.pod_ids().values()), "every pod was replaced")
        self.assertEqual(release.voters(), voters)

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
        with Release(self.api, "quorum") as release:
            release.install()
            release.upgrade("users.enabled=true")
            self.assertIn(b"authentication required", release.run("put", "key", "value").err)
            release.use_root_password()
            release.ok("put", "before", "kept")
            survivor = f"holdfast-1.{release.domain}"
            self.assertEqual(release.value("before", host=survivor), "kept")
            old_cluster = release.ok("member", "list")["cluster_id"]
            for name in ("holdfast-0", "holdfast-2"):
                release.kubelet.pod(name).kill()
            release.eventually(lambda: not release.ready_pods(), "no pod is ready")

            refused = release.upgrade("replicas=1", "jobs.timeout=1s", wait=False, must_succeed=False)
            self.assertIn("pre-upgrade hooks failed", refused.stderr)
            self.assertEqual((release.get("configmaps/holdfast-size")["data"], len(release.pods())), ({"members": "3"}, 3))
            release.upgrade("backups.keep=5", wait=False)  # An upgrade that keeps the size needs no quorum.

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

    def test_a_cluster_with_tls_and_dns_is_restored_from_its_scheduled_backup(self):
        with Release(self.api, "restore") as release:
            self.create_secrets(release)
            claim = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
            self.api.request("POST", f"{release.kubelet.path}/persistentvolumeclaims", {"metadata": {"name": "backups"}, "spec": claim})
            secured = ("tls.client.existingSecret=client-tls", "tls.client.requireClientCert=true", "tls.peer.existingSecret=peer-tls",
                       "peerSecret.existingSecret=mine", "users.enabled=true", "users.existingSecret=mine", "dns.enabled=true",
                       "dns.user=root", "backups.volume.persistentVolumeClaim.claimName=backups")
            release.install(*secured, "backups.enabled=true", "backups.interval=2s", "backups.keep=1000")
            self.assertEqual([release.get(f"secrets/holdfast-{name}") for name in ("peer", "users")], [None, None])
            self.assertEqual(release.run("member", "list", options=[f"--ca={release.dir}/certs/ca.pem"], timeout="1s").status, 3)
            revision = release.ok("put", "saved", "yes")["revision"]
            self.assert_dns_resolves_a_service(release)
            volume = release.kubelet.claim_directory("backups")

            def backup_with_the_key():
                newest = max(volume.glob("*-holdfast-2-*.backup"), default=None)
                return newest and release.ok("snapshot", "show", newest)["revision"] >= revision and newest
            backup = release.eventually(backup_with_the_key, "a backup contains the key")
            release.ok("put", "unsaved", "yes")

            release.stop_all_pods()
            release.kubectl("delete", "pvc", f"--selector={MEMBERS}")
            release.upgrade("stopped=false", f"restore.path={backup.name}")
            self.assertEqual(release.value("saved"), "yes")
            self.assertEqual(release.run("get", "unsaved").status, 1)
            release.upgrade("replicas=1")  # The resize Job connects with TLS.
            release.await_pods(1)
            self.assertEqual(sorted(release.voters()), member_names(1))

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

    def assert_dns_resolves_a_service(self, release):
        def target():
            slices = self.api.get(f"/apis/discovery.k8s.io/v1/namespaces/{release.namespace}/endpointslices"
                                  "?labelSelector=kubernetes.io/service-name=holdfast-dns")["items"]
            return next(((one["endpoints"][0]["addresses"][0], one["ports"][0]["port"]) for one in slices if one["endpoints"]), None)
        address, port = release.eventually(target, "the DNS Service has an endpoint")
        query = [self.dig, f"@{address}", "-p", str(port), "+short", "web.service.holdfast"]
        with contextlib.closing(release.spawn("register", "web", "--id=web-1", "--address=127.0.0.9:80")):
            release.eventually(lambda: subprocess.run(query, capture_output=True, check=False).stdout == b"127.0.0.9\n", "web resolves")
