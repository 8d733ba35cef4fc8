"""Members with slow disks, wrong clocks and failing file systems. fault_shim.cc implements the faults."""
import os
import pathlib
import signal
import struct
import time
from collections.abc import Sequence

from cluster import BIN, Cluster

FIELDS = ("sync_time", "wall_offset", "monotonic_stop", "wall_stop", "manual_time",
          "lock_error", "directory_sync_error", "read_error", "size_error", "fatal_sync")
HUNG = 3600  # the time of a sync that does not return during a test


def shim_variables(fault_file: pathlib.Path) -> dict[str, str]:
    return {"LD_PRELOAD": str(BIN / "libfault_shim.so"), "FAULT_FILE": str(fault_file),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


class Faulty(Cluster):
    def fault_file(self, name):
        path = self.dir / f"{name}.faults"
        if not path.exists():
            path.write_bytes(bytes(8 * len(FIELDS)))
        return path

    def server_environment(self, name):
        return os.environ | shim_variables(self.fault_file(name))

    def set_fault(self, field, seconds, names):
        self.set_field(field, round(seconds * 1e9), names)

    def set_error(self, field: str, number: int) -> None:
        """The operation fails with this errno in the directory that the variable FAULT_DIRECTORY names."""
        self.set_field(field, number, ())

    def set_field(self, field: str, value: int, names: Sequence[str]) -> None:
        """Without names, the fault applies to all members."""
        for name in names or self.names:
            with open(self.fault_file(name), "r+b") as file:
                os.pwrite(file.fileno(), struct.pack("q", value), 8 * FIELDS.index(field))

    def set_sync_time(self, seconds, *names):
        self.set_fault("sync_time", seconds, names)

    def set_clock_offset(self, seconds, *names):
        self.set_fault("wall_offset", seconds, names)

    def stop_clocks(self):
        """Suspend the members first, because a member must never see its monotonic clock go back."""
        self.set_fault("monotonic_stop", time.monotonic(), ())
        self.set_fault("wall_stop", time.time(), ())

    def freeze_time(self) -> None:
        """Stops the clocks of running members. From then on, no timeout expires and no election starts."""
        for server in self.servers.values():
            server.send_signal(signal.SIGSTOP)
        for server in self.servers.values():
            os.waitpid(server.pid, os.WUNTRACED)
        self.stop_clocks()
        for server in self.servers.values():
            server.send_signal(signal.SIGCONT)
