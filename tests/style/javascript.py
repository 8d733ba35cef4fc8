#!/usr/bin/env python3
"""Runs ESLint on the JavaScript and TypeScript files that console/check.mjs does not lint, and tsc on the scripts outside tests/.

Usage, at the top of the tree: javascript.py MODULES_DIR
Installs the SDK's development tools in MODULES_DIR. The tools run in a copy of the files, because they expect node_modules there."""
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import check

SUFFIXES = (".js", ".mjs", ".cjs", ".ts")
SDK = "client/js/"
TYPE_OPTIONS = {"strict": True, "allowJs": True, "checkJs": True, "noEmit": True, "skipLibCheck": True,
                "target": "es2025", "lib": ["es2025"], "module": "nodenext", "types": ["node"], "paths": {"holdfast": ["./src/index.ts"]}}


def linted_with_console(root):
    folders = json.loads(re.search(r"^const folders = (.*);", (root / "console/check.mjs").read_text(), re.M)[1])
    return {name for name in check.project_files(root) if name.startswith(tuple(f"{folder}/" for folder in folders))
            and (name.endswith(SUFFIXES) or re.fullmatch(r"console/src/.*\.tsx", name))}


def linted(root):
    names = {name for name in check.project_files(root) if name.endswith(SUFFIXES)}
    return names - linted_with_console(root) - check.exempt(root, "exempt_from_lint.txt")


def type_checked(root):
    """The sources of the SDK and of the console have their own tsconfig.json."""
    return {name for name in check.project_files(root)
            if name.endswith(SUFFIXES) and not name.startswith("tests/") and not re.fullmatch(rf"({SDK}|console/)src/.*\.ts", name)}


def findings(root, modules):
    subprocess.run(["cmake", f"-DSOURCE={root / SDK}", f"-DMODULES={modules}", "-P", root / "cmake/NpmInstall.cmake"], check=True)
    with tempfile.TemporaryDirectory() as directory:
        work = pathlib.Path(directory)

        def copy(name):
            """The SDK becomes the top folder, so that its configuration applies to all files."""
            target = name.removeprefix(SDK)
            (work / target).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(root / name, work / target)
            return target

        copy(SDK + "tsconfig.json")
        to_lint, to_check = ([copy(name) for name in sorted(names)] for names in (linted(root), type_checked(root)))
        (work / "node_modules").symlink_to(modules / "node_modules")
        (work / "scripts.json").write_text(json.dumps({"compilerOptions": TYPE_OPTIONS, "files": to_check}))
        tools = modules / "node_modules/.bin"
        lines = [*check.findings(work, [tools / "eslint", "--max-warnings=0"], to_lint),
                 *check.findings(work, [tools / "tsc", "--project"], ["scripts.json"])]
    return "\n".join(lines).replace(f"{work}/src/", f"{SDK}src/").replace(f"{work}/", "")


if __name__ == "__main__":
    sys.exit(findings(pathlib.Path.cwd(), pathlib.Path(sys.argv[1]).resolve()) or 0)
