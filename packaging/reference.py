#!/usr/bin/env python3
"""Rewrites the generated parts of the manual: commands, options, error codes, metrics, limits and etcd's flags.
Usage: reference.py FOLDER_OF_PROGRAMS"""
import contextlib
import fnmatch
import http.client
import json
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from typing import Any

import source_facts
from manuals import printed, read_help, rows

DOCS = source_facts.TREE / "docs"
REFERENCE = DOCS / "reference"
# The words of the first comment select what belongs between the two comments.
GENERATED = re.compile(r"(<!-- packaging/reference.py: ([\w* ]+) -->\n).*?(<!-- end -->)", re.S)
LIMIT = re.compile(r"\d[\d,.]*(?: bytes| [KM]iB)?(<!--(k\w+)-->)")
CODE = re.compile(r'"(holdfast [^"]+)"|((?<![\w-])--[a-z][\w-]*|\S*[_*<{]\S*[^\s.,;:)]|\*)')


def markdown(text: str) -> str:
    return CODE.sub(lambda found: f"`{found[1] or found[2]}`", text)


def table(header: list[str], body: list[list[str]]) -> str:
    head, *rest = ("| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |\n" for row in [header, *body])
    return head + "|---" * len(header) + "|\n" + "".join(rest)


def option_table(options: list[tuple[str, str]], brackets: str | None = None) -> str:
    """`brackets` is the title of a column for the text in brackets that may end a description."""
    if not brackets:
        return table(["Option", "Description"], [[f"`{term}`", markdown(text)] for term, text in options])
    split = [(term, *text.removesuffix("]").partition(" [")[::2]) for term, text in options]
    return table(["Option", "Description", brackets], [[f"`{term}`", markdown(text), markdown(last)] for term, text, last in split])


def command_options(name: str, options: list[tuple[str, str]], earlier: dict[str, list[tuple[str, str]]]) -> str:
    """Refers to an earlier command instead of repeating four or more of its options. Adds the printed rows to `earlier`."""
    reference = ""
    for other, described in earlier.items():
        shared = [row for row in options if row in described]
        if len(shared) >= 4:
            terms = ", ".join(f"`{term.split()[0]}`" for term, _ in shared)
            reference += f"\nAs in [`{other}`](#holdfast-{other.replace(' ', '-')}): {terms}.\n"
            options = [row for row in options if row not in shared]
    earlier[name] = options
    return ("\n" + option_table(options) if options else "") + reference


def commands(program: pathlib.Path, words: list[str], section: str) -> Iterator[str]:
    """Yields the entry of each command in a section of the help, and the entries of its subcommands."""
    earlier: dict[str, list[tuple[str, str]]] = {}
    for term, _ in rows(section):
        if term.startswith("$"):  # an example
            continue
        name, *aliases = term.split(", ")
        page = read_help(printed(program, *words, name, "--help"))
        if " COMMAND [" not in page.usage:
            alias = "".join(f" Alias: `{' '.join([*words, other])}`." for other in aliases)
            entry = f"### holdfast {' '.join([*words, name])}\n\n`{page.usage}`\n\n{markdown(page.summary)}.{alias}\n"
            yield entry + command_options(" ".join([*words, name]), rows(page.sections.get("Options", "")), earlier)
        yield from commands(program, [*words, name], page.sections.get("Commands", ""))


def fill(text: str, generate: Callable[[list[str]], str]) -> str:
    return GENERATED.sub(lambda found: f"{found[1]}\n{generate(found[2].split())}\n{found[3]}", text)


def require_parts(text: str, wanted: set[str], source: str) -> None:
    listed = sorted(word for found in GENERATED.finditer(text) for word in found[2].split())
    if listed != sorted(wanted):
        raise ValueError(f"the page lists the parts {listed}, but {source} has {sorted(wanted)}")


def with_help(program: pathlib.Path, text: str) -> str:
    sections = read_help(printed(program, "--help")).sections
    require_parts(text, sections.keys() - {"Examples"}, f"{program.name} --help")

    def generate(titles: list[str]) -> str:
        part = "".join(sections[title] for title in titles)
        if program.name == "holdfastd":
            return option_table(rows(part), "Default")
        return option_table(rows(part), "Environment variable") if titles == ["Options"] else "\n".join(commands(program, [], part))
    return fill(text, generate)


def openapi(server: pathlib.Path) -> Any:
    with subprocess.Popen([server, "--dev", "--log-level", "error"], stdout=subprocess.PIPE, text=True) as member:
        try:
            endpoint = member.stdout.readline().strip() if member.stdout else ""
            if not endpoint:
                raise ValueError(f"{server} --dev did not start")
            with contextlib.closing(http.client.HTTPConnection(endpoint, timeout=60)) as connection:
                connection.request("GET", "/v1/openapi.json")
                return json.load(connection.getresponse())
        finally:
            member.terminate()


def with_errors(server: pathlib.Path, text: str) -> str:
    require_parts(text, {"codes"}, "the list of errors")
    codes = openapi(server)["components"]["schemas"]["ErrorCode"]
    numbers = source_facts.error_numbers()
    body = [[f"`{name}`", str(numbers[name]), str(codes["x-http-statuses"][name]), meaning]
            for name, meaning in zip(codes["enum"], codes["x-enum-descriptions"], strict=True)]
    return fill(text, lambda _: table(["Error", "Number", "Usual HTTP status", "Meaning"], body))


def with_metrics(text: str) -> str:
    """Lists each metric in the first part that has a matching pattern."""
    remaining = source_facts.metrics()

    def generate(patterns: list[str]) -> str:
        return table(["Metric", "Description"], [[f"`{name}`", markdown(remaining.pop(name))]
                                                 for pattern in patterns for name in sorted(fnmatch.filter(remaining, pattern))])
    text = fill(text, generate)
    if remaining:
        raise ValueError(f"no pattern of the page matches {sorted(remaining)}")
    return text


def limit_text(name: str) -> str:
    value = source_facts.limit(name)
    if not name.endswith("Bytes"):
        return f"{value:,}"
    return f"{value / 2**20:g} MiB" if value >= 2**20 else f"{value / 2**10:g} KiB" if value >= 2**10 else f"{value} bytes"


def with_limits(text: str) -> str:
    return LIMIT.sub(lambda found: limit_text(found[2]) + found[1], text)


def with_etcd_flags(text: str) -> str:
    flags = source_facts.etcd_flags()
    parts = {
        "renamed": [f"`--{name}`" + (f" (`{option}`)" if option != name else "") for name, option in flags.renamed.items()],
        "ignored": [f"`--{name}`" for name in sorted(flags.ignored)],
        "unsupported": [f"`--{name}`" + (f" (unless `{'` or `'.join(values)}`)" if values else "")
                        for name, values in sorted(flags.unsupported.items())],
    }
    require_parts(text, set(parts), "the table of etcd's flags")
    return fill(text, lambda words: ", ".join(flag for word in words for flag in parts[word]) + "\n")


def pages(programs: pathlib.Path) -> dict[pathlib.Path, Callable[[str], str]]:
    """Returns: for each page, the function that updates its text. The function raises ValueError if a part is missing."""
    return {
        REFERENCE / "commands.md": lambda text: with_help(programs / "holdfast", text),
        REFERENCE / "options.md": lambda text: with_help(programs / "holdfastd", text),
        REFERENCE / "errors.md": lambda text: with_errors(programs / "holdfastd", text),
        REFERENCE / "metrics.md": with_metrics,
        REFERENCE / "limits.md": with_limits,
        DOCS / "compatibility/etcd-migration.md": with_etcd_flags,
    }


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for path, update in pages(pathlib.Path(sys.argv[1])).items():
        path.write_text(update(path.read_text(encoding="utf-8")), encoding="utf-8")


if __name__ == "__main__":
    main()
