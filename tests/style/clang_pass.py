#!/usr/bin/env python3
"""Checks every C and C++ file with clang-tidy, unless exempt.txt lists the file.

Usage, at the top of the tree: clang_pass.py BUILD_FOLDER [PATH...]
Checks the files that start with a PATH, or all files. Prints clang's findings, and exits with 1 if there are any.

Shared headers take ten times as long to parse as the sources, so clang reads the sources in large batches. A batch
hides a missing #include, as the unity build does. Recently changed files are therefore also checked one by one.
A batch that has passed is not checked again until one of its files or headers changes."""
import collections
import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys

import check
from passed_checks import CLANG, PassedChecks

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import join_sources  # noqa: E402

TIDY = CLANG.with_name("clang-tidy")
FLAGS = ["-std=c++23", "-Wall", "-Wextra", "-Werror", "-Wno-pragma-once-outside-header", "-Wno-unused-const-variable",
         "-Wno-unused-function", "-DASIO_STANDALONE", "-DASIO_SEPARATE_COMPILATION", "-DASIO_NO_DEPRECATED",
         "-DSPDLOG_COMPILED_LIB", "-DSPDLOG_FMT_EXTERNAL", '-DHOLDFAST_VERSION="0"', '-DHOLDFASTD=""', '-DSTART_TABLE=""',
         "-DASIO_HAS_CO_AWAIT", "-DASIO_HAS_STD_COROUTINE",  # Debian 12's asio does not detect clang's coroutines
         "-DHAVE_STDBOOL_H"]  # without it, ldns redefines bool for the rest of its batch
# What a folder's own build defines.
DEFINED = {
    "cmake/capnp_0": ["-Wno-include-next-outside-header"],
    "tests/sim": ["-DHOLDFAST_SEEDED_BUGS", '-DHOLDFAST_SOURCE_DIR=""', '-DHOLDFAST_SIM_PROGRAM=""', '-DHOLDFASTD_PROGRAM=""',
                  '-DHOLDFAST_PROGRAM=""', "-DHOLDFAST_SIM_SEEDS=1"],
    "tests/fuzz": ["-DHOLDFAST_FUZZ_TARGET=peer_frame", '-DHOLDFAST_FUZZ_INPUTS=""'],
    "tests/client/routing_cases_test.cc": ['-DHOLDFAST_ROUTING_CASES=""'],
    "tests/package/project/ignored_lock.cc": ["-Wno-unused-value"],  # Its test expects this warning.
}
C_FLAGS = ["-x", "c", "-std=gnu23"]
OWN_INCLUDE = re.compile(r'^#include (?:"|<(?=holdfast/))([^>"]+)', re.M)
BATCH_BYTES = 1_200_000
# The headers of tests/storage reuse names of other tests.
OWN_BATCHES = ("tests/storage",)
CHECKED_ALONE = 6  # how many of the most recently changed sources, and of the headers


def definitions(name):
    return tuple(word for folder, words in DEFINED.items() if name.startswith(folder) for word in words)


def kind_of(folder):
    """Only folders of the same kind share a batch."""
    return folder.startswith("tests"), definitions(folder), folder if folder in OWN_BATCHES else ""


def failure(run):
    """Also reports a tool that was killed before it printed anything."""
    return (run.stderr or f"{run.args[0]} exited with status {run.returncode}\n") if run.returncode else ""


def capnp_overlay(root):
    """The build extends the headers of Cap'n Proto 0.x in the same way."""
    version = subprocess.check_output(["capnp", "--version"], text=True).split()[-1]
    return ["-isystem", f"{root}/cmake/capnp_0"] if version.startswith("0.") else []


class Tree:
    def __init__(self, root, prefixes):
        names = [path.relative_to(root).as_posix() for path in check.sources(root) + check.library_overlays(root)]
        self.texts = {name: (root / name).read_text() for name in names}
        self.root, self.exempt = root, check.exempt(root)
        self.wanted = [name for name in self.texts if name.startswith(tuple(prefixes or [""]))]

    def cannot_be_joined(self, name):
        """True for a program's main(), and for a source that its build compiles alone."""
        if name.endswith(".c") or name.startswith("tests/package/"):
            return True
        rules = (self.root / name).with_name("CMakeLists.txt")
        alone = re.findall(r"properties\(([^)]*) PROPERTIES [^)]*SKIP_UNITY", rules.read_text()) if rules.exists() else []
        return "\nint main(" in self.texts[name] or os.path.basename(name) in " ".join(alone).split()

    def batches(self):
        """Groups neighbouring folders. clang-tidy gets headers too, because it only checks the files that it has seen."""
        folders, alone = collections.defaultdict(list), []
        for name in self.wanted:
            if name not in self.exempt:
                (alone if self.cannot_be_joined(name) else folders[os.path.dirname(name)]).append(name)
        batches, size, kind = [[name] for name in alone], 0, None
        for folder, names in sorted(folders.items(), key=lambda item: (kind_of(item[0]), item[0])):
            added = sum(len(self.texts[name]) for name in names)
            if size + added > BATCH_BYTES or kind != kind_of(folder):
                batches.append([])
                size, kind = 0, kind_of(folder)
            batches[-1] += names
            size += added
        return batches

    def recently_changed(self, candidates):
        """The candidates that were changed last, uncommitted changes first. Empty outside a git checkout."""
        names = []
        for words in (["ls-files", "--modified", "--others", "--exclude-standard"], ["log", "--max-count=100", "--name-only", "--format="]):
            names += subprocess.run(["git", *words], cwd=self.root, capture_output=True, text=True).stdout.splitlines()
        return [name for name in dict.fromkeys(names) if name in candidates][:CHECKED_ALONE]

    def lone_headers(self):
        """Headers that none of our files includes before other headers of ours: nothing else shows that they include all they need."""
        first = {match.group(1) for text in self.texts.values() if (match := OWN_INCLUDE.search(text))}
        return [name for name in self.wanted if name.endswith(".h") and name.removeprefix("client/cpp/include/") not in first]


class Clang:
    def __init__(self, root, build, tree):
        self.root, self.tree, self.work = root, tree, build / "clang"
        self.work.mkdir(parents=True, exist_ok=True)
        self.flags = [*FLAGS, f"-I{root}", f"-I{root}/client/cpp/include", "-isystem", f"{build}/generated", "-isystem",
                      f"{build}/generated/schema"]
        self.overlay = capnp_overlay(root)
        names = "|".join(re.escape(name) for name in tree.texts if name not in tree.exempt)
        self.tidy = [TIDY, "--quiet", f"--config-file={root}/.clang-tidy", f"--header-filter=^{root}/({names})$"]
        versions = [subprocess.check_output([tool, "--version"], text=True).partition("\n")[0] for tool in (CLANG, TIDY)]
        rules = [(root / ".clang-tidy").read_text() if (root / ".clang-tidy").exists() else "", pathlib.Path(__file__).read_text()]
        self.passed = PassedChecks(root, "\n".join([*versions, *rules, *sorted(tree.exempt)]))

    def flags_of(self, name):
        """A header of the overlay must find the library's header of the same name, and not itself."""
        return [*self.flags, *definitions(name), *([] if name.startswith("cmake/capnp_0") else self.overlay)]

    def read(self, batch):
        """Returns clang's findings."""
        source = self.work / (batch[0].replace("/", "_") + ".tidy.cc")
        source.write_text(join_sources.join({name: self.tree.texts[name] for name in batch}))
        flags = self.flags_of(batch[0])
        if batch[0].endswith(".c"):
            flags = [*C_FLAGS, *(flag for flag in flags if not flag.startswith("-std="))]
        return self.passed.run("tidy", [*flags, str(source)], lambda: self.run(batch, source, flags))

    def run(self, batch, source, flags):
        run = subprocess.run([*self.tidy, source, "--", *flags], capture_output=True, text=True)
        said = run.stdout
        if "[clang-diagnostic-" in said and len(batch) > 1:  # a name has two meanings, or there is an error
            errors = re.findall(rf"^{self.root}/([^:]+):(\d+:\d+: error:.*)", said, re.M)
            print(f"note: the batch from {batch[0]} is split, which is slow:", *map(":".join, errors[:3]), sep="\n  ", file=sys.stderr)
            faulty = sorted({name for name, _ in errors} & set(batch))
            rest = [name for name in batch if name not in faulty]
            parts = [rest, *([name] for name in faulty)] if faulty else [batch[:len(batch) // 2], batch[len(batch) // 2:]]
            return "".join(self.read(part) for part in parts if part)
        return said or failure(run)

    def read_alone(self, name):
        arguments = [*self.flags_of(name), "-x", "c++", str(self.root / name)]
        return self.passed.run("alone", arguments,
                               lambda: failure(subprocess.run([CLANG, "-fsyntax-only", *arguments], capture_output=True, text=True)))


def read_all(root, build, prefixes=()):
    """Returns: what clang has to say of all files whose names begin with one of the prefixes, if there are any."""
    tree = Tree(root, prefixes)
    if not tree.wanted:
        return f"no C++ file in {root} was selected\n"
    clang = Clang(root, build, tree)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        runs = [pool.submit(clang.read, batch) for batch in tree.batches()]
        headers, sources = tree.lone_headers(), [name for name in tree.wanted if name.endswith(".cc")]
        alone = (tree.recently_changed(headers) or headers[:CHECKED_ALONE]) + tree.recently_changed(sources)
        runs += [pool.submit(clang.read_alone, name) for name in alone]
    return "".join(dict.fromkeys(run.result() for run in runs))


def main():
    for tool in ("clang++-22", "clang-tidy-22"):
        if shutil.which(tool) is None:
            return f"{tool} is missing: scripts/deps --tests installs it"
    said = read_all(pathlib.Path.cwd(), pathlib.Path(sys.argv[1]).resolve(), sys.argv[2:])
    print(said, end="")
    return 1 if said else 0


if __name__ == "__main__":
    sys.exit(main())
