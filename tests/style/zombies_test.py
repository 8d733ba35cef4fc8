"""scripts/cluster under a parent that reaps no orphans, with a stand-in for holdfastd."""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

TREE = pathlib.Path(__file__).resolve().parents[2]
# The main thread exits first, so the process looks like a zombie while another thread still works.
MEMBER = """import ctypes, pathlib, signal, threading
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print("event=ready", flush=True)
signal.sigtimedwait([signal.SIGTERM], 120)
threading.Timer(0.5, pathlib.Path("closed").touch).start()
ctypes.CDLL(None).pthread_exit(None)
"""


class Zombies(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def without_reaper(self, script):
        environment = os.environ | {"HOLDFAST_BIN": str(self.root), "PATH": f"{TREE}/scripts:{os.environ['PATH']}"}
        return subprocess.run([sys.executable, TREE / "tests/without_reaper.py", "sh", "-ec", script], cwd=self.root, env=environment,
                              capture_output=True, text=True, timeout=120)

    def test_the_runner_returns_the_status_of_the_command(self):
        self.assertEqual(self.without_reaper("exit 7").returncode, 7)
        self.assertEqual(self.without_reaper("kill -KILL $$").returncode, 137)

    def test_stop_waits_for_every_thread_but_not_for_a_zombie(self):
        (self.root / "holdfastd").write_text(f"#!{sys.executable}\n{MEMBER}")
        (self.root / "holdfastd").chmod(0o755)
        (self.root / "data").mkdir()
        (self.root / "data/shape").touch()  # as after a first start on a full disk
        done = self.without_reaper("""cluster start --nodes 1 --dir data; pid=$(cat data/n1.pid)
                                      cluster stop --dir data; ls closed; grep State /proc/$pid/status""")
        self.assertIn("1 members stopped\nclosed\nState:\tZ", done.stdout, done.stderr)
