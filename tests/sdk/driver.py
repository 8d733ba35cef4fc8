"""The suite's side of the adapter protocol in README.md."""
import collections
import contextlib
import itertools
import json
import os
import signal
import subprocess
import threading

from cluster import Running, eventually
from members import LIMIT


def pause_process(pid: int) -> None:
    """Returns once all threads of the child have stopped. On a loaded machine, some threads keep running long after kill()."""
    os.kill(pid, signal.SIGSTOP)
    eventually(lambda: os.waitid(os.P_PID, pid, os.WSTOPPED | os.WNOHANG), "the process stops", LIMIT)


class AdapterFailure(Exception):
    """The adapter crashed or broke the protocol. A violated rule of an SDK raises AssertionError instead."""


class Driver:
    """One adapter process. Any thread can send requests."""

    def __init__(self, command, environment):
        self.running = Running(command, environment, subprocess.PIPE)
        self.ids = itertools.count(1)
        self.sending = threading.Lock()
        self.operations = {}
        self.expected_status = 0
        self.received = threading.Condition()  # Guards the fields below.
        self.responses = {}
        self.unread_events = collections.defaultdict(list)
        self.has_ended = False
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        try:
            for line in self.running.process.stdout:
                message = json.loads(line)
                with self.received:
                    if "event" in message:
                        self.unread_events[message["handle"]].append(message)
                    else:
                        self.responses[message["id"]] = message
                    self.received.notify_all()
        finally:
            with self.received:
                self.has_ended = True
                self.received.notify_all()

    def wait(self, find, what, limit=LIMIT):
        with self.received:
            self.received.wait_for(lambda: find() or self.has_ended, limit)
            if found := find():
                return found
            if self.has_ended:
                raise AdapterFailure(f"the output ended before {what}\nstderr: {self.log()[-3000:]}")
        raise AssertionError(f"not within {limit:g} s: {what}\nstderr: {self.log()[-3000:]}")

    def log(self):
        # A second descriptor, because seeking would move the position at which the adapter writes.
        with open(f"/proc/self/fd/{self.running.error_file.fileno()}", encoding="utf-8", errors="replace") as log:
            return log.read()

    def logged(self, phrase):
        return [line for line in self.log().splitlines() if phrase in line]

    def pause(self) -> None:
        pause_process(self.running.pid)

    def resume(self) -> None:
        self.running.send(signal.SIGCONT)

    def kill(self) -> None:
        self.expected_status = 128 + signal.SIGKILL
        self.running.send(signal.SIGKILL)
        self.running.end(LIMIT)

    def stop(self):
        """Checks the exit status, which is how sanitizers and race detectors report their findings."""
        try:
            with contextlib.suppress(BrokenPipeError):
                self.running.process.stdin.close()
            status = self.running.end(LIMIT)
            if status != self.expected_status:
                raise AdapterFailure(f"exit status {status}\nstderr: {self.log()[-6000:]}")
        finally:
            self.running.process.kill()
            self.reader.join()
            self.running.close()

    # Requests

    def send(self, op, **fields):
        """Returns the request's ID without waiting for the response."""
        with self.sending:
            request = next(self.ids)
            self.operations[request] = op
            self.running.process.stdin.write(json.dumps({"id": request, "op": op, **fields}).encode() + b"\n")
            self.running.process.stdin.flush()
        return request

    def is_pending(self, request):
        with self.received:
            return request not in self.responses

    def responds_within(self, request: int, seconds: float) -> bool:
        with self.received:
            return self.received.wait_for(lambda: request in self.responses or self.has_ended, seconds)

    def outcome(self, request: int) -> str:
        """Returns "ok", the code of a rejection, or the kind of any other error."""
        error = self.response(request).get("error", {"kind": "ok"})
        return error["code"] if error["kind"] == "rejected" else error["kind"]

    def response(self, request):
        response = self.wait(lambda: self.responses.get(request), f"a response to {self.operations[request]}")
        if response.get("error", {}).get("kind") == "other":
            raise AdapterFailure(f"{self.operations[request]}: {response}\nstderr: {self.log()[-3000:]}")
        return response

    def result(self, request):
        response = self.response(request)
        assert "ok" in response, f"{self.operations[request]} failed: {response}"
        return response["ok"]

    def error(self, request, kind, code=None):
        response = self.response(request)
        error = response.get("error", {})
        assert error.get("kind") == kind and code in (None, error.get("code")), \
            f"{self.operations[request]} must fail as {kind} {code or ''}, but returned {str(response)[:500]}"
        return error

    def call(self, op, **fields):
        return self.result(self.send(op, **fields))

    def rejected(self, code, op, **fields):
        return self.error(self.send(op, **fields), "rejected", code)

    def open(self, op, **fields):
        """Returns the handle once the request has succeeded."""
        handle = self.send(op, **fields)
        self.result(handle)
        return handle

    def put(self, key, text, **fields):
        return self.call("put", key=key, value=text.encode().hex(), **fields)["revision"]

    def token(self, lock):
        return self.result(lock)["token"]

    def is_safe(self, lock):
        return self.call("is_safe", handle=lock)["safe"]

    def release(self, handle):
        self.call("release", handle=handle)

    # Events

    def event(self, handle, name, limit=LIMIT):
        """Removes and returns the handle's next event, which must have this name."""
        with self.received:
            event = self.wait(lambda: self.unread_events[handle], f"the event {name}", limit).pop(0)
        assert event["event"] == name, f"expected the event {name}, but received {str(event)[:500]}"
        return event

    def events(self, handle):
        """Removes and returns the handle's events so far."""
        with self.received:
            return self.unread_events.pop(handle, [])
