"""Values of a kilobyte and more: their migration, their writers and their damage."""
import concurrent.futures
import contextlib
import http.client
import random
import signal
import sqlite3
import unittest

import bulk
from cluster import AT_NEWEST_LEVEL, FIXED_LEADER, STABLE_LEADER, Cluster, eventually
from faults import Faulty
from load import Load, stored

PAGE = 4096


def query(path, sql):
    with contextlib.closing(sqlite3.connect(path)) as database:
        return database.execute(sql).fetchall()


def restart(cluster, number=signal.SIGTERM):
    cluster.kill("n1", number)
    cluster.start("n1")
    cluster.await_ready("n1")


def checkpoint(cluster):
    link = http.client.HTTPConnection(cluster.endpoint("n1"), timeout=60)
    link.request("POST", "/v3/maintenance/defragment", "{}")
    assert bulk.receive(link)[0] == 200


def zero_page(path, text):
    with open(path, "r+b") as file:
        content = file.read()
        file.seek(next(at for at in range(0, len(content), PAGE) if content[at:at + PAGE].count(text) > 400))
        file.write(bytes(PAGE))


class LargeValues(unittest.TestCase):
    def test_values_of_an_older_level_migrate_although_the_member_is_killed_halfway(self):
        values = {f"key/{number:05}": random.randbytes(500).hex() for number in range(12_000)}
        with Cluster(members=1, options=("--hold-feature-level", "--checkpoint-interval", "1h")) as cluster:
            database = cluster.dir / "n1" / "state.db"

            def check_backup():
                backup = cluster.dir / f"backup-{random.getrandbits(64)}"
                cluster.ok("snapshot", "save", backup)
                self.assertEqual(dict(query(backup, "select key, cast(value as text) from config")), values)
                return backup.stat().st_size

            bulk.post_all(cluster.endpoint("n1"), "config/put", ({"put": {"key": key, "value": value}} for key, value in values.items()))
            cluster.kill("n1", signal.SIGTERM)
            self.assertEqual(query(database, "pragma user_version"), [(2,)])

            cluster.options.remove("--hold-feature-level")
            restart(cluster)
            cluster.await_log("n1", AT_NEWEST_LEVEL)
            checkpoint(cluster)
            cluster.kill("n1")
            [(migrated,)] = query(database, "select count(*) from large_values")
            self.assertTrue(0 < migrated < len(values), migrated)

            restart(cluster)
            self.assertLess(check_backup(), 1.6 * 1000 * len(values))
            restart(cluster)
            self.assertEqual(cluster.ok("get", "key/00007")["entries"][0]["value"], values["key/00007"])

    def test_a_bulk_writer_on_a_slow_disk_is_slowed_down_and_no_write_is_rejected(self):
        with Faulty(members=1, options=("--max-memory", "128MiB", *FIXED_LEADER)) as cluster:
            cluster.await_log("n1", AT_NEWEST_LEVEL)
            cluster.set_sync_time(0.04)
            endpoint = cluster.endpoint("n1")

            def write(number):
                bulk.put(endpoint, f"bulk/{number % 20}", "v" * 200_000)

            with concurrent.futures.ThreadPoolExecutor(16) as pool:
                writes = [pool.submit(write, number) for number in range(150)]
                while not writes[-1].done():
                    bulk.put(endpoint, "small", "value")
                for one in writes:
                    one.result()

    def test_a_zeroed_page_of_a_replaced_value_fails_only_the_reads_of_that_value(self):
        with Cluster(members=1) as cluster:
            cluster.await_log("n1", AT_NEWEST_LEVEL)
            old = cluster.ok("put", "color", "vermilion" * 2000)["revision"]
            cluster.ok("put", "color", "blue" * 2000)
            cluster.kill("n1", signal.SIGTERM)
            zero_page(cluster.dir / "n1" / "state.db", b"vermilion")
            restart(cluster)

            self.assertEqual(cluster.ok("get", "color")["entries"][0]["value"], "blue" * 2000)
            self.assertIn(b"is damaged on this member", cluster.run("get", "color", "--revision", old).err)
            eventually(lambda: "event=storage_damaged" in cluster.log("n1"), "the damage is logged")
            cluster.ok("put", "size", "large" * 2000)
            cluster.ok("snapshot", "save", cluster.dir / "backup")
            restart(cluster, signal.SIGKILL)
            self.assertEqual(cluster.ok("get", "size")["entries"][0]["value"], "large" * 2000)

    def test_a_damaged_leader_hands_over_and_repairs_itself_while_clients_write(self):
        with Cluster(options=STABLE_LEADER) as cluster:
            cluster.await_log("n1", AT_NEWEST_LEVEL)
            old = cluster.ok("put", "color", "vermilion" * 2000)["revision"]
            cluster.ok("put", "color", "blue")
            cluster.ok("get", "color", endpoints=cluster.endpoint("n1"))
            cluster.kill("n1", signal.SIGTERM)
            zero_page(cluster.dir / "n1" / "state.db", b"vermilion")
            restart(cluster)
            eventually(lambda: cluster.run("leader", "transfer", "n1").status == 0, "n1 leads")

            def read_old():
                return cluster.run("get", "color", "--revision", old, "--serializable", endpoints=cluster.endpoint("n1"))

            with Load(cluster) as load:
                read_old()
                cluster.await_log("n1", "event=transfer_for_damage")
                cluster.await_log("n1", "event=repair_finished")
                load.await_more()
            self.assertEqual(read_old().json["entries"][0]["value"], "vermilion" * 2000)
            restart(cluster, signal.SIGKILL)
            self.assertEqual(stored(cluster, cluster.endpoint("n1")), stored(cluster, cluster.endpoint("n2")))


if __name__ == "__main__":
    unittest.main()
