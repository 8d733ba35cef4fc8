"""A forked child gets its own connections and session, and leaves the parent's leases alone."""
import json
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import urllib.request

from cluster import eventually
from sdk_case import PATIENCE, SdkCase

APPLICATION = """
import json, os, holdfast
NAME = os.environ["NAME"]
client = holdfast.Client()
client.put(NAME + "/color", "red")
settings = client.follow(NAME + "/")
lock = client.lock(NAME)
registration = client.register(NAME, id="master", address="127.0.0.1", port=1)

def application(environ, start_response):
    client.put("workers/%d" % os.getpid(), "here")
    start_response("200 OK", [])
    return [json.dumps({"pid": os.getpid(), "safe": lock.is_safe(), "color": settings[NAME + "/color"]}).encode()]
"""


class Fork(SdkCase):
    def test_a_child_does_not_count_the_open_calls_of_its_parent(self) -> None:
        output = self.run_program("""
            with holdfast.Client() as client:
                for name in "ab":
                    client.register(NAME, id=name, address="127.0.0.1", port=1)
                resolver = client.resolver(NAME)
                resolver._rotation().open_call(())
                if child := os.fork():
                    os.waitpid(child, 0)
                print(len({resolver.pick().id for _ in range(20)}), flush=True)
                if not child:
                    os._exit(0)
        """)
        self.assertEqual(output.split(), ["2", "1"])

    def test_multiprocessing_children_write_and_follow_on_their_own(self):
        output = self.run_program("""
            import multiprocessing
            client, changed = holdfast.Client(), threading.Event()
            client.put(NAME + "/go", "no")
            settings = client.follow(NAME + "/", on_change=lambda _: changed.set())
            resolver, watch = client.resolver(NAME), client.watch(NAME)

            def child(number):
                assert not lock.is_safe() and not registration.is_registered
                for inherited in (lambda: lock.transact([]), lock.release, watch.next):
                    try:
                        inherited()
                    except holdfast.HoldfastError as error:
                        assert "parent process" in str(error)
                    else:
                        raise AssertionError(inherited)
                registration.close()
                assert changed.wait(30) and settings[NAME + "/go"] == "yes"
                for turn in range(5):  # A shared session would mistake these writes for repetitions.
                    client.put(f"written/{number}/{turn}", "x")
                assert resolver.pick().id == "parent"
                client.close()

            with client, client.register(NAME, id="parent", address="127.0.0.1", port=1) as registration:
                with client.lock(NAME) as lock:
                    children = [multiprocessing.get_context("fork").Process(target=child, args=(n,)) for n in range(3)]
                    for one in children:
                        one.start()
                    client.put(NAME + "/go", "yes")
                    for one in children:
                        one.join()
                    print([one.exitcode for one in children], len(client.list("written/")), lock.transact([]).succeeded,
                          client.resolver(NAME).pick().id, changed.wait(30))
        """)
        self.assertEqual(output, "[0, 0, 0] 15 True parent True\n")

    def test_a_child_does_not_renew_the_lease_of_a_dead_parent(self):
        output = self.run_program("""
            client = holdfast.Client()
            settings = client.follow(NAME)
            inherited = client.lock(NAME, ttl=2)
            if os.fork():
                os._exit(0)
            with client.lock(NAME, wait=60) as lock:
                print(lock.token > inherited.token, inherited.is_safe())
        """)
        self.assertEqual(output, "True False\n")

    def test_any_thread_can_fork_while_the_client_is_busy(self):
        output = self.run_program("""
            client, statuses, stop, forked = holdfast.Client(), [], threading.Event(), threading.Event()

            def sockets():
                paths = [f"/proc/self/fd/{name}" for name in os.listdir("/proc/self/fd")]
                return {os.readlink(path) for path in paths if os.path.exists(path) and "socket" in os.readlink(path)}

            def fork(depth=1):
                if pid := os.fork():
                    return os.waitpid(pid, 0)[1]
                status = fork(0) if depth else 0  # like a daemon
                revision = client.put(NAME + "/child", "x")
                while settings.revision < revision:
                    time.sleep(0.01)
                client.close()
                os._exit(int(bool(status or sockets() != at_start)))

            def on_change(_):
                if not forked.is_set():
                    forked.set()
                    statuses.append(fork())

            def load():
                while not stop.wait(0.005):
                    client.lock(NAME).release()

            at_start = sockets()
            settings = client.follow(NAME + "/")
            trigger = client.follow("trigger", on_change=on_change)
            loader = threading.Thread(target=load)
            loader.start()
            threads = [threading.Thread(target=lambda: statuses.append(fork())) for _ in range(6)]
            for thread in threads:
                thread.start()
                thread.join()
            client.put("trigger", "x")
            while len(statuses) < 7:
                time.sleep(0.01)
            stop.set()
            loader.join()
            print(statuses)
        """)
        self.assertEqual(output, f"{[0] * 7}\n")

    def test_preloaded_gunicorn_workers_follow_settings_and_leave_the_masters_leases_alone(self):
        with tempfile.TemporaryDirectory() as directory, socket.create_server(("127.0.0.1", 0)) as listener:
            pathlib.Path(directory, "site_under_test.py").write_text(APPLICATION)
            master = subprocess.Popen([sys.executable, "-m", "gunicorn", "--preload", "--workers=2", "--max-requests=3",
                                       "--log-level=warning", f"--bind=fd://{listener.fileno()}", "site_under_test"],
                                      cwd=directory, env=self.environment(), pass_fds=[listener.fileno()])
            try:
                self.check_workers(master, f"http://127.0.0.1:{listener.getsockname()[1]}/")
            finally:
                master.send_signal(signal.SIGTERM)
                master.wait(2 * PATIENCE)

    def check_workers(self, master, url):
        responses = []

        def request():
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=2 * PATIENCE) as response:
                responses.append(json.load(response))
            return responses[-1]

        self.assertEqual(request()["color"], "red")
        tokens = [holder["token"] for holder in self.claims("holders")]
        self.connect().put(self.name + "/color", "green")
        eventually(lambda: request()["color"] == "green", "a worker has the new value")
        # A worker exits after three requests, and runs its exit handlers.
        eventually(lambda: request() and len({one["pid"] for one in responses}) >= 4, "workers are replaced", 2 * PATIENCE)
        self.assertNotIn(master.pid, [one["pid"] for one in responses])
        self.assertFalse(any(one["safe"] for one in responses))
        self.assertEqual(len(tokens), 1)
        self.assertEqual([holder["token"] for holder in self.claims("holders")], tokens)
        self.assertEqual(self.connect().resolver(self.name).pick().id, "master")
        self.assertEqual(len(self.connect().list("workers/")), len({one["pid"] for one in responses}))
