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
CHECK = ("--check", "http=/", "--check-interval", "100ms", "--check-timeout", "15s")


class Proxies(unittest.TestCase):
    def replace_instances_behind(self, kind):
        with Cluster(members=1) as cluster, contextlib.ExitStack() as stack:
            proxy = kind(stack, cluster, PATIENT_PROXY, ("--quiet-time", "20ms"))
            self.assertEqual(get(proxy.port)[0], proxy.status_without_instances)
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

    def scale_up_behind(self, kind):
        with Cluster(members=1) as cluster, contextlib.ExitStack() as stack:
            proxy = kind(stack, cluster, PATIENT_PROXY, ("--quiet-time", "20ms"))
            ready = [Instance(stack, cluster, f"web-{number}", *PATIENT_INSTANCE, *CHECK) for number in range(2)]
            load = Load(stack, [proxy.call], rate=100)
            load.await_only(ready)
            start = len(load.calls)
            starting = [Instance(stack, cluster, f"web-{number}", *PATIENT_INSTANCE, *CHECK, is_ready=False) for number in range(2, 5)]
            cluster.ok("resolve", "web", "--health", "critical", "--wait-for", 3, "--wait", "15s")
            # Two visible changes prove that the proxy has been configured while three of the five instances are critical.
            for maintenance, expected in (("on", ready[1:]), ("off", ready)):
                cluster.ok("maintenance", "web", ready[0].id, maintenance)
                load.await_only(expected)
            for instance in starting:
                instance.set_ready(True)
                ready.append(instance)
                load.await_only(ready)
            load.stop()
            self.assertEqual([call for call in load.calls[start:] if call.failure or call.was_retried], [], proxy.render.errors())

    def fail_over_behind(self, kind):
        """Only the primary is ready. The second failover returns to an instance that has passed its check before."""
        with Cluster(members=1) as cluster, contextlib.ExitStack() as stack:
            proxy = kind(stack, cluster, PATIENT_PROXY, ("--quiet-time", "20ms"))
            first, second, _ = (Instance(stack, cluster, f"web-{number}", *PATIENT_INSTANCE, *CHECK, "--strict-health", is_ready=False)
                                for number in range(3))
            load = Load(stack, [proxy.call], rate=100)
            for primary in (first, second, first):
                load.await_status(proxy.status_without_instances)
                start = len(load.calls)
                primary.set_ready(True)
                load.await_only([primary])
                self.assertEqual(load.not_ready(start), set(), proxy.render.errors())
                primary.set_ready(False)
                load.await_status(proxy.status_without_instances)
                # A demoted primary receives requests until its check has failed. No standby receives any.
                self.assertLessEqual(load.not_ready(start), {primary.id}, proxy.render.errors())

    def test_no_request_through_nginx_fails_while_instances_are_replaced(self):
        self.replace_instances_behind(Nginx)

    def test_no_request_through_haproxy_fails_while_instances_are_replaced(self):
        self.replace_instances_behind(Haproxy)

    def test_nginx_sends_no_request_to_an_instance_that_is_still_starting(self):
        self.scale_up_behind(Nginx)

    def test_haproxy_sends_no_request_to_an_instance_that_is_still_starting(self):
        self.scale_up_behind(Haproxy)

    def test_nginx_sends_no_request_to_a_standby_during_a_failover(self):
        self.fail_over_behind(Nginx)

    def test_haproxy_sends_no_request_to_a_standby_during_a_failover(self):
        self.fail_over_behind(Haproxy)
