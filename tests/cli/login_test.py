"""Whom a command acts as: logins, tokens, their files, and the prompt for a password."""
import os
import pathlib
import shutil
import signal
import termios
import time
import unittest

from cluster import BIN, Done, eventually
from terminal_test import Session
from with_users import WithUsers, password_of


class Logins(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(WithUsers(members=1))
        for user in ("ana", "bob"):
            cls.cluster.add_user(user, f"read,write keys:{user} locks:{user} services:{user}")
        cls.cluster.enable()
        cls.as_root = cls.cluster.variables

    def setUp(self):
        self.cluster.variables = dict(self.as_root)
        self.addCleanup(shutil.rmtree, self.cluster.dir / "state", ignore_errors=True)

    def whoami(self, *options, **how):
        return self.cluster.ok("whoami", options=options, **how)["users"][0]["name"]

    def log_in(self, user, **how):
        return pathlib.Path(self.cluster.ok("login", user, "--password-file", self.cluster.password_file(user), **how)["token_file"])

    def test_a_login_is_kept_for_its_owner_alone_until_logout(self):
        cluster = self.cluster
        cluster.variables = {}
        self.assertIn("invalid user name or password", cluster.refusal(None, "login", "ana", "--password-file", cluster.password_file("bob")))
        saved = self.log_in("ana")
        self.assertTrue(saved.is_relative_to(cluster.dir / "state"))
        self.assertEqual(saved.stat().st_mode & 0o777, 0o600)
        self.assertEqual((self.whoami(), self.whoami("--user", "ana")), ("ana", "ana"))
        self.assertEqual(cluster.run("--user", "bob", "whoami").status, 2, "ana's login is not bob's")
        other_name = cluster.endpoint("n1").replace("127.0.0.1", "localhost")
        self.assertIn("authentication required", cluster.refusal(None, "whoami", endpoints=other_name), "the token stays with its endpoints")

        copies = [cluster.file("ana.copy", saved.read_text()), cluster.file("bob.copy", self.log_in("bob", endpoints=other_name).read_text())]
        self.assertEqual(self.whoami(), "bob")
        cluster.ok("logout")
        self.assertEqual(list(saved.parent.iterdir()), [])
        for copy in copies:
            self.assertIn("log in again", cluster.refusal(copy, "whoami"))
        self.assertIn("not logged in at these endpoints", cluster.refusal(None, "--user", "ana", "logout"))

    def test_a_login_that_does_not_cover_an_endpoint_is_reported(self) -> None:
        self.cluster.variables = {}
        saved = self.log_in("ana")
        other_name = self.cluster.endpoint("n1").replace("127.0.0.1", "localhost")
        endpoints = f"{self.cluster.endpoint('n1')},{other_name}"
        done = self.cluster.run("whoami", endpoints=endpoints)
        self.assertEqual(done.status, 1, done)
        self.assertIn(f"the saved login of ana is not used, because it does not cover {other_name};", done.err.decode())
        os.utime(saved, (0, time.time() - 25 * 3600))
        self.assertNotIn(b"saved login", self.cluster.run("whoami", endpoints=endpoints).err)
        self.log_in("ana", endpoints=endpoints)
        self.assertEqual(self.cluster.run("whoami", endpoints=endpoints).err, b"")

    def test_a_dry_run_needs_the_permission_to_write_each_changed_key(self) -> None:
        cluster = self.cluster
        cluster.add_user("editor", "read keys:app/", "write key:app/a key:app/c key:app/d")

        def dry_run(*names: str) -> Done:
            file = cluster.file("app.env", "".join(f"{name}=1\n" for name in names))
            return cluster.run_as("editor", "import", file, "--prefix", "app/", "--dry-run")
        self.assertEqual(dry_run("a", "c", "d").status, 0)
        denied = dry_run("a", "b", "c", "d")
        self.assertEqual(denied.status, 1, denied)
        self.assertIn(b"write key:app/b", denied.err)
        self.assertEqual(cluster.run("get", "app/a").status, 1)

    def test_a_token_file_that_others_could_read_is_replaced_by_one_that_they_cannot(self):
        path = self.cluster.file("open", "")
        path.chmod(0o644)
        self.cluster.ok("login", "ana", "--password-file", self.cluster.password_file("ana"), "--token-file", path)
        self.assertEqual((path.stat().st_mode & 0o777, self.whoami("--token-file", path)), (0o600, "ana"))

    def test_an_issued_token_ends_with_its_time_a_revocation_or_a_new_password(self):
        cluster = self.cluster
        cluster.add_user("job")
        brief, lasting = cluster.issue("job", "200ms"), cluster.issue("job", "365d")
        eventually(lambda: cluster.run_as(brief, "whoami").status == 1, "the token ends")
        cluster.check_no_secret(cluster.run("user", "list", "job").out, "user list")
        for ending in (("token", "job", "--revoke"), ("passwd", "job", "--password-file", cluster.password_file("bob"))):
            tokens = (lasting, cluster.log_in("job"))
            self.assertEqual([self.whoami("--token-file", token) for token in tokens], ["job", "job"])
            cluster.ok("user", *ending)
            for token in tokens:
                self.assertIn("log in again", cluster.refusal(token, "whoami"))
            lasting = cluster.issue("job")
        self.assertIn("invalid user name or password", cluster.refusal("job", "whoami"))

    def test_tokens_are_listed_and_revoked_by_id(self):
        cluster = self.cluster
        cluster.add_user("ci")
        issued = cluster.run("user", "token", "ci", "--ttl", "1h", text=True)
        self.assertRegex(issued.out.decode(), r"^\S+\n$")
        old, old_id = cluster.file("old", issued.out.decode()), issued.err.decode().split()[-1]
        second = cluster.ok("user", "token", "ci", "--ttl", "2h")
        new = cluster.file("new", second["token"])
        cluster.log_in("ci")

        listed = {token["id"]: token for token in cluster.ok_as(new, "user", "tokens", "ci")["tokens"]}
        self.assertEqual(sorted(token["kind"] for token in listed.values()), ["issued", "issued", "login"])
        self.assertEqual([token["id"] for token in listed.values() if token["current"]], [second["id"]])
        self.assertAlmostEqual(listed[old_id]["expires"], time.time() + 3600, delta=600)
        self.assertRegex(cluster.run("user", "tokens", "ci", text=True).out.decode(), rf"(?m)^{old_id} +issued .* no$")
        for words in (("tokens", "ci"), ("token", "ci", "--revoke-id", old_id)):
            self.assertIn("lacks the permission", cluster.refusal("bob", "user", *words))

        self.assertEqual(cluster.ok_as(new, "user", "token", "ci", "--revoke-id", old_id), {"user": "ci", "id": old_id})
        self.assertIn("log in again", cluster.refusal(old, "whoami"))
        self.assertIn("no token with that ID", cluster.refusal(new, "user", "token", "ci", "--revoke-id", old_id))
        for mistake in ("", second["token"]):
            done = cluster.run("user", "token", "ci", "--revoke-id", mistake)
            self.assertEqual((done.status, second["token"].encode() in done.err), (2, False), done)
        self.assertEqual(self.whoami("--token-file", new), "ci")

    def test_users_change_their_own_password_with_files(self):
        cluster = self.cluster
        cluster.add_user("dan")
        token = cluster.issue("dan")
        second, third = (cluster.file(name, password_of(name)) for name in ("second", "third"))
        passwd = ("user", "passwd", "dan", "--password-file")
        self.assertIn("--current-password-file", cluster.refusal(token, *passwd, second))
        self.assertIn("invalid user name or password", cluster.refusal(token, *passwd, second, "--current-password-file", third))
        self.assertNotIn("--current-password-file", cluster.refusal("bob", *passwd, second))

        self.assertEqual(cluster.ok_as("dan", *passwd, second), {"user": "dan"})
        self.assertIn("log in again", cluster.refusal(token, "whoami"))
        for who, current, new in ((token, second, third), (None, third, second)):
            cluster.ok_as(who, *passwd, new, "--current-password-file", current)
            self.assertEqual(self.whoami("--user", "dan", "--password-file", new), "dan")

    def test_users_change_their_own_password_at_the_terminal(self):
        self.cluster.add_user("eva")
        self.cluster.variables = {}
        self.log_in("eva")
        new = password_of("new")
        changing = self.at_terminal("user", "passwd", "eva")
        changing.see("new password for eva: ")
        shown = changing.enter(new, "repeat the password: ") + changing.enter(new, "current password for eva: ")
        shown += changing.enter(password_of("eva"), "password changed")
        self.cluster.check_no_secret(shown.encode(), "the terminal")
        self.assertEqual((changing.end(), self.whoami("--user", "eva", "--password-file", self.cluster.file("new", new))), (0, "eva"))

    def test_the_command_line_comes_before_variables(self):
        cluster = self.cluster
        token = cluster.issue("bob")
        self.assertEqual((self.whoami(), self.whoami(*cluster.options_of("ana"))), ("root", "ana"))
        self.assertEqual(cluster.run("--user", "ana", "whoami").status, 2, "root's token is not ana's")
        cluster.variables = {"HOLDFAST_USER": "ana", "HOLDFAST_PASSWORD_FILE": str(cluster.password_file("ana"))}
        self.assertEqual((self.whoami(), self.whoami("--token-file", token)), ("ana", "bob"))

    def test_files_are_read_however_they_were_saved(self):
        cluster = self.cluster
        token = cluster.issue("ana").read_text().strip()
        for form in ("{}", "{}\r\n", "\ufeff{}\n\n"):
            self.assertEqual(self.whoami("--user", "ana", "--password-file", cluster.file("saved", form.format(password_of("ana")))), "ana")
            self.assertEqual(self.whoami("--token-file", cluster.file("saved", form.format(f" {token} "))), "ana")
        with cluster.password_file("ana").open() as piped:
            self.assertEqual(self.whoami("--user", "ana", "--password-file", "-", stdin=piped), "ana")
        (cluster.dir / "saved").write_text(password_of("ana") + "\r\n", encoding="utf-16")
        self.assertEqual(self.whoami("--user", "ana", "--password-file", cluster.dir / "saved"), "ana")
        for content, says in ((b"", b"first line"), (password_of("ana").encode("utf-16-le"), b"UTF-8")):
            (cluster.dir / "saved").write_bytes(content)
            done = cluster.run("--user", "ana", "--password-file", cluster.dir / "saved", "whoami")
            self.assertEqual((done.status, says in done.err), (2, True), done)

    def test_a_wrapped_command_is_the_same_user_and_no_process_shows_a_secret(self):
        cluster = self.cluster
        for who, words, count in (("ana", ["lock", "ana/1"], 3), (cluster.issue("ana"), ["lock", "ana/2"], 3),
                                  ("ana", ["register", "ana", "--id", "a", "--address", "127.0.0.1:1"], 2)):
            wrapper = cluster.spawn_as(who, *words, "--", "sh", "-c", '"$0" -o json whoami; exec sleep 1000', BIN / "holdfast")
            wrapper.line()
            self.assertEqual(wrapper.json()["users"][0]["name"], "ana")
            processes = [str(wrapper.pid)]
            for pid in processes:
                for part in ("cmdline", "environ"):
                    cluster.check_no_secret(pathlib.Path(f"/proc/{pid}/{part}").read_bytes(), part)
                children = [pid for path in pathlib.Path(f"/proc/{pid}/task").glob("*/children") for pid in path.read_text().split()]
                processes += children if len(processes) < count else []
            self.assertEqual(len(processes), count)
            wrapper.send(signal.SIGTERM)
            wrapper.end()

    def at_terminal(self, *words):
        session = Session([str(BIN / "holdfast"), *words], self.cluster.environment())
        self.addCleanup(session.hang_up)
        return session

    def test_a_password_is_asked_for_at_the_terminal_and_not_shown(self):
        password = password_of("cem")
        for again, says, status in (("another", "do not match", 2), (password, "user cem added", 0)):
            adding = self.at_terminal("user", "add", "cem")
            adding.see("new password for cem: ")
            shown = adding.enter(password, "repeat the password: ") + adding.enter(again, says)
            self.assertEqual((password in shown, adding.end()), (False, status))
        self.cluster.variables = {}
        asking = self.at_terminal("--user", "cem", "-o", "json", "whoami")
        asking.see("password for cem: ")
        self.assertNotIn(password, asking.enter(password, '"name":"cem"'))
        login = self.at_terminal("login", "cem")
        login.see("password for cem: ")
        self.assertNotIn(password, login.enter(password, "logged in as cem"))
        self.assertEqual((login.end(), self.whoami()), (0, "cem"))

    def test_a_prompt_that_is_interrupted_leaves_the_terminal_as_it_was(self):
        login = self.at_terminal("login", "ana")
        login.see("password for ana: ")
        self.assertFalse(termios.tcgetattr(login.terminal)[3] & termios.ECHO)
        login.type("\x03")
        self.assertEqual(login.end(), -signal.SIGINT)
        self.assertTrue(termios.tcgetattr(login.terminal)[3] & termios.ECHO)


if __name__ == "__main__":
    unittest.main()
