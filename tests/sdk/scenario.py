"""The base class of all scenarios."""
import contextlib
import itertools
import time
import unittest
from collections.abc import Iterator

import sdks
from cluster import eventually
from driver import Driver
from members import LIMIT, Members
from routes import AddressList

LONG_TTL_MS = 120_000  # Does not expire during a scenario, so expiry cannot hide a leak.
SHORT_TTL_MS = 6000  # A renewal is due after 2 s and safety ends after 5.4 s, so the lease survives a stall of 3 s.
NUMBERS = itertools.count(1)


def encoded(values):
    return {key: None if text is None else text.encode().hex() for key, text in values.items()}


def until(condition, what):
    return eventually(condition, what, LIMIT)


def throughout(seconds, condition, what):
    deadline = time.monotonic() + seconds
    while True:
        is_last = time.monotonic() > deadline
        assert condition(), f"not throughout {seconds:g} s: {what}"
        if is_last:
            return
        time.sleep(0.2)


class Scenario(unittest.TestCase):
    """The scenarios of a class share a cluster. Each scenario has its own adapters and names, and starts without faults."""

    size, tls, route_type = 1, False, AddressList
    server_options = ()

    @classmethod
    def setUpClass(cls):
        cls.sdk = sdks.selected()
        cls.command = cls.sdk.adapter()
        cls.cluster = Members(cls.size, tls=cls.tls, options=cls.server_options, one_port=cls.route_type.needs_one_port).__enter__()
        cls.addClassCleanup(cls.cluster.close)
        cls.route = cls.route_type(cls.enterClassContext(contextlib.ExitStack()), cls.cluster)
        cls.proxy = cls.cluster.proxies["n1"]

    def setUp(self):
        self.rename()
        self.addCleanup(self.cluster.heal)

    def rename(self):
        self.name = f"scenario-{next(NUMBERS):03}"
        self.prefix = self.name + "/"
        self.key = self.prefix + "key"

    def start(self, **variables):
        """Returns an adapter without a client. `variables` are its only HOLDFAST_* variables."""
        inherited = {name: value for name, value in self.cluster.environment().items() if not name.startswith("HOLDFAST_")}
        driver = Driver([*self.route.launcher, *self.command],
                        inherited | sdks.VARIABLES | {name: str(value) for name, value in variables.items()})
        self.addCleanup(driver.stop)
        return driver

    def connect(self, **options):
        driver = self.start()
        driver.call("connect", **{"endpoints": self.route.endpoints(), "timeout_ms": 20_000} | self.route.options | options)
        return driver

    def lock(self, client, **options):
        """Requests the scenario's lock, and returns the handle without waiting."""
        return client.send("lock", **{"name": self.name, "ttl_ms": LONG_TTL_MS} | options)

    def hold(self, client, **options):
        lock = self.lock(client, **options)
        self.assertIn(client.token(lock), self.cluster.tokens(options.get("name", self.name)))
        return lock

    def enqueue(self, client, op="lock", **options):
        """Like lock(), but waits until the request is in the queue."""
        name = options.get("name", self.name)
        before = len(self.cluster.waiters(name))
        lock = client.send(op, **{"name": self.name, "ttl_ms": LONG_TTL_MS} | options)
        until(lambda: len(self.cluster.waiters(name)) > before, "the request joins the queue")
        return lock

    def await_one_stream(self):
        """Waits until the only client has consolidated its watches. Until then, a deliberate reopening could hide a missing failover."""
        def has_one_stream():
            time.sleep(0.1)
            return sum(proxy.watch_streams() for proxy in self.cluster.proxies.values()) == 1
        if self.sdk.uses_http:  # Several samples, because the count also passes 1 while streams are being replaced.
            until(lambda: all(has_one_stream() for _ in range(3)), "all watches share one stream")

    def await_no_leases_except(self, leases, spares=0):
        """Up to `spares` other leases may remain, if the cluster lists them as spare."""
        def are_revoked():
            others = [lease for lease in self.cluster.call("leases/list")["leases"] if lease["lease"] not in leases]
            return len(others) <= spares and all(lease["spare"] for lease in others)
        until(are_revoked, f"the client's leases are revoked, except for {spares} spares")

    @contextlib.contextmanager
    def expect_writes(self, count: int) -> Iterator[None]:
        """No lease of the cluster may expire in this block, because an expiry is a write too."""
        before = self.cluster.writes()
        yield
        self.assertEqual(self.cluster.writes() - before, count, "wrong number of writes")

    def await_event(self, subject, event_type):
        """Returns the cause and the reason."""
        def find():
            events = self.cluster.call("events/list", filter={subject: self.name})["events"]
            return next((event for event in events if event["type"] == event_type), None)
        event = until(find, f"the timeline has {event_type}")
        return event["cause"], event["reason"]

    @contextlib.contextmanager
    def on_time(self):
        """Checks a deadline of a few seconds, with a margin for a loaded machine. A missed deadline must cost much more."""
        began = time.monotonic()
        yield
        self.assertLess(time.monotonic() - began, 12, "the deadline was missed")

    def await_logged(self, client, phrase, times=1):
        """Exactly `times` lines of the log must contain the phrase. Returns the last of these lines."""
        until(lambda: len(client.logged(phrase)) >= times, f"{times} of the client's log lines contain {phrase!r}")
        self.assertEqual(len(client.logged(phrase)), times, f"{phrase!r} is logged too often:\n{client.log()}")
        return client.logged(phrase)[-1]

    def watch(self, client):
        """Watches the scenario's prefix from the next revision."""
        start = int(self.cluster.call("cluster/revision")["revision"]) + 1
        return client.open("watch", prefix=self.prefix, **{"from": start})

    def expect_revision(self, client, watch, revision, values):
        event = client.event(watch, "revision")
        changes = sorted((change["key"], change["value"]) for change in event["changes"])
        self.assertEqual((event["revision"], [key for key, _ in changes]), (revision, sorted(values)), "not the next whole revision")
        self.assertTrue(dict(changes) == encoded(values), f"revision {revision} has wrong values")

    def await_copy(self, client, follower, values):
        until(lambda: client.call("snapshot", handle=follower)["values"] == encoded(values), f"the copy has exactly {list(values)}")
