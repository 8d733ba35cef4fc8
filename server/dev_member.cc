#include "server/dev_member.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <string>
#include <system_error>

#include "server/server.h"

namespace holdfast::server {

namespace {

constexpr milliseconds kReadinessPoll{2};

[[noreturn]] void remove_when_closed(int pipe, const std::filesystem::path& directory) {
  // A signal or a kill of the whole process group must not reach this process, and whoever reads the
  // member's output must not wait for it.
  ::setsid();
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (stream != pipe) ::close(stream);
  }
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) std::signal(number, SIG_IGN);
  char unused = 0;
  while (::read(pipe, &unused, 1) < 0 && errno == EINTR) continue;
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
  _exit(0);
}

}  // namespace

void exit_with_parent() {
  static const pid_t parent = ::getppid();
  // Linux also sends the signal when only the thread that started this process exits.
  const auto check = [](int) {
    if (::getppid() != parent) _exit(kStopped);
  };
  std::signal(SIGUSR2, check);
  ::prctl(PR_SET_PDEATHSIG, SIGUSR2);
  check(0);
}

Result<std::unique_ptr<DevDirectory>> DevDirectory::create() {
  const char* const variable = std::getenv("TMPDIR");
  const std::string base = variable != nullptr && *variable != 0 ? variable : "/tmp";
  const auto failure = [&base](int number) {
    return fail(Errc::kStorage, "--dev cannot create a temporary directory in \"" + base +
                                    "\": " + std::generic_category().message(number) +
                                    "; set TMPDIR to a writable directory");
  };
  std::string path = base + "/holdfast-dev-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr) return failure(errno);
  std::array<int, 2> ends{};
  const pid_t remover = ::pipe2(ends.data(), O_CLOEXEC) == 0 ? ::fork() : -1;
  if (remover < 0) {
    const int number = errno;
    ::rmdir(path.c_str());
    return failure(number);
  }
  ::close(ends[remover == 0 ? 1 : 0]);
  if (remover == 0) remove_when_closed(ends[0], path);
  return std::unique_ptr<DevDirectory>(new DevDirectory(path, remover, ends[1]));
}

DevDirectory::~DevDirectory() {
  ::close(pipe_);
  while (::waitpid(remover_, nullptr, 0) < 0 && errno == EINTR) continue;
}

void EndpointReport::check() {
  const node::Node& node = server_.node();
  if (node.freshness().has_caught_up && node.machine().feature_level() >= node.announced_level()) {
    std::cout << server_.client_endpoint() << '\n' << std::flush;
    return;
  }
  timer_.expires_after(kReadinessPoll);
  timer_.async_wait([this](const asio::error_code& cancelled) {
    if (!cancelled) check();
  });
}

}  // namespace holdfast::server
