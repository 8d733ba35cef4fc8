"""lock with COMMAND: what it is told, what is passed on, and that nothing of it outlives the lock."""
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import unittest

from background import in_background, load_tests  # noqa: F401
from cluster import BIN, PATIENCE, eventually, free_ports
from single_node import SingleNode

# Says its process group, ignores SIGTERM, and leaves a child behind that does the same.
STUBBORN = "trap '' TERM; echo $$; (while :; do sleep 0.1; done) & while :; do sleep 0.1; done"
# The worker prints the signals that it receives. The main process stops it with SIGUSR1, unless its argument is "leave".
SERVER = """
import os, signal, sys
handled = {signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1}
signal.pthread_sigmask(signal.SIG_BLOCK, handled)
worker = os.fork()
if worker == 0:
    print("ready", flush=True)
    print(signal.sigwait(handled).name, flush=True)
    sys.exit()
signal.sigwait(handled)
if sys.argv[1] != "leave":
    os.kill(worker, signal.SIGUSR1)
    os.wait()
sys.exit(7)
"""
# Responds once the request body has arrived.
WSGI_APP = """
print("booted", flush=True)
def app(environ, start_response):
    print("serving", flush=True)
    environ["wsgi.input"].read()
    start_response("200 OK", [])
    return [b"finished"]
"""


def group_is_gone(number):
    """True if no process of the group runs: one that is dead but not yet collected by its parent does nothing."""
    for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
        try:
            state, _, group = path.read_text().rpartition(")")[2].split()[:3]
        except OSError:
            continue  # it ended while we looked
        if int(group) == number and state not in "ZX":
            return False
    return True


def has_handled_signals(pid):
    """True if the process has no pending signal and is waiting again."""
    status = pathlib.Path(f"/proc/{pid}/status")
    return "ShdPnd:\t0000000000000000" in status.read_text() and "State:\tS" in status.read_text()


class LockCommand(SingleNode):
    def is_free(self, name):
        return self.ok("locks", name)["locks"] == []

    def run_under(self, name, *command, words=(), text=True, **how):
        return self.run_cli("lock", name, *words, "--", *command, text=text, **how)

    def test_it_is_told_lock_token_and_endpoints(self):
        done = self.run_under("told", "sh", "-c", "echo $HOLDFAST_LOCK $HOLDFAST_TOKEN $HOLDFAST_ENDPOINTS", text=False)
        first, second = done.out.decode().splitlines()  # the CLI's line comes first
        self.assertIn('"lock":"told"', first)
        token = first.split('"token":')[1].split(",")[0]
        self.assertEqual(second, f"told {token} {self.cluster.endpoints}")

    def test_in_text_only_its_own_output_is_printed(self):
        self.assertEqual(self.run_under("plain", "echo", "mine").out, b"mine\n")

    def test_its_words_are_passed_on_as_they_are(self):
        words = ["[a,b]", "", "--", "-x", "{}", "a b", "--try"]
        done = self.run_under("words", "printf", r"<%s>", *words)
        self.assertEqual(done.out.decode(), "".join(f"<{word}>" for word in words))

    def test_its_exit_status_is_passed_on(self):
        for script, status in (("exit 0", 0), ("exit 7", 7), ("exit 255", 255), ("kill -9 $$", 137), ("kill -TERM $$", 143)):
            self.assertEqual(self.run_under("status", "sh", "-c", script).status, status, script)
            self.assertTrue(self.is_free("status"))

    def test_its_exit_status_is_known_to_a_wrapper_that_was_started_to_ignore_its_children(self):
        script = "trap '' CHLD; exec \"$0\" lock ignored -- sh -c 'exit 7'"
        running = self.cluster.spawn_program("/bin/sh", "-c", script, BIN / "holdfast")
        self.addCleanup(running.close)
        self.assertEqual(running.end(), 7)

    def test_a_command_that_cannot_run_frees_the_lock(self):
        self.assert_refused(self.run_under("cannot", "no-such-command"), 127, "no-such-command")
        self.assert_refused(self.run_under("cannot", "/etc/passwd"), 126, "/etc/passwd")
        self.assertTrue(self.is_free("cannot"))

    def test_it_gets_standard_input(self):
        read_end, write_end = os.pipe()
        os.write(write_end, b"one\ntwo\n")
        os.close(write_end)
        self.assertEqual(self.run_under("fed", "cat", stdin=read_end).out, b"one\ntwo\n")
        os.close(read_end)

    def test_it_inherits_no_descriptor_and_no_blocked_signal(self):
        done = self.run_under("clean", "sh", "-c", "ls /proc/self/fd | wc -l; grep SigBlk /proc/self/status")
        count, mask = done.out.decode().splitlines()
        self.assertLessEqual(int(count), 4)  # 0, 1, 2 and the directory that ls reads
        self.assertEqual(int(mask.split()[1], 16), 0)

    def test_signals_are_forwarded_to_its_group(self):
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            running = self.spawn("lock", "forwarded", "--", "sh", "-c",
                                 "trap 'echo got; exit 9' TERM INT HUP; echo ready; while :; do sleep 0.1; done", options=())
            self.assertEqual(running.line(), "ready")
            running.send(number)
            self.assertEqual(running.line(), "got")
            self.assertEqual(running.end(), 9)
            self.assertTrue(self.is_free("forwarded"))

    def test_other_signals_reach_the_command_and_not_what_it_started(self):
        """A log rotation's SIGUSR1 would end those that do not know of it."""
        numbers = [signal.SIGUSR1, signal.SIGUSR2, signal.SIGALRM, signal.SIGPIPE, signal.SIGIO, signal.SIGWINCH, signal.SIGVTALRM,
                   signal.SIGRTMIN, signal.SIGRTMIN + 5, signal.SIGRTMAX]
        command = f"""if True:
            import signal, subprocess
            child = subprocess.Popen(["sleep", "1000"])
            numbers = {[int(number) for number in numbers]}
            signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
            print("ready", flush=True)
            for _ in numbers:
                print(int(signal.sigwait(numbers)), flush=True)
            assert child.poll() is None
            child.kill()
            raise SystemExit(7)"""
        running = self.spawn("lock", "signals", "--", sys.executable, "-c", command, options=())
        self.assertEqual(running.line(), "ready")
        for number in numbers:
            running.send(number)
            self.assertEqual(int(running.line()), number)
        self.assertEqual(running.end(), 7)
        self.assertTrue(self.is_free("signals"))

    def test_a_signal_for_a_command_that_waits_for_the_lock_ends_nobody(self):
        first = self.spawn("lock", "rotated", "--", "sh", "-c", "read line", options=(), stdin=subprocess.PIPE)
        eventually(lambda: not self.is_free("rotated"), "the first holds the lock")
        second = self.spawn("lock", "rotated", "--", "echo", "my turn", options=())
        eventually(lambda: self.ok("locks", "rotated")["locks"][0]["queue"], "the second waits")
        second.send(signal.SIGUSR1)
        eventually(lambda: has_handled_signals(second.pid), "the wrapper has forwarded the signal to its guard")
        first.process.stdin.close()
        self.assertEqual(second.line(), "my turn")
        self.assertEqual(second.end(), 0)

    def test_told_to_end_it_holds_the_lock_until_all_of_the_group_have(self):
        """The shell ends at the signal; what it has started tidies up first, and looks whether the lock is free meanwhile."""
        try_it = f"{BIN / 'holdfast'} lock interrupted --try -- true 2>/dev/null; echo $?"
        tidy = "trap 'told=1' TERM; echo ready; while [ -z \"$told\" ]; do sleep 0.02; done; " \
               f"for i in 1 2 3 4 5 6 7 8 9 10; do {try_it}; done"
        running = self.spawn("lock", "interrupted", "--", "sh", "-c", 'sh -c "$0"; true', tidy, options=())
        self.assertEqual(running.line(), "ready")
        running.send(signal.SIGTERM)
        self.assertEqual([running.line() for _ in range(10)], ["1"] * 10)
        self.assertEqual(running.end(), 128 + signal.SIGTERM)
        self.assertTrue(self.is_free("interrupted"))

    @in_background
    def test_a_lost_lease_ends_the_whole_group_and_exits_1(self):
        running = self.spawn("lock", "lost", "--ttl", "8s", "--", "sh", "-c", STUBBORN, options=())
        group = int(running.line())
        lease = self.ok("locks", "lost")["locks"][0]["holders"][0]["lease"]
        self.ok("lease", "revoke", lease)
        self.assertEqual(running.end(), 1)
        self.assertTrue(group_is_gone(group))
        self.assertIn("lost", running.errors())

    @in_background
    def test_a_command_that_heeds_sigterm_may_clean_up(self):
        running = self.spawn("lock", "heeded", "--ttl", "6s", "--", "sh", "-c",
                             "trap 'echo cleaned; exit 0' TERM; echo ready; while :; do sleep 0.02; done", options=())
        self.assertEqual(running.line(), "ready")
        self.ok("lease", "revoke", self.ok("locks", "heeded")["locks"][0]["holders"][0]["lease"])
        self.assertEqual(running.line(), "cleaned")
        self.assertEqual(running.end(), 1)

    def holder(self, name):
        return self.ok("locks", name)["locks"][0]["holders"][0]

    @in_background
    def test_a_stopped_wrapper_keeps_the_lock_for_as_long_as_its_command_runs(self):
        running = self.spawn("lock", "paused", "--ttl", "8s", "--", "sh", "-c", "echo on; read line; exit 6", options=(), stdin=subprocess.PIPE)
        self.assertEqual(running.line(), "on")
        running.send(signal.SIGSTOP)
        self.assertEqual(self.run_cli("lock", "paused", "--wait", "9s").status, 1)
        running.process.stdin.close()
        self.ok("lock", "paused", "--wait", "10s")
        running.send(signal.SIGCONT)
        self.assertEqual(running.end(), 6)

    @in_background
    def test_busy_lost_and_failed_can_be_told_apart(self):
        statuses = ("--busy-status", "75", "--lost-status", "76", "--ttl", "8s")
        for command in ((), ("--", "sleep", "1000")):
            running = self.spawn("lock", "apart", *statuses, *command)
            lease = running.json()["lease"]
            for how in ("--try", "--wait=100ms"):
                self.assertEqual(self.run_under("apart", "true", words=(how, *statuses)).status, 75)
            self.ok("lease", "revoke", lease)
            self.assertEqual(running.end(), 76)
        self.assertEqual(self.run_under("apart", "false", words=statuses).status, 1)

    def test_a_closed_output_neither_loses_the_command_nor_leaves_the_lock_taken(self):
        read_end, write_end = os.pipe()
        os.close(read_end)
        self.addCleanup(os.close, write_end)
        for command, status in (((), 1), (("--", "true"), 0), (("--", "sh", "-c", "exit 7"), 7), (("--", "yes"), 128 + signal.SIGPIPE)):
            done = subprocess.run([BIN / "holdfast", "-o", "json", "lock", "unheard", *command], env=self.cluster.environment(),
                                  stdin=subprocess.DEVNULL, stdout=write_end, stderr=write_end, timeout=15, check=False)
            self.assertEqual(done.returncode, status, command)
            self.assertTrue(self.is_free("unheard"))

    def test_a_script_without_a_first_line_runs_as_under_env(self):
        script = self.cluster.dir / "script"
        script.write_text('echo "ran $1"\n')
        script.chmod(0o755)
        self.assertEqual(self.run_under("script", script, "a b").out, b"ran a b\n")

    @in_background
    def test_the_timeout_does_not_bound_the_command(self):
        done = self.cluster.run("lock", "long", "--", "sh", "-c", "sleep 5; exit 4", options=("--timeout", "3s"), text=True)
        self.assertEqual(done.status, 4)


class SignalCommandOnly(SingleNode):
    WRAPPERS = (("lock", "only"), ("elect", "only", "value"), ("register", "only", "--id", "a", "--address", "127.0.0.1:80", "--no-wait"))

    def start(self, wrapper, *command):
        return self.spawn(*wrapper, "--signal-command-only", "--", *command, options=())

    def test_a_signal_reaches_only_the_main_process(self):
        for wrapper in self.WRAPPERS:
            for number in (signal.SIGTERM, signal.SIGHUP):
                server = self.start(wrapper, sys.executable, "-c", SERVER, "stop")
                self.assertEqual(server.line(), "ready")
                server.send(number)
                self.assertEqual((server.line(), server.end()), ("SIGUSR1", 7), wrapper)

    def test_a_request_to_resign_reaches_only_the_main_process(self):
        server = self.start(self.WRAPPERS[1], sys.executable, "-c", SERVER, "stop")
        self.assertEqual(server.line(), "ready")
        self.ok("resign", "only")
        self.assertEqual((server.line(), server.end()), ("SIGUSR1", 7))

    def test_leftover_processes_are_terminated(self):
        for wrapper in self.WRAPPERS:
            server = self.start(wrapper, sys.executable, "-c", SERVER, "leave")
            self.assertEqual(server.line(), "ready")
            server.send(signal.SIGTERM)
            self.assertEqual((server.line(), server.end()), ("SIGTERM", 7), wrapper)

    @unittest.skipUnless(shutil.which("gunicorn"), "gunicorn is not installed: run scripts/deps --tests")
    def test_gunicorn_finishes_a_request_during_a_reload(self):
        (self.cluster.dir / "slow.py").write_text(WSGI_APP)
        port, = free_ports(1)
        server = self.start(("elect", "gunicorn", "value"), "gunicorn", "--bind", f"127.0.0.1:{port}", "--chdir", self.cluster.dir, "slow:app")
        self.assertEqual(server.line(), "booted")
        with socket.create_connection(("127.0.0.1", port), PATIENCE) as client:
            client.sendall(b"POST / HTTP/1.0\r\nContent-Length: 1\r\n\r\n")
            self.assertEqual(server.line(), "serving")
            server.send(signal.SIGHUP)
            self.assertEqual(server.line(), "booted")
            client.sendall(b"x")
            with client.makefile("rb") as response:
                self.assertIn(b"finished", response.read())
        self.ok("resign", "gunicorn")
        self.assertEqual(server.end(), 0)


if __name__ == "__main__":
    unittest.main()
