"""lock with COMMAND: the old holder's processes are gone before the next holder's command starts, whichever process fails.

These tests check order and outcomes. supervisor_test.cc checks the times.
"""
import os
import pathlib
import re
import signal
import sys
import unittest

from background import in_background, load_tests  # noqa: F401
from cluster import BIN, PATIENCE, eventually
from single_node import SingleNode
from with_users import WithUsers

# Three processes that ignore SIGTERM: COMMAND itself, a child in its own session, and a daemon that has lost its parent.
# Each prints its pid.
FAMILY = """
import os, signal
signal.signal(signal.SIGTERM, signal.SIG_IGN)
if os.fork() == 0:
    os.setsid()
elif os.fork() == 0:
    os.setsid()
    if os.fork():
        os._exit(0)
os.write(1, f"{os.getpid()}\\n".encode())
signal.pause()
"""


def stat(pid):
    """Its state, parent, process group, session, ...; nothing if it has ended."""
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError:
        return []


def runs(pid):
    return stat(pid)[:1] not in ([], ["Z"], ["X"])


def of_session(number):
    every = [int(path.name) for path in pathlib.Path("/proc").glob("[0-9]*")]
    return [pid for pid in every if stat(pid)[3:4] == [str(number)]]


def children(pid):
    return [int(child) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


class WithFamily(SingleNode):
    def start_family(self, name, *words, options=()):
        """Returns: the wrapper, and what runs under it."""
        running = self.spawn("lock", name, *words, "--", sys.executable, "-c", FAMILY, options=options)
        family = [int(running.line()) for _ in range(3)]
        for pid in family:
            self.addCleanup(lambda pid=pid: runs(pid) and os.kill(pid, signal.SIGKILL))
        return running, family

    def hand_over(self, fail, options=()):
        """Calls `fail` with the holder's wrapper while a successor is queued. Returns the wrapper."""
        wrapper, family = self.start_family("job", "--ttl", "6s", options=options)
        list_survivors = 'for pid; do test -e /proc/$pid && printf "$pid "; done; echo started'
        successor = self.spawn("lock", "job", "--", "sh", "-c", list_survivors, "sh", *family, options=())
        eventually(lambda: self.ok("locks", "job")["locks"][0]["queue"], "the successor is queued")
        self.assertTrue(all(map(runs, family)))
        fail(wrapper)
        self.assertEqual((successor.line(6 + PATIENCE), successor.end()), ("started", 0))
        return wrapper


@in_background
class Handover(WithFamily):
    def test_the_wrapper_is_killed(self):
        self.hand_over(lambda wrapper: wrapper.send(signal.SIGKILL))

    def test_the_process_group_of_the_wrapper_is_killed(self):
        self.hand_over(lambda wrapper: os.killpg(wrapper.pid, signal.SIGKILL))

    def test_the_session_of_the_wrapper_is_killed(self):
        def kill_session(wrapper):
            for pid in of_session(wrapper.pid):
                os.kill(pid, signal.SIGKILL)
        self.hand_over(kill_session)

    def test_the_guard_is_killed(self):
        wrapper = self.hand_over(lambda wrapper: os.kill(*children(wrapper.pid), signal.SIGKILL))
        self.assertEqual(wrapper.end(), 1)
        self.assertIn("guard", wrapper.errors())

    def test_the_guard_is_stopped(self):
        wrapper = self.hand_over(lambda wrapper: os.kill(*children(wrapper.pid), signal.SIGSTOP))
        self.assertEqual(wrapper.end(), 1)
        self.assertIn("guard", wrapper.errors())

    def test_the_lock_is_unlocked_while_the_wrapper_is_stopped(self):
        def unlock(wrapper):
            wrapper.send(signal.SIGSTOP)
            self.ok("unlock", "job")
        self.hand_over(unlock)


@in_background
class CutOff(WithFamily):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(WithUsers(members=1))
        cls.cluster.enable()

    def test_renewals_fail_while_the_cluster_serves_the_successor(self):
        """The lease of a removed user cannot be renewed, and expires. The wrapper is stopped, so that it cannot help the guard."""
        def cut_off(wrapper):
            wrapper.send(signal.SIGSTOP)
            self.ok("user", "remove", "ana")
        self.cluster.add_user("ana", "read,write locks:")
        wrapper = self.hand_over(cut_off, options=self.cluster.credentials(self.cluster.issue("ana")))
        wrapper.send(signal.SIGCONT)
        self.assertEqual(wrapper.end(), 1)


class Guard(WithFamily):
    def test_a_command_whose_wrapper_was_killed_may_clean_up(self):
        command = "trap 'sleep 0.1; echo cleaned; exit' TERM; echo ready; while :; do sleep 0.02; done"
        wrapper = self.spawn("lock", "cleaned", "--", "sh", "-c", command, options=())
        self.assertEqual(wrapper.line(), "ready")
        wrapper.send(signal.SIGKILL)
        self.assertEqual(wrapper.line(), "cleaned")

    def test_a_start_through_the_dynamic_loader_renames_the_guard_and_keeps_the_environment(self):
        loader = re.search(r"/\S*/ld[-.\w]*\.so[.\d]*$", pathlib.Path("/proc/self/maps").read_text(), re.MULTILINE)[0]
        show = 'echo "$FIRST" $(tr -d "\\0" </proc/$PPID/cmdline)'
        running = self.cluster.spawn_program("/usr/bin/env", "-i", "FIRST=kept", f"PATH={os.environ['PATH']}", loader, BIN / "holdfast",
                                             "--endpoints", self.cluster.endpoints, "lock", "loaded", "--", "sh", "-c", show)
        self.assertEqual((running.line(), running.end()), ("kept command-guard", 0))

    def test_what_kills_the_wrapper_by_name_spares_the_guard(self):
        wrapper, _ = self.start_family("named")
        guard, = children(wrapper.pid)
        for file in ("comm", "cmdline"):
            self.assertNotIn("holdfast", pathlib.Path(f"/proc/{guard}/{file}").read_text())
            self.assertIn("guard", pathlib.Path(f"/proc/{guard}/{file}").read_text())
        wrapper.send(signal.SIGKILL)

    def test_told_to_end_it_ends_those_too_that_left_the_group(self):
        """timeout, for one, runs its command in a process group of its own."""
        command = "trap 'exit 3' TERM; setsid sh -c 'trap \"sleep 0.5; exit\" TERM; echo $$; while :; do sleep 0.02; done' & while :; do sleep 0.02; done"
        wrapper = self.spawn("lock", "left", "--", "sh", "-c", command, options=())
        child = int(wrapper.line())
        wrapper.send(signal.SIGTERM)
        self.assertEqual(wrapper.end(), 3)
        self.assertFalse(runs(child))

    def test_what_a_command_leaves_behind_that_ended_by_itself_goes_on(self):
        wrapper = self.spawn("lock", "leaves", "--", "sh", "-c", "setsid sleep 1000 >/dev/null & echo $!", options=())
        child = int(wrapper.line())
        self.addCleanup(os.kill, child, signal.SIGKILL)
        self.assertEqual(wrapper.end(), 0)
        self.assertTrue(runs(child))
        self.assertEqual(self.ok("locks", "leaves"), {"locks": []})


if __name__ == "__main__":
    unittest.main()
