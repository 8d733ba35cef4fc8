"""scripts/toolchain, with a stand-in for micromamba. scripts/test-debian13 uses the real packages."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

TREE = pathlib.Path(__file__).resolve().parents[2]
MICROMAMBA = r"""#!/bin/bash
echo "$*" | tee -a "$HOME/calls"
while [ "$1" != --prefix ]; do shift; done
mkdir -p "$2/bin"
for name in cmake cpack ctest node npm npx openssl "$(uname -m)"-conda-linux-gnu-{cc,c++,gcc,g++}; do
  printf '#!/bin/bash\n[ "$2" = -print-libgcc-file-name ] && echo "$0" || echo "$@"\n' >"$2/bin/$name"
  chmod +x "$2/bin/$name"
done
[[ $* != *"${FAILS_AT:-nothing}"* ]]
"""


class Toolchain(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.bin, self.directory = self.home / "bin", self.home / ".local/share/holdfast/toolchain"
        self.bin.mkdir()
        for name in "bash cat chmod dirname ln ls mkdir realpath rm sed tee uname".split():
            (self.bin / name).symlink_to(shutil.which(name))
        (self.bin / "micromamba").write_text(MICROMAMBA)
        (self.bin / "micromamba").chmod(0o755)

    def shell(self, command, status=0, **variables):
        done = subprocess.run(["bash", "-c", command], cwd=TREE, env={"PATH": str(self.bin), "HOME": self.home} | variables,
                              capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, status, done)
        return done.stderr if status else done.stdout

    def calls(self):
        return (self.home / "calls").read_text().splitlines()

    def test_the_printed_line_adds_only_the_wanted_programs(self):
        self.assertEqual(self.shell('eval "$(scripts/toolchain)"; c++ a.cc; cmake --version'), "--sysroot=/ a.cc\n--version\n")
        self.assertEqual(self.shell("scripts/toolchain"), f"export PATH={self.directory}/bin:$PATH\n")
        self.assertEqual({path.name for path in (self.directory / "bin").iterdir()},
                         set("cc c++ gcc g++ cmake cpack ctest node npm npx".split()))
        self.assertEqual(["--override-channels --channel conda-forge" in call for call in self.calls()], [True, True])

    def test_a_failed_installation_is_repeated(self):
        self.shell("scripts/toolchain", 1, FAILS_AT="nodejs")
        self.shell("scripts/toolchain")
        self.assertEqual(len(self.calls()), 4)

    def test_a_directory_with_other_files_is_left_alone(self):
        self.assertIn("contains other files", self.shell("scripts/toolchain ~", 1))
        self.assertTrue((self.bin / "micromamba").exists())

    def test_without_micromamba_nothing_is_created(self):
        (self.bin / "micromamba").unlink()
        self.assertRegex(self.shell("scripts/toolchain", 1), "micromamba is not in PATH.* https://")
        self.assertFalse(self.directory.exists())
