"""follow() when the cluster loses its data, when a permission or a listener fails, and with the values that rules accept."""
import hashlib
import json
import math
import pathlib
import re
import struct
from fractions import Fraction
from typing import Any

from asyncio_split import front_end_cases
from driver import Driver
from scenario import Scenario, encoded, throughout, until

LOST = "has lost its data"
UNIT_MS = {"d": 86_400_000, "h": 3_600_000, "m": 60_000, "s": 1000, "": 1000, "ms": 1}


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def remove_position(file: pathlib.Path) -> None:
    """Converts a cache file to the format of version 0.5.0, as docs/internals/formats/resolver.md specifies it."""
    content = file.read_bytes()
    if content.startswith(b"HFSETTS1"):
        strings, rest = [], content[32:]
        while rest:
            end = 4 + int.from_bytes(rest[:4], "little")
            strings.append(rest[:end])
            rest = rest[end:]
        assert strings[1] == strings[3], "the position must be a value that a later value of its key replaces"
        body = b"".join([strings[0], *strings[3:]])
        file.write_bytes(content[:24] + struct.pack("<Q", crc32c(content[8:24] + body)) + body)
    else:
        record = json.loads(content.partition(b"\n")[2])
        del record["data"]["seen"]
        body = json.dumps(record).encode()
        file.write_bytes(f"holdfast-cache 1 {hashlib.sha256(body).hexdigest()}\n".encode() + body)


class Following(Scenario):
    def setUp(self) -> None:
        super().setUp()
        self.file, self.other = self.cluster.dir / f"{self.name}.cache", self.prefix + "other"
        self.saved = {self.key: "32"}
        self.cluster.write(self.saved)

    def follow(self, client: Driver, **fields: Any) -> int:
        return client.open("follow", prefix=self.prefix, cache_file=str(self.file), **fields)

    def fill_file(self, client: Driver) -> None:
        client.release(self.follow(client))
        until(self.file.exists, "the file is written")

    def follow_both(self, client: Driver) -> list[int]:
        """Settings with and without a validation function take different paths through an SDK."""
        return [self.follow(client, validate=self.key), client.open("follow", prefix=self.prefix)]

    def state(self, client: Driver, follower: int) -> tuple[dict[str, str], bool]:
        snapshot = client.call("snapshot", handle=follower)
        return snapshot["values"], snapshot["stale"]

    def await_current(self, client: Driver, followers: list[int], values: dict[str, str]) -> None:
        for follower in followers:
            until(lambda: self.state(client, follower) == (encoded(values), False), f"the settings are {values} and current")

    def assert_kept(self, client: Driver, followers: list[int], seconds: float = 0) -> None:
        throughout(seconds, lambda: all(self.state(client, one) == (encoded(self.saved), True) for one in followers),
                   "the last settings are kept and stale")

    def await_kept(self, client: Driver, followers: list[int], times: int) -> None:
        self.await_logged(client, LOST, times)
        until(lambda: all(self.state(client, one)[1] for one in followers), "the settings are stale")
        self.assert_kept(client, followers)


class LostData(Following):
    def start_and_wipe(self) -> tuple[Driver, list[int]]:
        client = self.connect()
        followers = self.follow_both(client)
        self.cluster.wipe()
        self.await_kept(client, followers, times=2)
        return client, followers

    def test_the_settings_are_kept_until_a_key_is_written(self) -> None:
        client, followers = self.start_and_wipe()
        self.cluster.write({"unrelated": "1"})
        self.assert_kept(client, followers, seconds=5.5)  # An idle watch reports its progress after 5 s.
        for follower in followers:
            self.assertGreater(client.call("snapshot", handle=follower)["age_ms"], 5000)
            self.assertEqual([event for event in client.events(follower) if event["values"] != encoded(self.saved)], [])
        self.assertIn("restore a backup or write a key", self.await_logged(client, LOST, times=2))

        self.cluster.write({self.other: "1"})
        self.await_current(client, followers, {self.other: "1"})
        self.cluster.write({self.other: None})
        self.await_current(client, followers, {})

    def test_the_settings_outlast_a_compaction_and_a_second_loss(self) -> None:
        client, followers = self.start_and_wipe()
        self.proxy.refuse()
        for number in range(3):
            self.cluster.write({"unrelated": str(number)})
        self.cluster.compact_without_grace()
        self.proxy.heal()
        self.await_reconnection(client)
        self.assert_kept(client, followers, seconds=2)
        self.cluster.wipe()
        self.await_reconnection(client)
        self.assert_kept(client, followers, seconds=2)
        self.await_logged(client, LOST, times=2)
        self.cluster.write(self.saved)
        self.await_current(client, followers, self.saved)

    def await_reconnection(self, client: Driver) -> None:
        client.release(client.open("watch", prefix="unrelated"))

    def test_a_key_that_is_written_and_deleted_during_a_disconnection_ends_the_keeping(self) -> None:
        client, followers = self.start_and_wipe()
        self.proxy.refuse()
        self.cluster.write({self.other: "1"})
        self.cluster.write({self.other: None})
        self.proxy.heal()
        self.await_current(client, followers, {})

    def test_a_restore_is_delivered_even_if_it_has_no_key(self) -> None:
        full, empty = self.cluster.dir / "full", self.cluster.dir / "empty"
        self.cluster.ok("snapshot", "save", full)
        self.cluster.write({self.key: None})
        self.cluster.ok("snapshot", "save", empty)
        self.cluster.write(self.saved)
        client, followers = self.start_and_wipe()
        for backup, values in ((empty, {}), (full, self.saved), (empty, {})):
            self.cluster.restore(backup)
            self.await_current(client, followers, values)
        self.await_logged(client, LOST, times=2)

    def test_a_deletion_that_the_watch_has_missed_is_delivered(self) -> None:
        client = self.connect()
        followers = self.follow_both(client)
        self.cluster.write({self.other: "1"})
        self.await_current(client, followers, self.saved | {self.other: "1"})
        self.proxy.refuse()
        self.cluster.write({self.key: None, self.other: None})
        self.cluster.write({"unrelated": "1"})
        self.cluster.compact_without_grace()
        self.proxy.heal()
        self.await_current(client, followers, {})
        self.assertEqual(client.logged(LOST), [])

    def test_the_last_valid_settings_are_kept_before_and_after_rejected_edits(self) -> None:
        client = self.connect()
        follower = self.follow(client, validate=self.key)
        self.cluster.write({self.key: "0"})
        self.await_logged(client, "must be positive")
        self.cluster.wipe()
        self.await_kept(client, [follower], times=1)
        self.cluster.write({self.key: "-1"})
        self.await_logged(client, "must be positive", times=2)
        self.assert_kept(client, [follower])
        self.cluster.write({self.key: "5"})
        self.await_current(client, [follower], {self.key: "5"})

    def test_a_new_process_starts_from_the_cache_file_and_leaves_it_unchanged(self) -> None:
        client, followers = self.start_and_wipe()
        client.release(followers[0])
        until(self.file.exists, "the file is written")
        content = self.file.read_bytes()
        for _ in range(20):  # The new history passes the cached revision, so that only the epoch differs.
            self.cluster.write({"unrelated": "1"})
        client = self.connect()
        for fields in ({}, {"validate": self.key}):
            follower = self.follow(client, **fields)
            self.assert_kept(client, [follower], seconds=1.2)
            client.release(follower)
        self.assertEqual(self.file.read_bytes(), content)
        self.await_logged(client, LOST, times=2)

        follower = self.follow(client, validate=self.key)
        self.cluster.write(self.saved)
        self.await_current(client, [follower], self.saved)
        client.release(follower)
        self.cluster.write({self.key: None})  # The file must now have a position in the new history.
        self.assertEqual(self.state(client, self.follow(client)), ({}, False))

    def test_a_start_during_the_outage_keeps_the_cached_settings(self) -> None:
        writer = self.connect()
        self.fill_file(writer)
        self.proxy.refuse()
        client = self.connect(timeout_ms=2000)
        follower = self.follow(client, validate=self.key)
        self.cluster.wipe()
        self.proxy.heal()
        self.await_kept(client, [follower], times=1)
        self.cluster.write({self.other: "1"})
        self.await_current(client, [follower], {self.other: "1"})

    def test_cached_settings_that_are_invalid_are_not_kept(self) -> None:
        client = self.connect()
        self.cluster.write({self.key: "0"})
        self.fill_file(client)
        self.cluster.wipe()
        self.await_current(client, [self.follow(client, validate=self.key)], {})
        self.await_logged(client, "must be positive")

    def test_a_file_without_an_epoch_is_compared_by_its_revision(self) -> None:
        client = self.connect()
        self.fill_file(client)
        remove_position(self.file)
        content, revision = self.file.read_bytes(), self.cluster.write({self.key: None})
        follower = self.follow(client)
        self.assertEqual(self.state(client, follower), ({}, False))
        client.release(follower)
        until(lambda: self.file.read_bytes() != content, "the deletion is cached")

        self.file.write_bytes(content)
        self.cluster.wipe()
        follower = self.follow(client)
        self.assert_kept(client, [follower])
        self.proxy.refuse()
        while self.cluster.write({"unrelated": "1"}) < revision + 2:
            pass
        self.cluster.compact_without_grace()
        self.proxy.heal()
        self.await_reconnection(client)
        self.assert_kept(client, [follower], seconds=2)


class WithLogin(Following):
    def test_the_settings_outlast_a_revoked_role_and_the_loss_of_all_users(self) -> None:
        self.cluster.enable()
        self.cluster.add_user("ana", f"read keys:{self.prefix}")
        login = {"user": "ana", "password_file": str(self.cluster.password_file("ana"))}
        client = self.connect(**login)
        followers = self.follow_both(client)
        until(self.file.exists, "the file is written")
        self.cluster.ok("user", "revoke", "ana", "ana")
        until(lambda: not self.file.exists(), "the file is deleted")
        self.saved = {self.key: "33"}
        self.cluster.write(self.saved)
        self.cluster.ok("user", "grant", "ana", "ana")
        self.await_current(client, followers, self.saved)
        until(self.file.exists, "the file is written again")

        del self.cluster.variables["HOLDFAST_TOKEN_FILE"]
        self.cluster.wipe()
        self.await_kept(client, followers, times=2)
        client.release(followers[0])
        client.call("close")  # In TypeScript, only closing the client waits for the last write of the file.
        client = self.connect(**login)
        self.assert_kept(client, [self.follow(client)])


class Listeners(Following):
    def test_a_failing_listener_is_logged_and_receives_later_changes(self) -> None:
        client = self.connect()
        follower = self.follow(client, fail=True)
        for text in "12":
            self.cluster.write({self.key: text})
            while client.event(follower, "changed")["values"] != encoded({self.key: text}):
                pass
        until(lambda: len(client.logged("the listener is broken")) >= 2, "each failure is logged")


def meaning(kind: str, text: str) -> object:
    """Returns what a person means by a value that a rule has accepted."""
    text = text.strip("\ufeff \t\r\n")
    if kind == "bool":
        return text.lower() in ("true", "yes", "on", "1")
    if kind == "duration":
        return sum(Fraction(count) * UNIT_MS[unit] for count, unit in re.findall(r"([\d.]+)([a-z]*)", text))
    return int(text) if kind == "int" else float(text)


class Rules(Scenario):
    PADDINGS = ["{}\n", " \t{}\r\n", "\ufeff{}", "\ufeff {} ", " \ufeff{}", "{}\ufeff", "\ufeff\ufeff{}", "\v{}", "{}\f", "\xa0{}",
                "{}\0", "\u2003{}", "{}\x1c", "{}\x85", "'{}'", "{} #", " " * 60 + "{}", "+{}", "-{}", "+-{}", "-+{}", "++{}", "+ {}"]
    NUMBERS = ["", " ", "+", "-", ".", "0", "-0", "+0", "00", "010", "-010", "0" * 63 + "1", "0" * 64 + "1", "1_000", "1,000", "1 000",
               "0x10", "0b1", "1f", "1d", "1L", "\u0661", "\uff11", "1.", ".5", "-.5", "+.5", "1.0", "1.5", "-0.0", "1..2", "1e3", "1E3",
               "1e+3", "1e-3", "1.e3", ".5e1", ".e1", "1e", "1e+", "e3", "1e03", "1e1.5", "inf", "-Infinity", "nan", "NaN", "0x1p3",
               "0.1", "0.3", *(str(sign * (2 ** bits + step)) for sign in (1, -1) for bits in (31, 32, 53, 63) for step in (-1, 0, 1)),
               "1.7976931348623157e308", "1.7976931348623158e308", "1.7976931348623159e308", "1e309", "2.2250738585072014e-308",
               "2.2250738585072012e-308", "2.2250738585072011e-308", "5e-324", "1e-400", "0e999", "0e99999999999999999999", "-0e-999",
               "1e" + "0" * 60 + "1", "0." + "3" * 62, "0." + "0" * 61 + "1", "9" * 64,
               "1.00000000000000011102230246251565404236316680908203125"]
    DURATIONS = ["0s", "0ms", "-0s", "1d-0s", "1ms", "1S", "1MS", "1 s", "1sec", "1us", "1w", "s", "1m30", "1m 30s", "30s1m", "1s1s",
                 "1m1ms", "1ms1s", "1d2h3m4s5ms", "1.5d", "1.5h0.5s", "0.001s", "0.0001s", "0.5ms", "1.0ms", "1.s", ".5s", "1.005s",
                 "1.5.5s", "1e3s", "0.001", "0.0001", "0.00005m", "0.0000025h", "0.0000003125d", "0.00000015625d", "1.5" + "0" * 60 + "s",
                 "0" * 62 + "1s", "90m", "9000000000s", "9000000000.001s", "8999999999.999s", "9000000000000ms", "9000000000001ms",
                 "104166d16h", "104166d16h1ms", "9223372036854ms", "9223372036854775807ms", "18446744073709551617ms", "213503982335d"]
    WORDS = ["true", "TRUE", "tRuE", "false", "False", "yes", "YES", "no", "No", "on", "ON", "off", "oFF", "1", "0", "", "01", "2", "-0",
             "1.0", "t", "y", "null", "ye\u017f", "true false"]

    def check(self, kind: str, getter: str, texts: list[str], usual: str, defaults: list[Any]) -> None:
        self.cluster.call("config/setRule", rule={"range": {"prefix": self.prefix}, "type": kind})
        accepted = {}
        for number, text in enumerate([*texts, *(padding.format(usual) for padding in self.PADDINGS)]):
            key = f"{self.prefix}{number:03}"
            result = self.cluster.call("config/put", put={"key": key, "value": text}, tolerate=["invalid_argument"])
            if "error" not in result:
                accepted[key] = text
        self.assertTrue(10 < len(accepted) < len(texts), accepted)
        client = self.connect()
        follower = client.open("follow", prefix=self.prefix)
        for key, text in accepted.items():
            with self.subTest(text=text):
                for default in defaults:
                    value = client.call("setting", handle=follower, key=key, type=getter, default=default)["value"]
                    self.assertEqual(float(value) if kind == "number" else value, meaning(kind, text))

    def test_the_getter_reads_every_int_that_a_rule_accepts(self) -> None:
        self.check("int", "int", self.NUMBERS, "42", [77])

    def test_the_getter_reads_every_number_that_a_rule_accepts(self) -> None:
        self.check("number", "float", self.NUMBERS, "2.5", [math.pi])

    def test_the_getter_reads_every_bool_that_a_rule_accepts(self) -> None:
        self.check("bool", "bool", self.WORDS, "on", [True, False])

    def test_the_getter_reads_every_duration_that_a_rule_accepts(self) -> None:
        self.check("duration", "duration", self.NUMBERS + self.DURATIONS, "1m30s", [77])

    def test_a_rejected_write_has_the_reason_of_the_rule(self) -> None:
        self.cluster.call("config/setRule", rule={"range": {"key": self.key}, "type": "int"})
        error = self.connect().rejected("invalid_argument", "put", key=self.key, value=b"four".hex())
        if self.sdk.uses_http:  # The errors of the C++ library have no reason.
            self.assertEqual(error["reason"], "rule_violated")
        self.assertIn(self.key, error["message"])


load_tests = front_end_cases(Listeners)
