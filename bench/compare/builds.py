"""Builds etcd and the load programs into build/bench, with the versions that are pinned in sdk_loads."""
import argparse
import contextlib
import fcntl
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
from typing import Iterator, NamedTuple, Optional

from clusters import Failed

TREE = pathlib.Path(__file__).resolve().parents[2]
SOURCES = TREE / "bench/compare/sdk_loads"
BUILD = TREE / "build/bench"
# The tools of go.mod. Every other Go program is one file in SOURCES.
GO_TOOLS = {"etcd": "go.etcd.io/etcd/server/v3", "etcdctl": "go.etcd.io/etcd/etcdctl/v3"}


class EtcdServer(NamedTuple):
    program: str  # an absolute path
    title: str  # for the results, such as "etcd 3.7.5"


NO_ETCD = EtcdServer("", "etcd")  # for a run that measures only Holdfast


def output_of(words: list[str], **variables: str) -> str:
    run = subprocess.run(words, env={**os.environ, **variables}, capture_output=True, text=True, check=False)
    if run.returncode != 0:
        raise Failed(f"{' '.join(words)}: {(run.stderr or run.stdout).strip()[-1000:]}")
    return run.stdout


@contextlib.contextmanager
def exclusive_build() -> Iterator[None]:
    """Benchmarks and tests that start together build each program only once."""
    BUILD.mkdir(parents=True, exist_ok=True)
    with (BUILD / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def require_go() -> None:
    """Raises Failed if Go is older than go.mod requires."""
    def release(version: str) -> list[int]:
        return [int(number) for number in re.findall(r"\d+", version)[:2]]

    needed = re.findall(r"(?m)^go (\S+)$", (SOURCES / "go.mod").read_text())[0]
    installed = ""
    if shutil.which("go"):
        # Inside the module, Go reports the toolchain that GOTOOLCHAIN selects for it.
        installed = subprocess.run(["go", "env", "GOVERSION"], cwd=SOURCES, stdout=subprocess.PIPE, text=True, check=False).stdout.strip()
    if release(installed) < release(needed):
        raise Failed(f"this benchmark needs Go {needed} or newer in PATH, but found {installed or 'none'}")


def build_go(name: str, overlay: Optional[dict[pathlib.Path, str]] = None) -> str:
    """Returns the path of the program. Go skips the build if the program is up to date.

    `overlay` contains the texts of source files that are replaced or added for this build."""
    require_go()
    program = BUILD / name
    with exclusive_build():
        if not program.exists():
            print(f"building {program}", file=sys.stderr, flush=True)
        replaced = {str(path): str(BUILD / f"{name}-{path.name}.in") for path in overlay or {}}
        for path, text in (overlay or {}).items():
            pathlib.Path(replaced[str(path)]).write_text(text)
        (BUILD / "overlay.json").write_text(json.dumps({"Replace": replaced}))
        output_of(["go", "build", "-C", str(SOURCES), "-ldflags=-w", f"-overlay={BUILD / 'overlay.json'}", "-o", str(program),
                   GO_TOOLS.get(name, f"{name}.go")], CGO_ENABLED="0")
    return str(program)


def build_python() -> str:
    """Returns the path of an interpreter that has the packages of requirements.txt.

    The interpreter is based on the `python3` in PATH, because this script may run under a Python that is too old for the SDK."""
    venv = BUILD / f"venv-{output_of(['python3', '--version']).split()[-1]}"
    python = venv / "bin/python"
    with exclusive_build():
        if not python.with_name("pip").exists():
            output_of(["python3", "-m", "venv", "--clear", str(venv)])
        output_of([str(python), "-m", "pip", "install", "--disable-pip-version-check", "-r", str(SOURCES / "requirements.txt")])
    return str(python)


def add_etcd_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--etcd", metavar="PROGRAM",
                        help="path of the etcd server, or a name to look up in PATH (default: build the version in sdk_loads/go.mod)")


def find_etcd(program: Optional[str]) -> EtcdServer:
    """Returns the server that --etcd selects. Raises Failed if `program` is not an etcd server."""
    found = build_go("etcd") if program is None else shutil.which(program)
    if found is None:
        raise Failed(f"{program} is not an executable file: pass the path of the etcd server to --etcd, or omit that option")
    words = subprocess.run([found, "--version"], stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace",
                           check=False).stdout.split()
    if len(words) < 3 or words[:2] != ["etcd", "Version:"]:
        raise Failed(f"{found} --version did not print an etcd version: pass the path of the etcd server to --etcd")
    server = EtcdServer(os.path.abspath(found), f"etcd {words[2]}")
    print(f"{server.title}: {server.program}", file=sys.stderr, flush=True)
    return server
