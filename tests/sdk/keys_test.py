"""Keys, transactions, and the three outcomes of a write."""
import base64

from asyncio_split import front_end_cases
from scenario import Scenario, until


def put_step(key, text):
    return {"key": key, "value": text.encode().hex()}


class Keys(Scenario):
    def test_a_key_is_written_read_and_deleted(self):
        client = self.connect()
        self.assertIsNone(client.call("get", key=self.key)["entry"])
        revision = client.put(self.key, "blue")
        stored = self.cluster.entry(self.key)
        self.assertEqual((stored["value"], stored["modRevision"]), ("blue", revision))
        self.cluster.write({self.key + "-longer": "other"})
        self.assertEqual(client.call("get", key=self.key)["entry"], put_step(self.key, "blue") | {"revision": revision})
        client.call("delete", key=self.key)
        self.assertIsNone(self.cluster.entry(self.key))
        self.assertIsNotNone(self.cluster.entry(self.key + "-longer"))

    def test_values_keep_their_bytes(self):
        client, key = self.connect(), self.prefix + 'größe "1"\\ 🔒'
        binary, text = bytes(range(256)), '\ufeff "é" \\ \0 🔒\r\n'
        for value, stored in ((binary, {"base64": base64.b64encode(binary).decode()}), (text.encode(), text), (b"", "")):
            client.call("put", key=key, value=value.hex())
            self.assertEqual(self.cluster.entry(key)["value"], stored)
            self.assertEqual(client.call("get", key=key)["entry"]["value"], value.hex())

    def test_a_list_contains_all_pages(self):
        values = {f"{self.prefix}{number:02}": f"{number:02}" * 50_000 for number in range(25)}
        for key, value in (values | {self.name + "0": "outside"}).items():
            self.cluster.write({key: value})
        entries = self.connect().call("list", prefix=self.prefix)["entries"]
        self.assertEqual([entry["key"] for entry in entries], list(values))
        self.assertTrue(all(bytes.fromhex(entry["value"]).decode() == values[entry["key"]] for entry in entries))

    def test_compare_and_swap_rejects_a_stale_revision(self):
        client = self.connect()
        first = client.put(self.key, "first", expected=0)
        client.rejected("revision_mismatch", "put", **put_step(self.key, "again"), expected=0)
        client.put(self.key, "second", expected=first)
        client.rejected("revision_mismatch", "put", **put_step(self.key, "stale"), expected=first)
        self.assertEqual(self.cluster.entry(self.key)["value"], "second")

    def test_a_transaction_runs_one_branch_atomically(self):
        client = self.connect()
        a, b, failed = (self.prefix + name for name in ("a", "b", "failed"))
        revision = self.cluster.write({self.key: "old"})
        transaction = {"compares": [put_step(self.key, "old"), {"key": self.key, "revision": revision}],
                       "then": [put_step(a, "1"), put_step(b, "2"), {"key": self.key}], "otherwise": [put_step(failed, "yes")]}
        self.assertTrue(client.call("transact", **transaction)["succeeded"])
        self.assertEqual(self.cluster.entry(a)["modRevision"], self.cluster.entry(b)["modRevision"])
        self.assertEqual([self.cluster.entry(self.key), self.cluster.entry(failed)], [None, None])
        self.assertFalse(client.call("transact", **transaction)["succeeded"])
        self.assertEqual([self.cluster.entry(key)["version"] for key in (a, failed)], [1, 1])

    def test_concurrent_writes_are_each_applied_once(self):
        client = self.connect()
        writes = [client.send("put", **put_step(self.key, str(number))) for number in range(50)]
        self.assertEqual(len({client.result(write)["revision"] for write in writes}), 50)
        self.assertEqual(self.cluster.entry(self.key)["version"], 50)


class Outcomes(Scenario):
    def put_without_response(self, client):
        """Returns the request and the revision of a put that was applied, and then overwritten by another client."""
        self.proxy.stall_after(self.key)  # Also holds back a retry on another connection.
        request = client.send("put", **put_step(self.key, "first"))
        revision = until(lambda: self.cluster.entry(self.key), "the put is applied")["modRevision"]
        self.cluster.write({self.key: "newer"})
        return request, revision

    def assert_applied_once(self):
        entry = self.cluster.entry(self.key)
        self.assertEqual((entry["value"], entry["version"]), ("newer", 2), "the put was applied twice")

    def test_a_write_whose_response_is_lost_is_applied_once(self):
        client = self.connect()
        request, revision = self.put_without_response(client)
        self.proxy.disconnect()
        self.proxy.heal()
        result = client.result(request)
        self.assert_applied_once()
        self.assertEqual(result["revision"], revision)

    def test_a_transaction_whose_response_is_lost_returns_its_first_result(self):
        client = self.connect()
        self.cluster.write({self.key: "old"})
        self.proxy.withhold_response(self.key)
        request = client.send("transact", compares=[put_step(self.key, "old")], then=[put_step(self.key, "new")], otherwise=[])
        until(lambda: self.cluster.entry(self.key)["value"] == "new", "the transaction is applied")
        self.proxy.disconnect()
        self.assertTrue(client.result(request)["succeeded"])

    def test_a_write_stays_unknown_when_its_retries_are_refused(self):
        client = self.connect(timeout_ms=5000)
        until(lambda: "ok" in client.response(client.send("put", key=self.name, value="")), "the client opens its session")
        request, _ = self.put_without_response(client)
        self.proxy.refuse()
        client.error(request, "unknown")
        self.assert_applied_once()

    def test_a_write_is_unknown_when_its_session_expires_before_the_retry(self):
        client = self.connect()
        request, _ = self.put_without_response(client)
        for lease in self.cluster.leases():
            self.cluster.revoke(lease)
        self.proxy.disconnect()
        self.proxy.heal()
        client.error(request, "unknown")
        self.assert_applied_once()

    def test_an_expired_session_is_replaced(self):
        client = self.connect()
        client.put(self.key, "first")
        for lease in self.cluster.leases():
            self.cluster.revoke(lease)
        client.put(self.key, "newer")
        self.assert_applied_once()

    def test_a_write_that_reaches_no_member_is_rejected(self):
        client = self.connect(timeout_ms=1000)
        self.proxy.refuse()
        client.rejected("unavailable", "put", **put_step(self.key, "never"))
        self.proxy.heal()
        until(lambda: "ok" in client.response(client.send("get", key=self.key)), "the client reconnects")
        self.assertIsNone(self.cluster.entry(self.key))

    def test_a_late_response_is_not_mistaken_for_the_next_response(self):
        client, other = self.connect(timeout_ms=1000), self.prefix + "other"
        self.cluster.write({self.key: "late", other: "next"})

        def read_other():
            return client.response(client.send("get", key=other)).get("ok")
        until(read_other, "the client connects")
        self.proxy.stall()
        client.rejected("unavailable", "get", key=self.key)
        self.proxy.heal()
        self.assertEqual(until(read_other, "the client reconnects")["entry"]["key"], other)


load_tests = front_end_cases(
    Keys,
    Outcomes.test_a_write_stays_unknown_when_its_retries_are_refused,
    Outcomes.test_a_write_that_reaches_no_member_is_rejected,
)
