"""Watches and follow() on one member. faults_test.py moves them between members."""
import itertools
import time

from asyncio_split import front_end_cases
from scenario import Scenario, encoded, throughout, until


class Watches(Scenario):
    def test_a_watch_replays_the_history_and_continues_in_whole_revisions(self):
        client, other = self.connect(), self.prefix + "other"
        first, second = {self.key: "1", other: "2"}, {self.key: None, other: ""}
        start = self.cluster.write(first)
        watch = client.open("watch", prefix=self.prefix, **{"from": start})
        self.expect_revision(client, watch, start, first)
        self.cluster.write({self.name + "0": "outside"})
        self.expect_revision(client, watch, self.cluster.write(second), second)

    def test_a_watch_of_future_changes_misses_nothing_while_it_is_disconnected(self):
        client = self.connect()
        self.cluster.write({self.key: "before"})
        watch = client.open("watch", prefix=self.prefix)
        self.proxy.refuse()
        missed = [(self.cluster.write({self.key: text}), {self.key: text}) for text in "abc"]
        self.proxy.heal()
        for revision, values in missed:
            self.expect_revision(client, watch, revision, values)

    def write_large_revision(self):
        """The member splits this revision after 1 MiB, and the connection breaks during the second part."""
        values = {f"{self.prefix}{number:02}": f"{number:02}" * 50_000 for number in range(15)}
        self.proxy.cut_after(1_350_000)
        revision = self.cluster.write(values)
        until(lambda: self.proxy.bytes_until_cut is None, "the connection is cut")
        return revision, values

    def test_a_revision_above_1_mib_arrives_whole_and_once(self):
        client, small = self.connect(), {self.key: "small"}
        watch = self.watch(client)
        self.expect_revision(client, watch, self.cluster.write(small), small)
        self.expect_revision(client, watch, *self.write_large_revision())
        self.expect_revision(client, watch, self.cluster.write(small), small)

    def test_follow_never_shows_half_of_a_revision_above_1_mib(self):
        client = self.connect()
        follower = client.open("follow", prefix=self.prefix)
        _, values = self.write_large_revision()
        while not (shown := client.event(follower, "changed")["values"]):
            pass
        self.assertEqual(sorted(shown), list(values), "not the whole revision")
        self.await_copy(client, follower, values)

    def test_a_watch_that_is_reconnecting_survives_a_compaction(self) -> None:
        client = self.connect()
        watch = self.watch(client)
        self.expect_revision(client, watch, self.cluster.write({self.key: "1"}), {self.key: "1"})
        self.proxy.refuse()
        missed = self.cluster.write({self.key: "2"})
        self.cluster.ok("compact")
        self.proxy.heal()
        self.expect_revision(client, watch, missed, {self.key: "2"})

    def test_compaction_ends_a_watch_and_makes_follow_read_again(self):
        client, kept = self.connect(), self.prefix + "kept"
        watch, follower = self.watch(client), client.open("follow", prefix=self.prefix)
        values = {self.key: "1", kept: "1"}
        self.expect_revision(client, watch, self.cluster.write(values), values)
        self.await_copy(client, follower, values)
        self.proxy.refuse()
        self.cluster.write({self.key: None})
        self.cluster.write({kept: "2"})
        self.cluster.compact_without_grace()
        self.proxy.heal()
        self.assertEqual(client.event(watch, "ended")["error"]["code"], "compacted")
        self.await_copy(client, follower, {kept: "2"})
        self.cluster.write({kept: "3"})
        self.await_copy(client, follower, {kept: "3"})


class Follow(Scenario):
    def test_the_copy_is_complete_from_the_start_and_reports_changes(self):
        client, other = self.connect(), self.prefix + "other"
        revision = self.cluster.write({self.key: "1", self.name + "0": "outside"})
        follower = client.open("follow", prefix=self.prefix)
        snapshot = client.call("snapshot", handle=follower)
        self.assertEqual((snapshot["revision"], snapshot["values"]), (revision, encoded({self.key: "1"})))
        revision = self.cluster.write({self.key: None, other: "2"})
        while (event := client.event(follower, "changed"))["revision"] < revision:
            self.assertEqual(event["values"], snapshot["values"])
        self.assertEqual(event["values"], encoded({other: "2"}))

    def follow_texts(self, client, texts):
        keys = [f"{self.prefix}{number:02}" for number in range(len(texts))]
        self.cluster.write(dict(zip(keys, texts)))
        return client.open("follow", prefix=self.prefix), keys

    def test_typed_getters_parse_values_as_people_write_them(self):
        cases = [("string", "blue", "", "blue"), ("int", "-42", 0, -42), ("int", "\ufeff 7\r\n", 0, 7), ("int", "010", 0, 10),
                 ("float", "2.5\n", 0.5, 2.5), ("float", "3", 0.5, 3), ("duration", "500ms", 1, 500), ("duration", " 10s\n", 1, 10_000),
                 ("duration", "1m30s", 1, 90_000), ("duration", "1h", 1, 3_600_000), ("duration", "2d", 1, 172_800_000),
                 ("duration", "1.1s", 1, 1100), ("duration", "1.005s", 1, 1005), ("duration", "0.25", 1, 250),
                 ("duration", "1.5h0.5s", 1, 5_400_500),
                 *(("bool", text, False, True) for text in ("true", "YES", "On\n", "1")),
                 *(("bool", text, True, False) for text in ("False", "no", " OFF", "0"))]
        client = self.connect()
        follower, keys = self.follow_texts(client, [text for _, text, _, _ in cases])
        for key, (kind, text, default, expected) in zip(keys, cases):
            with self.subTest(kind=kind, text=text):
                self.assertEqual(client.call("setting", handle=follower, key=key, type=kind, default=default)["value"], expected)
                self.assertEqual(client.call("setting", handle=follower, key=self.key, type=kind, default=default)["value"], default)

    def test_a_malformed_value_returns_the_default_and_is_reported_once(self):
        cases = [("int", "four", 4), ("int", "1.5", 4), ("int", "12 cats", 4), ("int", "", 4), ("float", "1,5", 0.5),
                 ("bool", "maybe", True), *(("duration", text, 250) for text in ("soon", "-1s", ".5s", "1.s", "0.5ms", "1.0001s"))]
        client = self.connect()
        follower, keys = self.follow_texts(client, [text for _, text, _ in cases])
        for (key, (kind, text, default)), _ in itertools.product(zip(keys, cases), range(2)):
            self.assertEqual(client.call("setting", handle=follower, key=key, type=kind, default=default)["value"], default, text)
        until(lambda: all(key in client.log() for key in keys), "every malformed value is reported")
        self.assertEqual([sum(key in line for line in client.log().splitlines()) for key in keys], [1] * len(keys))

    def test_the_copy_outlasts_an_outage_and_reports_its_age(self):
        client = self.connect()
        self.cluster.write({self.key: "old"})
        follower = client.open("follow", prefix=self.prefix)

        def age():
            return client.call("snapshot", handle=follower)["age_ms"] / 1000
        self.proxy.stall()
        stalled = time.monotonic()
        self.cluster.write({self.key: "new"})
        throughout(6, lambda: client.call("snapshot", handle=follower)["values"] == encoded({self.key: "old"}), "the copy is kept")
        outage = time.monotonic() - stalled
        self.assertGreater(age(), outage - 3)  # A stalled client reads its last heartbeat late.
        self.proxy.heal()
        self.await_copy(client, follower, {self.key: "new"})
        # The age is the time since the last confirmation, so it stays low although no key changes.
        time.sleep(2.5)
        until(lambda: age() < 2, "the age of an idle copy is low")


class Restore(Scenario):
    def test_a_restore_ends_a_watch_and_the_client_continues_in_the_new_cluster(self):
        client, later, backup = self.connect(), self.prefix + "later", self.cluster.dir / "backup"
        self.cluster.write({self.key: "saved"})
        self.cluster.ok("snapshot", "save", backup)
        watch, follower = self.watch(client), client.open("follow", prefix=self.prefix)
        self.expect_revision(client, watch, client.put(later, "lost"), {later: "lost"})
        self.await_copy(client, follower, {self.key: "saved", later: "lost"})
        self.cluster.restore(backup)
        self.assertEqual(client.event(watch, "ended")["error"]["code"], "history_changed")
        self.await_copy(client, follower, {self.key: "saved"})
        revision = client.put(self.key, "restored")
        self.assertEqual(revision, int(self.cluster.entry(self.key)["modRevision"]))
        self.await_copy(client, follower, {self.key: "restored"})
        client.release(self.hold(client))


load_tests = front_end_cases(Watches, Follow.test_the_copy_is_complete_from_the_start_and_reports_changes)
