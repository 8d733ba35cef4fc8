"""Patroni's Consul backend without PostgreSQL. The argument is Patroni's settings as JSON.

The node campaigns for the leader key as Patroni's main loop does, and prints its role whenever the role changes."""
import itertools
import json
import sys
import time

from patroni.dcs.consul import Consul


def main() -> None:
    settings = json.loads(sys.argv[1])
    store = Consul(settings)
    role = None
    for position in itertools.count(1):
        cluster = store.get_cluster()
        if cluster.is_unlocked():
            is_leader = store.attempt_to_acquire_leader()
        else:
            is_leader = cluster.leader.name == settings["name"] and store.update_leader(position)
        if is_leader and not cluster.initialize:
            store.initialize(sysid="1")
        previous, role = role, "master" if is_leader else "replica"
        store.touch_member({"role": role, "state": "running", "api_url": settings["api_url"], "conn_url": "postgres://127.0.0.1:5432/db"})
        if role != previous:
            print(role, flush=True)
        if is_leader:
            time.sleep(1)
        else:
            store.watch(cluster.leader and cluster.leader.index, 2)


if __name__ == "__main__":
    main()
