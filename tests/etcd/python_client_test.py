"""Debian's python3-etcd3, unmodified, used as its documentation shows, on a cluster of three. AGAINST=etcd: of etcd's members."""
import contextlib
import hashlib
import io
import itertools
import queue
import threading
import time
import unittest

import etcd3

import python_etcd3
from cluster import BIN, eventually
from servers import three_members

PATIENCE_SECONDS = 60


class Client(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.cluster = stack.enter_context(three_members(BIN))
        cls.clients = [stack.enter_context(python_etcd3.connect(address, PATIENCE_SECONDS)) for address in cls.cluster.clients]

    def setUp(self):
        self.etcd, self.second, self.third = self.clients
        self.etcd.delete_prefix("/")

    # --- Keys ---------------------------------------------------------------------------------------------------------

    def test_put_get_and_delete(self):
        self.etcd.put("/thing/key", "hello world")
        value, about = self.second.get("/thing/key")
        self.assertEqual((value, about.key, about.version, about.lease_id), (b"hello world", b"/thing/key", 1, 0))
        self.assertEqual(about.create_revision, about.mod_revision)
        self.assertEqual(about.response_header.revision, about.mod_revision)
        self.assertEqual(self.etcd.put("/thing/key", b"\0\xff", prev_kv=True).prev_kv.value, b"hello world")
        self.assertEqual(self.third.get("/thing/key", serializable=False)[0], b"\0\xff")
        self.assertTrue(self.etcd.delete("/thing/key"))
        self.assertFalse(self.etcd.delete("/thing/key"))
        self.assertEqual(self.etcd.get("/thing/key"), (None, None))

    def test_ranges(self):
        for number in range(20):
            self.etcd.put(f"/range/{number:02}", str(20 - number))
        self.assertEqual([value for value, _ in self.second.get_prefix("/range/")], [b"%d" % (20 - number) for number in range(20)])
        self.assertEqual([about.key for _, about in self.etcd.get_range("/range/03", "/range/05")], [b"/range/03", b"/range/04"])
        descending = self.etcd.get_prefix("/range/", sort_order="descend", sort_target="key", keys_only=True)
        self.assertEqual([(value, about.key) for value, about in descending][:2], [(b"", b"/range/19"), (b"", b"/range/18")])
        by_value = self.etcd.get_all(sort_order="ascend", sort_target="value")
        self.assertEqual([value for value, _ in by_value], sorted(b"%d" % number for number in range(1, 21)))
        self.assertEqual(self.etcd.delete_prefix("/range/").deleted, 20)
        self.assertEqual(list(self.third.get_all()), [])

    def test_guarded_changes(self):
        self.assertTrue(self.etcd.put_if_not_exists("/guarded", "1"))
        self.assertFalse(self.second.put_if_not_exists("/guarded", "2"))
        self.assertTrue(self.third.replace("/guarded", "1", "3"))
        self.assertFalse(self.etcd.replace("/guarded", "1", "4"))
        self.assertEqual(self.etcd.get("/guarded")[0], b"3")

    def test_transactions(self):
        etcd = self.etcd
        etcd.put("/doot/testing", "doot")
        change = {"compare": [etcd.transactions.value("/doot/testing") == "doot", etcd.transactions.version("/doot/testing") > 0],
                  "success": [etcd.transactions.put("/doot/testing", "success"), etcd.transactions.get("/doot/testing")],
                  "failure": [etcd.transactions.put("/doot/testing", "failure", prev_kv=True),
                              etcd.transactions.txn(compare=[etcd.transactions.create("/doot/none") == 0],
                                                    success=[etcd.transactions.delete("/doot/other")], failure=[])]}
        succeeded, (_, found) = etcd.transaction(**change)
        self.assertTrue(succeeded)
        self.assertEqual([value for value, _ in found], [b"success"])
        succeeded, (put, nested) = self.second.transaction(**change)
        self.assertFalse(succeeded)
        self.assertEqual(put.response_put.prev_kv.value, b"success")
        self.assertTrue(nested.response_txn.succeeded)
        self.assertEqual(nested.response_txn.responses[0].response_delete_range.deleted, 0)
        self.assertEqual(self.third.get("/doot/testing")[0], b"failure")

    def test_compaction(self):
        revisions = [self.etcd.put("/compacted", str(number)).header.revision for number in range(4)]
        self.etcd.compact(revisions[2])
        self.second.get("/compacted")  # so that this member knows of it
        events, cancel = self.second.watch("/compacted", start_revision=revisions[0])
        with self.assertRaises(etcd3.exceptions.RevisionCompactedError) as refused:
            next(events)
        self.assertEqual(refused.exception.compacted_revision, revisions[2])
        cancel()

    # --- Watches ------------------------------------------------------------------------------------------------------

    def test_watch_a_key(self):
        events, cancel = self.second.watch("/doot/watch")
        for number in range(10):
            self.etcd.put("/doot/watch", str(number))
            self.etcd.put("/doot/watch/other", str(number))
        self.etcd.delete("/doot/watch")
        told = list(itertools.islice(events, 11))
        self.assertEqual([event.value for event in told], [*(b"%d" % number for number in range(10)), b""])
        self.assertEqual({type(event) for event in told[:-1]}, {etcd3.events.PutEvent})
        self.assertIsInstance(told[-1], etcd3.events.DeleteEvent)
        cancel()
        self.assertEqual(list(events), [])

    def test_watch_a_prefix_from_the_past(self):
        first = self.etcd.put("/doot/prefix/a", "1").header.revision
        self.etcd.put("/doot/prefix/b", "2")
        self.etcd.put("/doot/prefix/a", "3")
        events, cancel = self.third.watch_prefix("/doot/prefix/", start_revision=first, prev_kv=True)
        told = [(event.key, event.value, event.prev_value) for event in itertools.islice(events, 3)]
        self.assertEqual(told, [(b"/doot/prefix/a", b"1", b""), (b"/doot/prefix/b", b"2", b""), (b"/doot/prefix/a", b"3", b"1")])
        cancel()

    def test_watch_with_a_callback(self):
        """Several on one stream; one that was cancelled is told nothing more."""
        told, others = queue.Queue(), queue.Queue()
        self.second.get("/anotherkey")  # A watch on a lagging member of etcd would receive the deletions of setUp().
        watch = self.second.add_watch_callback("/anotherkey", told.put)
        other = self.second.add_watch_prefix_callback("/", others.put)
        self.assertNotEqual(watch, other)
        revision = self.etcd.put("/anotherkey", "1").header.revision
        for one in (told, others):
            response = one.get(timeout=PATIENCE_SECONDS)
            self.assertEqual((response.header.revision, [event.value for event in response.events]), (revision, [b"1"]))
        self.second.cancel_watch(watch)
        self.etcd.put("/anotherkey", "2")
        self.assertEqual(others.get(timeout=PATIENCE_SECONDS).events[0].value, b"2")
        self.second.cancel_watch(other)
        self.assertTrue(told.empty())

    def test_watch_once(self):
        writer = threading.Thread(target=lambda: eventually(lambda: self.etcd.put("/once", "x") and told, "the watch is told", PATIENCE_SECONDS))
        told = []
        writer.start()
        told.append(self.third.watch_once("/once", timeout=PATIENCE_SECONDS))
        writer.join()
        self.assertEqual(told[0].value, b"x")
        with self.assertRaises(etcd3.exceptions.WatchTimedOut):
            self.third.watch_once("/never", timeout=0.01)

    # --- Leases and locks ---------------------------------------------------------------------------------------------

    def test_leases(self):
        lease = self.etcd.lease(ttl=600)
        self.etcd.put("/leased", "x", lease=lease)
        self.assertEqual(self.second.get("/leased")[1].lease_id, lease.id)
        self.assertEqual((lease.ttl, lease.granted_ttl, list(lease.keys)), (600, 600, [b"/leased"]))
        self.assertTrue(0 < lease.remaining_ttl <= 600)
        self.assertEqual([answer.TTL for answer in lease.refresh()], [600])
        lease.revoke()
        self.assertEqual(self.third.get("/leased"), (None, None))
        self.assertEqual(self.etcd.get_lease_info(lease.id).TTL, -1)
        self.assertEqual([answer.TTL for answer in lease.refresh()], [0])

    def test_the_end_of_a_lease(self):
        events, cancel = self.second.watch("/leased")
        start = time.monotonic()
        self.etcd.put("/leased", "x", lease=self.etcd.lease(ttl=5))
        self.assertEqual([type(event) for event in itertools.islice(events, 2)], [etcd3.events.PutEvent, etcd3.events.DeleteEvent])
        self.assertGreaterEqual(time.monotonic() - start, 5)
        cancel()

    def test_locks(self):
        """Ten clients add 1 to a number that nothing else guards. They ask for the lock until they have it: Debian's client fails when it
        has to wait, as it was written for another version of its library for that."""
        self.etcd.put("/number", "0")
        held = []

        def add(client):
            lock = client.lock("doot-machine", ttl=PATIENCE_SECONDS)
            eventually(lambda: lock.acquire(timeout=0), "the lock is held", PATIENCE_SECONDS)
            state = (lock.is_acquired(), [answer.TTL for answer in lock.refresh()])
            client.put("/number", str(int(client.get("/number")[0]) + 1))
            held.append((*state, lock.release()))
        threads = [threading.Thread(target=add, args=(client,)) for client in [*self.clients] * 3 + [self.etcd]]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(self.etcd.get("/number")[0], b"10")
        self.assertEqual(held, [(True, [PATIENCE_SECONDS], True)] * 10)

    def test_a_lock_that_is_held(self):
        other = self.second.lock("thing")
        with self.etcd.lock("thing", ttl=20) as lock:
            self.assertTrue(lock.is_acquired())
            self.assertFalse(other.acquire(timeout=0))
        self.assertTrue(other.acquire(timeout=0))
        self.assertFalse(lock.is_acquired())
        self.assertFalse(lock.release())
        self.assertTrue(other.release())

    # --- The cluster --------------------------------------------------------------------------------------------------

    def test_members(self):
        members = list(self.etcd.members)
        self.assertEqual(sorted(member.name for member in members), ["n0", "n1", "n2"])
        self.assertEqual({url for member in members for url in member.client_urls}, {f"http://{address}" for address in self.cluster.clients})
        self.assertEqual({url for member in members for url in member.peer_urls}, {f"http://{address}" for address in self.cluster.peers})
        self.assertEqual([list(member.active_alarms) for member in members], [[]] * 3)
        status = self.second.status()
        self.assertIn(status.leader.id, [member.id for member in members])
        self.assertEqual(len([int(part) for part in status.version.split(".")]), 3)
        self.assertTrue(status.db_size and status.raft_index and status.raft_term)

    def test_maintenance(self):
        """A snapshot ends with the SHA-256 of what is before it."""
        self.etcd.put("/key", "x" * 100_000)
        file = io.BytesIO()
        self.etcd.snapshot(file)
        data, digest = file.getvalue()[:-32], file.getvalue()[-32:]
        self.assertGreater(len(data), 0)
        self.assertEqual(hashlib.sha256(data).digest(), digest)
        self.etcd.defragment()
        self.assertIsInstance(self.etcd.hash(), int)
        self.assertEqual(self.etcd.get("/key")[0], b"x" * 100_000)


if __name__ == "__main__":
    unittest.main()
