"""The container image, as an archive in the OCI image layout. Writing it needs neither a container engine nor root."""
import hashlib
import json
import pathlib
import time

from bundled import RUNTIME, architecture, copy_licenses, copy_runtime, copy_stripped, debian_libraries, loader, owning_packages
from workspace import ReleaseError, Workspace, compress, copy, run, tar, timestamp, write

USER_ID = 2379
# packaging/Containerfile has the same settings, with the reasons for them.
SETTINGS = {
    "User": f"{USER_ID}:{USER_ID}",
    "Volumes": {"/var/lib/holdfast": {}},
    "Env": ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOLDFAST_DATA_DIR=/var/lib/holdfast/data"],
    "ExposedPorts": {"2379/tcp": {}, "2380/tcp": {}},
    "Entrypoint": ["holdfastd"],
    "Cmd": ["--listen", "0.0.0.0:2379", "--advertise", "127.0.0.1:2379"],
}
OWNERS_AND_MODES = {"tmp": (0, 0o1777), "var/lib/holdfast": (USER_ID, 0o700)}
# OCI uses Go's names for architectures. The others are the same as Debian's.
OCI_ARCHITECTURES = {"i386": "386", "armhf": "arm", "ppc64el": "ppc64le"}
BUSYBOX = pathlib.Path("/bin/busybox")


def add_programs(workspace: Workspace, root: pathlib.Path) -> set[str]:
    """Returns: the Debian packages whose files were added."""
    programs = [workspace.build / "bin/holdfastd", workspace.build / "bin/holdfast"]
    for program in programs:
        copy_stripped(program, root / "usr/bin" / program.name, f"/usr/{RUNTIME}")
    copy_runtime(workspace, root / "usr" / RUNTIME)
    # Exec checks and templates need sh, and kubectl cp needs tar.
    for command in set(run(BUSYBOX, "--list").split()) - {"busybox"}:
        (root / "usr/bin" / command).symlink_to("busybox")
    files = {BUSYBOX, loader(programs[0])} | debian_libraries(workspace.build, *programs, BUSYBOX)
    for file in files:
        copy(file, root / file.relative_to("/"))
    return owning_packages(files)


def add_certificates(root: pathlib.Path) -> None:
    """The build machine's own bundle is not used, because it also contains the CAs that its administrator has added."""
    files = [pathlib.Path(line) for line in run("dpkg-query", "--listfiles", "ca-certificates").splitlines() if line.endswith(".crt")]
    certificates = [file.read_text(encoding="utf-8").strip() + "\n" for file in sorted(files) if file.parent.name == "mozilla"]
    if not certificates:
        raise ReleaseError("the package ca-certificates contains none of Mozilla's certificates")
    write(root / "etc/ssl/certs/ca-certificates.crt", "".join(certificates))
    (root / "usr/lib/ssl").mkdir()
    (root / "usr/lib/ssl/cert.pem").symlink_to("../../../etc/ssl/certs/ca-certificates.crt")


def create_root(workspace: Workspace, root: pathlib.Path) -> None:
    for directory in ("dev", "proc", "sys", "tmp", "usr/bin", "usr/lib", "var/lib/holdfast"):
        (root / directory).mkdir(parents=True)
    for directory in ("bin", "lib"):
        (root / directory).symlink_to(f"usr/{directory}")
    write(root / "etc/passwd", f"root:x:0:0::/:/bin/sh\nholdfast:x:{USER_ID}:{USER_ID}::/var/lib/holdfast:/bin/nologin\n")
    write(root / "etc/group", f"root:x:0:\nholdfast:x:{USER_ID}:\n")
    write(root / "etc/nsswitch.conf", "hosts: files dns\n")
    packages = add_programs(workspace, root) | {"ca-certificates"}
    add_certificates(root)
    copy_licenses(workspace, packages, root / "usr/share/doc/holdfast/licenses")

    # Vulnerability scanners identify the libraries by these files.
    for name in ("etc/os-release", "etc/debian_version"):
        copy(pathlib.Path("/", name), root / name)
    for package in packages:
        write(root / "var/lib/dpkg/status.d" / package.split(":")[0], run("dpkg-query", "--status", package))


def add_blob(layout: pathlib.Path, kind: str, content: bytes) -> tuple[dict[str, object], str]:
    """Returns: the blob's descriptor, and its path in the layout."""
    digest = hashlib.sha256(content).hexdigest()
    path = f"blobs/sha256/{digest}"
    (layout / path).write_bytes(content)
    return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(content)}, path


def build_image(workspace: Workspace) -> None:
    root, layout = workspace.scratch / "root", workspace.scratch / "layout"
    create_root(workspace, root)
    files = tar(root, OWNERS_AND_MODES)
    name, machine = f"holdfast:{workspace.version}", architecture()
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(timestamp()))
    platform = {"os": "linux", "architecture": OCI_ARCHITECTURES.get(machine, machine)}
    labels = {"org.opencontainers.image.title": "Holdfast", "org.opencontainers.image.version": workspace.version}

    (layout / "blobs/sha256").mkdir(parents=True)
    layer, layer_path = add_blob(layout, "layer.v1.tar+gzip", compress(files))
    config, config_path = add_blob(layout, "config.v1+json", json.dumps({
        **platform, "created": created, "config": {**SETTINGS, "Labels": labels},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(files).hexdigest()}"]},
        "history": [{"created": created, "created_by": "scripts/release"}],
    }).encode())
    manifest, _ = add_blob(layout, "manifest.v1+json", json.dumps({
        "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": config, "layers": [layer],
    }).encode())
    # containerd stores the name unchanged, but expands the short name in a pod's manifest to docker.io/library/NAME.
    names = {"org.opencontainers.image.ref.name": name, "io.containerd.image.name": f"docker.io/library/{name}"}
    manifest |= {"platform": platform, "annotations": names}
    write(layout / "index.json", json.dumps({"schemaVersion": 2, "manifests": [manifest]}))
    write(layout / "oci-layout", json.dumps({"imageLayoutVersion": "1.0.0"}))
    # "docker load" reads this file instead of index.json.
    write(layout / "manifest.json", json.dumps([{"Config": config_path, "RepoTags": [name], "Layers": [layer_path]}]))
    (workspace.output / f"holdfast-image-{workspace.version}-linux-{machine}.tar").write_bytes(tar(layout))
