"""Unpacks the container image of scripts/release, for tests that run its programs."""
import dataclasses
import json
import pathlib
import subprocess
import tarfile
from typing import Any

TREE = pathlib.Path(__file__).resolve().parents[2]


@dataclasses.dataclass(frozen=True)
class Image:
    root: pathlib.Path
    config: dict[str, Any]  # Env, Entrypoint, Cmd, User and the other settings

    def command(self, name: str) -> list[str]:
        """Returns: the words that run a program of the image with the image's libraries, without changing the root directory.

        `holdfast lock` and `holdfast register` can run a child process only in the image's root. See packaging/portable/README.md.
        """
        [loader] = self.root.glob("lib*/ld-linux*")
        [libc] = self.root.glob("usr/lib/*/libc.so.6")
        return [str(loader), "--inhibit-cache", "--library-path", str(libc.parent), str(self.root / "usr/bin" / name)]


def unpack_image(archive: pathlib.Path, root: pathlib.Path) -> Image:
    with tarfile.open(archive) as layout:
        def read(path: str) -> bytes:
            file = layout.extractfile(path)
            assert file, path
            return file.read()

        def blob(descriptor: dict[str, str]) -> bytes:
            return read("blobs/" + descriptor["digest"].replace(":", "/"))
        [descriptor] = json.loads(read("index.json"))["manifests"]
        manifest = json.loads(blob(descriptor))
        root.mkdir()
        for layer in manifest["layers"]:
            subprocess.run(["tar", "-xzp", "-C", root], input=blob(layer), check=True)
        return Image(root, json.loads(blob(manifest["config"]))["config"])
