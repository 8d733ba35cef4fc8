"""The copies of examples/orders serve requests and write in the order of their tokens while members and copies fail.

The copies do only fenced work, so this test cannot tell when an SDK reports a loss. Each SDK's clock tests check that time.
"""
import collections
import concurrent.futures
import contextlib
import re
import signal
import socket
import subprocess
import threading
import unittest

import sdks
from cluster import eventually, free_ports
from driver import Driver, pause_process
from members import LIMIT, Members
from scenario import until

Order = collections.namedtuple("Order", "copy token")


class Orders(unittest.TestCase):
    def setUp(self):
        self.commands = {language: command() for language, command in sdks.ORDERS.items()}
        self.cluster = self.enterContext(Members(3))
        self.environment = self.cluster.environment(",".join(self.cluster.addresses())) | sdks.VARIABLES | {"HOLDFAST_TIMEOUT": "30s"}
        self.output = self.cluster.file("output", "")
        self.copies = {}
        for language in self.commands:
            self.start(language, language)

    def start(self, language, copy):
        """All copies append to one file, so its lines are in the order in which the work was done."""
        with open(self.output, "ab") as output:
            process = subprocess.Popen([*self.commands[language], copy, str(free_ports(1)[0])], env=self.environment, stdout=output)
        self.copies[copy] = process
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        eventually(lambda: f"{copy} is ready" in self.output.read_text().splitlines(), f"{copy} is ready", 3 * LIMIT)

    def orders(self):
        lines = re.findall(r"^(\S+) ships an order with token (\d+)\n", self.output.read_text(), re.M)
        return [Order(copy, int(token)) for copy, token in lines]

    def await_order(self, condition, what, meanwhile=lambda: None):
        seen = len(self.orders())

        def find():
            self.assertEqual({copy: process.poll() for copy, process in self.copies.items()}, dict.fromkeys(self.copies), "a copy exited")
            meanwhile()
            return next(filter(condition, self.orders()[seen:]), None)
        return eventually(find, what, 3 * LIMIT)

    def elect(self, copy):
        def ask_others_to_resign():
            for holder in self.cluster.lock_state("shipping")["holders"]:
                if holder["value"] != copy:
                    self.cluster.call("locks/askToResign", lock="shipping", token=holder["token"], tolerate=["not_holder"])
        self.await_order(lambda order: order.copy == copy, f"{copy} ships an order", ask_others_to_resign)

    def assert_tokens_never_fall(self):
        changes = self.cluster.call("config/changes", range={"key": "shipped"})["changes"]
        tokens = [int(change["entry"]["value"]) for change in reversed(changes)]
        self.assertGreater(len(set(tokens)), 1)
        self.assertEqual(tokens, sorted(tokens), "a fenced write was late")

        # A leader that pauses between its write and its output reports that one order late, which no SDK can prevent.
        highest, late = 0, []
        for order in self.orders():
            highest = max(highest, order.token)
            if order.token < highest:
                self.assertNotIn(order, late, "a former leader kept working")
                late.append(order)

    def test_a_former_leader_never_writes_after_its_successor(self):
        self.cluster.write({"orders/pause": "0s"})  # Every copy rejects this edit and continues.
        for fault in (self.cluster.crash, self.cluster.hang, self.cluster.partition):
            fault(self.cluster.leader())
            for copy in self.copies:
                self.elect(copy)
            self.cluster.heal()
        for copy, process in self.copies.items():
            self.elect(copy)
            self.cluster.delay_request("shipped")  # This write reaches the cluster after the successor's first write.
            pause_process(process.pid)
            self.await_order(lambda order: order.copy != copy, "another copy takes over")
            self.cluster.heal()
            process.send_signal(signal.SIGCONT)
        for proxy in self.cluster.proxies.values():
            proxy.stall()
        until(lambda: not self.cluster.tokens("shipping"), "the leadership expires while all copies are cut off")
        self.cluster.heal()
        for copy in self.copies:
            self.elect(copy)
        until(lambda: set(self.cluster.instances("orders")) == set(self.copies), "every copy is registered")
        self.assert_tokens_never_fall()

    @contextlib.contextmanager
    def requests(self):
        """Calls the service through a resolver, without retries. Yields a function that waits for a response from a copy."""
        caller = Driver(sdks.SDKS["go"].adapter(), self.environment)
        self.addCleanup(caller.stop)
        caller.call("connect")
        resolver, served, done = caller.open("resolver", service="orders"), collections.Counter(), threading.Event()

        def send():
            while not done.wait(0.02):
                picked = caller.call("pick", handle=resolver)
                with socket.create_connection((picked["address"], picked["port"]), LIMIT) as connection, connection.makefile() as response:
                    self.assertEqual(response.readline(), picked["instance"] + "\n")
                served[picked["instance"]] += 1
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            sending = pool.submit(send)
            try:
                yield lambda copy: until(lambda: served[copy] or sending.done(), f"{copy} serves a request")
            finally:
                done.set()
            sending.result()
        print(f"{served.total()} requests succeeded")

    def test_a_rolling_replacement_with_a_killed_leader_fails_no_request(self):
        with self.requests() as await_response:
            for number, language in enumerate(self.commands):
                await_response(language)
                self.elect(language)
                if number == 2:
                    self.cluster.crash(self.cluster.leader())
                self.start(language, f"new-{language}")
                await_response(f"new-{language}")
                old = self.copies.pop(language)
                old.terminate()
                self.assertIn(old.wait(2 * LIMIT), (0, 128 + signal.SIGTERM))
                self.assertNotIn(language, self.cluster.instances("orders"))
            self.await_order(lambda order: order.copy in self.copies, "a new copy ships an order")
        self.assert_tokens_never_fall()
