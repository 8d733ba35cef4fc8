#!/usr/bin/env python3
"""Usage: without_reaper.py COMMAND...

Runs the command as in a container whose first process is `sleep infinity`: an orphan that exits remains a zombie until
the command has exited. Exits with the command's status."""
import ctypes
import os
import signal
import subprocess
import sys

PR_SET_CHILD_SUBREAPER = 36


def main(command: list[str]) -> int:
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, *map(ctypes.c_ulong, (1, 0, 0, 0))) != 0:
        sys.exit(f"cannot become a subreaper: {os.strerror(ctypes.get_errno())}")
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)  # If the signal is ignored, the kernel reaps every child.
    child = subprocess.Popen(command)
    for forwarded in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(forwarded, lambda number, _: child.send_signal(number))
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # The terminal sends Ctrl-C to the command too.
    status = child.wait()
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]) if sys.argv[1:] else __doc__)
