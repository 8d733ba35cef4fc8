"""export --backup reads a prefix from a backup file without a cluster."""
import json
import lzma
import pathlib
import sqlite3
import unittest
import urllib.request
from contextlib import closing

from cluster import Done
from held_keys_test import LOCK_FLAGS
from single_node import SingleNode

FORMATS = pathlib.Path(__file__).resolve().parents[1] / "formats"


def entries(export: Done) -> list[dict[str, str]]:
    return json.loads(export.out)["entries"]


class BackupExport(SingleNode):
    def setUp(self) -> None:
        name = self.id().rsplit(".", 1)[1]
        self.prefix = name + "/"
        self.backup = self.cluster.dir / f"{name}.backup"

    def export(self, *options: object, prefix: str | None = None) -> Done:
        return self.run_cli("export", self.prefix if prefix is None else prefix, "--backup", self.backup, *options)

    def consul(self, path: str, body: bytes = b"1") -> dict[str, str]:
        request = urllib.request.Request(f"http://{self.cluster.endpoints}/v1/{path}", body, method="PUT")
        with urllib.request.urlopen(request, timeout=30) as response:
            return json.load(response)

    def test_the_output_never_replaces_the_backup(self) -> None:
        self.ok("put", self.prefix + "a", "1")
        self.ok("snapshot", "save", self.backup)
        self.assert_refused(self.export("--output", f"{self.backup.parent}/./{self.backup.name}"), 2, "overwrite the backup")
        self.ok("snapshot", "show", self.backup)

    def test_one_prefix_is_restored_and_the_others_stay(self) -> None:
        neighbour = self.prefix[:-1] + "0"
        for key, value in ((b"color", b"blue"), (b"raw\xff", b"\xfe\r\n"), (b"", b""), (b"large", b"x" * 100_000)):
            self.ok("put", self.prefix.encode() + key, value)
        self.consul(f"kv/{self.prefix}flagged?flags=42")
        self.ok("put", neighbour, "old")
        revision = self.ok("snapshot", "save", self.backup)["revision"]
        with closing(sqlite3.connect(f"file:{self.backup}?immutable=1", uri=True)) as database:
            self.assertNotEqual(database.execute("select id from large_values").fetchall(), [])
        before = entries(self.run_cli("export", self.prefix))
        self.ok("del", self.prefix, "--prefix")
        self.ok("put", self.prefix + "added", "1", neighbour, "new")
        done = self.export()
        self.assertEqual((json.loads(done.out), done.err), ({"prefix": self.prefix, "revision": revision, "entries": before}, b""))
        exported = self.backup.with_suffix(".json")
        exported.write_bytes(done.out)
        with exported.open("rb") as stdin:
            self.ok("import", "-", "--delete", "--atomic", stdin=stdin)
        self.assertEqual(entries(self.run_cli("export", self.prefix)), before)
        self.assertEqual(self.ok("get", neighbour)["entries"][0]["value"], "new")

    def test_held_keys_are_exported_only_on_request(self) -> None:
        self.ok("put", self.prefix + "plain", "1")
        self.ok("put", self.prefix + "leased", "1", "--lease", self.ok("lease", "grant", "10m")["lease"])
        self.consul(f"kv/{self.prefix}lock?flags={LOCK_FLAGS}")
        self.consul(f"kv/{self.prefix}leader?acquire=" + self.consul("session/create", b'{"TTL": "10m"}')["ID"])
        self.ok("snapshot", "save", self.backup)
        done = self.export()
        self.assert_refused(done, 0, "skipped 3 held keys", "leader", "Consul session", "--include-held")
        self.assertEqual([entry["key"] for entry in entries(done)], ["plain"])
        self.assertEqual(entries(self.export("--include-held")), entries(self.run_cli("export", self.prefix)))

    def test_the_backups_of_releases_are_exported_in_every_format(self) -> None:
        archives = list(FORMATS.glob("*/saved.backup.xz"))
        self.assertTrue(archives)
        for archive in archives:
            self.backup.write_bytes(lzma.decompress(archive.read_bytes()))
            self.assertEqual(entries(self.export(prefix="b")), [{"key": "", "value": "1"}])
            for name in ("dotenv", "env-file"):
                self.assertEqual(self.export("--format", name, prefix="").out, b"a=1\nb=1\n")
            folder = self.cluster.dir / archive.parent.name
            self.assertEqual(self.export("--format", "dir", "--output", folder, prefix="").json["keys"], 2)
            self.assertEqual((folder / "a").read_bytes(), b"1\n")

    def test_a_bad_backup_or_option_exports_nothing(self) -> None:
        self.assert_refused(self.export(), 1, "does not exist")
        self.ok("put", self.prefix + "a", "original")
        self.ok("snapshot", "save", self.backup)
        self.assert_refused(self.export(prefix="misspelt/"), 1, "no key starts with misspelt/")
        self.assert_refused(self.export("--revision", 2), 2, "history")
        self.assert_refused(self.run_cli("export", self.prefix, "--include-held"), 2, "requires --backup")
        whole = self.backup.read_bytes()
        for content, message in ((whole.replace(b"original", b"Original"), "digest"), (whole[:-100], "truncated"), (b"{}", "not a backup")):
            self.backup.write_bytes(content)
            done = self.export()
            self.assert_refused(done, 1, message)
            self.assertEqual(done.out, b"")


if __name__ == "__main__":
    unittest.main()
