"""The packages of the five SDKs."""
import sys

from workspace import TREE, Workspace, copy, copy_source, pack, run, write

PYTHON_BUILD_TOOLS = "setuptools==84.2.1\nwheel==0.48.0\n"


def build_python(workspace: Workspace) -> None:
    source = copy_source("client/python", workspace.scratch / "python")
    constraints = workspace.scratch / "constraints.txt"
    write(constraints, PYTHON_BUILD_TOOLS)
    run(sys.executable, "-I", "-m", "pip", "--disable-pip-version-check", "wheel", "--no-deps", "--build-constraint", constraints,
        "--wheel-dir", workspace.output, source)


def build_npm(workspace: Workspace) -> None:
    source = copy_source("client/js", workspace.scratch / "js")
    tools = workspace.build / "sdk/js/tools"  # shared with the SDK's tests
    run("cmake", f"-DSOURCE={source}", f"-DMODULES={tools}", "-P", TREE / "cmake/NpmInstall.cmake")
    (source / "node_modules").symlink_to(tools / "node_modules")
    # The script "prepack" compiles the SDK, so it must run even if the user's configuration disables scripts.
    run("npm", "pack", "--ignore-scripts=false", "--no-update-notifier", "--pack-destination", workspace.output, cwd=source)


def build_java(workspace: Workspace) -> None:
    """Builds the SDK and the starter together, so that Maven need not install the SDK."""
    artifacts = {"java": "holdfast-client", "spring": "holdfast-spring-boot-starter"}
    top = workspace.scratch / "maven"
    for folder in artifacts:
        copy_source(f"client/{folder}", top / folder)
    modules = "".join(f"<module>{folder}</module>" for folder in artifacts)
    (top / "pom.xml").write_text("<project><modelVersion>4.0.0</modelVersion><groupId>holdfast</groupId><artifactId>all</artifactId>"
                                 f"<version>1</version><packaging>pom</packaging><modules>{modules}</modules></project>")
    run("mvn", "--batch-mode", "--quiet", "-Dmaven.test.skip", "package",
        cwd=top, MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
    for folder, artifact in artifacts.items():
        name = f"{artifact}-{workspace.version}"
        copy(top / folder / "pom.xml", workspace.output / f"{name}.pom")
        for jar in (f"{name}.jar", f"{name}-sources.jar", f"{name}-javadoc.jar"):
            copy(top / folder / "target" / jar, workspace.output / jar)


def build_go(workspace: Workspace) -> None:
    name = f"holdfast-go-{workspace.version}"
    source = copy_source("client/go", workspace.scratch / name, "*_test.go")
    copy(TREE / "LICENSE", source / "LICENSE")
    pack(workspace, f"{name}.tar.gz")


def build_cpp(workspace: Workspace) -> None:
    """The source that CMakeLists.txt uses inside another project. The compiled library is in libholdfast-dev."""
    name = f"holdfast-cpp-{workspace.version}"
    top = workspace.scratch / name
    for folder in ("cmake", "base", "schema", "tls", "net", "client/cpp"):
        copy_source(folder, top / folder)
    for file in ("CMakeLists.txt", "LICENSE", "raft/types.h"):
        copy(TREE / file, top / file)
    pack(workspace, f"{name}.tar.gz")
