"""Without a quorum, a password is enough to find the best survivor and to save its data."""
import unittest

from cluster import Cluster, eventually
from with_users import WithUsers, password_of


class Survivor(unittest.TestCase):
    def test_the_member_with_the_newest_log_is_found_and_saved(self) -> None:
        with WithUsers(members=5) as cluster:
            cluster.add_user("resize", "administer cluster")
            cluster.add_user("app", "read keys:")
            cluster.enable()
            self.assertNotIn("newest_log", cluster.run("health").json)
            cluster.ok("put", "early", "1")
            eventually(lambda: cluster.has("n1", "early", "1"), "n1 has the users")
            cluster.kill("n1")
            eventually(lambda: cluster.run("put", "late", "1").status == 0, "the other members accept a write")
            eventually(lambda: cluster.has("n2", "late", "1"), "n2 has the write")
            for name in ("n3", "n4", "n5"):
                cluster.kill(name)
            eventually(lambda: "newest_log" in cluster.run("health").json, "n2 has no leader")
            cluster.start("n1")
            del cluster.variables["HOLDFAST_TOKEN_FILE"]
            eventually(lambda: cluster.run("health", "--alive", endpoints=cluster.endpoint("n1")).status == 0, "n1 responds")

            newest = eventually(lambda: cluster.run("health").json.get("newest_log"), "both survivors have no leader")
            self.assertEqual(newest["name"], "n2")
            self.assertIn(b"n2 has the newest log", cluster.run("health", text=True).out)
            self.assertEqual(cluster.ok_as("root", "status", endpoints=cluster.endpoint("n2"))["failure_tolerance"], -1)

            file = cluster.dir / "survivor.backup"
            save = ("snapshot", "save", "--serializable", file)
            self.assertIn("administer", cluster.refusal("app", *save, endpoints=cluster.endpoint("n2")))
            wrong = cluster.run(*save, endpoints=cluster.endpoint("n2"),
                                options=("--user", "root", "--password-file", cluster.file("wrong", "wrong")))
            self.assertEqual((wrong.status, file.exists()), (1, False), wrong)
            for user in ("root", "resize"):
                cluster.ok_as(user, *save, endpoints=cluster.endpoint("n2"))
            with Cluster(members=1, options=("--restore", file)) as restored:
                self.assertEqual(restored.ok("get", "late", options=cluster.options_of("root"))["entries"][0]["value"], "1")

    def test_a_member_without_a_checkpoint_explains_why_it_has_no_backup(self) -> None:
        with Cluster() as cluster:
            for name in ("n1", "n2", "n3"):
                cluster.kill(name)
            for file in (cluster.dir / "n1").glob("state.db*"):
                file.unlink()  # The first checkpoint may or may not have been written.
            cluster.start("n1")
            save = ("--timeout", "1s", "snapshot", "save", "--serializable", cluster.dir / "backup")
            eventually(lambda: b"no state to back up" in cluster.run(*save, endpoints=cluster.endpoint("n1")).err, "the cause is named")

    def test_a_serializable_login_permits_nothing_else_and_ends_with_its_password(self) -> None:
        with WithUsers() as cluster:
            cluster.add_user("ana", "read,administer cluster", "read,write keys:")
            cluster.enable()
            login = {"user": "ana", "password": password_of("ana"), "serializable": True}
            token = cluster.post("auth/logIn", login)[1]["token"]
            self.assertEqual(cluster.post("auth/logIn", login)[1]["token"], token)
            self.assertEqual(cluster.post("auth/logIn", login | {"reuse": True})[0], 400)
            file = cluster.file("local", token)

            def status(member: str) -> int:
                return cluster.post("cluster/status", {}, f"Bearer {token}", member)[0]
            self.assertEqual((status("n1"), status("n2")), (200, 401))
            for words in (("put", "a", "1"), ("get", "a", "--serializable"), ("snapshot", "save", cluster.dir / "file"), ("user", "list")):
                self.assertIn("token is invalid", cluster.refusal(file, *words, endpoints=cluster.endpoint("n1")), words)
            cluster.ok("user", "passwd", "ana", "--password-file", cluster.file("new", "another password"))
            eventually(lambda: status("n1") == 401, "the new password ends the login")


if __name__ == "__main__":
    unittest.main()
