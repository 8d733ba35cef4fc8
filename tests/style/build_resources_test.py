"""cmake/BuildResources.cmake, with the cgroup files of several kinds of host."""
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "cmake/BuildResources.cmake"
MIB = 1 << 20
CORES = len(os.sched_getaffinity(0))


class BuildResources(unittest.TestCase):
    def run_script(self, cgroups, files, *options, **variables):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in ({f"sys/fs/cgroup/{name}": text for name, text in files.items()} | {"proc/self/cgroup": cgroups}).items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(f"{text}\n")
        return subprocess.run(["cmake", f"-DHOLDFAST_SYSTEM_ROOT={root}", *options, "-P", SCRIPT],
                              env={"PATH": os.environ["PATH"]} | variables, capture_output=True, text=True, timeout=60)

    def choice(self, *arguments, **variables):
        """Returns the number of jobs, and the MiB of each."""
        done = self.run_script(*arguments, **variables)
        self.assertEqual(done.returncode, 0, done)
        return tuple(map(int, re.search(r"jobs=(\d+) mib_per_job=(\d+)", done.stdout).groups()))

    def test_a_container_sees_its_limit_at_the_mount_point(self):
        self.assertEqual(self.choice("0::/", {"memory.max": 1950 * MIB, "cpu.max": "max 100000"}), (1, 1950))
        self.assertEqual(self.choice("4:memory:/docker/abc\n0::/", {"memory/memory.limit_in_bytes": 1950 * MIB}), (1, 1950))

    def test_the_smallest_limit_of_the_ancestors_applies(self):
        files = {"a/memory.max": 1960 * MIB, "a/b/memory.max": "max", "a/b/memory.high": 3000 * MIB, "other/memory.max": MIB}
        self.assertEqual(self.choice("0::/a/b", files), (1, 1960))
        self.assertEqual(self.choice("0::/a/b", files | {"a/b/memory.high": 1920 * MIB}), (1, 1920))
        hidden = {"memory/memory.limit_in_bytes": 9223372036854771712,
                  "memory/memory.stat": f"cache 0\nhierarchical_memory_limit {1930 * MIB}"}
        self.assertEqual(self.choice("4:memory:/a", hidden), (1, 1930))

    def test_memory_that_a_cgroup_uses_is_unavailable_but_its_page_cache_is_available(self):
        cache = f"active_file {1000 * MIB}\ninactive_file {950 * MIB}"
        second = {"a/memory.max": 8000 * MIB, "a/memory.current": 8000 * MIB, "a/memory.stat": f"shmem {500 * MIB}\n{cache}"}
        self.assertEqual(self.choice("0::/a/b", second), (1, 1950))
        self.assertEqual(self.choice("0::/a/b", second | {"a/memory.high": 4000 * MIB}), (1, 0))
        first = {"memory/memory.limit_in_bytes": 8000 * MIB, "memory/memory.usage_in_bytes": 8000 * MIB,
                 "memory/memory.stat": f"{cache}\ntotal_active_file {1000 * MIB}\ntotal_inactive_file {960 * MIB}"}
        self.assertEqual(self.choice("4:memory:/", first), (1, 1960))

    def test_the_jobs_follow_the_available_memory_but_the_compiler_options_do_not(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "proc").mkdir()
        (root / "CMakeLists.txt").write_text(f"""cmake_minimum_required(VERSION 4.4)
            project(options NONE)
            set(CMAKE_CXX_COMPILER_ID GNU)
            add_library(CapnProto::kj INTERFACE IMPORTED)
            include("{SCRIPT.with_name("Compiler.cmake")}")
            get_directory_property(options COMPILE_OPTIONS)
            message(STATUS "${{options}}")
        """)

        def configure(available_mib, *options):
            (root / "proc/meminfo").write_text(f"MemFree:  1024 kB\nMemAvailable:   {available_mib * 1024} kB\n")
            return subprocess.check_output(["cmake", "-GNinja", "-S", root, "-B", root / "build", f"-DHOLDFAST_SYSTEM_ROOT={root}",
                                            *options], env={"PATH": os.environ["PATH"]}, stderr=subprocess.STDOUT, text=True, timeout=60)

        self.assertRegex(configure(6000 * CORES), f"(?s)jobs={CORES} .*ggc-min-heapsize")
        self.assertRegex(configure(5000 * CORES), f"(?s)jobs={CORES} .*ggc-min-heapsize")
        self.assertRegex(configure(2500), "(?s)jobs=1 .*--fresh.*ggc-min-heapsize")
        self.assertRegex(configure(2500, "--fresh"), "(?s)jobs=1 .*ggc-min-expand")
        self.assertRegex(configure(6000 * CORES), f"(?s)jobs={CORES} .*ggc-min-expand")
        self.assertNotIn("ggc-min", configure(2500, f"-DHOLDFAST_BUILD_MIB={4000 * CORES}"))

    def test_the_cores_and_the_cpu_quota_limit_the_jobs(self):
        plenty = "-DHOLDFAST_BUILD_MIB=9000000"
        self.assertEqual(self.choice("0::/", {"cpu.max": "max 100000"}, plenty)[0], CORES)
        self.assertEqual(self.choice("0::/", {"cpu.max": "50000 100000"}, plenty), (1, 9000000))
        self.assertEqual(self.choice("0::/", {"cpu.max": "150000 100000"}, plenty)[0], min(2, CORES))
        first_version = {"cpu/cpu.cfs_quota_us": -1, "cpu/cpu.cfs_period_us": 100000, "cpu/a/cpu.cfs_period_us": 100000}
        self.assertEqual(self.choice("2:cpu,cpuacct:/a", first_version | {"cpu/a/cpu.cfs_quota_us": -1}, plenty)[0], CORES)
        self.assertEqual(self.choice("2:cpu,cpuacct:/a", first_version | {"cpu/a/cpu.cfs_quota_us": 100000}, plenty)[0], 1)

    def test_the_user_may_choose_the_jobs(self):
        self.assertEqual(self.choice("0::/", {}, "-DHOLDFAST_BUILD_MIB=9000", CMAKE_BUILD_PARALLEL_LEVEL="3"), (3, 3000))
        self.assertEqual(self.choice("0::/", {}, "-DHOLDFAST_BUILD_MIB=9000", "-DCMAKE_BUILD_PARALLEL_LEVEL=1"), (1, 9000))
        done = self.run_script("0::/", {"memory.max": 2048 * MIB}, CMAKE_BUILD_PARALLEL_LEVEL="16")
        self.assertIn("Each of the 16 compilers needs 2 GiB", done.stderr)

    def test_unusual_names_numbers_and_variables_do_not_hide_a_limit(self):
        self.assertEqual(self.choice("0::/café/x", {"café/memory.max": 1950 * MIB}), (1, 1950))
        files = {"memory/memory.limit_in_bytes": 2**64 - 1, "memory/a/memory.limit_in_bytes": 1950 * MIB}
        self.assertEqual(self.choice("4:memory:/a", files), (1, 1950))
        self.assertEqual(self.choice("0::/", {}, "-DHOLDFAST_BUILD_MIB=9000000", OMP_NUM_THREADS="999")[0], CORES)

    def test_a_source_path_is_not_a_pattern(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "c++ (1)"
        (root / "nested").mkdir(parents=True)
        for name in ("own.cc", "nested/other.cc", "nested/CMakeLists.txt"):
            (root / name).touch()
        (root / "CMakeLists.txt").write_text(f"""cmake_minimum_required(VERSION 4.4)
            project(sources NONE)
            include("{SCRIPT.with_name("Module.cmake")}")
            holdfast_sources(found)
            message(STATUS "found=${{found}}")
        """)
        done = subprocess.run(["cmake", "-G", "Ninja", "-S", root, "-B", root.parent / "build"], capture_output=True, text=True, timeout=60)
        self.assertIn(f"found={root}/own.cc\n", done.stdout, done.stderr)

    def test_too_little_memory_gets_a_warning_and_one_job(self):
        done = self.run_script("0::/", {"memory.max": 1024 * MIB})
        self.assertIn("jobs=1 ", done.stdout)
        self.assertIn("needs 2 GiB of memory and has 1024 MiB", done.stderr)

    def test_a_size_with_a_unit_is_rejected(self):
        done = self.run_script("0::/", {}, "-DHOLDFAST_BUILD_MIB=4G")
        self.assertEqual(done.returncode, 1)
        self.assertIn("Give a number of MiB", done.stderr)
