"""The past of keys: get at a revision or time, in any order; history."""
import datetime
import unittest

from cluster import eventually
from single_node import SingleNode


class Past(SingleNode):
    def values(self, *words):
        return {entry["key"]: entry["value"] for entry in self.ok("get", *words)["entries"]}

    def test_every_revision_can_be_read(self):
        first = self.ok("put", "past/a", "1")["revision"]
        self.ok("put", "past/b", "2")
        self.ok("put", "past/a", "3")
        self.ok("del", "past/b")
        expected = [{"past/a": "1"}, {"past/a": "1", "past/b": "2"}, {"past/a": "3", "past/b": "2"}, {"past/a": "3"}]
        self.assertEqual([self.values("past/", "--prefix", "--revision", first + number) for number in range(4)], expected)
        self.assertEqual(self.run_cli("get", "past/b", "--revision", first + 1, text=True).out, b"2\n")
        self.assert_refused(self.run_cli("get", "past/b", "--revision", first, text=True), 1, "past/b", f"at revision {first}")
        self.assert_refused(self.run_cli("get", "past/b", "--revision", first + 1000), 1, str(first + 1000))

    def test_a_compacted_revision_is_refused_with_the_first_there_is(self):
        self.ok("put", "compacted", "1")
        newest = self.ok("put", "compacted", "2")["revision"]
        self.ok("compact", newest)
        self.assertEqual(self.values("compacted", "--revision", newest), {"compacted": "2"})
        self.assert_refused(self.run_cli("get", "compacted", "--revision", newest - 2), 1, "compacted", str(newest - 2))

    def test_a_time_leads_to_what_was_there_then(self):
        changed = self.ok("put", "timed", "old") and self.ok("get", "timed")["entries"][0]["changed"]
        # Until the clock shows another second: a time of whole seconds includes what was changed in that second.
        def is_later():
            self.ok("put", "timed", "new")
            return self.ok("get", "timed")["entries"][0]["changed"] >= int(changed) + 1
        eventually(is_later, "the clock goes on")
        self.assertEqual(self.values("timed", "--at", f"@{changed}"), {"timed": "old"})
        self.assertEqual(self.values("timed", "--at", "now"), {"timed": "new"})
        moment = datetime.datetime.fromtimestamp(changed, datetime.timezone.utc)
        self.assertEqual(self.values("timed", "--at", moment.isoformat(timespec="milliseconds")), {"timed": "old"})
        self.assertIn("timed", self.values("timed", "--at", f"{moment:%Y-%m-%d %H:%M:%S} UTC"))

    def test_a_time_before_the_history_is_refused(self):
        self.assert_refused(self.run_cli("get", "any", "--at", "3 weeks ago"), 1, "history")
        self.assert_refused(self.run_cli("get", "any", "--at", "last year"), 2, "--at", "'last year'", "2 hours ago")
        self.assert_refused(self.run_cli("get", "any", "--at", "2200-01-01"), 2, "in the future")
        self.assert_refused(self.run_cli("get", "any", "--at", "1h", "--revision", "3"), 2, "--at", "--revision")

    def test_keys_come_in_any_order(self):
        for name, value in (("b", "1"), ("a", "3"), ("c", "2"), ("b", "4")):
            self.ok("put", f"sorted/{name}", value)
        def order(*words):
            return "".join(entry["key"][-1] for entry in self.ok("get", "sorted/", "--prefix", *words)["entries"])
        self.assertEqual([order("--sort", by) for by in ("key", "create", "mod", "value")], ["abc", "bac", "acb", "cab"])
        self.assertEqual(order("--sort", "version", "--descending", "--limit", "1"), "b")
        self.assertEqual(order("--descending"), "cba")
        self.assert_refused(self.run_cli("get", "sorted/", "--sort", "age"), 2, "--sort", "age")


class History(SingleNode):
    def test_changes_come_newest_first_with_what_they_replaced(self):
        first = self.ok("put", "told", "blue")["revision"]
        self.ok("put", "told", "green")
        self.ok("put", "told/other", "x")
        self.ok("del", "told")
        found = self.ok("history", "told")
        self.assert_keys(found, "changes")
        changes = found["changes"]
        self.assert_keys(changes[0], "type", "key", "value", "create_revision", "mod_revision", "version", "changed", "changed_by", "previous")
        self.assertEqual([(change["type"], change["value"], change["previous"] and change["previous"]["value"], change["mod_revision"])
                          for change in changes],
                         [("delete", "", "green", first + 3), ("put", "green", "blue", first + 1), ("put", "blue", None, first)])
        self.assertEqual([change["mod_revision"] for change in self.ok("history", "told", "--prefix", "--limit", "2")["changes"]],
                         [first + 3, first + 2])

    def test_the_table_is_for_people(self):
        self.ok("put", "table", "blue")
        self.ok("put", "table", "\x1b[2J" + "x" * 100)
        lines = self.run_cli("history", "table", text=True).out.decode().splitlines()
        self.assertRegex(lines[0], r"^REVISION  TIME +AGE +KEY +CHANGE +FROM  TO$")
        self.assertRegex(lines[1], r'^\d+ +\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \S+ +\S+ +table +changed +blue +"\\x1b\[2Jx+"\.\.\.$')
        self.assertRegex(lines[2], r"^\d+ .* table +created +- +blue$")
        self.assertLessEqual(max(map(len, lines)), 140)

    def test_a_key_without_a_change_is_not_found(self):
        self.assert_refused(self.run_cli("history", "never"), 1, "never")
        self.assertEqual(self.ok("history", "never/", "--prefix"), {"changes": []})


if __name__ == "__main__":
    unittest.main()
