"""The files that the tarball and the image take from the compiler and from Debian's packages, and their licences."""
import pathlib
import re
import subprocess
from collections.abc import Collection

from workspace import TREE, ReleaseError, Workspace, copy, run, write

# These libraries are compiled into the programs. The other static libraries in the tarball's command need no entry,
# because holdfastd uses the shared libraries of the same source packages.
EMBEDDED_PACKAGES = ("libasio-dev", "libcli11-dev", "libexpected-dev", "libutfcpp-dev", "libyaml-dev", "nlohmann-json3-dev")
# The directory of GCC's libraries, below the build directory or /usr. See cmake/RuntimeLibraries.cmake.
RUNTIME = "lib/holdfast"
COMMON_LICENSES = pathlib.Path("/usr/share/common-licenses")
NOTICE = """\
Holdfast is licensed under the Apache License, Version 2.0, which is in the file LICENSE.

This distribution contains the run-time libraries of GCC. gcc.txt has their version, licence and source.

It also contains code from the Debian packages below. Their licences are in this directory,
and common-licenses/ has the texts that they refer to. To download the source code of a package, run
"apt-get source SOURCE=VERSION" on Debian. Debian's snapshot archive keeps the superseded versions.

PACKAGE SOURCE=VERSION
"""


def architecture() -> str:
    return run("dpkg", "--print-architecture").strip()


def copy_stripped(program: pathlib.Path, destination: pathlib.Path, runpath: str = "") -> None:
    """Also replaces the program's RUNPATH, which names the build directory."""
    destination.parent.mkdir(parents=True, exist_ok=True)
    run("strip", "-o", destination, program)
    run("cmake", f"-DPROGRAM={destination}", f"-DRUNPATH={runpath}", "-P", TREE / "packaging/release/runpath.cmake")


def copy_runtime(workspace: Workspace, destination: pathlib.Path) -> None:
    for name in ("libstdc++.so.6", "libgcc_s.so.1"):
        copy(workspace.build / RUNTIME / name, destination / name)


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


def debian_libraries(build: pathlib.Path, *programs: pathlib.Path) -> set[pathlib.Path]:
    """Returns: the direct and indirect dependencies, except the loader and GCC's libraries."""
    # The loader might otherwise prefer libraries that are not from Debian.
    multiarch = run("dpkg-architecture", "--query", "DEB_HOST_MULTIARCH").strip()
    listing = run("ldd", *programs, LD_LIBRARY_PATH=f"{build / RUNTIME}:/lib/{multiarch}", LD_PRELOAD="")
    if missing := sorted(set(re.findall(r"(\S+) => not found", listing))):
        raise ReleaseError(f"the programs need {', '.join(missing)}, which this machine lacks. Run scripts/deps and build again.")
    return {path for path in map(pathlib.Path, re.findall(r"=> (/.*) \(0x", listing)) if path.parent != build / RUNTIME}


def check_debian_libraries_suffice(build: pathlib.Path) -> None:
    """A build with CMAKE_PREFIX_PATH runs on the build machine, but may need newer libraries than Debian's."""
    program = build / "bin/holdfastd"
    libraries = ":".join(map(str, debian_libraries(build, program)))
    try:
        run(loader(program), "--preload", libraries, program, "--version")
    except ReleaseError as error:
        details = str(error).partition("\n")[2]
        raise ReleaseError(f"{program} does not start with Debian's libraries. "
                           f"Build it again without CMAKE_PREFIX_PATH.\n{details}") from error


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
    copy(workspace.build / "licenses/gcc.txt", destination / "gcc.txt")
    copy(TREE / "LICENSE", destination / "LICENSE")
    listing = run("dpkg-query", "--show", "--showformat=${Package} ${source:Package}=${source:Version}\n", *packages, *EMBEDDED_PACKAGES)
    write(destination / "NOTICE", NOTICE + listing)
    for line in listing.splitlines():
        package = line.split()[0]
        copy(pathlib.Path("/usr/share/doc", package, "copyright"), destination / f"{package}.txt")
    for text in COMMON_LICENSES.iterdir():
        copy(text, destination / "common-licenses" / text.name)
