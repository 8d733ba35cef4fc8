"""Lets a program's tests run against a real Holdfast server, and lose a lock on purpose."""
from __future__ import annotations

import os
import selectors
import shutil
import subprocess
import tempfile
import weakref
from collections.abc import Iterable

from ._front import BaseLock
from ._options import Path, variable
from ._sync import _run

__all__ = ["Server", "lose_lock", "start_server"]

_START_TIMEOUT = 60
_STOP_TIMEOUT = 10


class Server:
    """A single member with a temporary data directory. Pass `endpoints` to a client."""

    def __init__(self, process: subprocess.Popen[bytes], log_path: str) -> None:
        self.endpoints: list[str] = []
        self._log_path = log_path
        self._stop = weakref.finalize(self, _stop, process, log_path, os.getpid())

    def log(self) -> str:
        with open(self._log_path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def close(self) -> None:
        """Stops the server and deletes its data. This also happens when the program exits."""
        self._stop()

    def __enter__(self) -> Server:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.close()


def _stop(process: subprocess.Popen[bytes], log_path: str, owner_pid: int) -> None:
    if os.getpid() == owner_pid:  # The exit of a forked child must not stop the parent's server.
        process.terminate()  # The server deletes its own data.
        try:
            process.wait(_STOP_TIMEOUT)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        os.unlink(log_path)


def _find(binary: Path | None) -> str:
    place = os.fspath(binary or variable("BIN", str) or "holdfastd")
    if place != "holdfastd" and os.path.isdir(place):
        place = os.path.join(place, "holdfastd")
    found = shutil.which(place)
    if not found:
        raise FileNotFoundError(f"{place} was not found or is not executable: install holdfastd in PATH, "
                                "or set HOLDFAST_BIN to the program or its directory")
    return found


def start_server(binary: Path | None = None, *, options: Iterable[str] = ()) -> Server:
    """Starts `holdfastd --dev` on a free loopback port, and returns when the server is ready.

    binary: The program or its directory. The default is HOLDFAST_BIN, and then PATH.
    options: Further command line options. The server ignores the HOLDFAST_* variables of this process.
    """
    program = _find(binary)
    with tempfile.NamedTemporaryFile(prefix="holdfast-", suffix=".log", delete=False) as log:
        try:
            process = subprocess.Popen([program, "--dev=any-option", "--cors=none", *options],
                                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
        except BaseException:
            os.unlink(log.name)
            raise
    server = Server(process, log.name)
    try:
        if not (endpoint := _read_endpoint(process)):
            raise RuntimeError(f"{program} --dev did not become ready:\n{server.log()[-2000:]}")
    except BaseException:
        server.close()
        raise
    server.endpoints.append(endpoint)
    return server


def _read_endpoint(process: subprocess.Popen[bytes]) -> str:
    """Returns an empty string if the server exits or is not ready in time."""
    assert process.stdout
    with process.stdout as output, selectors.DefaultSelector() as selector:
        selector.register(output, selectors.EVENT_READ)
        return output.readline().decode(errors="replace").strip() if selector.select(_START_TIMEOUT) else ""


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
