"""The build of the web console with an old Node.js, and when npm is missing, fails or works. A fake npm keeps the test offline."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

TREE = pathlib.Path(__file__).resolve().parents[2]
CMAKE = shutil.which("cmake")

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(example CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
option(HOLDFAST_CONSOLE "" ON)
set_property(GLOBAL PROPERTY JOB_POOLS compilers=1)
add_subdirectory(console)
add_executable(print print.cc)
target_link_libraries(print holdfast_console)
include(cmake/ServerCopyright.cmake)
holdfast_install_server_copyright(${PROJECT_SOURCE_DIR}/copyright doc)
"""
PROGRAM = """#include <cstdio>
#include "rpc/protocols/http/console_bundle.h"
int main() {
  const auto bundle = holdfast::rpc::http::embedded_console();
  for (const auto file : {bundle.page, bundle.script, bundle.style_sheet, bundle.icon}) {
    for (const char byte : file) std::putchar(byte);
  }
}
"""
BUNDLER = """import { copyFileSync, writeFileSync } from "node:fs";
const out = process.argv[3];
copyFileSync(new URL("src/main.js", import.meta.url), `${out}/console.js`);
for (const name of ["index.html", "console.css", "icon.svg"]) writeFileSync(`${out}/${name}`, `[${name}]`);
"""
WORKING_NPM = """mkdir -p node_modules/esbuild node_modules/library
echo 'exports.transformSync = () => {}' >node_modules/esbuild/index.js
echo '{"name": "library", "version": "1.2.3"}' >node_modules/library/package.json
echo 'Terms of the library' >node_modules/library/LICENSE
"""


class Build(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        copied = ("console/CMakeLists.txt", "cmake/EmbedConsole.cmake", "cmake/NpmInstall.cmake", "cmake/ServerCopyright.cmake",
                  "rpc/protocols/http/console_bundle.h")
        files = {name: (TREE / name).read_text() for name in copied}
        files |= {"CMakeLists.txt": PROJECT, "print.cc": PROGRAM, "copyright": "Terms of the server\n", "console/build.mjs": BUNDLER,
                  "console/package.json": "{}", "console/package-lock.json": "{}", "console/src/main.js": "first"}
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
        (self.root / "bin").mkdir()
        for tool in ("node", "as", "ld", "mkdir"):
            (self.root / "bin" / tool).symlink_to(shutil.which(tool))
        subprocess.run([CMAKE, "-G", "Ninja", "-B", "build"], cwd=self.root, check=True, stdout=subprocess.DEVNULL)

    def set_npm(self, script):
        (self.root / "bin/npm").write_text("#!/bin/sh\n" + script)
        (self.root / "bin/npm").chmod(0o755)

    def cmake(self, *words, succeeds=True):
        done = subprocess.run([CMAKE, *words], cwd=self.root, env={**os.environ, "PATH": str(self.root / "bin")}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=240)
        self.assertEqual(done.returncode == 0, succeeds, done.stdout)
        return " ".join(done.stdout.split())

    def build(self, succeeds=True):
        return self.cmake("--build", "build", succeeds=succeeds)

    def package(self, succeeds=True):
        return self.cmake("--install", "build", "--component", "server", "--prefix", "package", succeeds=succeeds)

    def embedded(self):
        return subprocess.run([self.root / "build/print"], check=True, capture_output=True).stdout

    def test_the_build_continues_without_the_console_and_tries_again(self):
        self.assertRegex(self.build(), "built without the web console.*npm is not installed")
        self.assertEqual(self.embedded(), b"")
        self.assertIn("must include the web console", self.package(succeeds=False))
        self.set_npm("echo no network; exit 1")
        self.assertRegex(self.build(), "built without the web console.*no network")
        self.set_npm("mkdir -p node_modules/esbuild")  # the package without its program
        self.assertRegex(self.build(), "built without the web console.*esbuild")

        self.set_npm(WORKING_NPM)
        self.assertNotIn("Warning", self.build())
        self.assertEqual(self.embedded(), b"[index.html]first[console.css][icon.svg]")
        self.package()
        self.assertRegex((self.root / "package/doc/copyright").read_text(), "(?s)Terms of the server.*library 1.2.3.*Terms of the library")

        self.cmake("-DHOLDFAST_CONSOLE=OFF", "build")
        self.assertNotIn("Warning", self.build())
        self.assertEqual(self.embedded(), b"")
        self.package(succeeds=False)

    def test_an_old_node_omits_the_console_with_a_warning(self):
        self.set_npm(WORKING_NPM)
        node = self.root / "bin/node"
        node.unlink()
        node.write_text("#!/bin/sh\necho 25.9.0\n")
        node.chmod(0o755)
        self.assertRegex(self.build(), "built without the web console.*Node.js 26 or later is required.*is version 25.9.0")
        self.assertEqual(self.embedded(), b"")

    def test_a_change_compiles_one_file_and_downloads_nothing(self):
        self.set_npm(WORKING_NPM)
        self.build()
        self.set_npm("exit 1")
        self.assertNotRegex(self.build(), "Building|Linking")
        (self.root / "console/src/main.js").write_bytes(bytes(range(256)))
        self.assertEqual(self.build().count("Building"), 1)
        self.assertEqual(self.embedded(), b"[index.html]" + bytes(range(256)) + b"[console.css][icon.svg]")

        (self.root / "console/src/main.js").unlink()
        self.assertIn("main.js", self.build(succeeds=False))


if __name__ == "__main__":
    unittest.main()
