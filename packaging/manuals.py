#!/usr/bin/env python3
"""Makes man pages, completion scripts and a commented options file of what the programs print.
Usage: manuals.py FOLDER_OF_PROGRAMS OUTPUT_FOLDER"""
import dataclasses
import gzip
import pathlib
import re
import subprocess
import sys
import textwrap

TOML_HEAD = """\
# Options of holdfastd. Defaults are in brackets. To apply a change: systemctl restart holdfastd
# Reference: /usr/share/doc/holdfast-server/docs/reference/options.md
#
# Unchanged, this file runs a single-member cluster that only this machine can reach. The first start
# bootstraps the cluster, so set name and cluster before it. Set certs before you change listen or
# peer-listen to an address that is not loopback.
"""
MANUALS = {1: "/usr/share/doc/holdfast/docs/", 8: "/usr/share/doc/holdfast-server/docs/"}  # by man page section
SET_BY_PACKAGE = {"data-dir": "/var/lib/holdfast", "listen": "127.0.0.1:2379", "peer-listen": "127.0.0.1:2380", "cors": "none"}


@dataclasses.dataclass
class Help:
    summary: str
    usage: str
    sections: dict[str, str]  # by their titles
    footer: str


def printed(*words: str | pathlib.Path) -> str:
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout


def read_help(text: str) -> Help:
    summary, _, rest = text.partition("Usage: ")
    usage, _, rest = rest.partition("\n")
    rest = re.sub(r"^Common options:\n(?: .*\n)+", "", rest, flags=re.M)  # repeats rows of other sections
    section = re.compile(r"^(?!Notes)(\w+):\n((?: .*\n)+)", re.M)
    return Help(" ".join(summary.split()), usage, dict(section.findall(rest)), section.sub("", rest).replace("Notes:\n", "").strip())


def rows(section: str) -> list[tuple[str, str]]:
    """Terms and their descriptions, which may go on in lines that are indented further."""
    found = re.findall(r"^  (\S+(?: \S+)*)(.*(?:\n   .*)*)", section, re.M)
    return [(term, " ".join(description.split())) for term, description in found]


def roff(text: str) -> str:
    return "\\&" + text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq")


def man_page(name: str, number: int, version: str, page: Help, others: list[str]) -> str:
    lines = [f'.TH {name.upper()} {number} "" "{version}" Holdfast', ".nh", ".ad l", ".SH NAME", f"{name} \\- {roff(page.summary)}",
             ".SH SYNOPSIS", roff(page.usage)]
    if page.footer:
        lines.append(".SH DESCRIPTION")
        lines += [roff(line) + ("\n.br" if line.startswith(" ") or line.endswith(":") else "") if line else ".PP"
                  for line in re.sub(r"\n{3,}", "\n\n", page.footer).splitlines()]
    for title, section in page.sections.items():
        lines.append(f".SH {title.upper()}")
        for term, description in rows(section):
            lines += [".TP", f"\\fB{roff(term)}\\fR", roff(description)] if description else [".PP", roff(term)]
    manual = f"The full manual is in {MANUALS[number]} (start with README.md)."
    return "\n".join([*lines, ".SH SEE ALSO", roff(", ".join(others)), ".PP", roff(manual), ""])


def option_entry(term: str, description: str) -> str:
    name, _, placeholder = term.removeprefix("--").removesuffix("[=NAME]").partition(" ")
    value = f'"{SET_BY_PACKAGE.get(name, placeholder)}"' if placeholder else "true"
    comment = textwrap.fill(description, 100, initial_indent="# ", subsequent_indent="# ", break_on_hyphens=False)
    return f"\n{comment}\n{'' if name in SET_BY_PACKAGE else '#'}{name} = {value}\n"


def options_file(page: Help) -> str:
    text = TOML_HEAD
    for title, section in page.sections.items():
        if title not in ("Options", "Examples"):  # --config, --help and --version are not keys of the file
            text += f"\n\n### {title}\n" + "".join(option_entry(*row) for row in rows(section))
    return text


def main() -> None:
    programs, output = map(pathlib.Path, sys.argv[1:])
    version = printed(programs / "holdfast", "version").strip()

    def write_page(words: list[str], number: int, others: list[str]) -> Help:
        name, page = "-".join(words), read_help(printed(programs / words[0], *words[1:], "--help"))
        path = output / f"man{number}" / f"{name}.{number}.gz"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(gzip.compress(man_page(name, number, version, page, others).encode(), compresslevel=9, mtime=0))
        return page

    def write_pages(words: list[str]) -> None:
        page = read_help(printed(programs / "holdfast", *words[1:], "--help"))
        has_commands = " COMMAND [" in page.usage or "Commands" in page.sections
        names = printed(programs / "holdfast", "__complete", *words[1:], "").split() if has_commands else []
        write_page(words, 1, ["holdfast(1)" if words[1:] else "holdfastd(8)", *("-".join([*words, name]) + "(1)" for name in names)])
        for name in names:
            write_pages([*words, name])

    write_pages(["holdfast"])
    write_page(["holdfast-bench"], 1, ["holdfast(1)"])
    (output / "holdfast").write_text(printed(programs / "holdfast", "completion", "bash"))
    (output / "_holdfast").write_text(printed(programs / "holdfast", "completion", "zsh"))
    (output / "holdfast.toml").write_text(options_file(write_page(["holdfastd"], 8, ["holdfast(1)"])))


if __name__ == "__main__":
    main()
