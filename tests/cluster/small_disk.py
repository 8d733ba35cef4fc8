"""Small disks for servers, where the system lets this process mount some."""
import ctypes
import os
import shutil

from cluster import eventually

NEW_MOUNTS, NEW_USER = 0x00020000, 0x10000000
RECURSIVE, PRIVATE, DETACH, REMOUNT = 0x4000, 1 << 18, 2, 32
LIBC = ctypes.CDLL(None, use_errno=True)


def take_own_mounts():
    """What is mounted from here on only this process and those that it starts can see, and it goes with them. Returns: False if the
    system does not allow it."""
    user, group = os.getuid(), os.getgid()
    if LIBC.unshare(NEW_MOUNTS) != 0:
        # Who may not mount may do so as the root of a user namespace of his own, where the system has them.
        if LIBC.unshare(NEW_USER | NEW_MOUNTS) != 0:
            return False
        for name, text in (("setgroups", "deny"), ("uid_map", f"0 {user} 1"), ("gid_map", f"0 {group} 1")):
            with open(f"/proc/self/{name}", "w") as file:
                file.write(text)
    return LIBC.mount(b"none", b"/", None, RECURSIVE | PRIVATE, None) == 0


def mount(directory, mebibytes):
    """Mounts an empty disk there. Returns: False if the system does not allow it."""
    os.makedirs(directory, exist_ok=True)
    return LIBC.mount(b"holdfast-test", os.fsencode(directory), b"tmpfs", 0, f"size={mebibytes}m".encode()) == 0


def resize(directory: os.PathLike, mebibytes: int) -> bool:
    """Returns False if the files need more space."""
    return LIBC.mount(None, os.fsencode(directory), None, REMOUNT, f"size={mebibytes}m".encode()) == 0


def fill(data, checkpoint_bytes, free_bytes):
    """Waits until an idle member's checkpoint exceeds `checkpoint_bytes`, and then fills its disk until `free_bytes` are left."""
    # The size of a truncated file is zero before the kernel has freed its blocks.
    eventually(lambda: (data / "state.db").stat().st_size > checkpoint_bytes and (data / "state.db-wal").stat().st_blocks == 0,
               "the member has written its checkpoint and freed the write-ahead log")
    with (data / "filler").open("wb", buffering=0) as filler:
        # The member can take some of the measured space first. An unbuffered write then stops at the end of the disk.
        filler.write(bytes(shutil.disk_usage(data).free - free_bytes))


def unmount(directory):
    LIBC.umount2(os.fsencode(directory), DETACH)
