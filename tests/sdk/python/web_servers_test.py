"""Registrations from the workers of real web servers: gunicorn, uWSGI and uvicorn."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import sysconfig
import tempfile
import time

import httpx

from cluster import eventually, free_ports
from sdk_case import PATIENCE, ROOT, SDK, SdkCase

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
# A worker finishes starting, and a request finishes, only when the test has created the file of that name.
SLOW_START = """
import os, pathlib, time

def await_file(name):
    pathlib.Path(f"{os.getpid()}.awaits-{name}").touch()
    while not os.path.exists(name):
        time.sleep(0.02)

await_file("start")
"""
SLOW_REQUESTS = """
def application(environ, start_response):
    await_file("finish")
    start_response("200 OK", [])
    return []
"""
GUNICORN_CONFIG, = re.findall(r"```python\n(# gunicorn.conf.py.*?)```", (SDK / "README.md").read_text(), re.S)
# Debian's uWSGI embeds Debian's Python, which is too old for the SDK. pyuwsgi is the same server as a module of this Python.
UWSGI = [f"{sysconfig.get_path('scripts')}/pyuwsgi", "--http-socket=127.0.0.1:0", "--module=site_under_test", "--need-app"]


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

    def start_gunicorn(self, workers: int = 2) -> subprocess.Popen[bytes]:
        self.listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        return self.start(sys.executable, "-m", "gunicorn", f"--workers={workers}", "--timeout=0", "--graceful-timeout=600",
                          "--log-level=warning", f"--bind=fd://{self.listener.fileno()}", "site_under_test",
                          pass_fds=(self.listener.fileno(),))

    def use_the_gunicorn_recipe(self, application: str) -> None:
        (self.directory / "gunicorn.conf.py").write_text(GUNICORN_CONFIG.replace('"web"', repr(self.name)))
        (self.directory / "site_under_test.py").write_text(SLOW_START + application)
        (self.directory / "start").touch()

    def waiting(self, name: str) -> list[str]:
        """Returns the process IDs of the workers that have waited for the file."""
        return [path.stem for path in self.directory.glob("*.awaits-" + name)]

    def reload_slowly(self, master: subprocess.Popen[bytes]) -> None:
        """Returns when the old workers have exited, and before a new worker has started."""
        old = self.waiting("start")
        (self.directory / "start").unlink()
        master.send_signal(signal.SIGHUP)
        eventually(lambda: len(self.waiting("start")) == 2 * len(old) and not any(os.path.exists("/proc/" + pid) for pid in old),
                   "new workers replace the old workers", PATIENCE)

    def test_the_gunicorn_recipe_survives_a_reload_and_deregisters_before_the_last_request_ends(self) -> None:
        self.use_the_gunicorn_recipe(SLOW_REQUESTS)
        master = self.start_gunicorn(workers=1)
        pool, address = self.enterContext(concurrent.futures.ThreadPoolExecutor()), self.listener.getsockname()

        def get() -> concurrent.futures.Future[httpx.Response]:
            return pool.submit(httpx.get, "http://%s:%d" % address, timeout=2 * PATIENCE, trust_env=False)

        (self.directory / "finish").touch()
        self.assertEqual(get().result().status_code, 200)
        self.reload_slowly(master)
        self.assertEqual(self.health(), ["passing"])
        (self.directory / "finish").unlink()
        response = get()
        (self.directory / "start").touch()
        eventually(lambda: len(self.waiting("finish")) == 2, "the new worker receives the request", PATIENCE)
        master.terminate()
        eventually(lambda: not self.health(), "the master deregisters the instance", PATIENCE)
        (self.directory / "finish").touch()
        self.assertEqual((response.result().status_code, master.wait(PATIENCE)), (200, 0))

    def test_the_gunicorn_recipe_keeps_an_instance_listed_that_the_workers_share(self) -> None:
        self.use_the_gunicorn_recipe(APPLICATION)
        master = self.start_gunicorn()
        old = self.await_workers(2)
        self.reload_slowly(master)
        self.assertEqual(self.health(), ["passing"])
        (self.directory / "start").touch()
        self.report([key for key in self.await_workers(4) if key not in old], "warning")
        master.terminate()
        self.assertEqual((master.wait(PATIENCE), self.health()), (0, []))

    def test_gunicorn_workers_share_an_instance_until_the_last_worker_exits(self) -> None:
        master = self.start_gunicorn()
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
        output = self.run_program("""
            import types
            sys.modules["uwsgi"] = types.SimpleNamespace(has_threads=0)  # The pinned uWSGI always enables threads.
            with holdfast.Client() as client:
                client.put(NAME, "a plain call works")
                try:
                    client.register(NAME, id="web-1", address="127.0.0.1", port=8081)
                except holdfast.InvalidArgumentError as error:
                    print(error)
        """)
        self.assertIn("--enable-threads", output)

    def test_idle_uwsgi_workers_report_health_with_enable_threads(self) -> None:
        self.start(*UWSGI, "--enable-threads", "--master", "--processes=2", "--lazy-apps")
        self.report(self.await_workers(2), "warning")

    def test_a_uwsgi_option_that_implies_threads_is_enough(self) -> None:
        self.start(*UWSGI, "--threads=2")
        self.report(self.await_workers(1), "warning")
