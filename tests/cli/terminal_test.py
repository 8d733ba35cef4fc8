"""What a person at a shell sees: pagers, prompts and keys work under `lock` and `register` as they do without them."""
import fcntl
import os
import pty
import select
import signal
import struct
import termios
import time
import unittest

from background import in_background, load_tests  # noqa: F401
from cluster import BIN, PATIENCE, eventually
from single_node import SingleNode

PROMPT = "READY>"
WRAPPERS = ("holdfast lock job --", "holdfast register job --id 1 --address 127.0.0.1:1 --")
IDLE = "echo on-$((1+1)); while :; do sleep 0.05; done"  # the terminal shows what is typed, too: "on-2" is the command's


class Session:
    """A program as the leader of a session at a terminal of its own."""

    def __init__(self, words, environment):
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            for number in (signal.SIGPIPE, signal.SIGINT, signal.SIGQUIT, signal.SIGHUP):
                signal.signal(number, signal.SIG_DFL)
            fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 500, 0, 0))
            os.execve("/usr/bin/env", ["env", *words], environment)
        self.unread = ""
        self.status = None

    def type(self, text):
        os.write(self.terminal, text.encode())

    def see(self, text):
        """Returns: what came before it."""
        deadline = time.monotonic() + PATIENCE
        while text not in self.unread:
            assert select.select([self.terminal], [], [], max(0.0, deadline - time.monotonic()))[0], f"{text!r} does not come after {self.unread!r}"
            self.unread += os.read(self.terminal, 65536).decode(errors="replace")
        before, self.unread = self.unread.split(text, 1)
        return before

    def enter(self, line, then=PROMPT):
        self.type(line + "\n")
        return self.see(then)

    def end(self):
        if self.status is None:
            ended = eventually(lambda: next((one for one in [os.waitpid(self.pid, os.WNOHANG)] if one[0]), None), "it ends")
            self.status = os.waitstatus_to_exitcode(ended[1])
        return self.status

    def hang_up(self):
        if self.status is None:
            os.close(self.terminal)
        return self.end()


class Terminal(SingleNode):
    def start(self, *words):
        variables = {"PATH": f"{BIN}:{os.environ['PATH']}", "PS1": PROMPT, "TERM": "vt100", "LESS": "", "NO_COLOR": "", "HOME": str(self.cluster.dir)}
        session = Session(words, self.cluster.environment() | variables)
        self.addCleanup(session.hang_up)
        return session

    def shell(self, *words):
        shell = self.start(*words or ("bash", "--norc", "-i"))
        shell.see(PROMPT)
        return shell

    def test_pagers_and_prompts_work_beside_and_under_the_wrapper(self):
        shell = self.shell()
        for wrapper in WRAPPERS:
            for line in (f"{wrapper} seq 1 200000 | less", f"seq 1 200000 | {wrapper} less"):
                shell.enter(line, "\n23\r")
                shell.type(" ")
                shell.see("\n40\r")
                shell.type("q")
                shell.see(PROMPT)
            shell.enter(f"echo | {wrapper} sh -c 'exec </dev/tty >/dev/tty; echo on-$((1+1)); read word; echo got-$word' >/dev/null 2>&1", "on-2")
            self.assertIn("got-secret", shell.enter("secret"))
        self.assertEqual(self.ok("locks", "job"), {"locks": []})

    def test_put_names_several_keys_only_on_a_terminal_and_get_suggests_a_prefix(self):
        words = ("put", "unquoted/a", "hello", "big", "world")
        self.start("holdfast", *words).see("wrote 2 keys, starting with unquoted/a and big; quote")
        self.assertEqual(self.run_cli(*words, text=True).err, b"")
        self.assert_refused(self.run_cli("get", "unquoted/", text=True), 1, "add --prefix")
        self.assertNotIn(b"--prefix", self.run_cli("get", "unquoted/b", text=True).err)

    def test_ctrl_c_arrives_once_and_what_a_process_sends_is_passed_on(self):
        program = """if True:
            import signal
            heeded = [signal.SIGINT, signal.SIGRTMIN]
            signal.pthread_sigmask(signal.SIG_BLOCK, heeded)
            print("ready")
            while signal.sigwait(heeded) == signal.SIGINT:
                print("interrupted")
            print("done")"""
        for wrapper in WRAPPERS:
            session = self.start(*wrapper.split(), "python3", "-c", program)
            session.see("ready")
            os.kill(session.pid, signal.SIGSTOP)  # a second SIGINT would come too late to be merged with the first
            session.type("\x03")
            session.see("interrupted")
            os.kill(session.pid, signal.SIGRTMIN)
            os.kill(session.pid, signal.SIGCONT)
            self.assertNotIn("interrupted", session.see("done"))
            self.assertEqual(session.end(), 0)

    def test_ctrl_c_ends_the_script_around_it(self):
        shell = self.shell()
        for wrapper in WRAPPERS:
            shell.enter(f"""bash -c '{wrapper} sh -c "echo on-$((1+1)); exec sleep 1000"; echo went-on'""", "on-2")
            shell.type("\x03")
            self.assertNotIn("went-on", shell.see(PROMPT))
        self.assertEqual((self.ok("locks", "job")["locks"], self.ok("resolve", "job")["instances"]), ([], []))

    @in_background
    def test_the_lock_outlasts_ctrl_z_for_longer_than_its_ttl(self):
        shell = self.shell()
        shell.enter("holdfast lock stops --ttl 8s -- sh -c 'echo on-$((1+1)); read word; echo got-$word; exit 4'", "on-2")
        shell.type("\x1a")
        self.assertIn("Stopped", shell.see(PROMPT))
        self.assertEqual(self.run_cli("lock", "stops", "--wait", "9s").status, 1)
        shell.enter("fg; echo status-$?", "exit 4")
        self.assertRegex(shell.enter("back"), r"got-back\s+status-4")

    def test_a_lost_lock_and_a_signal_end_the_command_and_spare_the_script_in_its_group(self):
        for end, status in ((lambda holder: self.ok("lease", "revoke", holder["lease"]), 1),
                            (lambda holder: os.kill(int(holder["owner"].rpartition(":")[2]), signal.SIGTERM), 143)):
            script = self.start("sh", "-c", f"holdfast lock spared --ttl 8s -- sh -c 'sleep 1000 & {IDLE}'; echo status-$?")
            script.see("on-2")
            end(self.ok("locks", "spared")["locks"][0]["holders"][0])
            script.see(f"status-{status}\r")

    def test_what_reads_the_wrappers_output_is_no_part_of_the_command(self):
        shell = self.shell()
        for wrapper in WRAPPERS:
            shell.enter(f"{wrapper} sh -c 'kill -9 $$' > >(cat; echo read-$((1+1)))", "read-2")

    def test_a_hang_up_reaches_the_command(self):
        for wrapper in WRAPPERS:
            session = self.start(*wrapper.split(), "sh", "-c", f"trap 'exit 5' HUP; {IDLE}")
            session.see("on-2")
            self.assertEqual(session.hang_up(), 5)

    def test_a_wait_says_behind_whom(self):
        self.spawn("lock", "queue", "--owner", "the night shift").line()
        session = self.start("holdfast", "lock", "queue", "--", "true")
        self.assertIn("the night shift", session.see("position 1"))
        session.type("\x03")
        self.assertEqual(session.end(), -signal.SIGINT)
        self.assertEqual(self.ok("locks", "queue")["locks"][0]["queue"], [])

    def test_without_a_command_ctrl_c_and_ctrl_d_end_the_lock(self):
        for key in ("\x03", "\x04"):
            session = self.start("holdfast", "lock", "alone")
            session.see("held")
            session.type(key)
            self.assertEqual(session.end(), 0)

    def test_no_lock_is_called_list_by_accident(self):
        self.assertRegex(self.shell().enter("holdfast lock list; echo status-$?"), "(?s)holdfast locks.*status-2")
        self.assert_refused(self.run_cli("lock", "list"), 0, "holdfast locks")
        self.start("holdfast", "lock", "list", "--ttl", "5").see("held")

    def test_deleting_every_key_is_asked_about_on_a_terminal_only(self):
        for answer, status in (("", 1), ("no", 1), ("Y", 0)):
            self.ok("put", "precious", "1")
            session = self.start("holdfast", "del", "", "--prefix")
            session.see("[y/N]")
            session.type(answer + "\n")
            self.assertEqual((session.end(), self.run_cli("get", "precious").status), (status, 1 - status))
        self.assertEqual(self.start("holdfast", "del", "", "--prefix", "--yes").end(), 0)
        self.ok("put", "precious", "1")
        self.assertEqual(self.ok("del", "", "--prefix")["deleted"], 1)

    def test_forgetting_runs_needs_a_confirmation(self):
        self.assertEqual(self.run_cli("lock", "asked", "--once", "monday", "--", "true").status, 0)
        for answer, status in (("no", 1), ("y", 0)):
            session = self.start("holdfast", "runs", "forget", "asked")
            session.see("[y/N]")
            session.type(answer + "\n")
            self.assertEqual((session.end(), len(self.ok("runs", "asked")["runs"])), (status, status))

    def test_colours_are_for_terminals_that_want_them(self):
        before = self.ok("put", "paint", "red")["revision"]
        self.ok("put", "paint", "green")
        shell = self.shell()
        for line, painted in (("holdfast --help", "\x1b[1mKeys"), (f"holdfast diff paint --from {before}", "\x1b[32m+ paint")):
            self.assertIn(painted, shell.enter(line))
            for plain in (f"NO_COLOR=1 {line}", f"TERM=dumb {line}", f"{line} | cat"):
                self.assertNotIn("\x1b[0m", shell.enter(plain))

    def test_bash_and_zsh_complete_commands_options_and_their_values(self):
        self.ok("put", "completed", "by-tab")
        (self.cluster.dir / "_holdfast").write_bytes(self.run_cli("completion", "zsh").out)
        for words, setup in (((), "source <(holdfast completion bash)"), (("zsh", "-fi"), "fpath+=(~); autoload compinit; compinit -u -D")):
            shell = self.shell(*words)
            shell.enter(setup)
            shell.enter(f"holdfast --endpoints {self.cluster.endpoints} hist\tcomp --pre\t-o j\t", '"value":"by-tab"')


if __name__ == "__main__":
    unittest.main()
