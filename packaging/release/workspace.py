"""The directories, commands and archive format that all artifacts share."""
import dataclasses
import gzip
import io
import os
import pathlib
import shlex
import shutil
import subprocess
import tarfile
import time

TREE = pathlib.Path(__file__).resolve().parents[2]
# Build results and caches that a developer's checkout may contain.
NOT_SOURCE = (".*", "__pycache__", "*.egg-info", "build", "dist", "node_modules", "target", "*.tgz", "*.swp", "*~")


class ReleaseError(Exception):
    """A failure whose message is shown without a traceback."""


@dataclasses.dataclass(frozen=True)
class Workspace:
    version: str
    build: pathlib.Path  # the CMake build directory
    scratch: pathlib.Path  # an empty directory for one artifact
    output: pathlib.Path  # receives the finished files


def run(*words: str | pathlib.Path, cwd: pathlib.Path | None = None, **variables: str) -> str:
    """Returns: the command's standard output."""
    if shutil.which(words[0]) is None:
        raise ReleaseError(f"{words[0]} is missing. Run scripts/release without --build-dir to install and build what it needs.")
    done = subprocess.run(words, cwd=cwd, env=os.environ | {"LC_ALL": "C.UTF-8"} | variables, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, errors="replace", check=False)
    if done.returncode != 0:
        last_lines = "\n".join((done.stdout + done.stderr).splitlines()[-30:])
        raise ReleaseError(f"{shlex.join(map(str, words))} failed with status {done.returncode}:\n{last_lines}")
    return done.stdout


def write(path: pathlib.Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")


def copy(source: pathlib.Path, destination: pathlib.Path) -> None:
    """Copies a file, or the file that a symbolic link points to."""
    destination.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, destination)


def copy_source(folder: str, destination: pathlib.Path, *excluded: str) -> pathlib.Path:
    """Copies a folder of the repository, so that no build tool writes into the checkout. Returns: the destination."""
    shutil.copytree(TREE / folder, destination, ignore=shutil.ignore_patterns(*NOT_SOURCE, *excluded))
    return destination


def timestamp() -> int:
    return int(os.environ.get("SOURCE_DATE_EPOCH", time.time()))


def tar(directory: pathlib.Path, special: dict[str, tuple[int, int]] | None = None) -> bytes:
    """Archives the contents of a directory, independently of the user who runs the build.

    Files belong to root and are readable by everyone. `special` maps the paths of the exceptions to their owner and mode.
    """
    modified = timestamp()

    def normalize(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.mode = (special or {}).get(entry.name, (0, 0o755 if entry.mode & 0o100 else 0o644))
        entry.gid, entry.uname, entry.gname, entry.mtime = entry.uid, "", "", modified
        return entry

    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w") as archive:
        for path in sorted(directory.iterdir()):
            archive.add(path, path.name, filter=normalize)
    return content.getvalue()


def compress(content: bytes) -> bytes:
    return gzip.compress(content, compresslevel=6, mtime=0)


def pack(workspace: Workspace, name: str) -> None:
    """Writes the contents of the scratch directory to the output directory, as a compressed tar archive."""
    (workspace.output / name).write_bytes(compress(tar(workspace.scratch)))
