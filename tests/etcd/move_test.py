"""Follows docs/compatibility/etcd-migration.md with three etcd members: to Holdfast, and back."""
import json
import pathlib
import re
import shlex
import signal
import unittest
import urllib.error

import kubeadm
from cluster import BIN, Running
from migration_page import DEADLINE, HAS_ETCDUTL, MEMBERS, PAGE, Site, commands, section

CHECK, SAVE, START, COMPARE = "1. Check the flags", "3. Save a snapshot", "4. Start Holdfast", "5. Compare the keys"
ABORT, BACKUP, DEBIAN = "Abort the migration", "Back up and restore with etcd's tools", "Debian's etcd service"
COPY, USERS, SAVE_COPY, RAISE = "1. Copy the keys", "2. Recreate the users", "3. Compare and save", "4. Raise the revision and start etcd"
COMPACTED = "required revision has been compacted"
NO_ETCDUTL = "raising etcd's revision needs etcdutl, which Debian 12 does not have; set ETCD_PROGRAMS"
MAPS, EVENTS = "/api/v1/namespaces/default/configmaps", "/api/v1/namespaces/default/events"
LISTS = (MAPS, EVENTS, "/api/v1/namespaces", "/api/v1/secrets", "/api/v1/services")
# So that a member is elected soon after each of the many starts.
QUICK = "--heartbeat-interval=50 --election-timeout=500"


class Page(unittest.TestCase):
    def test_the_tests_follow_every_section_that_has_commands(self) -> None:
        titles = (CHECK, SAVE, START, COMPARE, ABORT, BACKUP, DEBIAN, COPY, USERS, SAVE_COPY, RAISE)
        self.assertEqual([command for title in titles for command in commands(section(title))], commands(PAGE.read_text()))


class Kubernetes(unittest.TestCase):
    def setUp(self) -> None:
        self.site = self.enterContext(Site("https"))
        kubeadm.start_etcd(self.site, QUICK)
        self.api = kubeadm.ApiServer(self.site)

    def create(self, name: str) -> None:
        self.api.request("POST", MAPS, {"metadata": {"name": name}, "data": {"text": name * 100}})

    def create_event(self, name: str) -> None:
        """The key of an event has a lease."""
        self.api.request("POST", EVENTS, {"metadata": {"name": name}, "involvedObject": {"kind": "ConfigMap", "namespace": "default"}})

    def objects(self) -> dict[str, list[dict]]:
        return {path: self.api.request("GET", path)["items"] for path in LISTS}

    def version(self) -> str:
        return self.api.request("GET", MAPS)["metadata"]["resourceVersion"]

    def check_watch_recovers(self, old_version: str, new_name: str) -> None:
        """As an informer does: the watch from the old version fails, and a watch from a new list receives changes."""
        stale = self.api.request("GET", f"{MAPS}?watch=1&timeoutSeconds=20&resourceVersion={old_version}")
        self.assertEqual((stale["type"], stale["object"]["code"]), ("ERROR", 410))
        version = self.version()
        self.assertGreater(int(version), int(old_version))
        with self.api.open("GET", f"{MAPS}?watch=1&resourceVersion={version}") as watch:
            self.create(new_name)
            event = json.loads(watch.readline())
        self.assertEqual((event["type"], event["object"]["metadata"]["name"]), ("ADDED", new_name))

    def change_objects(self, listed_in_etcd: list[dict]) -> None:
        """An update succeeds once with the resource version from etcd."""
        changed = listed_in_etcd[0] | {"data": {"text": "changed in Holdfast"}}
        path = f"{MAPS}/{changed['metadata']['name']}"
        self.api.request("PUT", path, changed)
        with self.assertRaisesRegex(urllib.error.HTTPError, "409") as conflict:
            self.api.request("PUT", path, changed | {"data": {"text": "stale"}})
        conflict.exception.close()
        self.api.request("DELETE", f"{MAPS}?fieldSelector=metadata.name!={changed['metadata']['name']},metadata.name!=map-7")
        self.create("created-in-holdfast")
        self.create_event("in-holdfast")

    def test_a_kubeadm_cluster_moves_to_holdfast_and_back(self) -> None:
        self.api.start()
        for number in range(20):
            self.create(f"map-{number}")
        self.api.request("POST", "/api/v1/namespaces/default/secrets", {"metadata": {"name": "binary"}, "data": {"key": "AP8A/w=="}})
        self.create_event("in-etcd")
        before, version = self.objects(), self.version()
        self.site.follow(CHECK)
        self.api.stop()

        self.site.follow(SAVE, START, COMPARE)
        self.assertRegex(self.site.output, r"^etcd: (\d\d+) keys .*\nHoldfast: \1 keys .*\nno differences\n$")
        self.api.start()
        self.assertEqual(self.objects(), before)
        self.check_watch_recovers(version, "watched-in-holdfast")
        self.change_objects(before[MAPS])
        before, version = self.objects(), self.version()
        self.assertEqual([item["metadata"]["name"] for item in before[MAPS]], ["created-in-holdfast", "map-0", "map-7"])
        self.api.stop()

        # The API server can record events of its own.
        events = self.site.ok(self.site.etcdctl("get /registry/events/ --prefix --keys-only")).split()
        self.assertLessEqual({"/registry/events/default/in-etcd", "/registry/events/default/in-holdfast"}, set(events))
        self.site.follow(COPY, SAVE_COPY)
        self.assertIn(f"no differences, {len(events)} leased keys ignored", self.site.output)
        with self.subTest("the last step"):
            if not HAS_ETCDUTL:
                self.skipTest(NO_ETCDUTL)
            self.site.follow(RAISE)
            self.api.start()
            after = self.objects()
            for objects in (before, after):
                for item in sum(objects.values(), []):
                    del item["metadata"]["resourceVersion"]
            self.assertEqual(after, before | {EVENTS: []})
            self.check_watch_recovers(version, "watched-in-etcd")


class UsersAndLocks(unittest.TestCase):
    def setUp(self) -> None:
        self.site = site = self.enterContext(Site("https"))
        kubeadm.start_etcd(site, f"{QUICK} --bcrypt-cost=4")
        for _, command in commands(section(USERS)):
            site.ok(site.etcdctl(command.split(" ", 2)[2]))
        password = site.dir / "password"
        password.write_text("PASSWORD\n")
        site.clients.update(ETCDCTL_USER="root:PASSWORD", HOLDFAST_USER="root", HOLDFAST_PASSWORD_FILE=str(password))
        site.etcd_login = f"--etcd-user root --etcd-password-file {password}"

    def as_ana(self, words: str, error: str = "", password: str = "PASSWORD") -> str:
        done = self.site.run(self.site.etcdctl(words), ETCDCTL_USER=f"ana:{password}")
        self.assertEqual(done.returncode != 0, bool(error), done)
        self.assertIn(error, done.stderr)
        return done.stdout

    def lock(self) -> Running:
        environment = self.site.shells["n1"] | self.site.clients | {"ETCDCTL_USER": "ana:PASSWORD"}
        process = Running(self.site.etcdctl("lock --ttl=300 shop/lock").split(), environment)
        self.addCleanup(process.close)
        return process

    def check_permissions(self) -> None:
        self.as_ana("put shop/open yes")
        self.as_ana("get private", error="permission denied")
        self.as_ana("get shop/open", error="authentication failed", password="wrong")
        self.assertIn("permission denied", self.site.run(self.site.etcdctl("get shop/open"), ETCDCTL_USER="").stderr)

    def check_lock_is_handed_over(self, holder: Running, held: dict) -> Running:
        """Returns: the next holder."""
        waiter = self.lock()
        self.site.await_condition(lambda: self.site.read("shop/lock/ --prefix")["count"] == 2, "the second client waits")
        self.assertIn(held, self.site.read("shop/lock/ --prefix")["kvs"])
        self.assertFalse(waiter.has_output())
        holder.send(signal.SIGINT)
        self.assertEqual(holder.end(60), 0, holder.errors())
        self.assertGreater(self.site.read(waiter.line(60))["kvs"][0]["create_revision"], held["create_revision"])
        return waiter

    def check_old_watch_fails(self, revision: int) -> None:
        for member in MEMBERS:
            self.assertIn(COMPACTED, self.site.run(self.site.etcdctl(f"watch shop/ --prefix --rev={revision + 1}", member)).stderr)

    def test_users_and_a_held_lock_move_to_holdfast_and_the_users_move_back(self) -> None:
        site = self.site
        for key in ("private", "shop/changed", "shop/deleted"):
            site.ok(site.etcdctl(f"put {key} etcd"))
        holder = self.lock()
        held = site.read(holder.line(60))
        site.follow(SAVE, START, COMPARE)
        self.check_permissions()
        self.check_old_watch_fails(held["header"]["revision"])
        holder = self.check_lock_is_handed_over(holder, held["kvs"][0])
        self.as_ana("put shop/changed Holdfast")
        self.as_ana("del shop/deleted")
        before = site.read("shop/ --prefix")["kvs"]
        site.follow(BACKUP)
        self.assertEqual(site.read("shop/ --prefix")["kvs"], before)
        self.check_permissions()

        holder.close()  # Its key remains until the lease expires.
        revision = site.read("private")["header"]["revision"]
        site.follow(COPY, USERS, SAVE_COPY)
        self.assertRegex(site.output, r"^etcd: 3 keys .*\nHoldfast: 4 keys .*\nno differences, 1 leased key ignored\n$")
        with self.subTest("the last step"):
            if not HAS_ETCDUTL:
                self.skipTest(NO_ETCDUTL)
            site.follow(RAISE)
            self.assertEqual(self.as_ana("get shop/ --prefix").split(), ["shop/changed", "Holdfast", "shop/open", "yes"])
            self.check_permissions()
            self.check_old_watch_fails(revision)
            self.assertGreater(site.read(self.lock().line(60))["kvs"][0]["create_revision"], revision)

    def test_an_aborted_migration_returns_to_etcds_data_and_can_be_repeated(self) -> None:
        site = self.site
        self.as_ana("put shop/color blue")
        site.follow(SAVE, START)
        site.await_members()
        self.as_ana("put shop/color lost")
        site.follow(ABORT)
        site.await_members()
        self.assertEqual(self.as_ana("get shop/color"), "shop/color\nblue\n")
        self.as_ana("put shop/color red")
        site.follow(SAVE, START)
        self.assertEqual(self.as_ana("get shop/color"), "shop/color\nred\n")


class Debian(unittest.TestCase):
    def start_service(self, site: Site, name: str, override: str = "") -> None:
        """Starts the package's unit as systemd would, with the package's /etc/default/etcd and the member's lines after it."""
        unit = site.here(pathlib.Path("/lib/systemd/system/etcd.service").read_text() + override, name).replace("%H", name)
        defaults = pathlib.Path("/etc/default/etcd").read_text() + f"""
ETCD_LISTEN_CLIENT_URLS="{site.url(name)}"
ETCD_ADVERTISE_CLIENT_URLS="{site.url(name)}"
ETCD_LISTEN_PEER_URLS="{site.url(name, 2380)}"
ETCD_INITIAL_ADVERTISE_PEER_URLS="{site.url(name, 2380)}"
ETCD_INITIAL_CLUSTER="{site.member_list()}"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_INITIAL_CLUSTER_TOKEN="etcd-cluster"
DAEMON_ARGS="{QUICK}"
"""
        assignments = re.findall(r"^Environment=(.*)", unit, re.M) + shlex.split(defaults, comments=True)
        command = re.findall(r"^ExecStart=(.*)", unit, re.M)[-1].replace("/usr/bin/holdfastd", str(BIN / "holdfastd"))
        site.start(name, command, dict(assignment.split("=", 1) for assignment in assignments))

    def test_the_service_runs_holdfast_with_etcds_defaults_file(self) -> None:
        site = self.enterContext(Site("http"))
        for name in MEMBERS:
            self.start_service(site, name)
        site.await_members()
        site.ok(site.etcdctl("put color blue"))
        before = site.read("color")["kvs"]
        site.follow(SAVE)
        override = re.findall(r"```ini\n(.*?)```", section(DEBIAN), re.S)[0]
        for name in MEMBERS:
            self.start_service(site, name, override)
        site.await_members()
        self.assertEqual([site.read("color", name)["kvs"] for name in MEMBERS], [before] * 3)
        status = json.loads(site.ok(f"holdfast --endpoints {site.url('n1')} status -o json"))
        self.assertEqual(sorted(member["name"] for member in status["members"]), list(MEMBERS))

        site.ok(site.etcdctl("put color red"))
        site.stop("n1")
        self.start_service(site, "n1", override)
        site.await_members()
        self.assertEqual(site.ok(site.etcdctl("get color")), "color\nred\n", "a restart must not read the snapshot again")

        for name in MEMBERS:
            site.stop(name)
        for name in MEMBERS:
            self.start_service(site, name)
            self.assertNotEqual(site.processes[name].wait(DEADLINE), 0, "etcd must not serve its old data")
        for name in MEMBERS:
            self.start_service(site, name, override)
        site.await_members()
        self.assertEqual(site.ok(site.etcdctl("get color")), "color\nred\n")


if __name__ == "__main__":
    unittest.main()
