"""Registrations from the workers of real web servers: gunicorn, uWSGI and uvicorn."""
import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time

import httpx

from cluster import eventually, free_ports
from sdk_case import PATIENCE, ROOT, SdkCase

# Each worker reports the health that the test writes to the worker's key.
APPLICATION = """
import atexit, os, holdfast
NAME = os.environ["NAME"]
KEY = f"{NAME}/{os.getpid()}"
client = holdfast.Client()
atexit.register(client.close)  # waits longer than the SDK's own exit handler
client.put(NAME, "a plain call works")
registration = client.register(NAME, id="web-1", address="127.0.0.1", port=8081, ttl=600, shared=True)
client.follow(KEY, on_change=lambda settings: registration.set_health(settings[KEY]))
client.put(KEY, "passing")

def application(environ, start_response):
    start_response("200 OK", [])
    return []
"""
UWSGI = ["uwsgi", "--plugin=python3", "--http-socket=127.0.0.1:0", "--module=site_under_test", "--need-app"]


class WebServers(SdkCase):
    def setUp(self) -> None:
        super().setUp()
        self.client = self.connect()
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "site_under_test.py").write_text(APPLICATION)

    def start(self, *command: str, pass_fds: tuple[int, ...] = ()) -> subprocess.Popen[bytes]:
        def stop() -> None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGKILL)
            server.wait(PATIENCE)

        server = subprocess.Popen(command, cwd=self.directory, env=self.environment(), stdin=subprocess.DEVNULL,
                                  pass_fds=pass_fds, start_new_session=True)
        self.addCleanup(stop)
        return server

    def health(self) -> list[str]:
        return [instance["health"] for instance in self.api("registry/resolve", service=self.name)["instances"]]

    def await_workers(self, count: int) -> list[str]:
        eventually(lambda: len(self.client.list(self.name + "/")) == count, "the workers register", 2 * PATIENCE)
        return [entry.key for entry in self.client.list(self.name + "/")]

    def report(self, workers: list[str], health: str) -> None:
        for key in workers:
            self.client.put(key, health)
        eventually(lambda: self.health() == [health], f"the instance is {health}", PATIENCE)

    def test_gunicorn_workers_share_an_instance_until_the_last_worker_exits(self) -> None:
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0))).fileno()
        master = self.start(sys.executable, "-m", "gunicorn", "--workers=2", "--timeout=0", "--log-level=warning",
                            f"--bind=fd://{listener}", "site_under_test", pass_fds=(listener,))
        workers = self.await_workers(2)
        for health in ("warning", "passing"):
            self.report(workers, health)

        def running() -> list[str]:
            return [key for key in workers if os.path.exists("/proc/" + key.rpartition("/")[2])]

        master.send_signal(signal.SIGTTOU)  # stops one worker
        eventually(lambda: len(running()) == 1, "a worker exits", PATIENCE)
        self.assertEqual(len(self.health()), 1)
        eventually(lambda: self.health() == ["passing"], "the remaining worker has sent its reports", PATIENCE)
        self.report(running(), "critical")
        master.terminate()
        eventually(lambda: not self.health(), "the last worker deregisters the instance", PATIENCE)

    def test_the_fastapi_example_elects_one_worker_calls_itself_and_drains(self) -> None:
        port, self.name = free_ports(1)[0], "greeter-scheduler"
        master = self.start("env", f"UVICORN_PORT={port}", "GREETER_CACHE=cache", sys.executable, "-m", "uvicorn", "--workers=2",
                            "--log-level=warning", f"--app-dir={ROOT}/examples/fastapi", "greeter:app")
        http = self.enterContext(httpx.Client(timeout=PATIENCE, trust_env=False))

        def greeting() -> str:
            with contextlib.suppress(httpx.ConnectError):
                return http.get(f"http://127.0.0.1:{port}/relay?name=Ada").text
            return ""

        eventually(lambda: self.claims("queue") and self.client.get(self.name), "one worker leads, and one waits", 4 * PATIENCE)
        self.client.put("greeter/greeting", "Welcome")
        eventually(lambda: greeting() == '"Welcome, Ada"', "the greeting changes", PATIENCE)
        self.assertEqual(len(self.client.resolver("greeter").instances), 1)
        terminated = time.monotonic()
        master.terminate()
        self.assertEqual(master.wait(2 * PATIENCE), 0)
        self.assertGreater(time.monotonic() - terminated, 5)
        self.assertEqual((self.client.resolver("greeter").instances, self.claims("holders")), ((), []))
        self.assertIn("Welcome", (self.directory / "cache").read_text())
        self.assertTrue((self.directory / "cache.instances").exists())

    def test_uwsgi_without_threads_rejects_a_registration_and_names_the_option(self) -> None:
        version = subprocess.check_output(["uwsgi", "--version"], text=True, timeout=PATIENCE)
        if [int(part) for part in version.partition("-")[0].split(".")] >= [2, 0, 27]:
            self.skipTest("this version of uWSGI always enables threads")
        done = subprocess.run(UWSGI, cwd=self.directory, env=self.environment(), stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        self.assertRegex(done.stderr, "InvalidArgumentError: .*--enable-threads")
        self.assertEqual(self.client.get(self.name).text, "a plain call works")

    def test_idle_uwsgi_workers_report_health_with_enable_threads(self) -> None:
        self.start(*UWSGI, "--enable-threads", "--master", "--processes=2", "--lazy-apps")
        self.report(self.await_workers(2), "warning")

    def test_a_uwsgi_option_that_implies_threads_is_enough(self) -> None:
        self.start(*UWSGI, "--threads=2")
        self.report(self.await_workers(1), "warning")
