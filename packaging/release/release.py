"""Builds the files of a release and their checksums, without a container engine."""
import argparse
import dataclasses
import hashlib
import os
import pathlib
import platform
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable

from bundled import check_debian_libraries_suffice
from container_image import build_image
from sdk_packages import build_cpp, build_go, build_java, build_npm, build_python
from tarball import build_tarball
from versions import check_program_version, source_version
from workspace import TREE, ReleaseError, Workspace, copy, copy_source, pack, run


def build_debian(workspace: Workspace) -> None:
    run("cpack", "--config", workspace.build / "CPackConfig.cmake", "-B", workspace.scratch)
    for package in workspace.scratch.glob("*.deb"):
        copy(package, workspace.output / package.name)


def build_chart(workspace: Workspace) -> None:
    """A packaged chart is an archive of the chart's directory, so Helm is not needed."""
    chart = copy_source("packaging/helm/holdfast", workspace.scratch / "holdfast")
    copy(TREE / "LICENSE", chart / "LICENSE")
    # Helm's usual name, holdfast-VERSION.tgz, is also the name of the npm package.
    pack(workspace, f"holdfast-chart-{workspace.version}.tgz")


@dataclasses.dataclass(frozen=True)
class Artifact:
    build: Callable[[Workspace], None]
    targets: tuple[str, ...] = ()  # of CMake
    programs: tuple[str, ...] = ()  # paths in the build directory, which must have the release's version
    packages: tuple[str, ...] = ()  # of Debian, in addition to those of the build
    tools: tuple[str, ...] = ()  # must be in PATH, because Debian's versions are too old


PROGRAMS = ("bin/holdfastd", "bin/holdfast")
ARTIFACTS = {
    "debian": Artifact(build_debian, ("manuals", "holdfast-static", "holdfast_sdk"), (*PROGRAMS, "bin/holdfast-static")),
    "tarball": Artifact(build_tarball, ("holdfastd", "portable"), ("bin/holdfastd", "packaging/portable/holdfast")),
    "image": Artifact(build_image, ("holdfastd", "holdfast"), PROGRAMS, ("busybox", "ca-certificates")),
    "chart": Artifact(build_chart),
    "python": Artifact(build_python),
    "npm": Artifact(build_npm, tools=("npm",)),
    "java": Artifact(build_java, tools=("javac", "mvn")),
    "go": Artifact(build_go),
    "cpp": Artifact(build_cpp),
}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/release", description=__doc__)
    parser.add_argument("artifacts", nargs="*", metavar="ARTIFACT", help=f"{', '.join(ARTIFACTS)} (default: all)")
    parser.add_argument("--output", type=pathlib.Path, default=TREE / "build/dist", metavar="DIR",
                        help="a new or empty directory for the files (default: build/dist)")
    parser.add_argument("--build-dir", type=pathlib.Path, metavar="DIR",
                        help="use this finished CMake build, instead of installing packages and building build/release")
    arguments = parser.parse_args()
    for name in arguments.artifacts:
        if name not in ARTIFACTS:
            parser.error(f'unknown artifact "{name}". Choose from: {", ".join(ARTIFACTS)}')
    return arguments


def check_tools(artifacts: dict[str, Artifact]) -> None:
    """Fails before the long compilation. Maven checks its own version and Java's."""
    problems = [f"the artifact {name} needs {tool} in PATH"
                for name, artifact in artifacts.items() for tool in artifact.tools if shutil.which(tool) is None]
    if "python" in artifacts and sys.version_info < (3, 15):
        problems.append(f"the artifact python needs Python 3.15 or later, but python3 is {platform.python_version()}")
    if problems:
        raise ReleaseError(f"{'; '.join(problems)}. See docs/start/installing.md, or name only the other artifacts.")


def install_and_compile(artifacts: list[Artifact]) -> pathlib.Path:
    """Returns: the build directory."""
    commands = [["scripts/deps", *(word for artifact in artifacts for package in artifact.packages for word in ("--with", package))]]
    if targets := sorted({target for artifact in artifacts for target in artifact.targets}):
        commands.append(["scripts/build", "--preset", "release", *targets])
    for command in commands:
        if subprocess.run(command, cwd=TREE, check=False).returncode != 0:
            raise ReleaseError(f"{command[0]} failed. Its messages are above.")
    return TREE / "build/release"


def write_checksums(directory: pathlib.Path) -> None:
    lines = [f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in sorted(directory.iterdir())]
    (directory / "SHA256SUMS").write_text("".join(lines), encoding="utf-8")


def release(artifacts: dict[str, Artifact], build: pathlib.Path | None, output: pathlib.Path) -> None:
    version = source_version()
    check_tools(artifacts)
    output.mkdir(parents=True, exist_ok=True)
    if any(output.iterdir()):
        raise ReleaseError(f"{output} is not empty. Remove it, or choose another directory with --output.")
    build = build.resolve() if build else install_and_compile(list(artifacts.values()))
    programs = sorted({program for artifact in artifacts.values() for program in artifact.programs})
    for program in programs:
        check_program_version(build / program, version)
    if "bin/holdfastd" in programs:
        check_debian_libraries_suffice(build)

    # The output directory stays empty until every artifact is built.
    with tempfile.TemporaryDirectory(prefix="holdfast-release.") as temporary:
        finished = pathlib.Path(temporary, "finished")
        finished.mkdir()
        for name, artifact in artifacts.items():
            print(f"building {name}", flush=True)
            scratch = pathlib.Path(temporary, name)
            scratch.mkdir()
            artifact.build(Workspace(version, build, scratch, finished))
        write_checksums(finished)
        for file in sorted(finished.iterdir()):
            print(f"{file.stat().st_size / 1e6:6.1f} MB  {output / file.name}")
            shutil.move(file, output)


def main() -> None:
    arguments = parse_arguments()
    os.umask(0o022)  # cpack would copy a stricter mask to the directories in the packages.
    try:
        release({name: ARTIFACTS[name] for name in arguments.artifacts or ARTIFACTS}, arguments.build_dir, arguments.output)
    except (ReleaseError, OSError) as error:
        sys.exit(f"scripts/release: {error}")


if __name__ == "__main__":
    main()
