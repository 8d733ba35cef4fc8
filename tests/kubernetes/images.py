"""The images from which the stand-in for the kubelet starts containers."""
import dataclasses
import json
import os
import pathlib
import sys
import tempfile

LAUNCHER = [sys.executable, "-I", "-S", str(pathlib.Path(__file__).with_name("container.py"))]
PATH = "/opt/bin:/usr/bin:/bin"
# The machine's /etc/hosts is the private file that stands in for the cluster's DNS.
NODE_PATHS = ("/dev", "/proc", "/sys", "/etc/hosts", "/etc/nsswitch.conf")

Mount = tuple[str, str, bool]  # the source, the path in the container, and whether the mount is read-only


@dataclasses.dataclass(frozen=True)
class Image:
    root: pathlib.Path
    mounts: tuple[Mount, ...] = ()

    def describe_container(self, file: pathlib.Path, mounts: list[Mount], environment: dict[str, str]) -> None:
        """Writes the description with which LAUNCHER runs a command in a container of this image."""
        everything = [*self.mounts, *((path, path, False) for path in NODE_PATHS), *mounts]
        file.write_text(json.dumps({"root": str(self.root), "mounts": everything, "environment": {"PATH": PATH} | environment}))


def machine_image(parent: pathlib.Path, programs: pathlib.Path) -> Image:
    """Returns: an image with this machine's system directories, and with the directory `programs` first in PATH."""
    system = [(path, path, True) for path in ("/usr", "/bin", "/lib", "/lib64") if os.path.exists(path)]
    return Image(pathlib.Path(tempfile.mkdtemp(dir=parent)), (*system, (str(programs.resolve()), "/opt/bin", True)))
