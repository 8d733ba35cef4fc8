#!/usr/bin/env python3
"""Runs links.py on small trees: each kind of breach is found, and correct pages pass."""
import contextlib
import pathlib
import subprocess
import sys
import tempfile
import unittest

import links

TREE = {
    ".gitignore": "# output\nbuild/\n*.swp\n",
    "docs/OTHER.md": "# Other\n\n## First part\n",
    "docs/a b.md": "",
    "docs/formats/README.md": "# Formats\n",
    "net/socket.h": "one\ntwo\n",
    "net/socket.cc": "",
    "net/capnp/direct_calls.h": "",
    "config/table.h": "",
    "client/cpp/include/holdfast/client.h": "",
    "schema/api.capnp": "interface Handle {}\ninterface Config {\n  get @0 (key :Data) -> ();\n}\n",
}


@contextlib.contextmanager
def tree(files):
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        for name, text in {**TREE, **files}.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text, encoding="utf-8")
        yield root


def breaches(files):
    with tree(files) as root:
        return list(links.breaches(root))


class Case(unittest.TestCase):
    def accepts(self, *texts, page="docs/PAGE.md"):
        for text in texts:
            with self.subTest(text):
                self.assertEqual(breaches({page: text}), [])

    def reports(self, error, *texts, page="docs/PAGE.md"):
        for text in texts:
            with self.subTest(text):
                self.assertEqual([breach.rsplit(": ", 1)[1] for breach in breaches({page: text})], [error])


class Links(Case):
    def test_existing_files_and_folders_pass(self):
        self.accepts("[a](OTHER.md)", "[a](./formats/)", "[a](formats)", "[a](../net/socket.h)", "[a](/net/socket.h)", "[a](..)",
                     '[a](OTHER.md "title")', "[a](a%20b.md)", "[a](<a b.md>)", "[a][B]\n\n[b]: OTHER.md", "[`b`][]\n\n[`b`]: OTHER.md")

    def test_a_missing_target_is_found(self):
        self.reports("no such file or folder", "[a](GONE.md)", "[a](other.md)", "[a](net/socket.h)", "[a](../net/socket)", "[a](gone/)",
                     "[a](OTHER.md/)", "[a](../../docs/OTHER.md)", "[a](GONE.md#first-part)")

    def test_every_form_of_link_is_checked(self):
        self.reports("no such file or folder", "![a](gone.png)", "[![a](gone.png)](OTHER.md)", "[![a](OTHER.md)](GONE.md)",
                     "[`a[0]`](GONE.md)", "[two\nlines](GONE.md)", '[a](GONE.md "title")', "[a]: GONE.md", '<img alt="a" src="gone.png">',
                     "| [a](GONE.md) |", "- item\n\n    [a](GONE.md)", "- item\n  - item\n    - [a](GONE.md)", "text\n    [a](GONE.md)",
                     "```\ncode\n```\n[a](GONE.md)", "a ` b\n\n[a](GONE.md) `")

    def test_an_empty_destination_is_found(self):
        self.reports("the destination is empty", "[a]()")

    def test_an_undefined_reference_is_found(self):
        self.reports("no such definition", "[a][b]", "[a][]")
        self.accepts("matrix[0][1]", "- [ ] task", "the range [begin, end)")

    def test_external_links_are_not_followed(self):
        self.accepts("[a](https://example.org/gone#gone)", "[a](mailto:a@example.org)")

    def test_code_and_comments_contain_no_links(self):
        self.accepts("`[a](b)`", "``a ` [a](b)``", "```\n[a](b)\n```", "~~~\n```\n[a](b)\n~~~", "````\n```\n[a](b)\n````",
                     "text\n\n    [a](b)", "- item\n\n      [a](b)", "- item\n\ntext\n\n    [a](b)", "1. item\n   ```\n   [a](b)\n   ```",
                     "<!-- [a](b)\n-->", r"\[a](b)")


class Anchors(Case):
    def test_anchors_follow_the_rules_of_github(self):
        for heading, anchor in [("Two Words", "two-words"), ("The leader's view", "the-leaders-view"), ("state.db", "statedb"),
                                ("`--join` and `a_b`", "--join-and-a_b"), ("A & B: (c)", "a--b-c"), ("A &amp; B", "a--b"),
                                ("**Bold** and _slanted_", "bold-and-slanted"), ("snake_case_name", "snake_case_name"),
                                ("`_a_` and `<b>`", "_a_-and-b"), ("A [link](OTHER.md)", "a-link"), ("<em>Tag</em>", "tag"),
                                ("Größe", "gr%C3%B6%C3%9Fe"), ("Closed ##", "closed"), ("0.4.0", "040")]:
            self.accepts(f"## {heading}\n\n[a](#{anchor})")

    def test_repeated_headings_are_numbered(self):
        self.accepts("# A\n# A\n# A\n[a](#a) [a](#a-1) [a](#a-2)", "# A\n# A 1\n# A\n[a](#a-2)")
        self.reports("no such anchor", "# A\n# A\n[a](#a-2)")

    def test_other_kinds_of_anchor_pass(self):
        self.accepts("[a](OTHER.md#first-part)", "[a](formats#formats)", "Title\n=====\n[a](#title)", '<a id="here"></a> [a](#here)',
                     "[a](../net/socket.h#L1-L2)", "[a](OTHER.md?plain=1#L3)")

    def test_a_missing_anchor_is_found(self):
        self.reports("no such anchor", "[a](#first-part)", "[a](OTHER.md#first)", "[a](formats#gone)", "[a](../net#gone)",
                     "[a](../net/socket.h#gone)", "```\n# Comment\n```\n[a](#comment)", "    # Comment\n\n[a](#comment)",
                     "<!--\n# Hidden\n-->\n[a](#hidden)")
        self.reports("no such line", "[a](../net/socket.h#L3)", "[a](../net/socket.h#L1-L3)")


class Paths(Case):
    def test_existing_paths_pass(self):
        self.accepts("`net/socket.h`", "`net/socket`", "`net/`", "`net/capnp`", "`./net/socket.h`", "`net/socket.h:2`",
                     "    see net/socket.h.", "`net/socket.{h,cc}`", "`net/capnp/direct_*`", "`net/*.h`", "`net/NAME.h`",
                     "`net/<protocol>/`", "`net/...`", "`<holdfast/client.h>`", "`holdfast/client.h`")

    def test_a_missing_path_is_found(self):
        self.reports("no such file or folder", "`net/gone.h`", "`net/gone`", "`net/sock`", "`net/socket/`", "`net/socket.py`",
                     "`./net/gone`", "`net/direct_*`", "`net/socket.{h,py}`", "`net/NAME.py`", "`docs/GONE.md`", "`gone/socket.h`",
                     "`<holdfast/gone.h>`", "[`net/gone`](OTHER.md)")

    def test_code_blocks_are_checked(self):
        self.reports("no such file or folder", "```sh\ncat net/gone | wc\n```", "text\n\n    A=net/gone run", "```\nfirst (net/gone)\n```")

    def test_a_readme_may_use_paths_relative_to_its_folder(self):
        self.accepts("`capnp/direct_calls.h`", "`capnp/`", "`../config/table.h`", "`config/table`", "`../build/bin`", page="net/README.md")
        self.reports("no such file or folder", "`capnp/gone`", "`../config/gone`", page="net/README.md")
        self.reports("no such file or folder", "`capnp/direct_calls.h`", page="net/NOTES.md")

    def test_other_words_with_slashes_pass(self):
        self.accepts("`app/color`", "`HTTP/2`", "`/etc/net/gone.h`", "`https://example.org/net/gone`", "`$HOME/net/gone`", "`./deploy.sh`",
                     "`keys:config/gone`", "`build/release/bin`", "`#include <sys/socket.h>`", "`<net/if.h>`", "net/gone in prose")

    def test_api_methods_are_not_paths(self):
        self.accepts("`config/get`")
        self.reports("no such file or folder", "`config/gone`")

    def test_a_page_can_exempt_a_word(self):
        self.accepts("<!-- not a path: config/a config/b -->\n`config/a` `config/b`")
        self.reports("no such file or folder", "<!-- not a path: config/a -->\n`config/a` `config/b`")


class Files(Case):
    def test_ignored_files_are_not_read(self):
        broken = "[a](GONE.md)"
        self.assertEqual(breaches({"build/A.md": broken, ".git/A.md": broken, "out/CMakeCache.txt": "", "out/A.md": broken,
                                   "net/.gitignore": "/made/\n", "net/made/A.md": broken}), [])

    def test_all_other_files_are_read(self):
        broken = "[a](GONE.md)"
        found = breaches({".ci/A.md": broken, "net/.gitignore": "/made/\n*.md\n!B.md\n", "net/B.md": broken, "made/A.md": broken})
        self.assertEqual([breach.split(":")[0] for breach in found], [".ci/A.md", "made/A.md", "net/B.md"])

    def test_ignored_files_are_not_targets(self):
        self.assertEqual(len(breaches({"A.md": "[a](build/a) `net/a.swp`", "build/a": "", "net/a.swp": ""})), 2)

    def test_the_program_prints_each_breach_with_its_line(self):
        def run(text):
            with tree({"README.md": "", "A.md": text}) as root:
                done = subprocess.run([sys.executable, pathlib.Path(links.__file__).resolve()], cwd=root, capture_output=True, text=True)
            return done.returncode, done.stdout.splitlines()

        self.assertEqual(run("# A\n"), (0, []))
        self.assertEqual(run("# A\n\n```\nnet/a\n```\n`one\nnet/b` [c](#c)\n"),
                         (1, ["A.md:4: path net/a: no such file or folder", "A.md:7: link to #c: no such anchor",
                              "A.md:7: path net/b: no such file or folder"]))


if __name__ == "__main__":
    unittest.main()
