"""kubectl for the commands of the manual. `exec` and `cp` need a real kubelet, so they enter the stand-in's containers directly.

    kubectl.py KUBECTL PODS_DIRECTORY ARGUMENT...

All other commands go to the real KUBECTL. Like kubectl, `cp` runs tar in the container.
"""
import argparse
import io
import os
import pathlib
import subprocess
import sys
import tarfile

from images import LAUNCHER


def enter(namespace: pathlib.Path, pod: str) -> list[str]:
    """Returns: the words that run a command in the pod's first container."""
    description = namespace / f"{pod}.running"
    if not description.exists():
        sys.exit(f"error: the pod {pod} is not running")
    return [*LAUNCHER, str(description)]


def copy(namespace: pathlib.Path, source: str, target: str) -> None:
    """Copies one file from or to POD:PATH."""
    if ":" in source:
        pod, path = source.split(":")
        packed = subprocess.run([*enter(namespace, pod), "tar", "cf", "-", path], stdout=subprocess.PIPE, check=True).stdout
        with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
            member, = archive
            pathlib.Path(target).write_bytes(archive.extractfile(member).read())
    else:
        pod, path = target.split(":")
        buffer = io.BytesIO()
        with tarfile.open(fileobj=buffer, mode="w") as archive:
            archive.add(source, os.path.basename(path))
        subprocess.run([*enter(namespace, pod), "tar", "-xmf", "-", "-C", os.path.dirname(path)], input=buffer.getvalue(), check=True)


def main(kubectl: str, directory: str, *words: str) -> None:
    parser = argparse.ArgumentParser(allow_abbrev=False)
    parser.add_argument("-n", "--namespace", default="default")
    options, (verb, *rest) = parser.parse_known_args(words[:words.index("--")] if "--" in words else words)
    namespace = pathlib.Path(directory, options.namespace)
    if verb == "cp":
        copy(namespace, *rest)
    elif verb == "exec":
        pod, = (word for word in rest if word != "-i")
        command = [*enter(namespace, pod), *words[words.index("--") + 1:]]
        sys.exit(subprocess.run(command, stdin=None if "-i" in rest else subprocess.DEVNULL, check=False).returncode)
    else:
        os.execv(kubectl, [kubectl, *words])


if __name__ == "__main__":
    main(*sys.argv[1:])
