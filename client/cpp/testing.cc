#include "holdfast/testing.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "base/read_file.h"
#include "base/text.h"
#include "client/cpp/clock.h"

namespace holdfast::client::testing {

namespace {

constexpr std::chrono::seconds kServerStartLimit{60};
constexpr std::chrono::seconds kServerStopLimit{10};
constexpr int kServerPollMs = 5;

tl::unexpected<Error> cannot_start(const std::string& why) {
  return tl::unexpected(Error{Errc::kUnavailable, "cannot start holdfastd: " + why});
}

std::string find_holdfastd(std::string program) {
  if (const char* const bin = std::getenv("HOLDFAST_BIN"); program.empty() && bin != nullptr) program = bin;
  if (program.empty()) return "holdfastd";
  std::error_code ignored;
  return std::filesystem::is_directory(program, ignored) ? program + "/holdfastd" : program;
}

/// Reads a memory file from its start, without moving the offset at which the member writes.
std::string content_of(int descriptor) {
  return read_file("/proc/self/fd/" + std::to_string(descriptor)).value_or("");
}

}  // namespace

class Server::Impl {
 public:
  Impl() = default;
  ~Impl() {
    if (::getpid() == owner_) stop();  // a forked child leaves the member to its parent
    for (const int descriptor : {output_, log_}) {
      if (descriptor >= 0) ::close(descriptor);
    }
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result<void> spawn(std::string program) {
    // Unlike a pipe, a memory file never blocks the member, and needs no reader.
    output_ = ::memfd_create("holdfastd-output", MFD_CLOEXEC);
    log_ = ::memfd_create("holdfastd-log", MFD_CLOEXEC);
    if (output_ < 0 || log_ < 0) return cannot_start(std::generic_category().message(errno));
    posix_spawn_file_actions_t files;
    ::posix_spawn_file_actions_init(&files);
    ::posix_spawn_file_actions_adddup2(&files, log_, STDERR_FILENO);
    ::posix_spawn_file_actions_adddup2(&files, output_, STDOUT_FILENO);
    ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    // The test may have blocked SIGTERM in this thread.
    sigset_t no_signals;
    ::sigemptyset(&no_signals);
    posix_spawnattr_t attributes;
    ::posix_spawnattr_init(&attributes);
    ::posix_spawnattr_setsigmask(&attributes, &no_signals);
    ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    std::string option = "--dev";
    std::string cors = "--cors=none";
    const std::array<char*, 4> words = {program.data(), option.data(), cors.data(), nullptr};
    const int error = ::posix_spawnp(&pid_, program.c_str(), &files, &attributes, words.data(), environ);
    ::posix_spawnattr_destroy(&attributes);
    ::posix_spawn_file_actions_destroy(&files);
    if (error == 0) return {};
    pid_ = 0;
    return cannot_start(program + ": " + std::generic_category().message(error) +
                        "; check the program's path, HOLDFAST_BIN and PATH");
  }

  Result<void> wait_until_ready() {
    const Instant deadline = sdk::now() + kServerStartLimit;
    for (; !has_exited(); ::poll(nullptr, 0, kServerPollMs)) {
      if (const std::string line = content_of(output_); line.ends_with('\n')) {
        endpoint = trimmed(line);
        return {};
      }
      if (sdk::now() >= deadline)
        return cannot_start("it was not ready within " + duration_text(kServerStartLimit) + ":\n" +
                            content_of(log_));
    }
    return cannot_start("it exited; the test server needs holdfastd 0.8.0 or later:\n" +
                        std::string(trimmed(content_of(log_))));
  }

  std::string endpoint;

 private:
  bool has_exited() {
    if (pid_ > 0 && ::waitpid(pid_, nullptr, WNOHANG) != 0) pid_ = 0;
    return pid_ == 0;
  }

  /// The member removes its data directory on SIGTERM, so SIGKILL is only a fallback.
  void stop() {
    if (has_exited()) return;
    ::kill(pid_, SIGTERM);
    const Instant deadline = sdk::now() + kServerStopLimit;
    for (; !has_exited(); ::poll(nullptr, 0, kServerPollMs)) {
      if (sdk::now() >= deadline) ::kill(pid_, SIGKILL);
    }
  }

  const pid_t owner_ = ::getpid();
  pid_t pid_ = 0;
  int output_ = -1;
  int log_ = -1;
};

Result<Server> Server::start(std::string program) {
  auto impl = std::make_unique<Impl>();
  return impl->spawn(find_holdfastd(std::move(program)))
      .and_then([&impl] { return impl->wait_until_ready(); })
      .map([&impl] { return Server(std::move(impl)); });
}

Server::Server(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Server::Server(Server&&) noexcept = default;
Server& Server::operator=(Server&&) noexcept = default;
Server::~Server() = default;

const std::string& Server::endpoint() const { return impl_->endpoint; }

Result<void> lose_lock(Client& client, const Lock& lock) {
  auto unlocked = client.unlock(lock.name(), {.token = lock.token(), .now = true, .why = "lost by a test"});
  if (!unlocked) return unlocked;
  // The failed fencing check notifies the holder without waiting for its next renewal.
  const auto fenced = lock.transact({});
  if (!fenced && fenced.error().code != Errc::kNotHolder) return tl::unexpected(fenced.error());
  return {};
}

}  // namespace holdfast::client::testing
