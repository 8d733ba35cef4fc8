"""A project gets the library alone by FetchContent, from the source archive of a release."""
import os
import pathlib
import subprocess
import unittest

from cluster import Cluster
from release_files import released

HERE = pathlib.Path(__file__).resolve().parent


class Fetch(unittest.TestCase):
    def test_it_builds_without_the_servers_and_runs_against_a_cluster(self):
        with Cluster() as cluster:
            archive, build = released("holdfast-cpp-*.tar.gz"), cluster.dir / "build"
            before = os.times()
            # The main build covers GCC and optimization. clang without optimization is much faster.
            subprocess.run(["cmake", "-G", "Ninja", "-S", HERE / "user", "-B", build, f"-DURL=file://{archive}"],
                           env={"CXX": "clang++"} | os.environ, check=True)
            subprocess.run(["cmake", "--build", build, "--parallel", str(len(os.sched_getaffinity(0)))], check=True)
            print(f"processor time: {sum(os.times()[2:4]) - sum(before[2:4]):.0f} s")
            self.assertNotRegex((build / "CMakeCache.txt").read_text(), "(?i)sqlite|spdlog|protobuf|nghttp2|cli11|catch2|mimalloc|nlohmann|simdjson|toml|holdfast_console")
            self.assertEqual(subprocess.check_output([build / "user"], env=cluster.environment()), b"deploy\n")


if __name__ == "__main__":
    unittest.main()
