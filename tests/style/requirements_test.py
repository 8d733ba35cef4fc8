"""Missing and outdated dependencies: scripts/deps with stand-ins for apt and sudo, and CMake with stand-ins for libraries."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

TREE = pathlib.Path(__file__).resolve().parents[2]
# A package is installed and available in version 99, unless a file in installed/ or candidate/ has another version or is empty.
STAND_INS = {
    "id": 'echo "${USER_ID:-0}"',
    "c++": "echo 16.2.0",
    "cmake": "echo cmake version 4.4.0",
    "dpkg-query": '''version=$(cat "installed/${!#}" || echo 99); [ -n "$version" ] || exit 1
        [[ $* == *Version* ]] && echo "$version" || echo installed''',
    "apt-cache": r'''for name in "${@:2}"; do
        version=$(cat "candidate/$name" || echo 99); printf '%s:\n  Candidate: %s\n' "$name" "${version:-(none)}"; done''',
    "apt-get": '''[[ $* != *--simulate* ]] || { [ "${!#}" = virtual ]; exit; }
        words=$*; [[ $* != *" install "* ]] || echo "${words#*recommends }" >installation''',
}


class WithDirectory(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)


class Deps(WithDirectory):
    def setUp(self):
        super().setUp()
        for name, body in STAND_INS.items():
            self.program(name, body)
        for name in "awk bash cat dirname echo env fold grep mktemp rm sed sort tail true xargs".split():
            (self.root / "bin" / name).symlink_to(shutil.which(name))

    def program(self, name, body):
        self.write(f"bin/{name}", f"#!/bin/bash\n{body}\n")
        (self.root / "bin" / name).chmod(0o755)

    def package(self, name, installed="", candidate="99"):
        self.write(f"installed/{name}", installed)
        self.write(f"candidate/{name}", candidate)

    def deps(self, *options, status=0, installs="", **variables):
        self.write("installation", "")
        done = subprocess.run([TREE / "scripts/deps", *options], cwd=self.root, capture_output=True, text=True, timeout=120,
                              env={"PATH": self.root / "bin", "DPKG_ROOT": self.root} | variables)
        self.assertEqual((done.returncode, (self.root / "installation").read_text().strip()), (status, installs), done)
        return done.stdout + done.stderr

    def test_optional_tools_get_a_note_without_root_or_usable_sudo(self):
        for name in ("ccache", "mold"):
            self.package(name)
        self.assertRegex(self.deps(USER_ID="1000"), "^note: .* ccache mold\n$")
        self.assertIn("mold is missing", self.deps("--with", "mold", USER_ID="1000", status=1))
        self.program("sudo", '[ "$1" = -n ] || echo password; exit 1')
        self.assertRegex(self.deps("--main-tests", USER_ID="1000"), "^note: ")
        self.program("sudo", '[ "$1" != -n ] || shift; "$@"')
        self.deps(USER_ID="1000", installs="ccache mold")

    def test_sudo_may_ask_for_a_password_for_a_required_package(self):
        self.package("libre2-dev")
        self.program("sudo", '[ "$1" != -n ] && "$@"')
        self.deps(USER_ID="1000", installs="libre2-dev")

    def test_all_problems_are_named_before_anything_is_installed(self):
        self.package("ccache")
        self.package("libcapnp-dev", installed="0.8.0-2", candidate="0.8.0-2")
        self.package("libre2-dev", candidate="")
        for user in ("0", "1000"):
            output = self.deps(status=1, USER_ID=user)
            self.assertEqual(re.findall(r"^  (.*) is ", output, re.M), ["libcapnp-dev 0.8.0", "libre2-dev"])
            self.assertIn("needs 0.9 or later", output)

    def test_upgrades_and_virtual_packages_are_installed_and_unavailable_optional_tools_are_skipped(self):
        self.package("libsqlite3-dev", installed="3.37.2-2", candidate="3.40-1")
        self.package("virtual", candidate="")
        self.package("mold", candidate="")
        self.assertIn("note: mold", self.deps("--with", "virtual", installs="libsqlite3-dev virtual"))

    def test_tools_and_libraries_from_elsewhere_replace_outdated_ones(self):
        self.package("libcapnp-dev", installed="0.1", candidate="0.1")
        self.program("c++", "echo 12")
        self.program("g++-16", "echo 16")
        self.assertEqual(self.deps(CXX="g++-16", CMAKE_PREFIX_PATH="/opt/libraries"), "")

    def test_old_or_missing_build_tools_stop_the_installation_and_the_remedy_is_printed(self):
        self.package("libre2-dev")
        self.program("c++", "echo 12")
        self.program("cmake", "echo cmake version 3.25.1")
        self.assertRegex(self.deps(status=1), r"(?s)GCC 12 is too old \(needs 16.*CMake 3.25.1 is too old \(needs 4.4.*scripts/toolchain")
        for name in ("c++", "cmake"):
            (self.root / "bin" / name).unlink()
        self.assertRegex(self.deps(status=1), "(?s)GCC is missing.*CMake is missing.*scripts/toolchain")

    def test_clang_needs_the_library_of_a_current_gcc(self):
        self.package("clang-22")
        self.program("g++", "echo 12")
        self.assertIn("GCC 12 is too old", self.deps(CXX="scripts/clang++", status=1))
        self.program("g++", "echo 16")
        self.deps(CXX="scripts/clang++", installs="clang-22")

    def test_without_apt_the_minimums_are_listed_and_cmake_is_checked(self):
        (self.root / "bin/apt-get").unlink()
        self.assertIn("libcapnp-dev>=0.9", self.deps())
        self.program("cmake", "echo cmake version 4.3.1")
        self.assertIn("CMake 4.3.1 is too old", self.deps(status=1))


class Configure(WithDirectory):
    def problems(self, source, *options):
        done = subprocess.run(["cmake", "-GNinja", "-S", source, "-B", self.root / "build", f"-DCMAKE_PREFIX_PATH={self.root}",
                               "-DCMAKE_DISABLE_FIND_PACKAGE_CapnProto=ON", *options],
                              env={"PATH": os.environ["PATH"]}, capture_output=True, text=True, timeout=240)
        self.assertEqual((done.returncode, done.stderr.count("CMake Error")), (1, 1), done.stderr)
        return set(re.findall(r"^ +(.*) is (?:missing|too old)", done.stderr, re.M))

    def module(self, name, version):
        self.write(f"lib/pkgconfig/{name}.pc", f"includedir={self.root}/include\nName: {name}\nDescription: none\nVersion: {version}\n")

    def test_one_error_names_all_problems(self):
        self.write("compiler.cmake", "set(CMAKE_CXX_COMPILER_ID GNU)\nset(CMAKE_CXX_COMPILER_VERSION 15.2)\n")
        self.write("include/asio.hpp", "")
        self.write("include/asio/version.hpp", "#define ASIO_VERSION 101801 // 1.18.1\n")
        self.write("include/nghttp2/nghttp2.h", "")
        self.write("lib/cmake/CLI11/CLI11Config.cmake", "")
        self.write("lib/cmake/CLI11/CLI11ConfigVersion.cmake", "set(PACKAGE_VERSION 1.9.1)\n")
        self.module("libnghttp2", "1.52.0")
        self.module("libcurl", "7.81.0")
        of_command = {"GNU 15.2", "CapnProto", "asio 1.18.1", "CLI11 1.9.1"}
        self.assertEqual(self.problems(TREE, f"-DCMAKE_PROJECT_INCLUDE={self.root}/compiler.cmake"),
                         of_command | {"libcurl 7.81.0", "libnghttp2 1.52.0"})
        self.module("libcurl", "8.0.0")
        self.assertEqual(self.problems(TREE), of_command | {"libnghttp2 1.52.0"})
        self.assertEqual(self.problems(TREE, "-DHOLDFAST_SERVER=OFF"), of_command)

    def test_another_project_needs_only_the_dependencies_of_the_library(self):
        self.write("CMakeLists.txt", f'cmake_minimum_required(VERSION 4.4)\nproject(user NONE)\nadd_subdirectory("{TREE}" holdfast)\n')
        self.assertEqual(self.problems(self.root, "-DCMAKE_DISABLE_FIND_PACKAGE_CLI11=ON"), {"CapnProto"})

    def test_the_table_has_the_cmake_version_of_the_project(self):
        minimum = re.search(r"^CMake +(\S+)", (TREE / "cmake/minimum_versions.txt").read_text(), re.M)[1]
        self.assertIn(f"cmake_minimum_required(VERSION {minimum})", (TREE / "CMakeLists.txt").read_text())
