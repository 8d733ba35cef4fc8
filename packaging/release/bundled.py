"""The files that the tarball and the image take from the build machine's Debian packages, and their licences."""
import pathlib
import re
import subprocess
from collections.abc import Collection

from workspace import TREE, ReleaseError, Workspace, copy, run, write

# These libraries are compiled into the programs. The other static libraries in the tarball's command need no entry,
# because holdfastd uses the shared libraries of the same source packages.
EMBEDDED_PACKAGES = ("libasio-dev", "libcli11-dev", "libexpected-dev", "libyaml-dev", "nlohmann-json3-dev")
COMMON_LICENSES = pathlib.Path("/usr/share/common-licenses")
NOTICE = """\
Holdfast is licensed under the Apache License, Version 2.0, which is in the file LICENSE.

This distribution also contains code from the Debian packages below. Their licences are in this directory,
and common-licenses/ has the texts that they refer to. To download the source code of a package, run
"apt-get source SOURCE=VERSION" on Debian. Debian's snapshot archive keeps the superseded versions.

PACKAGE SOURCE=VERSION
"""


def architecture() -> str:
    return run("dpkg", "--print-architecture").strip()


def copy_stripped(program: pathlib.Path, destination: pathlib.Path) -> None:
    destination.parent.mkdir(parents=True, exist_ok=True)
    run("strip", "-o", destination, program)


def loader(program: pathlib.Path) -> pathlib.Path:
    """Returns: the path of the program's dynamic loader."""
    return pathlib.Path(re.findall(r"program interpreter: (.*)\]", run("readelf", "--program-headers", program))[0])


def dpkg_path(file: pathlib.Path) -> str:
    return str(file.resolve()).removeprefix("/usr")


def owners(files: Collection[pathlib.Path]) -> dict[str, str]:
    """Returns: the package of each file that has one, by the file's dpkg_path()."""
    # /lib is a link to /usr/lib. dpkg knows each file by only one of its two paths, and reports an error for the other.
    paths = [prefix + dpkg_path(file) for file in files for prefix in ("", "/usr")]
    listing = subprocess.run(["dpkg-query", "--search", *paths], capture_output=True, text=True, check=False).stdout
    return {path.removeprefix("/usr"): package for package, path in re.findall(r"^(\S+): (/.*)", listing, re.M)}


def packaged_version(library: pathlib.Path) -> pathlib.Path:
    """Returns: Debian's file of the library, even if ldconfig has pointed the link at a newer version that is not from Debian."""
    versions = sorted(file for file in library.parent.glob(f"{library.name}.*") if not file.is_symlink())
    if len(versions) < 2:
        return library
    owned = owners(versions)
    return next((file for file in (library, *versions) if dpkg_path(file) in owned), library)


def shared_libraries(*programs: pathlib.Path) -> dict[pathlib.Path, pathlib.Path]:
    """Returns: the direct and indirect dependencies, except the loader. A key is the path that the loader opens, and a value its file."""
    # The loader might otherwise prefer the C++ library of a compiler that is not from Debian.
    multiarch = run("dpkg-architecture", "--query", "DEB_HOST_MULTIARCH").strip()
    listing = run("ldd", *programs, LD_LIBRARY_PATH=f"/lib/{multiarch}", LD_PRELOAD="")
    if missing := sorted(set(re.findall(r"(\S+) => not found", listing))):
        raise ReleaseError(f"the programs need {', '.join(missing)}, which this machine lacks. Run scripts/deps and build again.")
    return {path: packaged_version(path) for path in map(pathlib.Path, re.findall(r"=> (/.*) \(0x", listing))}


def check_debian_libraries_suffice(program: pathlib.Path) -> None:
    """A program from another compiler runs on the build machine, but may need a newer C++ library than the release contains."""
    libraries = ":".join(map(str, shared_libraries(program).values()))
    try:
        run(loader(program), "--preload", libraries, program, "--version")
    except ReleaseError as error:
        details = str(error).partition("\n")[2]
        raise ReleaseError(f"{program} does not start with Debian's libraries. "
                           f"Run scripts/release without --build-dir to build it with Debian's compiler.\n{details}") from error


def owning_packages(files: Collection[pathlib.Path]) -> set[str]:
    packages = owners(files)
    if unknown := sorted(set(map(dpkg_path, files)) - packages.keys()):
        raise ReleaseError(f"no Debian package contains {', '.join(unknown)}, so the licence is unknown. Build with Debian's libraries.")
    return set(packages.values())


def copy_licenses(workspace: Workspace, packages: set[str], destination: pathlib.Path) -> None:
    """Writes the licences of Holdfast, of the libraries that are compiled into it, and of `packages`."""
    console = workspace.build / "console/licenses.txt"
    if not console.exists():
        raise ReleaseError("a release must include the web console, but holdfastd was built without it. "
                           "Run scripts/deps, build again with HOLDFAST_CONSOLE=ON, and check the build's warnings.")
    copy(console, destination / "web-console.txt")
    copy(TREE / "LICENSE", destination / "LICENSE")
    listing = run("dpkg-query", "--show", "--showformat=${Package} ${source:Package}=${source:Version}\n", *packages, *EMBEDDED_PACKAGES)
    write(destination / "NOTICE", NOTICE + listing)
    for line in listing.splitlines():
        package = line.split()[0]
        copy(pathlib.Path("/usr/share/doc", package, "copyright"), destination / f"{package}.txt")
    for text in COMMON_LICENSES.iterdir():
        copy(text, destination / "common-licenses" / text.name)
