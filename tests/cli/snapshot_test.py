"""snapshot: a backup is there whole or not at all, and says what it has without a member."""
import lzma
import os
import pathlib
import re
import signal
import stat
import time
import unittest

from cluster import eventually
from single_node import SingleNode

DIGEST = re.compile(r"^[0-9a-f]{24}$")
FORMATS = pathlib.Path(__file__).resolve().parents[1] / "formats"


class Snapshot(SingleNode):
    def setUp(self):
        self.folder = self.cluster.dir / self.id().rsplit(".", 1)[1]
        self.folder.mkdir()
        self.file = self.folder / "one.backup"

    def files(self):
        return sorted(path.name for path in self.folder.iterdir())

    def test_a_backup_has_what_was_acknowledged_and_says_so(self):
        lease = self.ok("lease", "grant", "10m")["lease"]
        for number in range(20):  # several pieces
            self.ok("put", f"saved/{number}", str(number) * 60_000)
        revision = self.ok("put", "saved/last", "x", "--lease", lease)["revision"]
        began = int(time.time())
        saved = self.ok("snapshot", "save", self.file)
        self.assert_keys(saved, "file", "bytes", "revision", "digest", "made")
        self.assertEqual((saved["file"], saved["bytes"], saved["revision"]), (str(self.file), self.file.stat().st_size, revision))
        self.assertRegex(saved["digest"], DIGEST)
        self.assertTrue(began <= saved["made"] <= time.time(), saved)
        self.assertEqual(stat.S_IMODE(self.file.stat().st_mode), 0o600)
        self.assertEqual(self.files(), ["one.backup"])

        shown = self.ok("snapshot", "show", self.file, endpoints="127.0.0.1:1")
        self.assert_keys(shown, *saved, "feature_level", "keys", "leases", "instances", "locks")
        self.assertEqual({key: shown[key] for key in saved}, saved)
        self.assertEqual((shown["keys"], shown["leases"], shown["instances"], shown["locks"]), (21, 1, 0, 0))
        text = self.run_cli("snapshot", "show", self.file, text=True).out.decode()
        self.assertRegex(text, rf"^MADE +REVISION +KEYS .*\n[-0-9]+ [:0-9]+ UTC +{revision} +21 +1 +0 +0 .* {saved['digest']}\n$")
        self.ok("del", "saved/", "--prefix")

    def test_standard_output_has_the_bytes_alone(self):
        done = self.run_cli("snapshot", "save", "-")
        self.assertEqual(done.status, 0, done.err)
        self.assertIn(b'"file":"-"', done.err)
        self.file.write_bytes(done.out)
        self.assertEqual(self.ok("snapshot", "show", self.file)["bytes"], len(done.out))

    def test_a_backup_replaces_an_older_one_only_when_it_is_whole(self):
        self.file.write_text("older")
        link = self.folder / "link"
        link.symlink_to(self.file)
        self.assertEqual(self.run_cli("snapshot", "save", link, endpoints="127.0.0.1:1", options=("--timeout", "300ms")).status, 3)
        self.assertEqual(self.file.read_text(), "older")
        self.ok("snapshot", "save", link)
        self.assertTrue(link.is_symlink())
        self.ok("snapshot", "show", self.file)
        self.assertEqual(self.files(), ["link", "one.backup"])

    def test_a_signal_leaves_nothing_behind(self):
        self.cluster.servers["n1"].send_signal(signal.SIGSTOP)
        try:
            saving = self.spawn("snapshot", "save", self.file, options=("--timeout", "1m"))
            eventually(self.files, "the file is begun")
            saving.send(signal.SIGINT)
            self.assertEqual(saving.end(), 128 + signal.SIGINT)
        finally:
            self.cluster.servers["n1"].send_signal(signal.SIGCONT)
        self.assertEqual(self.files(), [])

    def test_a_file_that_cannot_be_written_is_said_at_once(self):
        self.assert_refused(self.run_cli("snapshot", "save", self.folder), 1, str(self.folder), "not a regular file")
        self.assert_refused(self.run_cli("snapshot", "save", "/dev/null"), 1, "not a regular file")
        self.assert_refused(self.run_cli("snapshot", "save", self.folder / "no" / "file"), 1, "No such file")
        self.assertEqual(self.files(), [])

    def test_what_is_no_backup_is_refused_in_one_line(self):
        self.ok("snapshot", "save", self.file)
        whole = self.file.read_bytes()
        middle = len(whole) // 2
        for name, content, says in (("short", whole[:-1000], "is truncated"), ("empty", b"", "not a backup"),
                                    ("text", b"text" * 100, "not a backup"),
                                    ("damaged", whole[:middle] + bytes([whole[middle] ^ 1]) + whole[middle + 1:], "damaged")):
            path = self.folder / name
            path.write_bytes(content)
            self.assert_refused(self.run_cli("snapshot", "show", path), 1, str(path), says)
        self.assert_refused(self.run_cli("snapshot", "show", self.folder / "none"), 1, "none", "does not exist")

    def test_a_list_verifies_every_file_and_ends_with_the_newest_backup(self) -> None:
        self.ok("snapshot", "save", self.folder / "z older 100%?.backup")
        self.ok("put", "listed", "1")
        self.addCleanup(self.ok, "del", "listed")
        self.ok("snapshot", "save", self.file)
        whole = self.file.read_bytes()
        others = {
            ".holdfast-0123456789ab.partial": ("partial", whole[:5000]),
            "empty.backup": ("damaged", b""),
            "flipped": ("damaged", whole[:5000] + bytes([whole[5000] ^ 1]) + whole[5001:]),
            "newer.backup": ("unsupported", whole[:63] + b"\x63" + whole[64:]),
            "notes.txt": ("foreign", b"text" * 100),
            "short.backup": ("damaged", whole[:-1000]),
        }
        for name, (_, content) in others.items():
            (self.folder / name).write_bytes(content)
        (self.folder / "subdirectory").mkdir()
        os.mkfifo(self.folder / "x-pipe")
        (self.folder / "y-loop").symlink_to("y-loop")
        before = self.files()

        offline = {"endpoints": "127.0.0.1:1", "options": ("--user", "root")}
        files = self.ok("snapshot", "list", self.folder, **offline)["files"]
        self.assertEqual([(file["file"], file["state"]) for file in files],
                         [*((name, state) for name, (state, _) in others.items()), ("subdirectory", "foreign"), ("x-pipe", "foreign"),
                          ("y-loop", "unreadable"), ("z older 100%?.backup", "valid"), ("one.backup", "valid")])
        self.assertEqual(files[-1], self.ok("snapshot", "show", self.file) | {"file": "one.backup", "state": "valid"})
        self.assertIn("is truncated", files[5]["error"])
        text = self.run_cli("snapshot", "list", self.folder, text=True).out.decode()
        self.assertRegex(text, rf"(?s)^FILE +STATE +MADE .*\none.backup +valid +[-0-9]+ [:0-9]+ UTC +{files[-1]['revision']} +1 +\d.*iB\n$")
        self.assertEqual(self.files(), before)

    def test_a_list_reports_a_missing_or_empty_directory(self) -> None:
        self.assert_refused(self.run_cli("snapshot", "list", self.folder / "none"), 1, "none", "No such file")
        done = self.run_cli("snapshot", "list", self.folder)
        self.assertEqual((done.status, done.json["files"]), (0, []))
        self.assertIn(b"contains no valid backup", done.err)
        self.file.touch()
        self.assert_refused(self.run_cli("snapshot", "list", self.file), 1, "snapshot show")

    def test_a_list_reads_the_backups_of_releases(self) -> None:
        for archive in FORMATS.glob("*/saved.backup.xz"):
            (self.folder / archive.parent.name).write_bytes(lzma.decompress(archive.read_bytes()))
        files = self.ok("snapshot", "list", self.folder)["files"]
        self.assertEqual({(file["state"], file["keys"]) for file in files}, {("valid", 2)})

    def test_progress_is_for_terminals(self):
        leader, follower = os.openpty()
        self.addCleanup(os.close, leader)
        with os.fdopen(follower, "wb") as terminal:
            words = [str(word) for word in (self.cluster.server_words("n1")[0].replace("holdfastd", "holdfast"), "snapshot", "save", self.file)]
            self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(os.posix_spawn(
                words[0], words, self.cluster.environment(), file_actions=[
                    (os.POSIX_SPAWN_DUP2, terminal.fileno(), 2), (os.POSIX_SPAWN_OPEN, 1, os.devnull, os.O_WRONLY, 0)]), 0)[1]), 0)
        self.assertRegex(os.read(leader, 65536).decode(), r"iB of \d.* %, .*/s")
        self.assertEqual(self.run_cli("snapshot", "save", self.file).err, b"")


if __name__ == "__main__":
    unittest.main()
