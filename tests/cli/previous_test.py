"""What a change replaced: put, del and watch with --prev; deletions under a condition; watches of some changes."""
import unittest

from single_node import SingleNode


class Previous(SingleNode):
    def test_put_shows_what_it_replaced(self):
        created = self.ok("put", "prev/a", "1", "--prev")
        self.assert_keys(created, "revision", "previous")
        self.assertIsNone(created["previous"])
        replaced = self.ok("put", "prev/a", "2", "--prev")["previous"]
        self.assertEqual((replaced["value"], replaced["mod_revision"]), ("1", created["revision"]))
        self.assertRegex(self.run_cli("put", "prev/a", "3", "--prev", text=True).out.decode(), r"^revision \d+, was 2\n$")
        self.assertRegex(self.run_cli("put", "prev/b", "", "--prev", text=True).out.decode(), r"^revision \d+, created\n$")
        self.assertRegex(self.run_cli("put", "prev/b", "x", "--prev", text=True).out.decode(), r'^revision \d+, was ""\n$')

    def test_a_condition_counts_with_the_previous_value_as_without(self):
        first = self.ok("put", "both", "1", "--prev", "--if-revision", "0")["revision"]
        for words in ([], ["--prev"]):
            self.assert_refused(self.run_cli("put", "both", "2", "--if-revision", first + 7, *words), 1, "both", str(first))
            self.assert_refused(self.run_cli("put", "nobody", "2", "--if-revision", first, *words), 1, "nobody", "does not exist")
        self.assertEqual(self.ok("put", "both", "2", "--prev", "--if-revision", first)["previous"]["value"], "1")

    def test_del_shows_what_it_deleted(self):
        for name in "abc":
            self.ok("put", f"gone/{name}", name)
        one = self.ok("del", "gone/a", "--prev")
        self.assert_keys(one, "revision", "deleted", "previous")
        self.assertEqual([entry["value"] for entry in one["previous"]], ["a"])
        done = self.run_cli("del", "gone/", "--prefix", "--prev", text=True)
        self.assertRegex(done.out.decode(), r"^2 deleted, revision \d+\n  was gone/b = b\n  was gone/c = c\n$")
        nothing = self.run_cli("del", "gone/a", "--prev")
        self.assert_refused(nothing, 1, "gone/a")
        self.assertEqual(nothing.json["previous"], [])

    def test_del_shows_more_than_fits_into_one_answer(self):
        values = {f"wide/{number:02}": chr(ord("a") + number) * 100_000 for number in range(20)}
        for key, value in values.items():
            self.ok("put", key, value)
        done = self.ok("del", "wide/", "--prefix", "--prev")
        self.assertEqual({entry["key"]: entry["value"] for entry in done["previous"]}, values)

    def test_del_only_of_what_was_seen(self):
        first = self.ok("put", "seen", "1")["revision"]
        second = self.ok("put", "seen", "2")["revision"]
        for words in ([], ["--prev"]):
            self.assert_refused(self.run_cli("del", "seen", "--if-revision", first, *words), 1, "seen", str(second))
        self.assertEqual(self.ok("del", "seen", "--if-revision", second)["deleted"], 1)
        self.assert_refused(self.run_cli("del", "seen", "--if-revision", "1", "--prefix"), 2, "--prefix")

    def test_watch_shows_what_each_change_replaced(self):
        first = self.ok("put", "watched/a", "1")["revision"]
        self.ok("put", "watched/a", "2")
        self.ok("del", "watched/a")
        watcher = self.spawn("watch", "watched/", "--prefix", "--prev", "--from-revision", first)
        events = [watcher.json() for _ in range(3)]
        self.assert_keys(events[0], "type", "key", "value", "create_revision", "mod_revision", "version", "changed", "changed_by",
                         "previous")
        self.assertEqual([event["previous"] and event["previous"]["value"] for event in events], [None, "1", "2"])
        text = self.spawn("watch", "watched/a", "--prev", "--from-revision", first, options=())
        self.assertEqual([text.line() for _ in range(3)],
                         [f"put watched/a = 1  (revision {first}, created)", f"put watched/a = 2  (revision {first + 1}, was 1)",
                          f"delete watched/a  (revision {first + 2}, was 2)"])

    def test_watch_of_deletions_or_puts_alone(self):
        first = self.ok("put", "some/a", "1")["revision"]
        self.ok("del", "some/a")
        self.ok("put", "some/a", "2")
        self.ok("del", "some/a")
        deletions = self.spawn("watch", "some/a", "--no-puts", "--from-revision", first)
        self.assertEqual([deletions.json()["mod_revision"] for _ in range(2)], [first + 1, first + 3])
        puts = self.spawn("watch", "some/a", "--no-deletes", "--from-revision", first)
        self.assertEqual([puts.json()["value"] for _ in range(2)], ["1", "2"])
        self.assert_refused(self.run_cli("watch", "some/a", "--no-puts", "--no-deletes"), 2, "--no-puts")


if __name__ == "__main__":
    unittest.main()
