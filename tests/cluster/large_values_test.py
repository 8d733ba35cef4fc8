"""Values of a kilobyte and more: their migration, their writers and their damage."""
import concurrent.futures
import contextlib
import http.client
import json
import lzma
import pathlib
import random
import re
import signal
import sqlite3
import tempfile
import unittest

import bulk
from cluster import AT_NEWEST_LEVEL, FIXED_LEADER, STABLE_LEADER, Cluster, eventually
from faults import Faulty
from load import Load, stored
from with_users import request

PAGE = 4096
OLD_BACKUP = pathlib.Path(__file__).resolve().parents[1] / "formats/0.5.0/large_values.backup.xz"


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


def damage_replaced_value(cluster):
    """Returns the revision of the value, which is damaged only on n1."""
    cluster.await_log("n1", AT_NEWEST_LEVEL)
    old = cluster.ok("put", "color", "vermilion" * 2000)["revision"]
    cluster.ok("put", "color", "blue")
    cluster.ok("get", "color", endpoints=cluster.endpoint("n1"))
    cluster.kill("n1", signal.SIGTERM)
    zero_page(cluster.dir / "n1" / "state.db", b"vermilion")
    restart(cluster)
    return old


class LargeValues(unittest.TestCase):
    def test_values_of_an_older_level_migrate_although_the_member_is_killed_halfway(self):
        values = {f"key/{number:05}": f"{number:05}" * 200 for number in range(12_000)}
        old = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "backup"
        old.write_bytes(lzma.decompress(OLD_BACKUP.read_bytes()))
        with Cluster(members=1, options=("--restore", old, "--checkpoint-interval", "1h", "--log-level", "debug")) as cluster:
            database = cluster.dir / "n1" / "state.db"

            def check_backup():
                backup = cluster.dir / f"backup-{random.getrandbits(64)}"
                cluster.ok("snapshot", "save", backup)
                self.assertEqual(dict(query(backup, "select key, cast(value as text) from config")), values)
                return backup.stat().st_size

            cluster.await_log("n1", "event=image_written")  # the checkpoint after the rise migrates the first values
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

    def test_a_backup_and_a_restore_clear_a_damaged_page_of_replaced_values_on_a_single_node(self) -> None:
        with Cluster(members=1) as cluster:
            old = damage_replaced_value(cluster)
            cluster.run("get", "color", "--revision", old)
            cluster.await_log("n1", "event=storage_damaged")
            cluster.ok("compact")
            cluster.ok("snapshot", "save", cluster.dir / "backup")
            cluster.kill("n1", signal.SIGTERM)
            (cluster.dir / "n1").rename(cluster.dir / "damaged")
            cluster.options += ["--restore", cluster.dir / "backup"]
            restart(cluster)
            self.assertEqual(cluster.ok("get", "color")["entries"][0]["value"], "blue")
            cluster.kill("n1", signal.SIGTERM)
            self.assertEqual(query(cluster.dir / "n1" / "state.db", "pragma integrity_check"), [("ok",)])

    def test_an_etcd_watch_of_damaged_history_ends_so_that_its_client_resumes_elsewhere(self):
        with Cluster() as cluster:
            old = damage_replaced_value(cluster)
            watch = {"create_request": {"key": "Y29sb3I=", "start_revision": old}}
            with request(cluster.endpoint("n1"), "/v3/watch", watch) as stream:
                self.assertTrue(json.loads(stream.readline())["result"]["created"])
                self.assertEqual(json.loads(stream.readline())["error"]["grpc_code"], 14)

    def test_a_damaged_leader_hands_over_and_repairs_itself_while_clients_write(self):
        with Cluster(options=STABLE_LEADER) as cluster:
            old = damage_replaced_value(cluster)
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


class DamagedRows(unittest.TestCase):
    KEYS = {f"key/{number:03}": "vermilion" * 70 for number in range(40)}

    def fill_and_stop(self, cluster):
        cluster.await_log("n1", AT_NEWEST_LEVEL)
        for key, value in self.KEYS.items():
            bulk.put(cluster.endpoint("n1"), key, value)
        cluster.ok("get", "key/000", endpoints=cluster.endpoint("n1"))
        cluster.kill("n1", signal.SIGTERM)
        return cluster.dir / "n1" / "state.db"

    def root_page(self, database, table):
        [(page,)] = query(database, f"select rootpage from sqlite_schema where name = '{table}'")
        return page

    def zero(self, database, page):
        with open(database, "r+b") as file:
            file.seek((page - 1) * PAGE)
            file.write(bytes(PAGE))

    def check_repaired(self, cluster):
        cluster.await_log("n1", "event=repair_finished")
        found = cluster.ok("get", "key/", "--prefix", endpoints=cluster.endpoint("n1"))["entries"]
        self.assertEqual({entry["key"]: entry["value"] for entry in found}, self.KEYS)
        restart(cluster, signal.SIGKILL)
        self.assertEqual(stored(cluster, cluster.endpoint("n1")), stored(cluster, cluster.endpoint("n2")))
        self.assertNotIn("event=repair_awaited", cluster.log("n1"))

    def test_a_member_that_cannot_load_its_checkpoint_gets_a_snapshot(self):
        for table in (None, "config"):
            with self.subTest(table), Cluster() as cluster:
                database = self.fill_and_stop(cluster)
                self.zero(database, self.root_page(database, table) if table else 1)
                with Load(cluster) as load:
                    cluster.start("n1")
                    cluster.await_log("n1", "event=reloading_state")
                    load.await_more()
                self.check_repaired(cluster)

    def test_a_member_whose_checkpoint_was_truncated_gets_a_snapshot(self):
        with Cluster() as cluster:
            cluster.await_log("n1", AT_NEWEST_LEVEL)
            # The log must not reach back to its start.
            bulk.post_all(cluster.endpoint("n1"), "config/put", ({"put": {"key": "filler", "value": "x"}} for _ in range(300)))
            self.fill_and_stop(cluster).write_bytes(b"")
            cluster.start("n1")
            self.check_repaired(cluster)

    def test_a_member_without_its_state_serves_no_client_and_keeps_the_damaged_file(self):
        with Cluster() as cluster:
            database = self.fill_and_stop(cluster)
            cluster.kill("n2")
            cluster.kill("n3")
            self.zero(database, 1)
            content = database.read_bytes()
            cluster.start("n1")
            cluster.await_log("n1", "event=repair_awaited")
            with self.assertRaises(ConnectionRefusedError):
                bulk.post(cluster.endpoint("n1"), "cluster/self", {})
            self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)
            self.assertEqual(database.read_bytes(), content)

    def test_a_zeroed_root_page_of_any_table_is_reported_as_damage_that_a_snapshot_can_repair(self):
        with Cluster() as cluster:
            cluster.await_log("n1", AT_NEWEST_LEVEL)
            cluster.ok("user", "add", "ana", "--no-password")
            for value in ("old", "new"):
                cluster.ok("put", "large", value * 1000)
            cluster.ok("lock", "deploy", "--", "true")
            database = self.fill_and_stop(cluster)
            cluster.kill("n2")
            cluster.kill("n3")
            intact = database.read_bytes()
            tables = query(database, "select name, rootpage from sqlite_schema where type = 'table'")
            self.assertGreater(len(tables), 10)
            for name, page in tables:
                database.write_bytes(intact)
                self.zero(database, page)
                cluster.start("n1")
                eventually(lambda: re.search("event=(repair_awaited|storage_damaged)", cluster.log("n1")), name)
                self.assertEqual(cluster.kill("n1", signal.SIGTERM), 0)

    def damage_list_of_replaced_values(self, cluster):
        """A start does not read this table, but the next overwrite of a large value must write to it."""
        cluster.await_log("n1", AT_NEWEST_LEVEL)
        cluster.ok("put", "large", "old" * 1000)
        database = self.fill_and_stop(cluster)
        self.zero(database, self.root_page(database, "replaced_values"))

    def test_a_member_that_cannot_write_its_checkpoint_gets_a_snapshot(self):
        with Cluster(options=("--checkpoint-interval", "1s")) as cluster:
            self.damage_list_of_replaced_values(cluster)
            cluster.ok("put", "large", "new" * 1000)
            cluster.start("n1")
            self.check_repaired(cluster)

    def save_and_restore(self, cluster: Cluster) -> None:
        expected = cluster.ok("get", "", "--prefix")["entries"]
        cluster.ok("snapshot", "save", cluster.dir / "backup")
        cluster.await_log("n1", "event=storage_damaged")
        cluster.ok("put", "after", "the backup")
        with Cluster(members=1, options=("--restore", cluster.dir / "backup")) as restored:
            self.assertEqual(restored.ok("get", "", "--prefix")["entries"], expected)

    def test_a_single_node_that_cannot_write_its_checkpoint_accepts_writes_and_saves_a_backup(self) -> None:
        with Cluster(members=1) as cluster:
            self.damage_list_of_replaced_values(cluster)
            restart(cluster)
            cluster.ok("put", "large", "new" * 1000)
            self.save_and_restore(cluster)
            restart(cluster, signal.SIGKILL)
            self.assertEqual(cluster.ok("get", "after")["entries"][0]["value"], "the backup")

    def test_a_single_node_with_a_damaged_table_saves_a_backup_from_memory(self) -> None:
        with Cluster(members=1) as cluster:
            database = self.fill_and_stop(cluster)
            page = self.root_page(database, "config")
            restart(cluster)
            self.zero(database, page)
            self.save_and_restore(cluster)

    def test_a_single_node_that_cannot_load_its_checkpoint_exits(self):
        with Cluster(members=1) as cluster:
            self.zero(self.fill_and_stop(cluster), 1)
            cluster.start("n1")
            self.assertEqual(cluster.servers["n1"].wait(30), 1)
            self.assertIn("the file is damaged", cluster.log("n1"))


if __name__ == "__main__":
    unittest.main()
