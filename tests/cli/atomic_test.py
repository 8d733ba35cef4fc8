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
    server_options = ("--max-txn-ops", "128")  # the default of release 0.5.0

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


if __name__ == "__main__":
    unittest.main()
