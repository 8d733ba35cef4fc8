#!/usr/bin/env python3
"""Checks links, anchors and repository paths in all Markdown files. Run it at the top of the tree. Prints each breach; exit 1 if any.

Links must lead to a file or folder of the tree, and anchors to a heading, by GitHub's rules. External links are not followed.

In code spans and code blocks, a word with a slash is a repository path if it starts with a top-level folder or ends like a source file.
- `net/socket` stands for any `net/socket.*`.
- `*`, `...`, `<name>` and `NAME` are wildcards, and `{a,b}` names both alternatives.
- In a README, a path may be relative to the README's folder.
- `holdfast/client.h` is an installed header, and `config/get` is a method of the HTTP API.
A page exempts anything else, such as an example key, with a comment: <!-- not a path: config/db/host config/db/port -->

Files that a .gitignore excludes do not count, so the result does not depend on build output.
"""
import collections
import fnmatch
import html
import os
import pathlib
import posixpath
import re
import sys
import unicodedata
import urllib.parse

SOURCE_SUFFIXES = (".h", ".cc", ".capnp", ".md")
INSTALLED_HEADERS = "client/cpp/include"
API_SCHEMA = "schema/api.capnp"

FENCE = re.compile(r"\s*(?:(?:[-*+]|\d+[.)])\s+)?(`{3,}(?=[^`]*$)|~{3,})")
LIST_ITEM = re.compile(r"\s*(?:[-*+]|\d+[.)])\s+")
# Neither a code span nor the text of a link continues across an empty line.
SPAN_OR_COMMENT = re.compile(r"(?<![`\\])(`+)(?!`)((?:(?!\n\s*\n).)+?)(?<!`)\1(?!`)|<!--(.*?)-->", re.S)
LINK_TEXT = r"(?<!\\)\[((?:(?!\n\s*\n)[^\[\]]|\[[^\[\]]*\])*)\]"
DESTINATION = r"""\(\s*(<[^<>\n]*>|(?:[^\s()]|\([^\s()]*\))*)(?:\s+(?:"[^"]*"|'[^']*'))?\s*\)"""
INLINE_LINK = re.compile(f"(?={LINK_TEXT}{DESTINATION})")  # a lookahead, because an image can be inside a link
REFERENCE = re.compile(rf"(?<![\w\]]){LINK_TEXT}\[([^\[\]]*)\]")
DEFINITION = re.compile(r"^ {0,3}\[([^\[\]^][^\[\]]*)\]:[ \t]*(<[^<>\n]*>|\S+)", re.M)
HTML_LINK = re.compile(r"""<\w+\s[^<>]*?\b(?:href|src)=["']([^"']*)""")
HTML_ANCHOR = re.compile(r"""<\w+\s[^<>]*?\b(?:id|name)=["']([^"']*)""")
HEADING = re.compile(r"^ {0,3}#{1,6}[ \t]+(.*?)(?:[ \t]+#+)?[ \t]*$|^ {0,3}([^\s|>#*-].*)\n {0,3}(?:=+|-+)[ \t]*$", re.M)
PATH_PART = r"(?:[\w.*+-]|<\w+>|\{[\w.,-]+\})"
PATH = re.compile(rf"(?<![\w.*+/$~:@}}\\-])[\w.-]+/(?:{PATH_PART}+/?)*")


class Tree:
    """The files and folders of a checkout, as paths relative to its top."""

    def __init__(self, root):
        self.root = root
        self.files = set(self.walk("", [(".git", "")]))
        self.folders = {parent.as_posix() for name in self.files for parent in pathlib.PurePosixPath(name).parents}
        self.pages = {name: Page(self.read(name)) for name in sorted(self.files) if name.endswith(".md")}
        self.api_methods = set(api_methods(self.read(API_SCHEMA))) if API_SCHEMA in self.files else set()

    def read(self, name):
        return (self.root / name).read_text(encoding="utf-8", errors="replace")

    def walk(self, folder, ignored):
        """`ignored`: the patterns of the .gitignore files above, each with the folder of its file."""
        entries = {entry.name: entry for entry in os.scandir(self.root / folder)}
        if folder and "CMakeCache.txt" in entries:
            return
        if ".gitignore" in entries:
            ignored = ignored + [(line.strip(), folder) for line in self.read(folder + ".gitignore").splitlines()]
        for name, entry in entries.items():
            is_folder = entry.is_dir(follow_symlinks=False)
            if is_ignored(folder + name, is_folder, ignored):
                continue
            if is_folder:
                yield from self.walk(f"{folder}{name}/", ignored)
            else:
                yield folder + name

    def matches(self, pattern, only_folders):
        """Whether a folder, a file, or a file without its extension matches the pattern."""
        if pattern in self.folders or pattern in self.files and not only_folders:
            return True
        parts = re.split(r"\*+|\.\.\.|<\w+>|(?<=/)[A-Z][A-Z_]*\b(?!\.md)", pattern)
        expression = re.compile("[^/]*".join(map(re.escape, parts)))
        return (any(map(expression.fullmatch, self.folders)) or
                not only_folders and any(expression.fullmatch(name) or expression.fullmatch(posixpath.splitext(name)[0])
                                         for name in self.files))


def is_ignored(path, is_folder, patterns):
    ignored = False
    for line, folder in patterns:
        pattern = line.removeprefix("!")
        if not pattern or line.startswith("#") or pattern.endswith("/") and not is_folder:
            continue
        is_anchored = "/" in pattern.rstrip("/").removeprefix("**/")
        subject = path.removeprefix(folder) if is_anchored else posixpath.basename(path)
        if fnmatch.fnmatchcase(subject, pattern.removeprefix("**/").strip("/")):
            ignored = not line.startswith("!")
    return ignored


def api_methods(schema):
    """The HTTP API's names of the methods in a Cap'n Proto schema, such as config/get. Some look like paths."""
    for service, body in re.findall(r"^interface (\w+)(.*?)(?=^\w|\Z)", schema, re.S | re.M):
        for method in re.findall(r"\b(\w+) @\d+ \(", body):
            yield f"{service[0].lower()}{service[1:]}/{method}"


def blanked(text, filler=" "):
    return re.sub(r"[^\n]", filler, text)


def code_block_lines(lines):
    """The indexes of the lines in fenced and indented code blocks."""
    fence, margins, may_start = None, [0], True  # margins: where the text of each open list item starts
    for index, line in enumerate(lines):
        indent = len(line) - len(line.lstrip())
        if fence:
            if re.fullmatch(rf"\s*{fence}{fence[0]}*\s*", line):
                fence, may_start = None, True
            yield index
        elif not line.strip():
            may_start = True
        else:
            item = LIST_ITEM.match(line)
            if may_start or item or line.startswith("#"):
                margins = [margin for margin in margins if margin <= indent]
            if may_start and indent >= margins[-1] + 4:
                yield index
                continue
            if item:
                margins.append(item.end())
            if opening := FENCE.match(line):
                fence = opening[1]
                yield index
            may_start = line.startswith("#")


class Page:
    """A Markdown file, split into prose and code. Every offset in `prose` is also an offset in `text`."""

    def __init__(self, text):
        lines = text.expandtabs(4).split("\n")
        in_blocks = set(code_block_lines(lines))
        self.text = "\n".join(lines)
        self.code = [(index + 1, lines[index]) for index in sorted(in_blocks)]
        self.not_paths = set()
        outside = "\n".join(blanked(line) if index in in_blocks else line for index, line in enumerate(lines))
        self.prose = SPAN_OR_COMMENT.sub(self.take_out, outside)
        self.anchors = set(self.heading_anchors()) | {anchor.lower() for anchor in HTML_ANCHOR.findall(self.prose)}

    def line_of(self, offset):
        return self.text.count("\n", 0, offset) + 1

    def take_out(self, match):
        if match[1]:
            self.code += enumerate(match[2].split("\n"), self.line_of(match.start()))
            return blanked(match[0], "`")
        label, _, words = match[3].partition(":")
        if label.strip() == "not a path":
            self.not_paths.update(words.split())
        return blanked(match[0])

    def heading_anchors(self):
        repeats, taken = collections.Counter(), set()
        for match in HEADING.finditer(self.prose):
            anchor = first = slug(self.text[slice(*match.span(match.lastindex))])
            while anchor in taken:
                repeats[first] += 1
                anchor = f"{first}-{repeats[first]}"
            taken.add(anchor)
            yield anchor

    def links(self):
        """(line, destination) of every link and image."""
        for pattern in (INLINE_LINK, DEFINITION, HTML_LINK):
            for match in pattern.finditer(self.prose):
                yield self.line_of(match.start(match.lastindex)), match[match.lastindex].strip("<>")

    def undefined_references(self):
        def label(match, group):
            return " ".join(self.text[slice(*match.span(group))].lower().split())

        defined = {label(match, 1) for match in DEFINITION.finditer(self.prose)}
        for match in REFERENCE.finditer(self.prose):
            name = label(match, 2) or label(match, 1)
            if name not in defined:
                yield self.line_of(match.start()), name


def slug(heading):
    """GitHub's anchor: the displayed text in lower case, without punctuation except - and _, and with a hyphen for each space."""
    def kept(text):
        return "".join(char for char in text if char in " -_" or unicodedata.category(char)[0] in "LNM")

    # Markup has no meaning inside a code span, so its underscores are hidden from the rules below.
    text = SPAN_OR_COMMENT.sub(lambda match: kept((match[2] or "").strip()).replace("_", "\0"), heading).replace("\\_", "\0")
    text = re.sub(f"!{LINK_TEXT}{DESTINATION}|</?[A-Za-z][^<>]*>", "", text)
    text = re.sub(rf"{LINK_TEXT}(?:{DESTINATION}|\[[^\[\]]*\])", r"\1", text)
    text = re.sub(r"(?<!\w)(_+)(\S.*?)\1(?!\w)", r"\2", text)
    return kept(html.unescape(text).replace("\0", "_")).lower().replace(" ", "-")


def link_error(tree, name, destination):
    """Returns: what is wrong with a link on the page `name`, or None."""
    if re.match(r"[A-Za-z][\w+.-]*:|//", destination):
        return None
    if not destination:
        return "the destination is empty"
    url = urllib.parse.urlsplit(destination)
    path, anchor = urllib.parse.unquote(url.path), urllib.parse.unquote(url.fragment)
    start = "" if path.startswith("/") else posixpath.dirname(name)
    target = posixpath.normpath(posixpath.join(start, path.lstrip("/"))) if path else name
    if target not in tree.folders and (target not in tree.files or path.endswith("/")):
        return "no such file or folder"
    if not anchor:
        return None
    if target in tree.folders:
        target = posixpath.normpath(f"{target}/README.md")
    if target in tree.pages and (url.query != "plain=1" or not anchor.startswith("L")):
        return None if anchor.lower() in tree.pages[target].anchors else "no such anchor"
    lines = re.fullmatch(r"L(\d+)(?:-L(\d+))?", anchor)
    if not lines or target not in tree.files:
        return "no such anchor"
    return None if int(lines[2] or lines[1]) <= len(tree.read(target).splitlines()) else "no such line"


def alternatives(word):
    """a.{h,cc} gives a.h and a.cc."""
    braces = re.search(r"\{(.*?)\}", word)
    if not braces:
        return [word]
    return [each for choice in braces[1].split(",") for each in alternatives(word.replace(braces[0], choice, 1))]


def is_missing(tree, name, word):
    """Whether a word on the page `name` is a repository path that does not exist."""
    path = word.removeprefix("./")
    starts = ["", INSTALLED_HEADERS] + ([posixpath.dirname(name)] if posixpath.basename(name) == "README.md" else [])
    is_path = path.endswith(SOURCE_SUFFIXES) and not word.startswith(".")
    for start in starts:
        target = posixpath.normpath(posixpath.join(start, path))
        if path.startswith("../") and start == INSTALLED_HEADERS:
            continue
        if tree.matches(target, only_folders=path.endswith("/")):
            return False
        first = re.match(r"(?:\.\./)*[^/]*", path)[0]
        is_path |= posixpath.normpath(posixpath.join(start, first)) in tree.folders and start != INSTALLED_HEADERS
    return is_path


def missing_paths(tree, name):
    page = tree.pages[name]
    for number, code in page.code:
        for match in PATH.finditer(code):
            word = re.sub(r"(?<=[^./])\.$", "", match[0])  # a full stop
            is_foreign_header = code[:match.start()].endswith("<") and f"{INSTALLED_HEADERS}/{word.split('/')[0]}" not in tree.folders
            if word in page.not_paths or word in tree.api_methods or is_foreign_header:
                continue
            yield from ((number, path) for path in alternatives(word) if is_missing(tree, name, path))


def breaches(root):
    tree = Tree(root)
    for name, page in tree.pages.items():
        found = [(number, f"link to {destination}: {error}") for number, destination in page.links()
                 if (error := link_error(tree, name, destination))]
        found += [(number, f"reference [{label}]: no such definition") for number, label in page.undefined_references()]
        found += [(number, f"path {path}: no such file or folder") for number, path in missing_paths(tree, name)]
        for number, message in sorted(set(found)):
            yield f"{name}:{number}: {message}"


def main():
    if not pathlib.Path("README.md").exists():
        print("README.md not found: run links.py at the top of the repository")
        return 1
    found = list(breaches(pathlib.Path.cwd()))
    for breach in found:
        print(breach)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
