"""Assertions about the data that `make` stored, for a cluster of opened.py."""
import concurrent.futures
import pathlib
import signal
import unittest

import consul_data
import stored

FOLDER = pathlib.Path(__file__).resolve().parent
THIRD_RELEASE = 9  # its feature level
JWT_FEATURE_LEVEL = 14


class StoredDataTest(unittest.TestCase):
    maxDiff = 10_000

    def check_archives(self, check, *names):
        """Calls `check` with the releases' archives of these names. The checks mostly wait, so several run at a time."""
        archives = sorted(archive for name in names for archive in FOLDER.glob(f"*/{name}"))
        releases = {path.name for path in FOLDER.glob("0.*")} - ({"0.1.0"} if names == ("backup.tar.xz",) else set())
        self.assertEqual({archive.parent.name for archive in archives}, releases)
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            results = {str(archive.relative_to(FOLDER)): pool.submit(check, archive) for archive in archives}
            for name, result in results.items():
                with self.subTest(name):
                    result.result()

    def check_changes(self, cluster):
        """The configuration's history, as a client sees it."""
        watch = cluster.spawn("watch", "", "--prefix", "--from-revision", "1")
        for expected in cluster.expected["changes"]:
            found = watch.json()
            self.assertEqual({name: found.get(name) for name in expected}, expected)
        watch.close()

    def check_stored(self, cluster):
        """Stops the members. Their tables contain the rows that the release found, possibly with more columns."""
        self.assertEqual(set(cluster.stop()), {0})
        for name in cluster.names:
            self.check_tables(stored.tables(cluster.data(name)), cluster.expected["tables"])

    def check_tables(self, found, expected):
        for table, rows in expected.items():
            self.assertEqual([{name: row.get(name) for name in rows[0]} for row in found[table]], rows, table)

    def check_behavior(self, cluster):
        """Uses every kind of stored data that the release supported."""
        self.check_goes_on(cluster)
        if cluster.expected["feature_level"] >= consul_data.FEATURE_LEVEL:
            consul_data.check_unchanged(cluster.consul(), cluster.expected["consul"])
            consul_data.check_behavior(cluster.consul())
        if cluster.expected["feature_level"] >= THIRD_RELEASE:
            self.check_lock_modes(cluster)
            self.check_health_checks(cluster)
            self.check_users(cluster)

    def check_goes_on(self, cluster):
        """A new write survives kill -9, and so does a grant to a waiter that the release queued."""
        [queued] = cluster.ok("locks", "queued")["locks"]
        self.assertEqual([waiter["owner"] for waiter in queued["queue"]], ["second", "third"])
        cluster.ok("lease", "revoke", queued["holders"][0]["lease"])
        written = cluster.ok("put", "app/1", "fourth")["revision"]
        self.assertGreater(written, cluster.expected["changes"][-1]["mod_revision"])

        cluster.restart(signal.SIGKILL)
        [entry] = cluster.ok("get", "app/1")["entries"]
        self.assertEqual((entry["value"], entry["version"], entry["mod_revision"]), ("fourth", 4, written))
        [queued] = cluster.ok("locks", "queued")["locks"]
        [holder] = queued["holders"]
        self.assertEqual((holder["owner"], [waiter["owner"] for waiter in queued["queue"]]), ("second", ["third"]))
        self.assertGreater(holder["token"], max(row["token"] for row in cluster.expected["tables"]["lock_holders"]))

    def check_lock_modes(self, cluster):
        def is_granted(*words):
            return cluster.run("lock", *words, "--try", "--", "true").status == 0

        self.assertEqual([is_granted("readers", "--shared"), is_granted("readers")], [True, False])
        self.assertEqual([is_granted("permits", "--permits", "3"), is_granted("west")], [True, False])
        self.assertEqual([is_granted("nightly", "--once", "first night"), is_granted("nightly", "--once", "second night")], [False, True])
        self.assertEqual(cluster.run("observe", "leader", "--once", text=True).out, b"10.0.0.1:80\n")

    def check_health_checks(self, cluster):
        def first():
            return cluster.ok("resolve", "db")["instances"][0]

        self.assertEqual([first()[name] for name in ("id", "health", "zone", "ports")], ["db-1", "warning", "east", {"metrics": 9187}])
        cluster.ok("mark", "db", "db-1", "passing")
        self.assertEqual(first()["health"], "passing")

    def check_users(self, cluster):
        """The stored password, token and issuer still identify ana, and her role still limits her."""
        if not cluster.has_authentication:
            cluster.ok("auth", "enable", options=("--user", "root", "--password-file", cluster.password_file))
        cluster.variables = {}
        (cluster.dir / "token").write_text(cluster.expected["token"])
        self.assertEqual(cluster.run("get", "app/1").status, 1)
        credentials = [("--user", "ana", "--password-file", cluster.password_file), ("--token-file", cluster.dir / "token")]
        if cluster.expected["feature_level"] >= JWT_FEATURE_LEVEL:
            (cluster.dir / "jwt").write_text(cluster.expected["jwt"])
            credentials.append(("--user", "ana", "--password-file", cluster.dir / "jwt"))
        for options in credentials:
            self.assertEqual([cluster.run("get", key, options=options).status for key in ("app/1", "empty")], [0, 1])
