"""Lets a program's tests run against a real Holdfast server, and lose a lock on purpose."""
from __future__ import annotations

import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
import time
import weakref
from collections.abc import Iterable

from ._front import BaseLock
from ._options import Path, variable
from ._sync import _run

__all__ = ["Server", "lose_lock", "start_server"]

_START_TIMEOUT = 60


class Server:
    """A single member with a temporary data directory. Pass `endpoints` to a client."""

    def __init__(self, endpoint: str, process: subprocess.Popen[bytes], directory: str) -> None:
        self.endpoints = [endpoint]
        self._process = process
        self._log_path = os.path.join(directory, "log")
        self._stop = weakref.finalize(self, _stop, process, directory, os.getpid())

    def log(self) -> str:
        with open(self._log_path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def close(self) -> None:
        """Kills the server and deletes its data. This also happens when the program exits."""
        self._stop()

    def __enter__(self) -> Server:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.close()


def _stop(process: subprocess.Popen[bytes], directory: str, owner_pid: int) -> None:
    if os.getpid() == owner_pid:  # The exit of a forked child must not stop the parent's server.
        process.kill()
        process.wait()
        shutil.rmtree(directory, ignore_errors=True)


def _find(binary: Path | None) -> str:
    place = os.fspath(binary or variable("BIN", str) or "holdfastd")
    if place != "holdfastd" and os.path.isdir(place):
        place = os.path.join(place, "holdfastd")
    found = shutil.which(place)
    if not found:
        raise FileNotFoundError(f"{place} was not found or is not executable: install holdfastd in PATH, "
                                "or set HOLDFAST_BIN to the program or its directory")
    return found


def _reserve_address(stack: contextlib.ExitStack) -> str:
    """The socket does not listen, so the server can bind the port. The kernel assigns the port to no other socket."""
    reserved = stack.enter_context(socket.socket())
    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reserved.bind(("127.0.0.1", 0))
    return f"127.0.0.1:{reserved.getsockname()[1]}"


def start_server(binary: Path | None = None, *, options: Iterable[str] = ()) -> Server:
    """Starts holdfastd on free loopback ports, and returns when the server is ready.

    binary: The program or its directory. The default is HOLDFAST_BIN, and then PATH.
    options: Further command line options. The server ignores the HOLDFAST_* variables of this process.
    """
    program = _find(binary)
    environment = {name: value for name, value in os.environ.items() if not name.startswith("HOLDFAST_")}
    with contextlib.ExitStack() as reservations, contextlib.ExitStack() as on_failure:
        endpoint, peer = _reserve_address(reservations), _reserve_address(reservations)
        directory = tempfile.mkdtemp(prefix="holdfast-")
        on_failure.callback(shutil.rmtree, directory, ignore_errors=True)
        with open(os.path.join(directory, "log"), "wb") as log:
            process = subprocess.Popen([program, "--data-dir", os.path.join(directory, "data"), "--listen", endpoint,
                                        "--peer-listen", peer, *options],
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)
        server = on_failure.enter_context(Server(endpoint, process, directory))
        deadline = time.monotonic() + _START_TIMEOUT
        while "event=ready" not in server.log():
            if process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"{program} did not become ready:\n{server.log()[-2000:]}")
            time.sleep(0.01)
        on_failure.pop_all()
    return server


def lose_lock(lock: BaseLock) -> None:
    """Ends the lease of a lock or a leadership, as an expiry would. Accepts the locks of both front ends.

    When this function returns, `is_safe()` is false and another client can acquire the lock.
    The function has no effect on a released lock.
    """
    hold = lock._resource

    async def revoke(deadline: float) -> None:
        if hold.claim and not (lease := hold.claim.lease).has_ended and not hold.is_released:
            hold.core.leases.stop_renewing(lease)  # A concurrent release must not pass the lease to another lock.
            await hold.core.transport.call("leases/revoke", {"lease": lease.id}, deadline)
            hold.core.leases.end(lease)

    if not hold.is_released:
        _run(lock._write(revoke))
