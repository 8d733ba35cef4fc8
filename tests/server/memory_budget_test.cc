#include "server/memory_budget.h"

#include "base/limits.h"
#include "tests/catch.h"
#include "tests/server/scratch.h"

namespace holdfast::server {
namespace {

using limits::kMiB;

struct FakeRoot : test::Scratch {
  void add(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories((path() / name).parent_path());
    write(name, text);
  }
  std::uint64_t limit() const { return read_cgroup_limit(path()); }
};

TEST_CASE_METHOD(FakeRoot, "the cgroup v2 limit is the smallest limit of the cgroup and its ancestors") {
  CHECK(limit() == 0);
  add("proc/self/cgroup", "0::/system.slice/holdfastd.service\n");
  add("sys/fs/cgroup/system.slice/holdfastd.service/memory.max", "max\n");
  CHECK(limit() == 0);
  add("sys/fs/cgroup/system.slice/memory.max", "2000000\n");
  CHECK(limit() == 2'000'000);
  add("sys/fs/cgroup/system.slice/holdfastd.service/memory.max", "1000000\n");
  CHECK(limit() == 1'000'000);
  add("sys/fs/cgroup/memory.max", "500000\n");  // in a cgroup namespace
  CHECK(limit() == 500'000);
  add("sys/fs/cgroup/system.slice/memory.high", "400000\n");
  CHECK(limit() == 400'000);
}

TEST_CASE_METHOD(FakeRoot,
                 "the cgroup v1 limit is found, also in a container that sees only its own cgroup") {
  add("proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/docker/a:b\n0::/\n");
  add("sys/fs/cgroup/memory/other/memory.limit_in_bytes", "1\n");
  add("sys/fs/cgroup/memory/memory.limit_in_bytes", "3000000\n");
  CHECK(limit() == 3'000'000);
  add("sys/fs/cgroup/memory/docker/a:b/memory.limit_in_bytes", "1000000\n");
  CHECK(limit() == 1'000'000);
  add("sys/fs/cgroup/memory/memory.stat",
      "cache 1\nhierarchical_memory_limit 700000\nhierarchical_memsw_limit 2\n");
  CHECK(limit() == 700'000);
}

TEST_CASE("the default memory limit is the tightest limit of the system") {
  SystemMemory system{.physical = 8000 * kMiB, .cgroup = 9'223'372'036'854'771'712};
  const auto check = [&](std::string_view source, std::uint64_t bytes) {
    const MemoryBudget budget = choose_memory_budget({}, system);
    CHECK(budget.source == source);
    CHECK(budget.limit.process_bytes == bytes);
  };
  check("physical memory", system.physical);
  check("cgroup", system.cgroup = 2000 * kMiB);
  check("RLIMIT_DATA", system.data_segment = 1000 * kMiB);
  check("RLIMIT_AS", system.address_space = 500 * kMiB);
}

TEST_CASE("the option max-memory overrides the limits of the system, and 0 disables the limit") {
  const SystemMemory system{.physical = 8000 * kMiB, .address_space = 1000 * kMiB};
  CHECK(choose_memory_budget(300 * kMiB, system).limit.process_bytes == 300 * kMiB);
  CHECK(choose_memory_budget(16'000 * kMiB, system).limit.process_bytes == 16'000 * kMiB);
  // Repeating a resource limit does not make its reserved address space usable.
  CHECK(choose_memory_budget(1000 * kMiB, system).limit == choose_memory_budget({}, system).limit);
  CHECK(choose_memory_budget(0, system).limit == MemoryLimit{});
}

}  // namespace
}  // namespace holdfast::server
