"""An import or a rollback is one revision if it fits in one request, and is checked against the rules before it is split."""
import json
import unittest

from held_keys_test import relay
from single_node import SingleNode


class Changes(SingleNode):
    def setUp(self) -> None:
        name = self.id().rsplit(".", 1)[1]
        self.prefix = f"{name[-12:]}/"
        self.path = self.cluster.dir / f"{name}.json"

    def command(self, values: dict[str, str], *options: str) -> tuple[str, ...]:
        self.path.write_text(json.dumps(values), encoding="utf-8")
        return ("import", str(self.path), "--prefix", self.prefix, *options)

    def revisions(self) -> list[int]:
        return [entry["mod_revision"] for entry in self.ok("get", self.prefix, "--prefix")["entries"]]

    def assert_only_splits(self, *words: str) -> None:
        """The change is rejected with --atomic, and is otherwise split with a message."""
        before = self.revisions()
        for options in (("--atomic",), ("--atomic", "--dry-run")):
            self.assert_refused(self.run_cli(*words, *options), 1, "cannot hold", "--atomic", "no keys were changed")
        self.assert_refused(self.run_cli(*words, "--dry-run"), 0, "would not be atomic")
        self.assertEqual(self.revisions(), before)
        self.assert_refused(self.run_cli(*words, options=("--timeout", "30s")), 0, "several transactions", "is not atomic")


def numbered(count: int, value: str = "x") -> dict[str, str]:
    return {f"{number:05}": value for number in range(count)}


class DefaultLimits(Changes):
    def test_a_watcher_sees_10000_keys_at_one_revision(self) -> None:
        first = self.ok(*self.command(numbered(10_000, "old")))["revision"]
        watcher = self.spawn("watch", self.prefix, "--prefix", "--from-revision", first)
        self.assertEqual(self.ok(*self.command(numbered(10_000, "n" * 100), "--atomic"))["revision"], first + 1)
        self.assertEqual(self.ok("rollback", self.prefix, "--prefix", "--to", first)["revision"], first + 2)
        for revision, value in enumerate(("old", "n" * 100, "old"), first):
            events = [watcher.json() for _ in range(10_000)]
            self.assertEqual({(event["mod_revision"], event["value"]) for event in events}, {(revision, value)})

    def test_a_change_is_split_above_10000_keys(self) -> None:
        self.assert_only_splits(*self.command(numbered(10_001)))
        self.assertEqual(len(self.revisions()), 10_001)

    def test_a_dry_run_predicts_the_limit_of_bytes(self) -> None:
        self.ok("put", self.prefix + "z", "deleted")
        key = len(self.prefix) + 1
        room = 1536 * 1024 - 2 * (3 * key + 1) - (4 * key + 2) - 1000  # two puts and a delete
        self.ok(*self.command({"a": "x" * room, "b": "x" * 1000}, "--delete", "--atomic", "--dry-run"))
        self.ok(*self.command({"a": "x" * room, "b": "x" * 1000}, "--delete", "--atomic"))
        self.ok("put", self.prefix + "z", "deleted")
        self.assert_only_splits(*self.command({"a": "y" * room, "b": "y" * 1001}, "--delete"))

    def test_a_conflict_names_the_key_and_writes_nothing(self) -> None:
        # The reads name only the prefix, so the first request with this key is the transaction.
        key = self.prefix + "00150"
        with relay(self.cluster.endpoints, key.encode(), lambda: self.ok("put", key, "other")) as endpoint:
            done = self.run_cli(*self.command(numbered(300)), endpoints=endpoint, options=("--no-discovery", "--timeout", "30s"))
        self.assert_refused(done, 1, f"{key} was changed")
        self.assertEqual(len(self.revisions()), 1)


class SmallTransactions(Changes):
    server_options = ("--max-txn-ops", "128")

    def test_the_limit_of_the_member_splits_imports_and_rollbacks(self) -> None:
        first = self.ok(*self.command(numbered(128), "--atomic"))["revision"]
        self.assert_only_splits(*self.command(numbered(300, "new")))
        self.assertEqual(len(set(self.revisions())), 3)
        self.assert_only_splits("rollback", self.prefix, "--prefix", "--to", str(first))
        self.assertEqual(len(self.revisions()), 128)

    def test_all_violations_of_rules_are_listed_before_any_write(self) -> None:
        self.ok("put", self.prefix + "prod/kept", "1")
        self.ok("rule", "set", f"key:{self.prefix}workers", "--type", "int", "--min", "1", "--max", "64")
        self.ok("rule", "set", f"keys:{self.prefix}prod/", "--no-delete")
        before = self.revisions()
        for count, options in ((1, ("--dry-run",)), (1, ()), (300, ())):
            with self.subTest(count=count, options=options):
                done = self.run_cli(*self.command(numbered(count) | {"workers": "65"}, "--delete", *options), text=True)
                self.assertEqual(done.status, 1, done)
                for text in (f"{self.prefix}workers", f"{self.prefix}prod/kept", "2 changes violate"):
                    self.assertIn(text, done.err.decode())
                self.assertEqual(b"workers = 65" in done.out, bool(options), done)
                self.assertEqual(self.revisions(), before)
        self.ok(*self.command(numbered(300) | {"workers": "64"}))

    def set_quota(self, size: str) -> None:
        self.ok("quota", "set", self.prefix[:-1], f"keys:{self.prefix}", "--memory", size)

    def test_a_change_that_exceeds_a_quota_writes_no_part(self) -> None:
        self.set_quota("100KiB")
        for options in (("--dry-run",), ()):
            done = self.run_cli(*self.command(numbered(300), *options))
            self.assertNotEqual(done.status, 0, done)
            self.assertRegex(done.err.decode(), "after 128 of 300 keys, so no keys were changed.*quota.*use 0 B of 100 KiB, would use")
        self.assertEqual(self.revisions(), [])

    def test_renames_and_rollbacks_pass_above_a_quota(self) -> None:
        first = self.ok("put", self.prefix + "a", "good value")["revision"]
        self.ok(*self.command({f"old/{key}": "x" for key in numbered(300)} | {"a": "bad"}))
        self.set_quota("1KiB")
        self.ok(*self.command({f"new/{key}": "x" for key in numbered(300)} | {"a": "bad"}, "--delete"))
        self.ok("rollback", self.prefix, "--prefix", "--to", first)
        self.assertEqual(len(self.revisions()), 1)

    def test_a_shrinking_change_passes_above_a_quota_whatever_the_sizes_of_its_keys(self) -> None:
        self.ok(*self.command({f"{name}{key}": "x" * size for name, size in (("a", 700), ("y", 10)) for key in numbered(300)}))
        self.set_quota("1KB")
        self.ok(*self.command(numbered(300, "x" * 700), "--delete"))
        self.assertEqual(len(self.revisions()), 300)

    def test_deletions_come_first_if_nothing_else_fits(self) -> None:
        self.ok(*self.command({f"z{key}": "x" for key in numbered(200)} | {"zz": "x" * 300_000}))
        self.set_quota("300KiB")
        self.ok(*self.command(numbered(500), "--delete"))
        self.assertEqual(len(self.revisions()), 500)

    def test_a_rollback_skips_the_keys_that_it_may_not_delete(self) -> None:
        first = self.ok("put", self.prefix + "prod/a", "good")["revision"]
        self.ok("rule", "set", f"keys:{self.prefix}prod/", "--no-delete")
        self.ok(*self.command(numbered(200) | {"prod/a": "bad", "prod/b": "added"}))
        for options in (("--dry-run",), ()):
            done = self.run_cli("rollback", self.prefix, "--prefix", "--to", first, *options)
            self.assertEqual((done.status, done.json["skipped"]), (0, [{"key": self.prefix + "prod/b", "reason": "no_delete"}]))
            self.assertIn(b"prod/b, which a --no-delete rule protects", done.err)
            self.assertNotIn(b"--include-held", done.err)
        self.assertEqual([entry["value"] for entry in self.ok("get", self.prefix, "--prefix")["entries"]], ["good", "added"])
        self.assertEqual(self.run_cli("rollback", self.prefix + "prod/b", "--to", first).status, 1)


class LittleMemory(Changes):
    server_options = ("--max-memory", "16MiB", "--max-txn-ops", "128")

    def test_an_import_must_fit_completely_and_top_names_the_keys(self) -> None:
        fitting = self.ok("status")["members"][0]["memory"]["quota"] // 1050
        self.assertIn(b"no keys were changed", self.run_cli(*self.command(numbered(2 * fitting, "x" * 400))).err)
        self.assertEqual(self.revisions(), [])
        self.ok(*self.command(numbered(fitting, "x" * 400)))
        self.assertRegex(self.run_cli("top", text=True).out.decode(), rf"(?s)\n\(keys, mostly {self.prefix}\*\) +\d+% +memory.*usage")
        renamed = {f"n{key}": "x" * 399 for key in numbered(fitting // 2)} | numbered(fitting // 2, "x" * 400)
        self.assertRegex(self.run_cli(*self.command(renamed, "--delete", "--dry-run")).err, b"warning: .*compact the history")


if __name__ == "__main__":
    unittest.main()
