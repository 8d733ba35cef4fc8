"""lock with COMMAND: nothing that COMMAND started runs on beside the next holder, whoever is killed."""
import os
import pathlib
import signal
import sys
import unittest

from cluster import eventually
from single_node import SingleNode

# Three processes that ignore SIGTERM and write "a" for as long as they run: COMMAND itself, a child in a session of its own, and
# a daemon that has lost its parent. Each prints its pid.
FAMILY = """
import os, signal, sys, time
log = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
signal.signal(signal.SIGTERM, signal.SIG_IGN)
if os.fork() == 0:
    os.setsid()
elif os.fork() == 0:
    os.setsid()
    if os.fork():
        os._exit(0)
os.write(1, f"{os.getpid()}\\n".encode())
while True:
    os.write(log, b"a")
    time.sleep(0.005)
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


class Guard(SingleNode):
    def setUp(self):
        self.log = self.cluster.dir / f"{self._testMethodName}.log"

    def start_family(self, name, *words):
        """Returns: the wrapper, and what runs under it."""
        running = self.spawn("lock", name, *words, "--", sys.executable, "-c", FAMILY, self.log, options=())
        family = [int(running.line()) for _ in range(3)]
        for pid in family:
            self.addCleanup(lambda pid=pid: runs(pid) and os.kill(pid, signal.SIGKILL))
        return running, family

    def assert_next_never_overlaps(self, name):
        done = self.run_cli("lock", name, "--", "sh", "-c", 'for i in 1 2 3 4 5; do printf b >>"$0"; sleep 0.05; done', self.log)
        self.assertEqual(done.status, 0, done)
        self.assertRegex(self.log.read_text(), "^a+b{5}$")

    def test_a_killed_wrapper_takes_everything_along_before_the_lock_is_free(self):
        wrapper, family = self.start_family("killed", "--ttl", "6s")
        wrapper.send(signal.SIGKILL)
        self.assert_next_never_overlaps("killed")
        self.assertFalse(any(runs(pid) for pid in family))

    def test_a_stopped_guard_is_no_different(self):
        # The wrapper's time to kill the command is a fraction of the TTL. With 1 s, a busy machine can miss it.
        wrapper, _ = self.start_family("stopped", "--ttl", "8s")
        os.kill(*children(wrapper.pid), signal.SIGSTOP)
        self.assert_next_never_overlaps("stopped")
        self.assertEqual(wrapper.end(), 1)

    def test_a_killed_process_group_of_the_wrapper_spares_the_guard(self):
        wrapper, family = self.start_family("group", "--ttl", "6s")
        os.killpg(wrapper.pid, signal.SIGKILL)
        self.assert_next_never_overlaps("group")
        self.assertFalse(any(runs(pid) for pid in family))

    def test_a_killed_session_of_the_wrapper_spares_the_guard(self):
        """What has left the session too is not ended by that."""
        wrapper, family = self.start_family("session", "--ttl", "6s")
        for pid in of_session(wrapper.pid):
            os.kill(pid, signal.SIGKILL)
        self.assert_next_never_overlaps("session")
        self.assertFalse(any(runs(pid) for pid in family))

    def test_a_command_whose_wrapper_was_killed_may_clean_up(self):
        command = f"trap 'echo cleaned >{self.log}; exit' TERM; echo ready; while :; do sleep 0.02; done"
        wrapper = self.spawn("lock", "cleaned", "--ttl", "6s", "--", "sh", "-c", command, options=())
        self.assertEqual(wrapper.line(), "ready")
        wrapper.send(signal.SIGKILL)
        eventually(lambda: self.log.exists() and self.log.read_text() == "cleaned\n", "it has cleaned up")

    def test_if_the_guard_is_killed_the_wrapper_ends_everything(self):
        wrapper, family = self.start_family("unguarded", "--ttl", "6s")
        guard, = children(wrapper.pid)
        os.kill(guard, signal.SIGKILL)
        self.assertEqual(wrapper.end(), 1)
        self.assertIn("guard", wrapper.errors())
        self.assertFalse(any(runs(pid) for pid in family))
        self.assert_next_never_overlaps("unguarded")

    def test_a_stopped_guard_is_replaced_when_the_lock_is_lost(self):
        wrapper, family = self.start_family("frozen", "--ttl", "6s")
        guard, = children(wrapper.pid)
        os.kill(guard, signal.SIGSTOP)
        self.ok("lease", "revoke", self.ok("locks", "frozen")["locks"][0]["holders"][0]["lease"])
        self.assertEqual(wrapper.end(), 1)
        self.assertFalse(any(runs(pid) for pid in family))

    def test_what_kills_the_wrapper_by_name_spares_the_guard(self):
        wrapper, _ = self.start_family("named")
        guard, = children(wrapper.pid)
        for file in ("comm", "cmdline"):
            self.assertNotIn("holdfast", pathlib.Path(f"/proc/{guard}/{file}").read_text())
            self.assertIn("guard", pathlib.Path(f"/proc/{guard}/{file}").read_text())
        wrapper.send(signal.SIGKILL)

    def test_told_to_end_it_ends_those_too_that_left_the_group(self):
        """timeout, for one, runs its command in a process group of its own."""
        command = "trap 'exit 3' TERM; setsid sh -c 'trap \"exit\" TERM; echo $$; while :; do sleep 0.02; done' & while :; do sleep 0.02; done"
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
