"""Gives etcdctl's commands to etcd and to Holdfast, and compares what it prints."""
import contextlib
import itertools
import re
import signal
import unittest

from cluster import Running, eventually
from differences import PRINTED
from etcdctl import ENVIRONMENT
from servers import AGAINST

LONG_WAIT = 60.0


class SideBySide(unittest.TestCase):
    maxDiff = None
    sides = []  # an Etcdctl for etcd, and one for Holdfast

    def setUp(self):
        self.turns = itertools.count()

    def next_member(self):
        return next(self.turns) % len(self.sides[0].clients)

    def both(self, command, stdin="", member=None):
        """Gives it to both sides at once, to another of their members each time. Returns: what each prints."""
        member = self.next_member() if member is None else member
        processes = [side.begin(command, member, stdin) for side in self.sides]
        return [side.finish(process) for side, process in zip(self.sides, processes)]

    def same(self, *commands, in_any_order=False, **how):
        """Each must print the same on both sides; `in_any_order`: the lines."""
        for command in commands:
            with self.subTest(command):
                expected, printed = self.both(command, **how)
                if in_any_order:
                    expected, printed = ("\n".join(sorted(text.split("\n"))) for text in (expected, printed))
                other = next((output for pattern, output in PRINTED.items() if re.fullmatch(pattern, command)), None)
                if other and AGAINST == "holdfast":
                    self.assertNotRegex(expected, other, "differences.py has it, and there is no difference")
                    self.assertRegex(printed, other)
                else:
                    self.assertEqual(printed, expected)

    def same_once(self, pattern, command, member=0):
        """For what takes its time: repeats it on each side until it prints that."""
        printed = []
        for side in self.sides:
            def is_so():
                text = side.finish(side.begin(command, member, ""))
                return text if re.search(pattern, text) else None
            printed.append(eventually(is_so, f"{command} prints {pattern}", LONG_WAIT))
        self.assertEqual(printed[1], printed[0])

    @contextlib.contextmanager
    def running(self, command, stdin="", member=None):
        """In the background on both sides. Yields: a function that reads up to a line that has some text, which must be the same lines, and
        one that ends them."""
        member = self.next_member() if member is None else member
        processes = [Running(side.words(command, member), ENVIRONMENT, stdin=-1) for side in self.sides]

        def read(last):
            printed = [[], []]
            for side, process, lines in zip(self.sides, processes, printed):
                while not lines or last not in lines[-1]:
                    lines.append(side.neutral(process.line(LONG_WAIT)))
            self.assertEqual(printed[1], printed[0])

        def end():
            for process in processes:
                process.send(signal.SIGINT)
            self.assertEqual(*(process.end(LONG_WAIT) for process in processes))
        try:
            for process in processes:
                process.process.stdin.write(stdin.encode())
                process.process.stdin.flush()
            yield read, end
        finally:
            for process in processes:
                process.close()

    def revision(self):
        return self.sides[0].revision()
