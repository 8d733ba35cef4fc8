"""The output of scripts/release, which the test "package: build the release" creates for the other tests."""
import contextlib
import os
import pathlib
import re
import subprocess

from cluster import BIN, Running

DIST = BIN.parent / "tests/package/dist"
# The prefix of a command that must run without privileges.
AS_USER = ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups") if os.geteuid() == 0 else ()


def released(pattern: str) -> pathlib.Path:
    files = list(DIST.glob(pattern))
    assert len(files) == 1, f"{DIST} must contain one {pattern}. Run: scripts/test -L package -R 'build the release'"
    return files[0]


def install_tarball(root: pathlib.Path) -> pathlib.Path:
    """Creates a root file system with only the tarball, and links to its programs in /usr/bin. Returns: the tarball's directory."""
    top = root / "opt/any name: $HOME"
    for directory in (top, *(root / name for name in ("dev", "etc", "proc", "tmp", "usr/bin"))):
        directory.mkdir(parents=True)
    (root / "tmp").chmod(0o1777)
    subprocess.run(["tar", "-xf", released("holdfast-[0-9]*-linux-*.tar.gz"), "-C", top, "--strip-components=1"], check=True)
    for name in ("holdfast", "holdfastd"):
        (root / "usr/bin" / name).symlink_to("/" / top.relative_to(root) / "bin" / name)
    return top


def runpath(program: pathlib.Path) -> str:
    """Returns: the RUNPATH or RPATH of an ELF file, or an empty string."""
    return ":".join(re.findall(r"\(R(?:UN)?PATH\).*\[(.*)\]", subprocess.check_output(["readelf", "--dynamic", program], text=True)))


def reject_malformed_options(enter: list[str], root: pathlib.Path, *programs: str) -> None:
    """toml++ reports the error by an exception, which aborts a program that has mismatched C++ run-time libraries."""
    (root / "malformed.toml").write_text("name = [\n")
    (root / "malformed.toml").chmod(0o644)
    for program in programs:
        words = () if program.endswith("holdfastd") else ("get", "color")
        done = subprocess.run([*enter, program, "--config", "/malformed.toml", *words], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=600, check=False)
        assert done.returncode == 2 and "/malformed.toml, line 1: Error while parsing array" in done.stderr, done


def use_command(enter: list[str], *holdfast: str) -> None:
    """Watches a key, registers a service and takes a lock. `enter` runs a program in the root that contains the command."""
    def output(*words: str) -> str:
        return subprocess.check_output([*enter, *holdfast, *words], stdin=subprocess.DEVNULL, text=True, timeout=600)

    with contextlib.closing(Running([*enter, *holdfast, "-o", "json", "watch", "color", "--from-revision", "1"], None)) as watch:
        output("put", "color", "blue")
        assert watch.json()["value"] == "blue"
    found = output("register", "pay", "--id", "pay-1", "--address", "127.0.0.1:8081", "--",
                   *holdfast, "lock", "deploy", "--", *holdfast, "resolve", "pay")
    assert "127.0.0.1:8081" in found, found
