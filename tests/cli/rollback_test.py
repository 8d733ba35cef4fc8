"""diff and rollback: what differs from a state of the past, and the way back to it."""
import unittest

from single_node import SingleNode


class Rollback(SingleNode):
    def setUp(self):
        self.name = self.id().rsplit(".", 1)[1]
        for key, value in (("changed", "1"), ("deleted", "2"), ("same", "3")):
            self.then = self.put(key, value)
        self.put("changed", "9")
        self.ok("del", f"{self.name}/deleted")
        self.now = self.put("created", "8")

    def put(self, key, value, *words):
        return self.ok("put", f"{self.name}/{key}", value, *words)["revision"]

    def state(self):
        return {entry["key"].split("/")[1]: (entry["value"], entry["version"])
                for entry in self.ok("get", f"{self.name}/", "--prefix")["entries"]}

    def test_diff_shows_what_goes_and_what_comes(self):
        done = self.run_cli("diff", f"{self.name}/", "--from", self.then, text=True)
        name = self.name
        self.assertEqual(done.out.decode().splitlines(),
                         [f"--- {name}/ at revision {self.then}", f"+++ {name}/ at revision {self.now}", f"- {name}/changed = 1",
                          f"+ {name}/changed = 9", f"+ {name}/created = 8", f"- {name}/deleted = 2"])
        found = self.ok("diff", f"{name}/", "--from", self.then, "--to", self.then + 1)
        self.assertEqual(found, {"from": self.then, "to": self.then + 1, "changes": [
            {"key": f"{name}/changed", "before": {"value": "1", "lease": ""}, "after": {"value": "9", "lease": ""}}]})
        self.assertEqual(self.run_cli("diff", f"{name}/", "--from", self.now, text=True).out, b"")

    def test_everything_goes_back_at_one_revision_and_what_is_the_same_stays_untouched(self):
        done = self.ok("rollback", f"{self.name}/", "--prefix", "--to", self.then)
        self.assertEqual((done["from"], done["to"], done["revision"]), (self.now, self.then, self.now + 1))
        self.assertEqual([change["key"].split("/")[1] for change in done["changes"]], ["changed", "created", "deleted"])
        self.assertEqual(self.state(), {"changed": ("1", 3), "deleted": ("2", 1), "same": ("3", 1)})
        again = self.run_cli("rollback", f"{self.name}/", "--prefix", "--to", self.then, text=True)
        self.assertEqual((again.status, again.out), (0, b"nothing to change\n"))

    def test_one_key_goes_back_alone(self):
        self.ok("rollback", f"{self.name}/deleted", "--to", self.then)
        self.assertEqual(self.state(), {"changed": ("9", 2), "created": ("8", 1), "deleted": ("2", 1), "same": ("3", 1)})

    def test_a_dry_run_changes_nothing_and_shows_the_same(self):
        before = self.state()
        words = ("rollback", f"{self.name}/", "--prefix", "--to", self.then)
        dry = self.run_cli(*words, "--dry-run", text=True).out.decode().splitlines()
        self.assertEqual(self.state(), before)
        wet = self.run_cli(*words, text=True).out.decode().splitlines()
        self.assertEqual((dry[:-1], dry[-1]), (wet[:-1], "dry run: nothing was changed"))
        self.assertEqual(wet[-1], f"revision {self.now + 1}")

    def test_a_key_comes_back_with_its_lease_or_not_at_all(self):
        kept, ended = (self.ok("lease", "grant", "10m")["lease"] for _ in range(2))
        self.put("kept", "1", "--lease", kept)
        then = self.put("ended", "1", "--lease", ended)
        self.ok("del", f"{self.name}/kept")
        self.ok("lease", "revoke", ended)
        done = self.run_cli("rollback", f"{self.name}/", "--prefix", "--to", then, "--include-held")
        self.assertEqual(done.status, 0, done)
        self.assertIn(f"{self.name}/ended is not rolled back", done.err.decode())
        self.assertEqual(self.ok("get", f"{self.name}/kept")["entries"][0]["lease"], kept)
        self.assertNotIn("ended", self.state())

    def test_a_key_that_never_was_is_refused(self):
        words = ("--to", self.then)
        self.assert_refused(self.run_cli("rollback", f"{self.name}/", *words), 1, f"no key {self.name}/, now", "--prefix", f"{self.name}/changed")
        self.assert_refused(self.run_cli("rollback", f"{self.name}/chnaged", *words, "--dry-run"), 1, "chnaged")
        self.assert_refused(self.run_cli("rollback", f"{self.name}-x/", "--prefix", *words), 1, f"starts with {self.name}-x/, now")
        done = self.run_cli("diff", f"{self.name}-x/", "--from", self.then, text=True)
        self.assertEqual((done.status, done.out), (0, b""), done)
        self.assertIn(f"{self.name}-x/", done.err.decode())

    def test_a_revision_that_cannot_be_read_is_refused(self):
        self.assert_refused(self.run_cli("rollback", self.name, "--to", self.now + 1000), 1, str(self.now + 1000))
        self.assert_refused(self.run_cli("rollback", self.name), 2, "--to")
        self.assert_refused(self.run_cli("rollback", self.name, "--to", "0"), 2, "--to", "first revision")
        self.assert_refused(self.run_cli("diff", self.name, "--from", "whenever"), 2, "--from", "whenever")


if __name__ == "__main__":
    unittest.main()
