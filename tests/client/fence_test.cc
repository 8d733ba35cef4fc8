#include "holdfast/fence.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <fstream>
#include <future>
#include <optional>

#include "base/read_file.h"
#include "tests/catch.h"
#include "tests/temporary_directory.h"

namespace holdfast::client {

namespace {

bool is_locked(const std::string& file) {
  const int descriptor = ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
  const bool locked = ::flock(descriptor, LOCK_EX | LOCK_NB) != 0;
  ::close(descriptor);
  return locked;
}

/// Forks a child that runs `first`, and then stays alive until `pipe[1]` is closed.
template <typename First>
pid_t fork_lingering_child(const std::array<int, 2>& pipe, First first) {
  const pid_t child = ::fork();
  if (child != 0) return child;
  ::close(pipe[1]);
  first();
  char byte = 0;
  ::_exit(static_cast<int>(::read(pipe[0], &byte, 1)));
}

}  // namespace

TEST_CASE("a fence lets in the highest token, and remembers it") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  CHECK(Fence::enter(file, 5));
  CHECK(Fence::enter(file, 5));
  CHECK(Fence::enter(file, 1ULL << 40U));
  const auto late = Fence::enter(file, 5);
  REQUIRE_FALSE(late);
  CHECK(late.error().code == Errc::kNotHolder);
  CHECK_THAT(late.error().message, Catch::Contains("1099511627776"));
  CHECK(read_file(file).value() == "00000001099511627776\n");
}

TEST_CASE("a newer holder waits until the older one's write is over") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  std::optional<Fence> older(Fence::enter(file, 1).value());
  auto newer = std::async(std::launch::async, [&file] { return Fence::enter(file, 2).has_value(); });
  CHECK(newer.wait_for(std::chrono::milliseconds(100)) == std::future_status::timeout);
  older.reset();
  CHECK(newer.get());
  CHECK_FALSE(Fence::enter(file, 1));
}

TEST_CASE("a thread can enter its fence again with the same token, under any name of the file") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  std::optional<Fence> outer(Fence::enter(file, 5).value());
  std::optional<Fence> inner(Fence::enter(directory.file("./fence"), 5).value());
  CHECK(Fence::enter(file, 4).error().code == Errc::kNotHolder);
  CHECK(Fence::enter(file, 6).error().code == Errc::kInvalidArgument);
  auto other = std::async(std::launch::async, [&file] { return Fence::enter(file, 5).has_value(); });
  outer.reset();
  CHECK(other.wait_for(std::chrono::milliseconds(100)) == std::future_status::timeout);
  inner.reset();
  CHECK(other.get());
  CHECK_FALSE(is_locked(file));
}

TEST_CASE("a child forked inside a fence neither unlocks it nor keeps it locked") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  std::array<int, 2> pipe{};
  REQUIRE(::pipe(pipe.data()) == 0);
  std::optional<Fence> fence(Fence::enter(file, 1).value());
  const pid_t leaving = fork_lingering_child(pipe, [&fence] {
    fence.reset();
    ::_exit(0);
  });
  ::waitpid(leaving, nullptr, 0);
  CHECK(is_locked(file));
  const pid_t staying = fork_lingering_child(pipe, [] {});
  fence.reset();
  CHECK_FALSE(is_locked(file));
  ::close(pipe[0]);
  ::close(pipe[1]);
  ::waitpid(staying, nullptr, 0);
}

TEST_CASE("a process that is killed inside a fence does not leave it locked by its child") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  std::array<int, 2> pipe{};
  REQUIRE(::pipe(pipe.data()) == 0);
  const pid_t holder = fork_lingering_child(pipe, [&] {
    const Fence fence = Fence::enter(file, 1).value();
    const pid_t parent = ::getpid();
    fork_lingering_child({pipe[0], -1}, [parent] { ::kill(parent, SIGKILL); });
    ::pause();
  });
  int status = 0;
  ::waitpid(holder, &status, 0);
  CHECK(WTERMSIG(status) == SIGKILL);
  CHECK_FALSE(is_locked(file));
  ::close(pipe[0]);
  ::close(pipe[1]);
}

TEST_CASE("a fence that cannot be trusted lets nobody in, and leaves its file alone") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  const std::string content =
      GENERATE(as<std::string>(), "my data\n", "-1", " \n", "99999999999999999999999", std::string(21, '\0'));
  std::ofstream(file) << content;
  CHECK(Fence::enter(file, 7).error().code == Errc::kInvalidArgument);
  CHECK(read_file(file).value() == content);
}

TEST_CASE("a fence takes a token that somebody wrote by hand, and says why it has no file") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  std::ofstream(file) << "  12                         \r\n";
  CHECK_FALSE(Fence::enter(file, 11));
  CHECK(Fence::enter(file, 13));
  CHECK_FALSE(Fence::enter(file, 12));
  CHECK_THAT(Fence::enter(directory.file("no/fence"), 1).error().message, Catch::Contains("No such file"));
  CHECK(Fence::enter(file, 0).error().code == Errc::kInvalidArgument);
}

}  // namespace holdfast::client
