"""Patroni's access to etcd without PostgreSQL. The argument: its settings as JSON. It reads the names of steps, and prints what each returns."""
import itertools
import json
import sys

from patroni.dcs.etcd3 import Etcd3


def main() -> None:
    store = Etcd3(json.loads(sys.argv[1]))
    positions = itertools.count(1)

    def leader() -> object:
        """From the cache that its watch keeps."""
        found = store.get_cluster().leader
        return found and found.name

    steps = {"leader": leader,
             "touch": lambda: bool(store.touch_member({"state": "running"})),
             "acquire": lambda: bool(store.attempt_to_acquire_leader()),
             "update": lambda: bool(store.update_leader(next(positions))),
             "release": lambda: bool(store.delete_leader()),
             "token": lambda: store._client._token}
    for line in sys.stdin:
        leader()  # as each round of Patroni begins
        print(json.dumps(steps[line.strip()]()), flush=True)


if __name__ == "__main__":
    main()
