"""--empty-start: members that have lost their data, but not their backups."""
import shutil
import subprocess
import unittest
from pathlib import Path

import background
from automatic_test import Automatic
from cluster import PATIENCE, Cluster, eventually

load_tests = background.load_tests


class WithBackups(Cluster):
    """Each member has its own backup directory."""

    def server_words(self, name: str) -> list[str]:
        return [*super().server_words(name), "--backup-dir", str(self.dir / f"{name}.backups"), "--backup-interval", "1s",
                "--backup-keep", "2"]

    def backups(self, name: str) -> list[Path]:
        return sorted((self.dir / f"{name}.backups").glob("holdfast-2*.backup"))

    def write_and_back_up(self) -> None:
        revision = self.ok("put", "k", "v")["revision"]
        eventually(lambda: all(f"-r{revision}-" in str(self.backups(name)) for name in self.names), "every member has a backup")

    def lose_data(self, *names: str) -> None:
        for name in names:
            self.kill(name)
            shutil.rmtree(self.dir / name)

    def restart(self, *options: str | Path) -> None:
        self.options = list(options)
        for name in self.names:
            self.kill(name)
            self.start(name)

    def await_all_ready(self) -> None:
        for name in self.names:
            self.await_ready(name)


class AutomaticWithBackups(WithBackups, Automatic):
    pass


WAIT = ("--empty-start", "wait")


class EmptyStart(unittest.TestCase):
    def assert_waits(self, cluster: WithBackups, name: str) -> None:
        log = cluster.await_log(name, str(cluster.backups(name)[-1]))
        self.assertRegex(log, "event=member_waiting .*--restore FILE, or with --empty-start allow")
        self.assertNotIn("event=starting", log)

    def test_a_member_waits_until_the_share_with_its_backups_is_mounted(self) -> None:
        cluster = Cluster(members=1)
        self.addCleanup(cluster.close)
        cluster.options += [*WAIT, "--backup-dir", cluster.dir / "share" / "backups"]
        cluster.start("n1")
        self.assertNotIn("event=starting", cluster.await_log("n1", "may contain backups, but cannot be read"))
        (cluster.dir / "share").mkdir()
        cluster.await_ready("n1")

    @background.case
    def test_by_default_a_member_warns_and_keeps_the_earlier_backups(self) -> None:
        with WithBackups(members=1) as cluster:
            self.assertNotIn("event=empty_start", cluster.log("n1"))
            cluster.write_and_back_up()
            cluster.lose_data("n1")
            earlier = cluster.backups("n1")
            cluster.start("n1")
            self.assertIn(str(earlier[-1]), cluster.await_log("n1", "event=empty_start"))
            for _ in range(3):
                cluster.ok("put", "new", "v")
            saved = cluster.log("n1").count("event=backup_saved")
            eventually(lambda: cluster.log("n1").count("event=backup_saved") > saved + 3, "the empty cluster rotates its backups")
            self.assertLessEqual(set(earlier), set(cluster.backups("n1")))

    def test_a_single_member_waits_until_it_is_allowed_to_start(self) -> None:
        with WithBackups(members=1, options=WAIT) as cluster:
            cluster.write_and_back_up()
            cluster.restart(*WAIT)
            cluster.await_all_ready()
            cluster.lose_data("n1")
            (cluster.dir / "n1.backups" / "holdfast-unverified-0123456789ab.backup").touch()
            cluster.start("n1")
            self.assert_waits(cluster, "n1")
            self.assertFalse((cluster.dir / "n1").exists())
            cluster.restart("--empty-start", "allow")
            cluster.await_all_ready()
            self.assertNotIn("event=empty_start", cluster.log("n1"))
            self.assertEqual(cluster.ok("put", "new", "v")["revision"], 2)

    def test_a_leftover_restore_option_does_not_discard_newer_backups(self) -> None:
        with WithBackups(members=1) as cluster:
            restore = ("--restore", cluster.dir / "old.backup")
            cluster.ok("snapshot", "save", restore[1])
            cluster.lose_data("n1")
            cluster.restart(*WAIT, *restore)
            cluster.write_and_back_up()
            cluster.lose_data("n1")
            cluster.start("n1")
            self.assertEqual(cluster.servers["n1"].wait(PATIENCE), 2)
            self.assertIn(str(cluster.backups("n1")[-1]), cluster.log("n1"))
            cluster.restart(*restore)
            self.assertIn("left over from an earlier restore", cluster.await_log("n1", "event=empty_start"))

    @background.case
    def test_one_member_with_backups_holds_back_the_others_until_the_restore(self) -> None:
        for kind in (WithBackups, AutomaticWithBackups):
            with self.subTest(kind.__name__), kind(options=WAIT) as cluster:
                *others, last = cluster.names
                cluster.write_and_back_up()
                cluster.lose_data(*cluster.names)
                for name in others:
                    shutil.rmtree(cluster.dir / f"{name}.backups")
                cluster.restart(*WAIT)
                self.assert_waits(cluster, last)
                for name in others:
                    cluster.await_log(name, "event=starting")
                if isinstance(cluster, Automatic):
                    cluster.await_waiting(last, "--restore FILE")
                self.assertEqual(cluster.run("put", "k", "lost", options=("--timeout", "2s")).status, 3)

                cluster.restart(*WAIT, "--restore", shutil.copy(cluster.backups(last)[-1], cluster.dir / "backup"))
                cluster.await_all_ready()
                self.assertEqual(cluster.ok("get", "k")["entries"][0]["value"], "v")

    def test_a_wiped_member_joins_its_running_cluster(self) -> None:
        with AutomaticWithBackups(options=WAIT) as cluster:
            cluster.write_and_back_up()
            cluster.await_size()
            cluster.lose_data("m0")
            cluster.start("m0")
            cluster.await_voters(3)
            self.assertEqual(cluster.value("k", "m0"), "v")
            self.assertNotIn("--empty-start", cluster.log("m0"))

    def test_a_wiped_static_member_is_told_to_rejoin_and_not_to_restore(self) -> None:
        with WithBackups(options=WAIT) as cluster:
            cluster.write_and_back_up()
            cluster.lose_data("n3")
            cluster.start("n3")
            self.assertEqual(cluster.servers["n3"].wait(PATIENCE), 1)
            self.assertIn("--rejoin", cluster.log("n3"))
            self.assertNotIn("--empty-start", cluster.log("n3"))

    def test_an_unreadable_directory_is_not_taken_for_an_empty_one(self) -> None:
        cluster = WithBackups(members=1, options=WAIT)
        self.addCleanup(cluster.close)
        (cluster.dir / "n1.backups").touch()
        cluster.start("n1")
        cluster.await_log("n1", "may contain backups, but cannot be read")
        (cluster.dir / "n1.backups").unlink()
        cluster.await_ready("n1")

    def test_an_unknown_mode_is_rejected(self) -> None:
        cluster = WithBackups(members=1, options=("--empty-start", "never"))
        self.addCleanup(cluster.close)
        done = subprocess.run(cluster.server_words("n1"), capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual((done.returncode, "warn, wait or allow" in done.stderr), (2, True), done)


if __name__ == "__main__":
    unittest.main()
