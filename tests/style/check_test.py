#!/usr/bin/env python3
"""Each rule of check.py is shown a tree that breaks it, and one that does not."""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import check
import clang_pass


def shown(rule, files):
    """Returns: what a rule says to a tree of these files."""
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder).resolve()
        for name, text in files.items():
            path = root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        return rule(root)


class Rules(unittest.TestCase):
    def breaches(self, rule, files):
        return list(shown(lambda root: list(rule(root)), files))

    def test_an_edge_that_is_not_allowed_is_seen(self):
        for name, line in [("raft/a.cc", '#include "state/machine.h"'), ("lock/a.h", '#include "lease/lease_table.h"'),
                           ("node/a.cc", "#include <sqlite3.h>"), ("cli/a.cc", '#include "base/result.h"'),
                           ("storage/a.cc", '#include "state/machine.h"'), ("client/cpp/session/a.h", '#include "net/connect.h"'),
                           ("client/cpp/session/a.h", '#include "client/cpp/calls/call.h"'),
                           ("rpc/protocols/http/a.cc", '#include "rpc/protocols/consul/api.h"'),
                           *(("rpc/protocols/http/transport/a.cc", f'#include "{header}"')
                             for header in ("rpc/protocols/http/routes.h", "rpc/call.h", "rpc/protocols/etcd/method.h",
                                            "node/node.h", "schema/error.h")),
                           ("rpc/a.h", '#include "rpc/protocols/capnp/server.h"'), ("rpc/a.cc", '#include "schema/api.capnp.h"'),
                           ("rpc/a.cc", '#include "net/connect.h"'), ("rpc/a.cc", "#include <kj/async.h>"),
                           ("state/operations/put.h", '#include "schema/command.capnp.h"'), ("raft/a.cc", "#include <spdlog/spdlog.h>")]:
            self.assertTrue(self.breaches(check.include_edges, {name: line + "\n"}), (name, line))

    def test_a_member_of_a_method_must_be_called(self):
        for name, count in (("level_of_fields", 0), ("level_of_feilds", 1)):
            files = {"rpc/a.h": f"struct A {{\n  using Declaration = Declare<>;\n  int {name}() const;\n}};\n",
                     "rpc/a.cc": f"int A::{name}() const {{ return 1; }}\nint level = method.level_of_fields();\n"}
            self.assertEqual(len(self.breaches(check.method_members, files)), count)

    def test_utfcpp_and_tl_expected_stay_in_their_folders(self):
        for header, home, other in (("utf8.h", "base", "cli"), ("utf8cpp/utf8.h", "base", "rpc"), ("tl/expected.hpp", "client", "base")):
            self.assertFalse(self.breaches(check.include_edges, {f"{home}/a.cc": f"#include <{header}>\n"}), header)
            self.assertTrue(self.breaches(check.include_edges, {f"{other}/a.cc": f"#include <{header}>\n"}), header)

    def test_a_linter_that_fails_without_output_is_reported(self):
        self.assertEqual(list(check.findings(".", ["false"], ["a.py"])), ["false failed with status 1"])

    def test_a_tree_without_sources_fails(self):
        done = shown(lambda root: subprocess.run([sys.executable, check.__file__, "sizes"], cwd=root, capture_output=True), {})
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"no source files", done.stdout)

    def test_allowed_edges_are_left_alone(self):
        for name, line in [("raft/a.cc", '#include "base/ids.h"'), ("state/a.h", '#include "lock/lock_table.h"'),
                           ("storage/a.cc", "#include <sqlite3.h>"), ("cli/a.cc", "#include <holdfast/client.h>"),
                           ("storage/a.cc", '#include "state/rows.h"'), ("rpc/a.cc", '#include "rpc/call.h"'),
                           ("rpc/protocols/capnp/a.cc", '#include "rpc/call.h"'), ("rpc/protocols/capnp/a.cc", "#include <capnp/message.h>"),
                           ("rpc/protocols/capnp/a.cc", '#include "net/connect.h"'), ("state/operations/put.h", '#include "state/tables.h"'), ("tests/a.cc", '#include "state/machine.h"')]:
            self.assertFalse(self.breaches(check.include_edges, {name: line + "\n"}), (name, line))

    def test_the_files_of_the_console_are_checked(self):
        self.assertTrue(self.breaches(check.banned_words, {"console/src/utils.ts": ""}))
        self.assertTrue(self.breaches(check.banned_words, {"tests/console/a_test.mjs": "// TODO\n"}))
        self.assertFalse(self.breaches(check.banned_words, {"console/src/a.ts": "sleep(1);\n", "console/node_modules/utils.ts": ""}))

    def test_a_long_function_is_seen(self):
        body = "int f() {\n" + "  g();\n" * 69 + "}\n"
        self.assertTrue(self.breaches(check.sizes, {"raft/a.cc": body}))
        self.assertFalse(self.breaches(check.sizes, {"raft/a.cc": body.replace("  g();\n", "", 1)}))

    def test_banned_calls_are_seen_in_code_but_not_in_comments(self):
        for line in ["kj::setupAsyncIo();", "std::this_thread::sleep_for(x);", "auto t = std::chrono::steady_clock::now();",
                     "std::random_device r;", "std::thread t;", "auto f = [=] {};",
                     "if (level < state::level::kRouting) return;", "if (machine.feature_level() >= 12) return;",
                     'fail("\\"" + key + "\\" is above kMaxKeyBytes");', 'KJ_REQUIRE(size < kMost, "too long");']:
            self.assertTrue(self.breaches(check.banned_words, {"raft/a.cc": line + "\n"}), line)
            self.assertFalse(self.breaches(check.banned_words, {"raft/a.cc": "// " + line + "\n"}), line)
        self.assertTrue(self.breaches(check.banned_words, {"raft/string_util.cc": "\n"}))

    def test_a_folder_without_a_readme_and_a_header_without_its_guard_are_seen(self):
        self.assertTrue(self.breaches(check.folder_readmes, {"raft/a.cc": ""}))
        self.assertTrue(self.breaches(check.headers, {"raft/a.h": "int x;\n"}))
        self.assertTrue(self.breaches(check.headers, {"raft/a.h": "#pragma once\n", "raft/a.cc": '#include "base/ids.h"\n'}))

    def test_a_precompiled_header_contains_no_code(self):
        self.assertFalse(self.breaches(check.headers, {"cmake/precompiled/a.h": "#pragma once\n\n// Why.\n#include <map>\n"}))
        self.assertTrue(self.breaches(check.headers, {"cmake/precompiled/a.h": "#pragma once\nint x;\n"}))

    def test_a_readme_may_list_the_types_of_java_and_typescript_files(self):
        readme = {"client/README.md": "| `Lost` | An error |\n"}
        for name, text in [("client/errors.ts", "export class Lost extends Error {}\n"), ("client/Lock.java", "  record Lost() {}\n")]:
            self.assertEqual(self.breaches(check.folder_readmes, readme | {name: text}), [], name)
        for name, text in [("client/errors.ts", "// class Lost\nthrow new Lost();\n"), ("client/Lock.java", "class LostLock {}\n"),
                           ("client/node_modules/errors.ts", "class Lost {}\n")]:
            self.assertEqual(self.breaches(check.folder_readmes, readme | {name: text}), ["client/README.md: there is no Lost"], name)

    def test_the_readmes_of_npm_packages_are_ignored(self):
        files = {"client/README.md": "", "client/js/node_modules/a/README.md": "| `option` | A setting |\n"}
        self.assertEqual(self.breaches(check.folder_readmes, files), [])

    def test_a_name_that_sources_of_a_folder_share_is_seen(self):
        source = "namespace {\n%s\n}  // namespace\n"
        for one, other in [("constexpr int kA = 1;", "constexpr long kA = 2;"), ("struct A {\n};", "class A {\n};"),
                           ("int f(int a) { return a; }", "int f(int b) { return b; }")]:
            self.assertTrue(self.breaches(check.shared_names, {"raft/a.cc": source % one, "raft/b.cc": source % other}), one)
            self.assertFalse(self.breaches(check.shared_names, {"raft/a.cc": source % one, "node/b.cc": source % other}), one)
        self.assertFalse(self.breaches(check.shared_names, {"raft/a.cc": source % "int f(int a) { return a; }",
                                                            "raft/b.cc": source % "int f(Term a) { return 1; }"}))
        for other in (source % "int f(std::string_view a) { return 2; }", "int f(const char* a) { return 2; }\n"):
            self.assertTrue(self.breaches(check.shared_names, {"cli/a/a.cc": source % "int f(const std::string& a) { return 1; }",
                                                               "cli/b/b.cc": other}), other)

    def test_only_the_wiring_and_the_call_may_know_the_service_context(self):
        for line in ("void f(ServiceContext& context);\n", '#include "rpc/service_context.h"\n'):
            self.assertTrue(self.breaches(check.one_way_in, {"rpc/protocols/etcd/a.cc": line}))
            self.assertTrue(self.breaches(check.one_way_in, {"rpc/methods/a.cc": line}))
            self.assertFalse(self.breaches(check.one_way_in, {"rpc/call.cc": line, "server/a.cc": line}))

    def test_an_event_that_is_not_written_any_more_is_seen(self):
        files = {"tests/style/log_events.txt": "# of every release\nready\nspace_low\nspace_back\naccept_failed\n",
                 "docs/reference/errors.md": "\n## Log events\n| Event | Meaning |\n| `ready`, `accept_failed` | A |\n"
                                             "| `space_low`, `space_back` | B |\n",
                 "server/a.cc": 'log.write(LogLevel::kInfo, "ready", {{"name", "stopped"}});\nwarn("accept_failed", why);\n'
                                'log.write(LogLevel::kWarn,\n          low ? "space_low" : "space_back", {});\n'}
        self.assertEqual(self.breaches(check.log_events, files), [])
        files["tests/style/log_events.txt"] += "stopped\n"
        self.assertEqual(self.breaches(check.log_events, files), ["event=stopped is not written to the log any more"])

    def test_the_manual_and_the_list_have_exactly_the_events_that_are_logged(self):
        files = {"tests/style/log_events.txt": "", "server/a.cc": 'log.write(LogLevel::kInfo, "ready", {});\n',
                 "docs/reference/errors.md": "\n## Log events\n| Event | Meaning |\n| `stopped` | Follows `ready`. |\n"}
        self.assertEqual(self.breaches(check.log_events, files),
                         ["event=ready is missing from tests/style/log_events.txt", "event=ready has no row in docs/reference/errors.md",
                          "event=stopped is in docs/reference/errors.md, but is never logged"])

    def test_tools_in_python_have_types_but_tests_and_exempt_files_need_none(self):
        untyped = "def f(x):\n    return x\n"
        files = {"tests/style/exempt.txt": "# Older.\nbench/old.py\n", "tests/a.py": untyped, "bench/old.py": untyped}
        self.assertFalse(self.breaches(check.python_types, files))
        self.assertTrue(self.breaches(check.python_types, files | {"bench/new.py": untyped}))
        self.assertTrue(self.breaches(check.python_types, files | {"scripts/new": "#!/usr/bin/env python3\n" + untyped}))
        self.assertFalse(self.breaches(check.python_types, files | {"bench/new.py": "def f(x: int) -> int:\n    return x\n"}))

    def test_linters_check_programs_and_tests_that_are_not_exempt(self):
        for rule, name, bad, good in [(check.python_lint, "tests/a.py", "import os\n", "print(1)\n"),
                                      (check.python_lint, "scripts/a", "#!/usr/bin/env python3\nimport os\n", "#!/usr/bin/env python3\n"),
                                      (check.shell_lint, ".ci/a", "#!/bin/sh\nrm $1\n", '#!/bin/sh\nrm "$1"\n'),
                                      (check.shell_lint, "tests/a", "#!/usr/bin/env bash\nrm $1\n", '#!/usr/bin/env bash\nrm "$1"\n')]:
            if rule is check.shell_lint and not shutil.which("micromamba"):
                self.skipTest("shellcheck needs micromamba")
            self.assertTrue(self.breaches(rule, {"tests/style/exempt_from_lint.txt": "", name: bad}), name)
            self.assertFalse(self.breaches(rule, {"tests/style/exempt_from_lint.txt": "", name: good}), name)
            self.assertFalse(self.breaches(rule, {"tests/style/exempt_from_lint.txt": name, name: bad}), name)


class ClangPass(unittest.TestCase):
    MOVED = """#include <string>
#include <utility>
namespace {
int size(std::string text) {
  const std::string other = std::move(text);
  return static_cast<int>(other.size() + text.size());
}
}  // namespace
int %s() { return size("a"); }
"""

    def said(self, files):
        tree = {".clang-tidy": (pathlib.Path(__file__).parents[2] / ".clang-tidy").read_text(), "tests/style/exempt.txt": ""}
        return shown(lambda root: clang_pass.read_all(root, root / "build"), tree | files)

    def test_clang_tidy_reads_what_is_not_exempt(self):
        files = {"raft/a.cc": self.MOVED % "a", "raft/b.cc": self.MOVED % "b"}  # both have a size()
        said = self.said(files)
        self.assertIn("raft/a.cc:6:42: error: 'text' used after it was moved", said)
        self.assertIn("raft/b.cc:6:42: error: 'text' used after it was moved", said)
        self.assertEqual(self.said(files | {"tests/style/exempt.txt": "raft/a.cc\nraft/b.cc\n"}), "")

    def test_clang_tidy_checks_c_and_the_programs_of_the_package_tests(self):
        only_c = "int f(int new) { return new - %s; }\n"
        self.assertEqual(self.said({"packaging/a.c": only_c % "1"}), "")
        self.assertIn("misc-redundant-expression", self.said({"packaging/a.c": only_c % "new"}))
        self.assertIn("used after it was moved", self.said({"tests/package/user/a.cc": self.MOVED % "a"}))

    def test_a_source_that_has_passed_is_checked_again_when_its_header_changes(self):
        files = {"raft/a.cc": '#include "raft/a.h"\nint a() { return b(); }\n', "raft/a.h": "#pragma once\nint b();\n"}
        self.assertEqual(self.said(files), "")
        for _ in range(2):  # A failure is not remembered.
            self.assertIn("raft/a.cc:2:18: error", self.said(files | {"raft/a.h": "#pragma once\nint c();\n"}))

    def test_errors_and_warnings_of_clang_are_reported(self):
        files = {"raft/a.cc": "int a(int x) { return 1; }\n", "raft/b.cc": "int b() { return y; }\n", "raft/c.cc": "int c() { return 1; }\n",
                 "raft/d.h": "#pragma once\ninline int d() { return e(); }\n"}
        said = self.said(files)
        for fault in ("raft/a.cc:1:11: error: unused parameter", "raft/b.cc:1:18: error: use of undeclared identifier",
                      "raft/d.h:2:25: error: use of undeclared identifier"):
            self.assertIn(fault, said)

    def test_a_changed_file_may_not_rely_on_the_includes_of_its_neighbours(self):
        def in_checkout(root):
            subprocess.run(["git", "init", "--quiet", root], check=True)
            return clang_pass.read_all(root, root / "build")

        files = {"raft/a.cc": "#include <map>\nstd::map<int, int> a;\n", "raft/b.cc": "std::map<int, int> b;\n",
                 "tests/style/exempt.txt": "raft/a.cc\nraft/b.cc\n"}
        self.assertEqual(self.said(files), "")
        self.assertIn("raft/b.cc:1:1: error", shown(in_checkout, files))

    def test_clang_uses_the_library_of_gcc_without_a_configuration_file(self):
        source = "#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\n"
        flags = ["--no-default-config", "-std=c++23"]
        for command in ([clang_pass.CLANG, *flags, "-fsyntax-only", "a.cc"],
                        [clang_pass.TIDY, "--checks=misc-redundant-expression", "a.cc", "--", *flags]):
            done = shown(lambda root: subprocess.run(command, cwd=root, capture_output=True), {"a.cc": source})
            self.assertEqual(done.returncode, 0, done)

    def test_tests_of_a_folder_may_use_the_same_names(self):
        header = "#pragma once\nnamespace holdfast::raft {\nstruct Core {};\n}  // namespace holdfast::raft\n"
        inside = '#include "raft/core.h"\nnamespace holdfast::raft {\nstruct Fixture { Core core; };\n}  // namespace holdfast::raft\n'
        outside = '#include "raft/core.h"\nusing namespace holdfast;\nstruct Fixture { raft::Core core; };\n'
        self.assertEqual(self.said({"raft/core.h": header, "tests/raft/a_test.cc": inside, "tests/raft/b_test.cc": inside,
                                    "tests/raft/c_test.cc": outside, "tests/raft/d_test.cc": outside}), "")


if __name__ == "__main__":
    unittest.main()
