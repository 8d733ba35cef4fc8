#!/usr/bin/env python3
"""House rules that a machine can check. Usage: check.py RULE, at the top of the tree. Prints each breach; exit 1 if any."""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

MODULES = ("base schema raft lease lock registry config auth state node storage tls net peer rpc client "
           "console server cli examples tests bench packaging").split()
C_SUFFIXES = (".h", ".c", ".cc")
LINTER = str(pathlib.Path(__file__).resolve().with_name("linter"))

DOMAINS = {"lease", "lock", "registry", "config", "auth"}
# Who may include whom: a folder, or a folder with a path inside it, and the folders it may name. It may always name itself.
EDGES = {
    "base": set(),
    "schema": {"base", "raft/types.h"},
    "raft": {"base"},
    "lease": {"base"}, "lock": {"base"}, "registry": {"base"}, "config": {"base"}, "auth": {"base"},
    "state": {"base", "schema"} | DOMAINS,
    "state/operations": {"base", "schema/fields.h", "schema/instance.h", "schema/lock.h", "schema/auth.h"} | DOMAINS,
    "node/ports": {"base", "raft"},
    "node": {"base", "raft", "state"} | DOMAINS,
    "storage": {"base", "schema", "raft", "node/ports", "state/rows.h", "tls/sha256.h"},
    "tls": {"base"},
    "net": {"base", "tls"},
    "peer": {"base", "schema", "net", "node/ports", "node/lifetime.h", "raft", "tls/sha256.h"},
    "rpc": {"base", "node", "state", "raft", "schema/instance.h"} | DOMAINS,
    "rpc/protocols/capnp": {"base", "schema", "net", "node", "state", "raft"} | DOMAINS,
    "rpc/protocols/etcd": {"base", "net", "node", "state", "raft", "tls/sha256.h"} | DOMAINS,
    "rpc/protocols/http": {"base", "schema", "net", "node", "state", "raft", "tls/sha256.h"} | DOMAINS,
    "rpc/protocols/http/transport": {"base", "net", "node/lifetime.h", "tls/sha256.h"},
    "rpc/protocols/dns": {"base", "registry"},
    "rpc/protocols/consul": {"base", "net", "state", "config", "registry"},
    "rpc/protocols/consul/filter": {"base", "registry/catalog/records.h"},
    "client/cpp/session": {"base"},
    "client": {"base", "schema", "tls", "net", "holdfast"},
    "client/cpp/include": {"holdfast"},
    "bench": {"base", "schema", "net", "holdfast", "client/cpp/link/encryption.h"},
    "bench/compare": {"base", "rpc/protocols/etcd/api"},
    # Backups and certificates are read and made where they lie, without a member.
    "cli": {"holdfast", "base/digest.h", "base/event_types.h", "base/instance_address.h", "base/setting_value.h",
            "base/endpoint.h", "base/help_layout.h", "base/instance_choice.h", "base/limits.h", "base/read_file.h", "base/sizes.h",
            "base/text.h", "base/json_string.h", "base/letter_case.h", "base/sync_directory.h", "config/rule.h", "config/rule_table.h",
            "base/unicode.h", "storage/backup/backup_directory.h", "storage/backup/backup_file.h", "storage/file_error.h",
            "tls/certificates.h", "tls/pem_file.h"},
    "cli/etcd": {"holdfast", "base/endpoint.h", "base/text.h", "tls/credentials.h", "tls/session.h",
                 "storage/etcd_directory.h", "storage/file_names.h"},
    "examples": {"holdfast"},
}
# What a folder may name of its own module, if not all of it.
OWN_MODULE = {
    "client/cpp/session": r"client/cpp/session/",  # knows no network
    "rpc": r"rpc/((accounts|reads|events|auth|catalog|probes|methods|stages)/)?[^/]+$",  # knows no protocol
    "rpc/protocols/etcd": r"rpc/((protocols/etcd|reads|events|auth|methods)/)?[^/]+$|rpc/protocols/etcd/api/",
    "rpc/protocols/http": r"rpc/(?!protocols/consul/)",  # rpc/protocols/consul links to rpc/protocols/http
    "rpc/protocols/http/transport": r"rpc/protocols/http/transport/",  # independent of the endpoints and the call layer
    "rpc/protocols/dns": r"rpc/((protocols/dns|methods)/)?[^/]+$",
    "rpc/protocols/consul/filter": r"rpc/protocols/consul/(filter/|record_values.h|node_names.h)",
}
# Others' headers, and the folders that may include them.
THIRD_PARTY = {
    "sqlite3.h": {"storage"},
    "asio": {"net", "peer", "client", "server", "bench/fleet", "examples/coroutine_service"},
    "kj/": {"schema", "net", "peer", "rpc/protocols/capnp", "rpc/protocols/http", "rpc/protocols/consul", "client",
            "server", "state", "bench", "cli/users"},
    "capnp/": {"schema", "net", "peer", "rpc/protocols/capnp", "rpc/protocols/http", "client", "server", "state", "storage"},
    "argon2.h": {"server"},
    "jose/": {"server"},
    "crypt.h": {"server/import"},
    "spdlog/": {"server"},
    "toml++/": {"server", "cli"},
    "yaml.h": {"cli", "server/etcd"},
    "CLI/": {"server", "cli", "examples", "bench"},
    "nlohmann/": {"config", "server/import", "rpc/protocols/http", "rpc/protocols/consul", "cli", "examples", "bench"},
    "nghttp2/": {"net/http2", "cli/etcd", "bench"},
    "google/": {"rpc/protocols/etcd", "rpc/protocols/http", "server/import"},
    "simdjson.h": {"rpc/protocols/http"},
    "prometheus/": {"rpc/protocols/http"},
    "ldns/": {"rpc/protocols/dns", "server"},
    "curl/": {"server/probes"},
    "re2/": {"rpc/protocols/consul/filter"},
    "zlib.h": {"rpc/protocols/consul"},
    "openssl/": {"tls", "cli/etcd", "cli/users"},
    "utf8": {"base"},
    "tl/": {"client", "cli", "examples", "bench"},
}
IN_STRING = r'(?:[^"\\]|\\.)*'
# Pattern, why, and the folders where it is at home.
OLD_LEVELS = re.findall(r"uint16_t (k\w+) =", (pathlib.Path(__file__).resolve().parents[2] / "state/old_levels.h").read_text())
BANNED = [
    (rf"\blevel::(?:{'|'.join(OLD_LEVELS)})\b|feature_level(?:\(\))? [<>]=? (?:1[0-4]|\d)\b",
     "clients are served from kOldestServedLevel on, so only stored data has older levels",
     {"state", "storage", "node/migration", "server/import", "server/start/backup_rules.cc", "server/start/etcd_import.cc", "tests"}),
    (r"setupAsyncIo", "KJ runs on asio: net/event_loop", set()),
    (r"\bsleep_for\b|\bsleep_until\b|\busleep\s*\(|\bnanosleep\s*\(|(?<![\w.])sleep\s*\(", "nothing waits by sleeping", set()),
    (r"\b(?:system|steady|high_resolution)_clock::now|\bclock_gettime\s*\(|\bgettimeofday\s*\(",
     "time comes in as an argument", {"net", "server", "client", "cli", "examples", "bench", "tests"}),
    (r"\brandom_device\b|(?<!\w)s?rand\s*\(", "randomness comes in as a seed", {"server", "client", "bench"}),
    (r"\bstd::(?:j?thread|async)\b", "threads start in server, storage, the SDK, the orders example and where names are resolved",
     {"server", "storage", "client", "examples/orders", "net", "tests", "bench"}),
    (rf'^(?!.*R"\()[^"]*(?:"{IN_STRING}"[^"]*)*"(?!\)){IN_STRING}\bk[A-Z][a-z]+[A-Z]{IN_STRING}"|KJ_REQUIRE\(.*\bk[A-Z]',
     "a message says a limit's number, not its identifier", {"tests"}),
    (r"\[=\]", "a capture names what it takes", set()),
    (r"\bTODO\b|\bFIXME\b|\bXXX\b", "what is unfinished is an issue, not a comment", set()),
]
KNOW_SERVICE_CONTEXT = {f"rpc/{name}" for name in ("service_context", "protocol_context", "protocols/capnp/api_server", "call_layer",
                                                   "call", "pending", "stages/execution")}
BANNED_NAMES = re.compile(r"(^|_)(util|utils|misc|helper|helpers|common)(_|\.|$)")
# A function of production code longer than this hides two.
MAX_FUNCTION = 70


def sources(root):
    return sorted(p for m in MODULES for p in (root / m).rglob("*") if p.suffix in C_SUFFIXES and p.is_file())


def project_files(root):
    """The names of the files that .gitignore does not exclude. An empty repository makes this work in an exported tree too."""
    with tempfile.TemporaryDirectory() as empty:
        git = ["git"]
        if not (root / ".git").exists():
            subprocess.run(["git", "init", "--quiet", "--bare", empty], check=True)
            git += [f"--git-dir={empty}", "--work-tree=."]
        listed = subprocess.check_output([*git, "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root, text=True)
    return sorted(name for name in listed.split("\0") if (root / name).is_file())


def precompiled_headers(root):
    return sorted(path.relative_to(root).as_posix() for path in root.glob("cmake/precompiled/*.h"))


def library_overlays(root):
    """The headers that extend a library's header of the same name."""
    return sorted(root.glob("cmake/capnp_0/*/*.h"))


def console_sources(root):
    """ESLint and tsc check these files. Only the rules on file names and unfinished work apply here."""
    return sorted(p for folder in ("console", "tests/console") for p in (root / folder).rglob("*")
                  if p.suffix in (".ts", ".tsx", ".mjs", ".css") and "node_modules" not in p.parts)


def exempt(root, name="exempt.txt"):
    """Files that are older than the checks that ask for this."""
    lines = (root / "tests/style" / name).read_text().splitlines()
    return {line for line in lines if line and not line.startswith("#")}


def folder_rules(path):
    """The rule of the innermost folder that has one."""
    parts = path.parts[:-1]
    for depth in range(len(parts), 0, -1):
        rule = EDGES.get("/".join(parts[:depth]))
        if rule is not None:
            return "/".join(parts[:depth]), rule
    return None, None


def include_edges(root):
    for path in sources(root):
        relative = path.relative_to(root)
        top = relative.parts[0]
        folders = {parent.as_posix() for parent in relative.parents}
        owner, allowed = folder_rules(relative)
        for number, line in enumerate(path.read_text().splitlines(), 1):
            match = re.match(r'\s*#\s*include\s*([<"])([^>"]+)[>"]', line)
            if not match:
                continue
            target = match.group(2)
            for prefix, homes in THIRD_PARTY.items():
                if (target.startswith(prefix) or target == prefix) and not folders & (homes | {"tests"}):
                    yield f"{relative}:{number}: {relative.parent} may not include <{target}>"
            first = target.split("/")[0]
            if owner is None or first not in MODULES + ["holdfast"] or top == "tests":
                continue
            if target == "net/if.h":  # the system's
                continue
            inside = target.startswith(owner + "/") or first == top
            named = any(target == name or target.startswith(name + "/") for name in allowed)
            if not inside and not named:
                yield f"{relative}:{number}: {owner} may not include \"{target}\""
            if first == top and owner in OWN_MODULE and not re.match(OWN_MODULE[owner], target):
                yield f"{relative}:{number}: {owner} may not include \"{target}\""


def one_way_in(root):
    """Handlers receive single components and protocols receive ProtocolContext, so neither can bypass a call's checks."""
    for path in sources(root):
        relative = path.relative_to(root)
        if relative.parts[0] != "rpc" or relative.with_suffix("").as_posix() in KNOW_SERVICE_CONTEXT:
            continue
        for number, line in enumerate(without_comments(path.read_text()), 1):
            if re.search(r"\bServiceContext\b|service_context\.h", line):
                yield f"{relative}:{number}: only the wiring and Call may know ServiceContext"


def method_members(root):
    """The compiler cannot notice an optional member of a method that is both misspelled and unannounced. Nothing calls it."""
    declared = re.compile(r"^ *\w[\w:<>,&* ]*[ :](\w+)\([^()]*\) const\b", re.M)
    texts = {path: "\n".join(without_comments(path.read_text())) for path in sources(root) if path.relative_to(root).parts[0] == "rpc"}
    called = {name for text in texts.values() for name in re.findall(r"(\w+)\(", declared.sub("", text))} | {"read", "operation", "start"}
    for path, text in texts.items():
        for struct in re.findall(r"^struct [^;]*?\{\n.*?^\};", text, re.M | re.S):
            if re.search(r"\bDeclare(Write)?<", struct):
                for name in sorted(set(declared.findall(struct)) - called):
                    yield f"{path.relative_to(root)}: {name}() is never called; check the spelling against rpc/method.h"


def functions(lines):
    """(first line, length) of every definition at file or namespace level: clang-format puts its end at column 0."""
    start = None
    for number, line in enumerate(lines, 1):
        if start is None:
            opens = line.endswith("{") and not line.startswith((" ", "}", "#", "//"))
            if opens and not re.match(r"(inline )?namespace|extern|struct|class|enum|union|constexpr.*=|const.*=|static.*=", line):
                start = number
        elif line.startswith("}"):
            yield start, number - start + 1
            start = None


def sizes(root):
    for path in sources(root):
        lines = path.read_text().splitlines()
        relative = path.relative_to(root)
        if relative.parts[0] == "tests":
            continue
        for start, length in functions(lines):
            if length > MAX_FUNCTION:
                yield f"{relative}:{start}: a function of {length} lines, at most {MAX_FUNCTION}"


def without_comments(text):
    text = re.sub(r"/\*.*?\*/", lambda m: "\n" * m.group(0).count("\n"), text, flags=re.S)
    return [re.sub(r"//.*", "", line) for line in text.splitlines()]


def banned_words(root):
    for path in sources(root) + console_sources(root):
        relative = path.relative_to(root)
        if BANNED_NAMES.search(path.stem) or any(BANNED_NAMES.search(part) for part in relative.parts[:-1]):
            yield f"{relative}: a name that says nothing"
        text = path.read_text()
        for pattern, why, homes in BANNED:
            lines = text.splitlines() if "TODO" in pattern else without_comments(text)
            if any(map(relative.is_relative_to, homes)) or (path.suffix not in C_SUFFIXES and "TODO" not in pattern):
                continue
            for number, line in enumerate(lines, 1):
                if re.search(pattern, line):
                    yield f"{relative}:{number}: {line.strip()[:80]}: {why}"


def names_below(folder):
    """The files and folders below a folder, and the types that its Java and TypeScript files declare."""
    paths = [path for path in folder.rglob("*") if "node_modules" not in path.relative_to(folder).parts]
    code = (line for path in paths if path.suffix in (".java", ".ts") for line in without_comments(path.read_text()))
    types = {name for line in code for name in re.findall(r"\b(?:class|enum|interface|record|type) ([A-Z]\w*)", line)}
    return {path.name.split(".")[0] for path in paths} | types


def folder_readmes(root):
    for module in MODULES:
        if (root / module).is_dir() and not (root / module / "README.md").exists():
            yield f"{module}/README.md is missing: state the folder's purpose and invariants"
        for readme in (root / module).rglob("README.md"):
            if "node_modules" in readme.relative_to(root).parts:
                continue
            there = names_below(readme.parent)
            for row in re.findall(r"^\| (.*?) \|", readme.read_text(), re.M):
                for name in re.findall(r"`([\w/]+)`", row):
                    if module not in ("tests", "bench", "examples") and name.strip("/").split("/")[-1] not in there:
                        yield f"{readme.relative_to(root)}: there is no {name}"


def headers(root):
    for name in precompiled_headers(root):
        if not all(re.match(r"#include |#pragma once|$", line) for line in without_comments((root / name).read_text())):
            yield f"{name}: a precompiled header may only include other headers, because clang-tidy does not check it"
    for path in sources(root):
        relative = path.relative_to(root)
        text = path.read_text()
        if path.suffix == ".h" and not text.startswith("#pragma once\n"):
            yield f"{relative}: a header begins with #pragma once"
        own = path.with_suffix(".h")
        if path.suffix == ".cc" and own.exists():
            first = re.search(r'^#include\s*[<"]([^>"]+)', text, re.M)
            if not first or first.group(1) != own.relative_to(root).as_posix():
                yield f"{relative}: its own header comes first"


def signature(name, parameters):
    """Treats parameter types that convert to each other as equal."""
    types = re.sub(r"\s*\b\w+(?: = [^,]*)?(?=,|$)", "", " ".join(parameters.split()))
    types = re.sub(r"\bconst |&|\bstd::", "", types)
    types = re.sub(r"\b(?:string_view\b|string\b|char\*|(?:fs|filesystem)::path\b)", "text", types)
    types = re.sub(r"\b(?:u?int\d+_t|size_t|int|unsigned|long|double)\b", "number", types)
    return f"{name}({types})"


def shared_names(root):
    """A unity build joins the unnamed namespaces of a module. A call can then silently resolve to another file's function."""
    unnamed = re.compile(r"^namespace \{\n(.*?)^\}  // namespace$", re.S | re.M)
    constant_or_type = re.compile(r"^(?:constexpr|const)\b[^=({]*?\b(k[A-Z]\w*)\b|^(?:struct|class|enum class|enum) (\w+)[^;]*$", re.M)
    function = re.compile(r"^(?! |template|constexpr k)[\w:<>,*& ]+?(?<![:<])\b(\w+)\(([^{;]*)\)[^{;]*\{", re.M)
    defined = {}
    for path in sources(root):
        relative = path.relative_to(root)
        if path.suffix != ".cc" or relative.name.endswith("_test.cc"):
            continue
        text = path.read_text()
        private = "".join(unnamed.findall(text))
        names = {signature(*found): False for found in function.findall(text)}
        names |= {signature(*found): True for found in function.findall(private)}
        names |= {constant or kind: True for constant, kind in constant_or_type.findall(private)}
        namespace = tuple(re.findall(r"^namespace ([\w:]+) \{", text, re.M)[:1])
        unit = relative.parent if relative.parts[0] in ("tests", "examples", "bench") else relative.parts[0]
        for name, is_private in sorted(names.items()):
            other, other_is_private = defined.setdefault((unit, namespace, name), (relative, is_private))
            if other != relative and (is_private or other_is_private):
                yield f"{relative}: {other} also defines {name}"


def log_events(root):
    """Programs that read logs depend on the names of events, so no name is removed. The manual explains every event."""
    calls = re.compile(r"(?:LogLevel::k\w+,|\bwarn\()([^{;]*)")
    written = {name for path in sources(root) if path.relative_to(root).parts[0] != "tests"
               for call in calls.findall(path.read_text()) for name in re.findall(r'"(\w+)"', call)}
    promised = (root / "tests/style/log_events.txt").read_text().splitlines()
    for name in promised:
        if not name.startswith("#") and name not in written:
            yield f"event={name} is not written to the log any more"
    section = (root / "docs/reference/errors.md").read_text().partition("\n## Log events\n")[2].partition("\n## ")[0]
    tables = "".join(re.findall(r"^\| Event \|.*\n(?:\|.*\n)+", section, re.M))
    explained = {name for cell in re.findall(r"^\| (.*?) \| \S", tables, re.M) for name in re.findall(r"`(\w+)`", cell)}
    for name in sorted(written - set(promised)):
        yield f"event={name} is missing from tests/style/log_events.txt"
    for name in sorted(written - explained):
        yield f"event={name} has no row in docs/reference/errors.md"
    for name in sorted(explained - written):
        yield f"event={name} is in docs/reference/errors.md, but is never logged"


def programs(root, suffix, interpreter, exempt_list):
    """The files in one language that are not exempt, found by their suffix or by their first line."""
    def matches(path):
        if path.suffix or not path.is_file():
            return path.suffix == suffix
        with path.open("rb") as file:
            return re.match(rb"#!.*\b" + interpreter + rb"\b", file.readline(100))

    names = (path.relative_to(root).as_posix() for folder in [*MODULES, "cmake", "scripts", ".ci"]
             for path in sorted((root / folder).rglob("*")) if matches(path))
    return sorted(set(names) - exempt(root, exempt_list))


def findings(root, command, names, **variables):
    if shutil.which(command[0]) is None:
        yield f"{command[0]} is not in PATH"
    elif names:
        run = subprocess.run([*command, *names], cwd=root, env=os.environ | variables, capture_output=True, text=True)
        yield from (run.stdout + run.stderr).splitlines()
        if run.returncode != 0 and not run.stdout + run.stderr:
            yield f"{command[0]} failed with status {run.returncode}"


def python_types(root):
    """Tools in Python have type annotations, and mypy accepts them.

    The SDK and the examples need libraries from PyPI, so tests/sdk/python/types_test.py checks those files.
    """
    names = [name for name in programs(root, ".py", b"python3?", "exempt.txt")
             if not name.startswith(("tests/", "client/python/", "examples/"))]
    return findings(root, [LINTER, "mypy", "--strict", "--no-error-summary", "--cache-dir=/dev/null", "--scripts-are-modules"], names)


def linted_python(root):
    return programs(root, ".py", b"python3?", "exempt_from_lint.txt")


def linted_shell(root):
    return programs(root, ".sh", b"(ba)?sh", "exempt_from_lint.txt")


def python_lint(root):
    return findings(root, [LINTER, "flake8", "--isolated", "--max-line-length=140"], linted_python(root))


def shell_lint(root):
    return findings(root, [LINTER, "shellcheck", "--norc", "--format=gcc"], linted_shell(root))


def go_benchmarks(root):
    return sorted(path.relative_to(root).as_posix() for path in (root / "bench/compare/sdk_loads").glob("*.go"))


def go_benchmarks_vet(root):
    """Each file is a program of the module in its folder. Without cgo, Go shares the compiled libraries with the other checks."""
    for name in go_benchmarks(root):
        path = root / name
        yield from (line for line in findings(path.parent, ["go", "vet"], [path.name], CGO_ENABLED="0")
                    if not line.startswith("go: downloading "))


RULES = {f.__name__: f for f in (include_edges, sizes, banned_words, folder_readmes, headers, shared_names, one_way_in, log_events,
                                 method_members, python_types, python_lint, shell_lint, go_benchmarks_vet)}


def main():
    if not sources(pathlib.Path.cwd()):
        print("no source files found: run check.py at the top of the repository")
        return 1
    breaches = list(RULES[sys.argv[1]](pathlib.Path.cwd()))
    for breach in breaches:
        print(breach)
    return 1 if breaches else 0


if __name__ == "__main__":
    sys.exit(main())
