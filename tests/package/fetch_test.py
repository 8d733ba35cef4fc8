"""A project gets the library alone by FetchContent."""
import os
import pathlib
import shutil
import subprocess
import unittest

from cluster import Cluster

HERE = pathlib.Path(__file__).resolve().parent


class Fetch(unittest.TestCase):
    def test_it_builds_without_the_servers_and_runs_against_a_cluster(self):
        with Cluster() as cluster:
            source, build = cluster.dir / "source", cluster.dir / "build"
            shutil.copytree(HERE.parents[1], source, ignore=shutil.ignore_patterns(".git", "build", "holdfast-cluster", "holdfast-data"))
            for words in (["init", "-qb", "main"], ["add", "."], ["commit", "-qm", "The tree as it is"]):
                subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words], cwd=source, check=True)
            before = os.times()
            # The main build covers GCC and optimization. clang without optimization is much faster.
            subprocess.run(["cmake", "-G", "Ninja", "-S", HERE / "user", "-B", build, f"-DURL=file://{source}"],
                           env={"CXX": "clang++"} | os.environ, check=True)
            subprocess.run(["cmake", "--build", build, "-j1"], check=True)
            print(f"processor time: {sum(os.times()[2:4]) - sum(before[2:4]):.0f} s")
            self.assertNotRegex((build / "CMakeCache.txt").read_text(), "(?i)sqlite|spdlog|protobuf|nghttp2|cli11|catch2|mimalloc|nlohmann|simdjson|toml|holdfast_console")
            subprocess.run([build / "user"], env=cluster.environment(), check=True)
            self.assertEqual(cluster.ok("get", "user/held")["entries"][0]["value"], "deploy")


if __name__ == "__main__":
    unittest.main()
