"""An ordinary user's project gets the library alone by FetchContent, from the source archive of a release."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from cluster import Cluster
from release_files import AS_USER, released

HERE = pathlib.Path(__file__).resolve().parent


class Fetch(unittest.TestCase):
    def test_it_builds_without_the_servers_and_runs_against_a_cluster(self):
        with Cluster() as cluster, tempfile.TemporaryDirectory(prefix="holdfast-project.") as project:
            shutil.copytree(HERE / "user", project, dirs_exist_ok=True)
            archive, build = shutil.copy(released("holdfast-cpp-*.tar.gz"), project), pathlib.Path(project, "build")
            clang = shutil.copy(HERE.parents[1] / "scripts/clang++", project)
            subprocess.run(["chmod", "-R", "a+rwX", project], check=True)
            user = (*AS_USER, "env", "-C", project, f"HOME={project}")
            before = os.times()
            # The main build covers GCC and optimization. clang without optimization is much faster.
            subprocess.run([*user, "cmake", "-G", "Ninja", "-S", project, "-B", build, f"-DURL=file://{archive}"],
                           env={"CXX": clang} | os.environ, check=True)
            subprocess.run([*user, "cmake", "--build", build, "--parallel", str(len(os.sched_getaffinity(0)))], check=True)
            print(f"processor time: {sum(os.times()[2:4]) - sum(before[2:4]):.0f} s")
            self.assertNotRegex((build / "CMakeCache.txt").read_text(), "(?i)sqlite|spdlog|protobuf|nghttp2|cli11|catch2|mimalloc|nlohmann|simdjson|toml|holdfast_console")
            self.assertEqual(subprocess.check_output([*user, build / "user"], env=cluster.environment()), b"deploy\n")


if __name__ == "__main__":
    unittest.main()
