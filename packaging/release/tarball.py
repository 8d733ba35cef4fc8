"""The tarball for any Linux distribution. packaging/portable/README.md explains its layout."""
from bundled import architecture, copy_licenses, copy_runtime, copy_stripped, debian_libraries, loader, owning_packages
from workspace import TREE, Workspace, copy, copy_source, pack, run


def build_tarball(workspace: Workspace) -> None:
    name = f"holdfast-{workspace.version}-linux-{architecture()}"
    top = workspace.scratch / name
    server, portable = workspace.build / "bin/holdfastd", workspace.build / "packaging/portable"
    for program in ("holdfast", "holdfastd"):
        copy_stripped(portable / program, top / "bin" / program)
    copy_stripped(portable / "libhost_lookup.so", top / "lib/libhost_lookup.so")
    copy_stripped(server, top / "lib/holdfastd")
    copy(loader(server), top / "lib/loader/holdfastd")
    (top / "lib/loader/etcd").symlink_to("holdfastd")
    libraries = debian_libraries(workspace.build, server)
    for library in libraries:
        copy(library, top / "lib" / library.name)
    copy_runtime(workspace, top / "lib")
    run(top / "bin/holdfastd", "--version")  # fails if the build needs newer libraries than Debian's
    copy_licenses(workspace, owning_packages(libraries), top / "licenses")

    # The manual keeps the layout of the repository, because its pages link to each other by relative paths.
    copy_source("docs", top / "docs")
    for file in (TREE / "README.md", TREE / "CHANGELOG.md", TREE / "packaging/holdfastd.service", *TREE.glob("client/*/README.md")):
        copy(file, top / file.relative_to(TREE))
    pack(workspace, f"{name}.tar.gz")
