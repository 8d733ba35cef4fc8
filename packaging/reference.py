#!/usr/bin/env python3
"""Rewrites the generated parts of the manual's command and option reference from the programs' --help.
Usage: reference.py FOLDER_OF_PROGRAMS"""
import pathlib
import re
import sys
from collections.abc import Iterator

from manuals import Help, printed, read_help, rows

REFERENCE = pathlib.Path(__file__).resolve().parents[1] / "docs/reference"
PAGES = {"holdfast": REFERENCE / "commands.md", "holdfastd": REFERENCE / "options.md"}
# The first comment names the sections of --help that belong between the two comments.
GENERATED = re.compile(r"(<!-- packaging/reference.py: ([\w ]+) -->\n).*?(<!-- end -->)", re.S)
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


def commands(program: pathlib.Path, words: list[str], section: str) -> Iterator[str]:
    """Yields the entry of each command in a section of the help, and the entries of its subcommands."""
    for term, _ in rows(section):
        if term.startswith("$"):  # an example
            continue
        name, *aliases = term.split(", ")
        page = read_help(printed(program, *words, name, "--help"))
        if " COMMAND [" not in page.usage:
            alias = "".join(f" Alias: `{' '.join([*words, other])}`." for other in aliases)
            entry = f"### holdfast {' '.join([*words, name])}\n\n`{page.usage}`\n\n{markdown(page.summary)}.{alias}\n"
            yield entry + ("\n" + option_table(rows(page.sections["Options"])) if "Options" in page.sections else "")
        yield from commands(program, [*words, name], page.sections.get("Commands", ""))


def generate(program: pathlib.Path, page: Help, titles: list[str]) -> str:
    text = "".join(page.sections[title] for title in titles)
    if program.name == "holdfastd":
        return option_table(rows(text), "Default")
    return option_table(rows(text), "Environment variable") if titles == ["Options"] else "\n".join(commands(program, [], text))


def updated(program: pathlib.Path, text: str) -> str:
    """Returns: the text of the program's page with current generated parts. Raises ValueError if a part is missing."""
    page = read_help(printed(program, "--help"))
    listed = sorted(title for found in GENERATED.finditer(text) for title in found[2].split())
    wanted = sorted(page.sections.keys() - {"Examples"})
    if listed != wanted:
        raise ValueError(f"{PAGES[program.name]} lists the sections {listed}, but {program.name} --help has {wanted}")
    return GENERATED.sub(lambda found: f"{found[1]}\n{generate(program, page, found[2].split())}\n{found[3]}", text)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for name, path in PAGES.items():
        path.write_text(updated(pathlib.Path(sys.argv[1]) / name, path.read_text(encoding="utf-8")), encoding="utf-8")


if __name__ == "__main__":
    main()
