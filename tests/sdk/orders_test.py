"""All copies of examples/orders take turns while members and copies fail."""
import collections
import re
import signal
import subprocess
import time
import unittest

import sdks
from cluster import eventually
from driver import pause_process
from members import LIMIT, Members
from scenario import until

Order = collections.namedtuple("Order", "copy number batch token")
PAUSE_MS = 50  # Between two orders.


class Orders(unittest.TestCase):
    def setUp(self):
        self.commands = {copy: command() for copy, command in sdks.ORDERS.items()}
        self.cluster = self.enterContext(Members(3))
        self.output = self.cluster.file("output", "")
        self.copies = {}
        self.may_be_late = set()

    def start(self, copy):
        """All copies append to one file, so its lines are in the order in which the work was done."""
        environment = self.cluster.environment(",".join(self.cluster.addresses())) | sdks.VARIABLES | {"HOLDFAST_TIMEOUT": "10s"}
        with open(self.output, "ab") as output:
            self.copies[copy] = subprocess.Popen([*self.commands[copy], copy, "8081"], env=environment, stdout=output)
        self.addCleanup(self.copies[copy].wait)
        self.addCleanup(self.copies[copy].kill)

    def orders(self):
        lines = re.findall(r"^(\w+) ships order (\d+) of (\d+) with token (\d+)\n", self.output.read_text(), re.M)
        return [Order(copy, *map(int, numbers)) for copy, *numbers in lines]

    def await_order(self, condition, what):
        seen = len(self.orders())
        return eventually(lambda: next(filter(condition, self.orders()[seen:]), None), what, 3 * LIMIT)

    def await_turns(self, batch):
        seen = len(self.orders())

        def have_all_finished_a_batch():
            self.assertEqual({copy: process.poll() for copy, process in self.copies.items()}, dict.fromkeys(self.copies), "a copy exited")
            return {order.copy for order in self.orders()[seen:] if order.number == order.batch == batch} == set(self.copies)
        eventually(have_all_finished_a_batch, f"every copy ships a batch of {batch}", 3 * LIMIT)
        until(lambda: set(self.cluster.instances("orders")) == set(self.copies), "every copy is registered")

    def pause(self, copy: str) -> None:
        """A copy that stops between its safety check and its output ships that order late, which no SDK can prevent."""
        pause_process(self.copies[copy].pid)
        idle_ms = (time.time() - self.output.stat().st_mtime) * 1000
        orders = self.orders()
        last = next(order for order in reversed(orders) if order.copy == copy)
        is_sleeping = last == orders[-1] and idle_ms < PAUSE_MS / 2
        if not is_sleeping:
            self.may_be_late.add(last._replace(number=last.number + 1))

    def interrupt(self, copy, fault):
        """Applies the fault to the copy during a batch, and waits until another copy has taken over."""
        self.await_order(lambda order: order.copy == copy and order.number <= 3, f"{copy} starts a batch")
        fault(copy)
        self.await_order(lambda order: order.copy != copy, "another copy takes over")

    def test_no_two_copies_ever_work_at_once(self):
        for copy in self.commands:
            self.start(copy)
        self.await_turns(batch=3)
        self.cluster.write({"orders/batch": "8", "orders/pause": f"{PAUSE_MS}ms"})
        self.await_turns(batch=8)

        for fault in (self.cluster.crash, self.cluster.hang, self.cluster.partition):
            fault(self.cluster.leader())
            self.await_turns(batch=8)
            self.cluster.heal()
        for copy in self.commands:
            self.interrupt(copy, self.pause)
            self.copies[copy].send_signal(signal.SIGCONT)
            self.await_turns(batch=8)
        for proxy in self.cluster.proxies.values():
            proxy.stall()
        until(lambda: not self.cluster.tokens("shipping"), "the lock expires while all copies are cut off")
        self.cluster.heal()
        self.interrupt("python", lambda copy: self.copies[copy].kill())
        self.start("python")
        self.await_turns(batch=8)

        orders = [order for order in self.orders() if order not in self.may_be_late]
        for earlier, later in zip(orders, orders[1:]):
            is_same_turn = (later.copy, later.token, later.number) == (earlier.copy, earlier.token, earlier.number + 1)
            self.assertTrue(is_same_turn or (later.token > earlier.token and later.number == 1), f"{later} follows {earlier}")
        changes = self.cluster.call("config/changes", range={"key": "shipped"})["changes"]
        tokens = [int(change["entry"]["value"]) for change in reversed(changes)]
        self.assertGreater(len(tokens), len(self.copies))
        self.assertEqual(tokens, sorted(set(tokens)), "a fenced write was late or repeated")
