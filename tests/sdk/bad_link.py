"""The link between one client of the history test and the members, with faults that follow from a seed."""
import collections
import contextlib
import random
import socket
import threading
import time
from collections.abc import Callable, Iterable

from competitors import TTL_MS
from request_proxy import Request, RequestProxy

TTL = TTL_MS / 1000
MAX_DELAY = 1.5 * TTL  # The longest fault, delay of a request, and delay of a copy.


class BadLink:
    def __init__(self, ports: Iterable[int]) -> None:
        self.proxies = [RequestProxy(port) for port in ports]
        self.endpoints = [proxy.address for proxy in self.proxies]
        self.injected: collections.Counter[str] = collections.Counter()
        self.timers: list[threading.Timer] = []

    def close(self) -> None:
        for proxy in self.proxies:
            proxy.refuse()

    def run(self, seed: str, end: float) -> None:
        """Injects one fault after another until `end`. Copies of requests can arrive until join() returns."""
        schedule, fates = random.Random(seed), random.Random(seed + " requests")

        def disturb(proxy: RequestProxy) -> None:
            proxy.on_request = lambda request: self.disturb(proxy, request, fates)
        faults: dict[str, tuple[int, Callable[[RequestProxy], None]]] = {  # with their weights
            "none": (3, lambda proxy: None),
            "requests": (8, disturb),
            "slow link": (2, lambda proxy: proxy.slow_down(schedule.uniform(0, TTL / 2))),
            "buffered streams": (2, RequestProxy.buffer_streams),
            "no responses": (1, RequestProxy.withhold_responses),
            "stall": (2, RequestProxy.stall),
            "cut": (1, RequestProxy.disconnect),
            "outage": (1, RequestProxy.refuse),
        }
        while (remaining := end - time.monotonic()) > 0:
            name, = schedule.choices(list(faults), [weight for weight, _ in faults.values()])
            self.injected[name] += 1
            for proxy in self.proxies if schedule.random() < 0.7 else schedule.sample(self.proxies, 2):
                faults[name][1](proxy)
            shortest = TTL / 2 if name in ("no responses", "stall", "outage") else 0.2  # These often cost a lease.
            time.sleep(min(schedule.uniform(shortest, MAX_DELAY), remaining))
            for proxy in self.proxies:
                proxy.on_request = lambda request: None
                proxy.heal()

    def disturb(self, proxy: RequestProxy, request: Request, fates: random.Random) -> None:
        fate, = fates.choices(["forwarded", "repeated", "delayed", "dropped", "overtaken", "response dropped"], [55, 30, 6, 3, 3, 3])
        delay = MAX_DELAY * fates.random() ** 2
        self.injected[fate] += 1
        if fate == "repeated":
            self.later(delay, lambda: proxy.repeat(request, limit=0.5))
        elif fate == "delayed":
            time.sleep(delay)
        elif fate == "dropped":
            time.sleep(delay)
            request.connection.close()
        elif fate == "overtaken":  # The client retries on another connection, and this request arrives afterward.
            with contextlib.suppress(OSError):
                request.connection.client.shutdown(socket.SHUT_RDWR)
            time.sleep(delay)
        elif fate == "response dropped":
            request.connection.withholds_responses = True
            self.later(delay, request.connection.close)

    def later(self, delay: float, action: Callable[[], object]) -> None:
        timer = threading.Timer(delay, action)
        timer.start()
        self.timers.append(timer)

    def join(self) -> None:
        """Returns when every delayed request and every copy has been sent."""
        time.sleep(MAX_DELAY)
        while self.timers:
            self.timers.pop().join()
