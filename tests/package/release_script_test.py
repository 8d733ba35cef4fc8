"""The checks and messages of scripts/release, in a copy of the repository whose scripts/deps and scripts/build are stand-ins."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from cluster import BIN

TREE = pathlib.Path(__file__).resolve().parents[2]
VERSION = subprocess.check_output([BIN / "holdfastd", "--version"], text=True).split()[-1]
WITH_VERSION = ("CHANGELOG.md", "packaging/helm/holdfast/Chart.yaml", "client/python/pyproject.toml", "client/js/package.json",
                "client/js/package-lock.json", "client/js/README.md", "client/java/pom.xml", "client/java/README.md",
                "client/spring/pom.xml", "client/spring/README.md", "examples/spring_shop/pom.xml")


class Script(unittest.TestCase):
    def setUp(self) -> None:
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="holdfast test.")))
        self.dist = self.tree / "build/dist"
        subprocess.run(["cp", "-r", "--parents", "CMakeLists.txt", "LICENSE", "scripts/release", "packaging/release", *WITH_VERSION,
                        self.tree], cwd=TREE, check=True)
        for name in ("deps", "build"):
            self.write_script(f"scripts/{name}", f'echo "{name} $*"')

    def write_script(self, name: str, body: str) -> None:
        (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / name).write_text(f"#!/bin/sh\n{body}\n")
        (self.tree / name).chmod(0o755)

    def compile_programs(self, body: str = "", *options: str | pathlib.Path) -> None:
        """Compiles stand-ins for the programs, which run `body` and print the version."""
        (self.tree / "build/release/bin").mkdir(parents=True)
        runtime = self.tree / "build/release/lib/holdfast"
        shutil.copytree(BIN.parent / "lib/holdfast", runtime)
        source = f'#include <stdio.h>\nint main(void) {{ {body} puts("{VERSION}"); }}'
        for name in ("holdfast", "holdfastd"):
            self.compile_c(source, "-o", f"build/release/bin/{name}", f"-Wl,-rpath,{runtime}", *options)

    def compile_c(self, source: str, *options: str | pathlib.Path) -> None:
        subprocess.run(["cc", "-xc", "-", "-xnone", *options], input=source, text=True, cwd=self.tree, check=True)

    def release(self, *words: str, status: int = 1, **variables: str) -> str:
        done = subprocess.run([self.tree / "scripts/release", *words], env=os.environ | variables, capture_output=True, text=True,
                              timeout=120, check=False)
        self.assertEqual(done.returncode, status, done)
        self.assertNotIn("Traceback", done.stderr)
        return done.stdout + done.stderr

    def test_every_different_version_is_reported_before_anything_is_installed(self) -> None:
        for name in WITH_VERSION:
            (self.tree / name).write_text((TREE / name).read_text().replace(VERSION, "9.9.9"))
        output = self.release()
        for name in WITH_VERSION:
            self.assertRegex(output, rf"{name}:\d+ has 9.9.9")
        self.assertNotIn("deps", output)

    def test_a_program_of_another_version_is_rejected(self) -> None:
        self.write_script("build/release/bin/holdfast", f"echo holdfast {VERSION}")
        self.write_script("build/release/bin/holdfastd", "echo holdfastd 0.1.0")
        self.assertIn(f'reports "holdfastd 0.1.0", but the source has version {VERSION}', self.release("image"))

    def test_it_installs_and_compiles_only_what_the_artifacts_need(self) -> None:
        self.assertIn("deps --with busybox --with ca-certificates\nbuild --preset release holdfast holdfastd\n", self.release("image"))
        self.assertRegex(self.release(), r"deps --with busybox --with ca-certificates\nbuild .*holdfast_sdk .*portable\n")
        self.assertTrue(self.release("chart", status=0).startswith("deps \nbuilding chart\n"))

    def test_a_missing_toolchain_is_reported_before_anything_is_installed(self) -> None:
        (self.tree / "bin").mkdir()
        for name in ("bash", "dirname"):
            (self.tree / "bin" / name).symlink_to(shutil.which(name) or name)
        (self.tree / "bin/python3").symlink_to("/usr/bin/python3")
        output = self.release(PATH=str(self.tree / "bin"))
        for problem in ("npm needs npm", "java needs mvn", "python needs Python 3.15"):
            self.assertIn(problem, output)
        self.assertNotIn("deps", output)

    def test_a_failed_build_stops_the_release(self) -> None:
        self.write_script("scripts/build", "exit 1")
        self.assertIn("scripts/build failed", self.release("image"))

    def test_a_build_without_the_console_is_rejected_and_leaves_no_files(self) -> None:
        self.compile_programs()
        self.assertIn("must include the web console", self.release("chart", "image"))
        self.assertEqual(list(self.dist.iterdir()), [])

    def test_a_program_that_needs_a_newer_library_than_debians_is_rejected(self) -> None:
        (self.tree / "versions").write_text("ZLIB_99 { newer; };")
        self.compile_c("void newer(void) {}", "-shared", "-o", "libz.so.1", "-Wl,-soname,libz.so.1,--version-script,versions")
        self.compile_programs("void newer(void); newer();", "libz.so.1", f"-Wl,--enable-new-dtags,-rpath,{self.tree}")
        for name in ("bin/holdfast-static", "packaging/portable/holdfast"):
            self.write_script(f"build/release/{name}", f"echo {VERSION}")
        for artifact in ("debian", "tarball", "image"):
            self.assertRegex(self.release(artifact), r"does not start with Debian's libraries.*\n.*ZLIB_99")

    def test_an_earlier_release_is_not_overwritten(self) -> None:
        self.release("chart", status=0)
        self.assertIn("is not empty", self.release("chart"))

    def test_an_unknown_artifact_is_a_usage_error(self) -> None:
        self.assertRegex(self.release("docker", status=2), 'unknown artifact "docker".* image,')

    def test_an_archive_depends_only_on_the_source_and_the_date(self) -> None:
        self.release("chart", status=0, SOURCE_DATE_EPOCH="1")
        checksums = (self.dist / "SHA256SUMS").read_text()
        shutil.rmtree(self.dist)
        (self.tree / "packaging/helm/holdfast/Chart.yaml").chmod(0o600)
        (self.tree / "packaging/helm/holdfast/.Chart.yaml.swp").touch()
        self.release("chart", status=0, SOURCE_DATE_EPOCH="1")
        self.assertEqual((self.dist / "SHA256SUMS").read_text(), checksums)
