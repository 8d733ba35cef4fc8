#!/usr/bin/env python3
"""Joins C++ sources into one translation unit, for the build of the tests and for clang's pass.

Usage: join_sources.py OUTPUT SOURCE...

Parsing the shared headers and instantiating their templates takes most of a test's compile time, so a joined unit
compiles several times faster than its sources do. Unlike CMake's unity build, this one puts each test file into its
own namespace, so two test files may use the same name for a fixture.
"""
import pathlib
import re
import sys

INCLUDE = re.compile(r"^#include .*", re.M)
CONDITIONAL = re.compile(r"^#if.*?^#endif", re.M | re.S)
NAMESPACE = re.compile(r"^namespace (holdfast[\w:]*) \{", re.M)


def in_own_namespace(name: str, text: str) -> str:
    """Includes a test file so that the namespaces it opens are new ones that can see the real ones."""
    opened: dict[str, None] = {}
    for namespace in NAMESPACE.findall(text):
        parts = namespace.split("::")
        opened |= dict.fromkeys("::".join(parts[:length + 1]) for length in range(len(parts)))
    # Declaring the real namespace first covers a file that is the first to open it.
    real = "".join(f"namespace {namespace} {{}}\n" for namespace in opened)
    own = "".join(f"namespace {namespace} {{ using namespace ::{namespace}; }}\n" for namespace in opened)
    path = pathlib.PurePath(name)
    return f'{real}namespace {path.parent.name}_{path.stem} {{\n{own}#include "{name}"\n}}'


def join(sources: dict[str, str]) -> str:
    """Returns the unit for the given paths and texts. All headers come first, outside the test files' namespaces."""
    if len(sources) == 1:
        return f'#include "{next(iter(sources))}"\n'
    # A header's conditional includes may name a library that is not installed.
    texts = [CONDITIONAL.sub("", text) if name.endswith(".h") else text for name, text in sources.items()]
    headers = dict.fromkeys(line for text in texts for line in INCLUDE.findall(text))
    bodies = [in_own_namespace(name, text) if name.endswith("_test.cc") else f'#include "{name}"' for name, text in sources.items()]
    return "\n".join([*headers, *bodies]) + "\n"


if __name__ == "__main__":
    output, *names = sys.argv[1:]
    pathlib.Path(output).write_text(join({name: pathlib.Path(name).read_text(encoding="utf-8") for name in names}), encoding="utf-8")
