"""All copies of examples/orders take turns while members and copies fail."""
import collections
import re
import signal
import subprocess
import unittest

import sdks
from members import Members
from scenario import until

Order = collections.namedtuple("Order", "copy number batch token")


class Orders(unittest.TestCase):
    def setUp(self):
        self.commands = {copy: command() for copy, command in sdks.ORDERS.items()}
        self.cluster = self.enterContext(Members(3))
        self.output = self.cluster.file("output", "")
        self.copies = {}

    def start(self, copy):
        """All copies append to one file, so its lines are in the order in which the work was done."""
        environment = self.cluster.environment(",".join(self.cluster.addresses())) | sdks.VARIABLES
        with open(self.output, "ab") as output:
            self.copies[copy] = subprocess.Popen([*self.commands[copy], copy, "8081"], env=environment, stdout=output)
        self.addCleanup(self.copies[copy].wait)
        self.addCleanup(self.copies[copy].kill)

    def orders(self):
        lines = re.findall(r"^(\w+) ships order (\d+) of (\d+) with token (\d+)\n", self.output.read_text(), re.M)
        return [Order(copy, *map(int, numbers)) for copy, *numbers in lines]

    def await_order(self, condition, what):
        seen = len(self.orders())
        return until(lambda: next(filter(condition, self.orders()[seen:]), None), what)

    def await_turns(self, batch):
        seen = len(self.orders())

        def have_all_finished_a_batch():
            self.assertEqual({copy: process.poll() for copy, process in self.copies.items()}, dict.fromkeys(self.copies), "a copy exited")
            return {order.copy for order in self.orders()[seen:] if order.number == order.batch == batch} == set(self.copies)
        until(have_all_finished_a_batch, f"every copy ships a batch of {batch}")
        until(lambda: set(self.cluster.instances("orders")) == set(self.copies), "every copy is registered")

    def interrupt(self, copy, number):
        """Signals the copy during a batch, and waits until another copy has taken over."""
        self.await_order(lambda order: order.copy == copy and order.number <= 3, f"{copy} starts a batch")
        self.copies[copy].send_signal(number)
        self.await_order(lambda order: order.copy != copy, "another copy takes over")

    def test_no_two_copies_ever_work_at_once(self):
        for copy in self.commands:
            self.start(copy)
        self.await_turns(batch=3)
        self.cluster.write({"orders/batch": "8", "orders/pause": "50ms"})
        self.await_turns(batch=8)

        for fault in (self.cluster.crash, self.cluster.hang, self.cluster.partition):
            fault(self.cluster.leader())
            self.await_turns(batch=8)
            self.cluster.heal()
        for copy in self.commands:
            self.interrupt(copy, signal.SIGSTOP)
            self.copies[copy].send_signal(signal.SIGCONT)
            self.await_turns(batch=8)
        for proxy in self.cluster.proxies.values():
            proxy.stall()
        until(lambda: not self.cluster.tokens("shipping"), "the lock expires while all copies are cut off")
        self.cluster.heal()
        self.interrupt("python", signal.SIGKILL)
        self.start("python")
        self.await_turns(batch=8)

        orders = self.orders()
        for earlier, later in zip(orders, orders[1:]):
            is_same_turn = (later.copy, later.token, later.number) == (earlier.copy, earlier.token, earlier.number + 1)
            self.assertTrue(is_same_turn or (later.token > earlier.token and later.number == 1), f"{later} follows {earlier}")
        changes = self.cluster.call("config/changes", range={"key": "shipped"})["changes"]
        tokens = [int(change["entry"]["value"]) for change in reversed(changes)]
        self.assertGreater(len(tokens), len(self.copies))
        self.assertEqual(tokens, sorted(set(tokens)), "a fenced write was late or repeated")
