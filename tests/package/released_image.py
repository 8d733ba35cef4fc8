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
