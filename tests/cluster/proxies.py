"""Debian's nginx and haproxy on loopback, configured by `holdfast render` from the templates of examples/render; instances behind
them, and callers before them. Whatever is started here ends with the ExitStack that it is given."""
import collections
import contextlib
import http.client
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest

from cluster import PATIENCE, eventually, free_ports

EXAMPLES = pathlib.Path(__file__).parents[2] / "examples/render"
NGINX, HAPROXY = (shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin") or name for name in ("nginx", "haproxy"))
needs_nginx = unittest.skipUnless(shutil.which(NGINX), "nginx is not installed")
needs_haproxy = unittest.skipUnless(shutil.which(HAPROXY), "HAProxy is not installed")

# Responds to every request with its ID. The status is NOT_READY while the file that the third argument names exists.
SERVER = r"""
import os, socket, sys
listener = socket.create_server(("127.0.0.1", int(sys.argv[2])))
print("pid", os.getpid(), flush=True)
while True:
    connection, _ = listener.accept()
    try:
        with connection, connection.makefile("rb") as request:
            while request.readline().strip():
                pass
            status = "500 Not Ready" if os.path.exists(sys.argv[3]) else "200 OK"
            connection.sendall(f"HTTP/1.0 {status}\r\nContent-Length: {len(sys.argv[1])}\r\n\r\n{sys.argv[1]}".encode())
    except OSError:
        pass
"""
NOT_READY = 500  # neither proxy retries this status, or returns it itself

Call = collections.namedtuple("Call", "instance failure was_retried seconds")


def get(port, path="/"):
    """One request on a connection of its own. Returns: status, body and headers; status 0 and the error if there is no answer."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
    try:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, answer.read(), answer.headers
    except (OSError, http.client.HTTPException) as error:
        return 0, repr(error).encode(), {}
    finally:
        connection.close()


def send(pid, number):
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


def start_program(stack, *words):
    process = subprocess.Popen([str(word) for word in words], stdin=subprocess.DEVNULL)
    stack.callback(process.wait, PATIENCE)
    stack.callback(process.terminate)
    return process


class Proxy:
    """`changes`: texts of the example, and what takes their place."""

    def __init__(self, stack, cluster, changes=(), options=()):
        self.port, = free_ports(1)
        self.dir = cluster.dir / self.name
        self.dir.mkdir()
        self.file = self.dir / self.file_name
        text = (EXAMPLES / f"{self.file_name}.mustache").read_text(encoding="utf-8")
        for old, new in (("127.0.0.1:8080", f"127.0.0.1:{self.port}"), self.shows_retries, *changes):
            assert old in text, old
            text = text.replace(old, new)
        (self.dir / "template").write_text(text, encoding="utf-8")
        pair = f"{self.dir / 'template'}:{self.file}"
        cluster.ok("render", pair, "--once")
        check, reload = self.start(stack)
        self.render = cluster.spawn("render", pair, "--check", check, "--reload", reload, *options)
        stack.callback(self.render.end)  # with a reload that is under way
        stack.callback(self.render.send, signal.SIGTERM)
        eventually(lambda: get(self.port)[0], f"{self.name} answers")

    def call(self):
        status, body, headers = get(self.port)
        was_retried = self.is_retry(headers.get("Tries", ""))
        return (body.decode(), None, was_retried) if status == 200 else (None, (status, body), was_retried)


class Nginx(Proxy):
    name, file_name = "nginx", "nginx.conf"
    status_without_instances = 502
    shows_retries = ("proxy_pass ", "add_header Tries $upstream_addr always; proxy_pass ")

    @staticmethod
    def is_retry(tries):
        return "," in tries

    def start(self, stack):
        words = [NGINX, "-e", "stderr", "-p", str(self.dir)]
        master = start_program(stack, *words, "-c", self.file, "-g", "daemon off;")
        eventually((self.dir / "nginx.pid").exists, "nginx takes signals")
        return f'{shlex.join(words)} -q -t -c "$HOLDFAST_CANDIDATE"', f"kill -HUP {master.pid}"


class Haproxy(Proxy):
    name, file_name = "haproxy", "haproxy.cfg"
    status_without_instances = 503
    shows_retries = ("balance ", "http-after-response set-header Tries %rc\n    balance ")

    @staticmethod
    def is_retry(tries):
        return tries not in ("", "0")

    def start(self, stack):
        """Each process takes the listening sockets over from the one before."""
        pid, socket, first = self.dir / "pid", self.dir / "socket", self.dir / "socket.cfg"
        first.write_text(f"global\n    stats socket '{socket}' level admin expose-fd listeners\n", encoding="utf-8")
        words = [HAPROXY, "-D", "-p", str(pid), "-f", str(first), "-f", str(self.file)]
        subprocess.run(words, check=True, timeout=PATIENCE)
        stack.callback(lambda: send(int(pid.read_text(encoding="ascii")), signal.SIGTERM))
        reload = f"{shlex.join([*words, '-x', str(socket)])} -sf $(cat {shlex.quote(str(pid))})"
        return f'{HAPROXY} -c -q -f "$HOLDFAST_CANDIDATE"', reload


class Instance:
    """A server of "web" under `holdfast register`."""

    def __init__(self, stack, cluster, name, *options, is_ready=True):
        self.id = name
        self.not_ready_file = cluster.dir / f"{name}.not-ready"
        self.set_ready(is_ready)
        port, = free_ports(1)
        self.register = cluster.spawn("register", "web", "--id", name, "--address", f"127.0.0.1:{port}", *options,
                                      "--", sys.executable, "-S", "-c", SERVER, name, port, self.not_ready_file)
        while not (line := self.register.line()).startswith("pid "):
            pass
        self.pid = int(line.split()[1])
        stack.callback(self.kill)

    def set_ready(self, is_ready):
        if is_ready:
            self.not_ready_file.unlink(missing_ok=True)
        else:
            self.not_ready_file.touch()

    def kill(self):
        """As when its machine fails: nobody deregisters it."""
        if self.register.process.poll() is None:
            send(self.pid, signal.SIGKILL)
            self.register.send(signal.SIGKILL)
        self.register.close()


class Load:
    """A thread for each of `callers`, which makes one call after the other, at most `rate` a second."""

    def __init__(self, stack, callers, rate):
        self.calls = []
        self.over = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(caller, rate)) for caller in callers]
        for thread in self.threads:
            thread.start()
        stack.callback(self.stop)

    def run(self, caller, rate):
        seconds = 0.0
        while not self.over.wait(max(0.0, 1 / rate - seconds)):
            begin = time.monotonic()
            outcome = caller()
            seconds = time.monotonic() - begin
            self.calls.append(Call(*outcome, seconds))

    def stop(self):
        self.over.set()
        for thread in self.threads:
            thread.join()

    def await_only(self, instances, limit=PATIENCE):
        """Until the last calls went to all of these, and to no other."""
        ids = {instance.id for instance in instances}
        eventually(lambda: {call.instance for call in self.calls[-4 * len(ids):]} == ids, f"calls go to {sorted(ids)}", limit)

    def await_status(self, status):
        """Waits for 50 consecutive failures with this status. A few are not enough, because the old and the new process of a proxy
        both accept connections during a reload."""
        eventually(lambda: [call.failure and call.failure[0] for call in self.calls[-50:]] == [status] * 50, f"calls return {status}")

    def not_ready(self, start=0):
        """Returns: the IDs of the instances that received a call while they were not ready, from the call with index `start` on."""
        return {call.failure[1].decode() for call in self.calls[start:] if call.failure and call.failure[0] == NOT_READY}
