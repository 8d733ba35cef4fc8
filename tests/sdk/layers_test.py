"""follow() with several layers, and the reports of rejected settings."""
from typing import Any

from driver import Driver
from scenario import Scenario, encoded, throughout, until

LOST = "has lost its data"


class Layered(Scenario):
    def setUp(self) -> None:
        super().setUp()
        # Key order differs from the order of the layers.
        self.layers = self.common, self.pay, self.canary = [self.prefix + name for name in ("shared/", "pay/", "pay-canary/")]
        self.file = self.cluster.dir / f"{self.name}.cache"

    def follow(self, client: Driver, **fields: Any) -> int:
        return client.open("follow", **{"layers": self.layers} | fields)

    def await_state(self, client: Driver, follower: int, values: dict[str, str], stale: bool = False) -> dict[str, Any]:
        def matching() -> dict[str, Any] | None:
            snapshot = client.call("snapshot", handle=follower)
            return snapshot if (snapshot["values"], snapshot["stale"]) == (encoded(values), stale) else None
        return until(matching, f"the settings are {values}, and stale is {stale}")

    def watchers(self) -> list[dict[str, Any]]:
        return self.cluster.call("cluster/watchers", keys=[{"prefix": self.prefix}])["watchers"]

    def await_rejected(self, *revisions: int) -> None:
        until(lambda: sorted(int(one["rejectedRevision"]) for one in self.watchers()) == sorted(revisions),
              f"the watchers reject the revisions {revisions}")

    def await_rejecting_watches(self, count: int) -> None:
        """An SDK can reopen a watch at any time, and the new watch is listed before the SDK's report arrives."""
        until(lambda: self.cluster.metric("holdfast_watches_rejecting_settings") == count, f"{count} watches reject their settings")

    def rejections(self) -> list[tuple[str, int]]:
        events = self.cluster.call("events/list", filter={"prefix": self.prefix})["events"]
        return [(event["key"], int(event["id"])) for event in events if event["type"] == "settingsRejected"]


class Layers(Layered):
    def test_a_later_layer_overrides_an_earlier_layer(self) -> None:
        self.cluster.write({self.common + "a": "1", self.common + "b": "1", self.pay + "b": "2", self.prefix + "other/a": "9"})
        client = self.connect()
        follower = self.follow(client)
        self.assertEqual(self.await_state(client, follower, {"a": "1", "b": "2"})["layers"], {"a": self.common, "b": self.pay})
        self.cluster.write({self.canary + "b": "3", self.canary + "a": ""})
        self.assertEqual(self.await_state(client, follower, {"a": "", "b": "3"})["layers"], {"a": self.canary, "b": self.canary})
        self.assertEqual(client.call("setting", handle=follower, key="b", type="int", default=0), {"value": 3})
        self.assertEqual(client.call("setting", handle=follower, key="c", type="int", default=7), {"value": 7})
        self.cluster.write({self.canary + "a": None, self.canary + "b": None, self.pay + "b": None})
        self.await_state(client, follower, {"a": "1", "b": "1"})

    def test_no_snapshot_shows_half_of_a_promotion(self) -> None:
        def move(number: int) -> None:
            source, target = (self.pay, self.canary)[::1 if number % 2 else -1]
            self.cluster.write({source + "v": None, target + "v": "new", self.common + "moves": str(number)})
        self.cluster.write({self.common + "v": "old"})
        move(0)
        client = self.connect()
        opening = [client.send("follow", layers=self.layers)]
        for number in range(1, 61):
            move(number)
            if number % 10 == 0:  # The first reads race with the moves too.
                opening.append(client.send("follow", layers=self.layers))
        for follower in opening:
            client.result(follower)
            self.await_state(client, follower, {"v": "new", "moves": "60"})
            self.assertLessEqual({event["values"]["v"] for event in client.events(follower)}, {b"new".hex()})

    def test_a_watch_of_layers_resumes_and_is_read_again_after_a_compaction(self) -> None:
        client = self.connect()
        follower = self.follow(client)
        until(self.watchers, "the watch is open")
        for compacts in (False, True):
            self.proxy.refuse()
            for layer in self.layers:
                self.cluster.write({layer + layer.removeprefix(self.prefix)[:-1]: str(compacts)})
            if compacts:
                self.cluster.compact_without_grace()
            self.proxy.heal()
            self.await_state(client, follower, dict.fromkeys(("shared", "pay", "pay-canary"), str(compacts)))

    def test_unusable_layers_are_rejected(self) -> None:
        client = self.connect()
        for layers, phrase in (([], "1 to 32"), ([f"{number}/" for number in range(33)], "1 to 32"),
                               (["a/b/", "c/", "a/"], "contains the layer"), (["a/", "a/"], "contains the layer"),
                               (["a/", "pay"], "does not end with a separator")):
            self.assertIn(phrase, client.rejected("invalid_argument", "follow", layers=layers)["message"])
        client.open("follow", layers=[f"{self.prefix}{number}/" for number in range(32)])
        until(self.watchers, "the watch of 32 layers is open")

    def test_a_full_key_in_a_validation_is_a_rejection(self) -> None:
        self.cluster.write({self.pay + "n": "2"})
        error = self.connect().rejected("invalid_argument", "follow", layers=self.layers, validate=self.pay + "n")
        self.assertIn("without the prefix", error["message"])

    def test_validation_and_the_cache_file_apply_to_the_merged_settings(self) -> None:
        self.cluster.write({self.common + "n": "0", self.pay + "n": "2"})
        client = self.connect()
        follower = self.follow(client, validate="n", cache_file=str(self.file))
        self.cluster.write({self.pay + "n": None})
        self.assertIn("must be positive", self.await_state(client, follower, {"n": "2"}, stale=True)["rejection"])
        client.release(follower)
        until(self.file.exists, "the file is written")
        follower = self.follow(client, validate="n", cache_file=str(self.file))
        self.assertEqual(self.await_state(client, follower, {"n": "2"}, stale=True)["layers"], {"n": self.pay})
        client.rejected("invalid_argument", "follow", layers=self.layers[:2], validate="n", cache_file=str(self.file))


class LostLayers(Layered):
    def test_restoring_one_layer_keeps_the_others_also_across_a_restart(self) -> None:
        self.cluster.write({self.common + "a": "1", self.common + "b": "1", self.pay + "n": "2", self.pay + "old": "2"})
        client = self.connect()
        followers = [self.follow(client, validate="n", cache_file=str(self.file)), self.follow(client)]
        self.cluster.wipe()
        self.await_logged(client, LOST, times=2)
        self.cluster.write({self.common + "a": "3"})
        for follower in followers:
            self.await_state(client, follower, {"a": "3", "n": "2", "old": "2"}, stale=True)
        self.assertNotIn(self.common, self.await_logged(client, "still keeping the last settings", times=2))
        client.release(followers[0])

        self.cluster.write({self.common + "a": "4"})
        restarted = self.connect()
        follower = self.follow(restarted, validate="n", cache_file=str(self.file))
        self.await_state(restarted, follower, {"a": "4", "n": "2", "old": "2"}, stale=True)
        self.assertNotIn(self.common, self.await_logged(restarted, LOST))
        self.cluster.write({self.pay + "n": "5"})
        self.await_state(restarted, follower, {"a": "4", "n": "5"})
        self.await_state(client, followers[1], {"a": "4", "n": "5"})

    def test_a_layer_that_was_emptied_during_a_restart_is_not_kept(self) -> None:
        self.cluster.write({self.pay + "n": "2", self.canary + "n": "3"})
        client = self.connect()
        client.release(self.follow(client, cache_file=str(self.file)))
        until(self.file.exists, "the file is written")
        self.cluster.write({self.canary + "n": None})
        self.await_state(client, self.follow(client, cache_file=str(self.file)), {"n": "2"})


class Rejections(Layered):
    def test_a_rejection_is_listed_until_a_later_revision_is_accepted(self) -> None:
        client = self.connect()
        self.follow(client, validate="n")
        self.follow(client, layers=self.layers[:2], validate="n")
        self.await_rejected(0, 0)
        first = self.cluster.write({self.canary + "n": "0"})
        self.await_rejected(first, 0)
        second = self.cluster.write({self.pay + "n": "-1"})
        self.await_rejected(second, second)
        self.await_rejecting_watches(2)
        self.cluster.write({self.canary + "n": None, self.pay + "n": "1"})
        self.await_rejected(0, 0)
        self.await_rejecting_watches(0)
        until(lambda: self.rejections() == [(self.pay, second), (self.canary, first)], "each rejection has one event")

    def test_a_client_reports_again_after_a_reconnection_and_after_a_start_from_its_file(self) -> None:
        client, options = self.connect(), {"prefix": self.pay, "validate": self.pay + "n", "cache_file": str(self.file)}
        self.cluster.write({self.pay + "n": "1"})
        follower = client.open("follow", **options)
        revision = self.cluster.write({self.pay + "n": "0"})
        self.await_rejected(revision)
        self.proxy.refuse()
        self.await_rejected()
        self.proxy.heal()
        self.await_rejected(revision)
        client.release(follower)
        self.await_rejected()
        self.cluster.write({"unrelated": "1"})
        client.open("follow", **options)
        self.await_rejected(revision)
        until(self.rejections, "the rejection has an event")
        throughout(0.5, lambda: self.rejections() == [(self.pay, revision)], "there is one event")

    def test_watchers_have_the_name_of_their_client(self) -> None:
        client = self.connect()
        self.follow(client)
        self.assertRegex(until(self.watchers, "the watch is open")[0]["name"], r"^\S+@\S+:\d+$")
        name = "pay 100% +é/\U0001f600"
        named = self.start(HOLDFAST_ENDPOINTS=",".join(self.route.endpoints()), HOLDFAST_CLIENT_NAME=name)
        named.call("connect")
        named.open("resolver", service=self.name)
        until(lambda: [one["name"] for one in self.cluster.call("cluster/watchers", service=self.name)["watchers"]] == [name],
              "the resolver is listed")
