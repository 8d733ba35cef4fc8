"""Runs a command in a container's file system: a read-only root with the container's mounts.

    container.py DESCRIPTION COMMAND...

DESCRIPTION is a JSON file with "root", "environment" and "mounts", a list of [source, path in the container, is read-only].
The command replaces this process, so signals and the exit status need no forwarding.
"""
import ctypes
import json
import os
import signal
import sys

NEW_MOUNTS = 0x00020000
READ_ONLY, REMOUNT, BIND, RECURSIVE = 0x1, 0x20, 0x1000, 0x4000
# A user namespace may not clear these flags of a mount. statvfs and mount use the same bits for them.
LOCKED_FLAGS = os.ST_NOSUID | os.ST_NODEV | os.ST_NOEXEC
LIBC = ctypes.CDLL(None, use_errno=True)


def check(result: int, path: str) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), path)


def bind(source: str, target: str) -> None:
    if os.path.isdir(source):
        os.makedirs(target, exist_ok=True)
    elif not os.path.exists(target):
        os.makedirs(os.path.dirname(target), exist_ok=True)
        open(target, "ab").close()
    check(LIBC.mount(os.fsencode(source), os.fsencode(target), None, BIND | RECURSIVE, None), target)


def make_read_only(target: str) -> None:
    flags = REMOUNT | BIND | READ_ONLY | os.statvfs(target).f_flag & LOCKED_FLAGS
    check(LIBC.mount(None, os.fsencode(target), None, flags, None), target)


def main(description: str, *command: str) -> None:
    with open(description, encoding="utf-8") as file:
        container = json.load(file)
    root = container["root"]
    check(LIBC.unshare(NEW_MOUNTS), root)
    bind(root, root)
    for source, path, is_read_only in container["mounts"]:
        bind(source, root + path)
        if is_read_only:
            make_read_only(root + path)
    make_read_only(root)
    os.chroot(root)
    os.chdir("/")
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores these signals, and the command would inherit that.
        signal.signal(number, signal.SIG_DFL)
    os.environ.clear()
    os.environ.update(container["environment"])
    # os.execvp imports a module, which the new root does not contain.
    check(LIBC.execvp(os.fsencode(command[0]), (ctypes.c_char_p * (len(command) + 1))(*map(os.fsencode, command))), command[0])


if __name__ == "__main__":
    main(*sys.argv[1:])
