"""A clock for a command that stands still while the machine stalls, for tests of the command's short time limits."""
import contextlib
import mmap
import pathlib
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from cluster import BIN, PATIENCE, Cluster, Running
from faults import FIELDS, shim_variables

TICK = 0.01
IDLE_STATES = "SZ"  # A thread that waits for the CPU or the disk, or that is stopped, is not idle.


def thread_states(pid: int) -> Iterator[str]:
    """Yields the states of the threads of a process and of its descendants."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        for thread in list(pathlib.Path(f"/proc/{pid}/task").iterdir()):
            yield (thread / "stat").read_text().rpartition(") ")[2][0]
            for child in (thread / "children").read_text().split():
                yield from thread_states(int(child))


class ClockedCommand(Running):
    """The command's clock advances only in run_until() and run_for(), and only while the command and `members` are idle."""

    def __init__(self, cluster: Cluster, *words: Any) -> None:
        self.members: Sequence[subprocess.Popen[bytes]] = list(cluster.servers.values())
        path = cluster.dir / f"command-{len(cluster.background)}.faults"
        path.write_bytes(bytes(8 * len(FIELDS)))
        with open(path, "r+b") as file:
            self.fields = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")  # The command must not read half of a write.
        self.fields[FIELDS.index("manual_time")] = time.monotonic_ns()
        super().__init__([BIN / "holdfast", "-o", "json", *words], cluster.environment() | shim_variables(path), subprocess.PIPE)
        cluster.background.append(self)

    def now(self) -> float:
        return self.fields[FIELDS.index("manual_time")] / 1e9

    def run_until(self, condition: Callable[[], object], what: str) -> float:
        """Returns the seconds that have passed on the command's clock."""
        began, deadline = self.now(), time.monotonic() + 4 * PATIENCE
        while not condition():
            assert time.monotonic() < deadline, f"not within {4 * PATIENCE:g} s: {what}; stderr: {self.errors()}"
            time.sleep(TICK)
            if all(state in IDLE_STATES for process in (self, *self.members) for state in thread_states(process.pid)):
                self.fields[FIELDS.index("manual_time")] += round(TICK * 1e9)
        return self.now() - began

    def run_for(self, seconds: float) -> None:
        end = self.now() + seconds
        self.run_until(lambda: self.now() >= end, f"{seconds:g} s pass on the command's clock")

    def end(self, limit: float = PATIENCE) -> int:
        self.run_until(lambda: self.process.poll() is not None, "the command exits")
        return super().end(limit)

    def line(self, limit: float = PATIENCE) -> str:
        self.run_until(self.has_output, "the command prints a line")
        return super().line(limit)
