"""nginx and haproxy follow a service through `holdfast render`. HOLDFAST_REPLACEMENTS: how many instances are replaced (5)."""
import contextlib
import os
import signal
import unittest

from cluster import Cluster, eventually
from proxies import Haproxy, Instance, Load, Nginx, get

REPLACEMENTS = int(os.environ.get("HOLDFAST_REPLACEMENTS", "5"))
# An instance is ended by a second signal, when the proxy has left it; and no timeout takes a busy machine for a failure.
PATIENT_INSTANCE = ("--drain", "10m", "--ttl", "1m")
PATIENT_PROXY = ((" 2s", " 15s"), (" 5s", " 15s"))


class Proxies(unittest.TestCase):
    def replace_instances_behind(self, kind, status_without_instances):
        with Cluster(members=1) as cluster, contextlib.ExitStack() as stack:
            proxy = kind(stack, cluster, PATIENT_PROXY, ("--quiet-time", "20ms"))
            self.assertEqual(get(proxy.port)[0], status_without_instances)
            instances = [Instance(stack, cluster, f"web-{number}", *PATIENT_INSTANCE) for number in range(3)]
            eventually(lambda: {get(proxy.port)[1] for _ in range(6)} == {b"web-0", b"web-1", b"web-2"}, "all three get calls")
            load = Load(stack, [proxy.call] * 2, rate=100)
            for number in range(3, 3 + REPLACEMENTS):
                instances.append(Instance(stack, cluster, f"web-{number}", *PATIENT_INSTANCE))
                load.await_only(instances)
                old = instances.pop(0)
                old.register.send(signal.SIGTERM)
                load.await_only(instances)
                old.register.send(signal.SIGTERM)
                old.register.end()
            load.stop()
            failures = [call.failure for call in load.calls if call.failure]
            print(f"{kind.name}: {len(failures)} of {len(load.calls)} requests failed over {REPLACEMENTS} replacements, "
                  f"{sum(call.was_retried for call in load.calls)} were retried")
            self.assertEqual(failures, [], proxy.render.errors())

    def test_no_request_through_nginx_fails_while_instances_are_replaced(self):
        self.replace_instances_behind(Nginx, 502)

    def test_no_request_through_haproxy_fails_while_instances_are_replaced(self):
        self.replace_instances_behind(Haproxy, 503)
