"""What kube-apiserver asks of its store, in its words: guarded changes, lists in pages, caches that watches keep, compaction by turns."""
import queue
import threading
import time
from typing import Any, Callable, Iterator, NamedTuple, Optional

import grpc
from rpc.protocols.etcd.api import keys_pb2 as keys
from rpc.protocols.etcd.api import leases_pb2 as leases
from rpc.protocols.etcd.api import maintenance_pb2 as maintenance
from rpc.protocols.etcd.api import watch_pb2 as watches

PATIENCE_SECONDS = 60.0
PROGRESS_SECONDS = 0.1  # between requests for the revision that a watch is at, while somebody waits for it
COMPACTION_KEY = b"compact_rev_key"
TELLS_PROGRESS = (3, 5, 13)  # the first version that kube-apiserver asks how far a watch is
COMPACTED = "etcdserver: mvcc: required revision has been compacted"

KeyValue = Any  # mvccpb.KeyValue
Objects = dict[bytes, KeyValue]


def end_of(prefix: bytes) -> bytes:
    return prefix[:-1] + bytes([prefix[-1] + 1])


def is_compacted(error: grpc.RpcError) -> bool:
    return bool(error.code() == grpc.StatusCode.OUT_OF_RANGE and error.details() == COMPACTED)


class Change(NamedTuple):
    revision: int
    key: bytes
    value: Optional[bytes]  # none: deleted
    replaced: int  # the revision of what was there; 0: nothing


class ApiServer:
    """One connection to a member. Revisions are what Kubernetes calls resource versions."""

    def __init__(self, address: str) -> None:
        self.channel = grpc.insecure_channel(address, options=[("grpc.max_receive_message_length", -1)])
        self.range = self.method("KV/Range", keys.RangeResponse)
        self.txn = self.method("KV/Txn", keys.TxnResponse)
        self.compact = self.method("KV/Compact", keys.CompactionResponse)
        self.grant = self.method("Lease/LeaseGrant", leases.LeaseGrantResponse)
        self.status = self.method("Maintenance/Status", maintenance.StatusResponse)

    def version(self) -> tuple[int, ...]:
        return tuple(int(part) for part in self.status(maintenance.StatusRequest()).version.split("."))

    def method(self, path: str, answer: Any) -> Callable[..., Any]:
        call = self.channel.unary_unary(f"/etcdserverpb.{path}", lambda message: message.SerializeToString(), answer.FromString)
        return lambda request: call(request, timeout=PATIENCE_SECONDS)

    def stream(self, path: str, answer: Any, requests: Iterator[Any]) -> Any:
        call = self.channel.stream_stream(f"/etcdserverpb.{path}", lambda message: message.SerializeToString(), answer.FromString)
        return call(requests, metadata=(("hasleader", "true"),))

    def guarded(self, key: bytes, revision: int, value: Optional[bytes], lease: int = 0) -> Any:
        """Puts the object, or deletes it, if it is as of that revision; otherwise answers with what it is."""
        compare = keys.Compare(key=key, target=keys.Compare.MOD, result=keys.Compare.EQUAL, mod_revision=revision)
        put = keys.RequestOp(request_put=keys.PutRequest(key=key, value=value, lease=lease))
        delete = keys.RequestOp(request_delete_range=keys.DeleteRangeRequest(key=key))
        get = keys.RequestOp(request_range=keys.RangeRequest(key=key))
        return self.txn(keys.TxnRequest(compare=[compare], success=[delete if value is None else put], failure=[get]))

    def change(self, key: bytes, value: Optional[bytes]) -> Optional[Change]:
        """Puts an object in the place of what is there, or deletes it. Again and again, as long as others are faster. Returns: none if there
        was nothing to delete."""
        found = list(self.range(keys.RangeRequest(key=key)).kvs)
        while found or value is not None:
            replaced = found[0].mod_revision if found else 0
            answer = self.guarded(key, replaced, value)
            if answer.succeeded:
                return Change(answer.header.revision, key, value, replaced)
            found = list(answer.responses[0].response_range.kvs)
        return None

    def pages(self, prefix: bytes, limit: int = 0) -> tuple[int, Objects]:
        """All objects as of one revision, and that revision. Raises grpc.RpcError if it was compacted meanwhile."""
        answer = self.range(keys.RangeRequest(key=prefix, range_end=end_of(prefix), limit=limit))
        revision, count, found = answer.header.revision, answer.count, list(answer.kvs)
        while answer.more:
            answer = self.range(keys.RangeRequest(key=found[-1].key + b"\0", range_end=end_of(prefix), limit=limit, revision=revision))
            assert answer.count == count - len(found), f"{answer.count} keys are left of {count}, {len(found)} were sent"
            found += answer.kvs
        assert len(found) == count, f"{len(found)} objects in pages, count was {count}"
        return revision, {entry.key: entry for entry in found}

    def list(self, prefix: bytes, limit: int = 0) -> tuple[int, Objects]:
        """Begins again if the revision is compacted before the last page."""
        while True:
            try:
                return self.pages(prefix, limit)
            except grpc.RpcError as error:
                if not is_compacted(error):
                    raise


class Compactor:
    """Each ApiServer has one. Who finds the key at the version that it saw last has the turn, and compacts what it saw then."""

    def __init__(self, server: ApiServer) -> None:
        self.server, self.version, self.revision = server, 0, 0
        self.turns = 0

    def compact(self) -> None:
        compare = keys.Compare(key=COMPACTION_KEY, target=keys.Compare.VERSION, result=keys.Compare.EQUAL, version=self.version)
        put = keys.RequestOp(request_put=keys.PutRequest(key=COMPACTION_KEY, value=b"%d" % self.revision))
        get = keys.RequestOp(request_range=keys.RangeRequest(key=COMPACTION_KEY))
        answer = self.server.txn(keys.TxnRequest(compare=[compare], success=[put], failure=[get]))
        seen, self.revision = self.revision, answer.header.revision
        if not answer.succeeded:
            self.version = answer.responses[0].response_range.kvs[0].version
            return
        self.version += 1
        self.turns += 1
        try:
            if seen:
                self.server.compact(keys.CompactionRequest(revision=seen))
        except grpc.RpcError as error:
            if not is_compacted(error):  # the next turn may have been faster
                raise


class Cache:
    """The objects below a prefix, from a list and all changes after it. Guarded by the lock of its Watches."""

    def __init__(self, prefix: bytes, revision: int, objects: Objects) -> None:
        self.prefix, self.objects = prefix, objects
        self.told = revision  # every change up to here is in it
        self.listed = dict(objects)
        self.changes: list[Change] = []

    def receive(self, message: Any) -> None:
        told = self.told
        for event in message.events:
            entry, old = event.kv, self.objects.get(event.kv.key)
            assert entry.mod_revision > told, f"{entry} comes after revision {told}"
            assert event.prev_kv == (old or type(entry)()), f"{event} replaces {old}"
            if event.type == event.PUT:
                self.objects[entry.key] = entry
            else:
                del self.objects[entry.key]
            self.changes.append(Change(entry.mod_revision, entry.key, entry.value if event.type == event.PUT else None, event.prev_kv.mod_revision))
        self.told = message.events[-1].kv.mod_revision if message.events else message.header.revision

    def at(self, revision: int) -> dict[bytes, tuple[int, bytes]]:
        """Revision and value of each object, as it was then."""
        objects = {key: (entry.mod_revision, entry.value) for key, entry in self.listed.items()}
        for change in self.changes:
            if change.revision > revision:
                break
            if change.value is None:
                del objects[change.key]
            else:
                objects[change.key] = change.revision, change.value
        return objects


class Watches:
    """The caches of an ApiServer; their watches share a stream."""

    def __init__(self, server: ApiServer) -> None:
        self.server = server
        self.tells_progress = server.version() >= TELLS_PROGRESS
        self.requests: "queue.SimpleQueue[Any]" = queue.SimpleQueue()
        self.changed = threading.Condition()
        # Guarded by `changed`:
        self.caches: dict[int, Cache] = {}
        self.following: list[Cache] = []  # their watches are not there yet
        self.failure: Optional[BaseException] = None
        threading.Thread(target=self.read, daemon=True).start()

    def follow(self, prefix: bytes) -> Cache:
        """Lists the objects and watches what changes."""
        cache = Cache(prefix, *self.server.list(prefix))
        create = watches.WatchCreateRequest(key=prefix, range_end=end_of(prefix), start_revision=cache.told + 1, prev_kv=True,
                                            progress_notify=self.tells_progress)
        with self.changed:
            self.following.append(cache)
        self.requests.put(watches.WatchRequest(create_request=create))
        self.wait(lambda: cache in self.caches.values(), "the watch begins")
        return cache

    def read(self) -> None:
        try:
            for message in self.server.stream("Watch/Watch", watches.WatchResponse, iter(self.requests.get, None)):
                with self.changed:
                    self.receive(message)
                    self.changed.notify_all()
            raise AssertionError("the stream ended")
        except (AssertionError, LookupError, grpc.RpcError) as failure:
            with self.changed:
                self.failure = failure
                self.changed.notify_all()

    def receive(self, message: Any) -> None:
        assert not message.canceled, message
        if message.created:
            self.caches[message.watch_id] = self.following.pop(0)
        else:
            for cache in self.caches.values() if message.watch_id == -1 else [self.caches[message.watch_id]]:
                cache.receive(message)

    def wait(self, condition: Callable[[], bool], what: str) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        with self.changed:
            while not condition():
                if self.failure:
                    raise self.failure
                assert time.monotonic() < deadline, f"not within {PATIENCE_SECONDS:g} s: {what}"
                self.changed.wait(PROGRESS_SECONDS)

    def list(self, cache: Cache) -> tuple[int, Objects]:
        """What the cache has, once everything is in it that was written before this call; from the store if that cannot be known."""
        if not self.tells_progress:
            return self.server.list(cache.prefix)
        newest = self.server.range(keys.RangeRequest(key=cache.prefix, limit=1)).header.revision

        asked = 0.0

        def is_told() -> bool:
            nonlocal asked
            if cache.told < newest and time.monotonic() >= asked + PROGRESS_SECONDS:
                asked = time.monotonic()
                self.requests.put(watches.WatchRequest(progress_request=watches.WatchProgressRequest()))
            return cache.told >= int(newest)
        self.wait(is_told, f"the watch is told everything up to revision {newest}")
        with self.changed:
            return cache.told, dict(cache.objects)
