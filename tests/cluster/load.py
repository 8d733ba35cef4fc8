"""Writes that go on while something happens to the cluster, and what must be there afterwards."""
import threading
import time

from cluster import eventually


class Load:
    """Writers that put numbered keys with the command line, each with its own prefix. Use it in `with`.

    The default `options` lengthen the timeout, because its expiry on a busy machine would count as an unknown outcome."""

    def __init__(self, cluster, writers=2, options=("--timeout", "20s")):
        self.cluster = cluster
        self.options = options
        self.acknowledged = {}  # key: revision
        self.unknown = set()    # may have been written
        self.refused = []       # nothing refuses these writes
        self.slowest = 0.0
        self.stop = threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(number,)) for number in range(writers)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for thread in self.threads:
            thread.join()
        assert not self.refused, self.refused

    def write(self, writer):
        number = 0
        while not self.stop.is_set():
            key = f"load/{writer}/{number:05}"
            began = time.monotonic()
            done = self.cluster.run("put", key, key, options=self.options)
            self.slowest = max(self.slowest, time.monotonic() - began)
            if done.status == 0:
                self.acknowledged[key] = done.json["revision"]
            elif done.status == 3:
                self.unknown.add(key)
            else:
                self.refused.append(done)
            number += 1

    def await_more(self, count=10):
        goal = len(self.acknowledged) + count
        eventually(lambda: len(self.acknowledged) >= goal, f"{count} further writes are acknowledged", 30)


def stored(cluster, endpoints=None, options=()):
    entries = cluster.ok("get", "load/", "--prefix", *options, endpoints=endpoints)["entries"]
    return {entry["key"]: entry["mod_revision"] for entry in entries}
