#include "holdfast/testing.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "base/read_file.h"
#include "base/text.h"
#include "client/clock.h"

namespace holdfast::client::testing {

namespace {

constexpr std::chrono::seconds kServerStartLimit{60};
constexpr int kServerPollMs = 10;
/// Runs its arguments, and kills their process group when the test process closes standard input by exiting.
constexpr const char* kKillWithParent =
    R"(exec 3<&0 </dev/null; { read -r _ <&3; kill -KILL 0; } & exec "$@" 3<&-)";

tl::unexpected<Error> cannot_start(const std::string& why) {
  return tl::unexpected(Error{Errc::kUnavailable, "cannot start holdfastd: " + why});
}

std::string find_holdfastd(std::string program) {
  if (const char* const bin = std::getenv("HOLDFAST_BIN"); program.empty() && bin != nullptr) program = bin;
  if (program.empty()) return "holdfastd";
  std::error_code ignored;
  return std::filesystem::is_directory(program, ignored) ? program + "/holdfastd" : program;
}

/// Without the variables that would configure the member.
std::vector<char*> server_environment() {
  std::vector<char*> variables;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    if (!std::string_view(*variable).starts_with("HOLDFAST")) variables.push_back(*variable);
  }
  variables.push_back(nullptr);
  return variables;
}

/// Returns: empty if the member is not ready yet.
std::string endpoint_in_log(std::string_view log) {
  constexpr std::string_view kField = " endpoint=";
  const std::size_t field = log.find(kField, log.find("event=ready"));
  if (field == std::string_view::npos) return {};
  log.remove_prefix(field + kField.size());
  const std::size_t end = log.find_first_of(" \n");
  return end == std::string_view::npos ? "" : std::string(log.substr(0, end));
}

/// A new cluster raises its feature level shortly after its first election.
bool has_all_features(const std::string& endpoint) {
  const auto status = Client({.endpoints = {endpoint}}).status();
  return status && !status->members.empty() &&
         status->members[0].feature_level == status->members[0].max_feature_level;
}

}  // namespace

class Server::Impl {
 public:
  Impl() = default;
  ~Impl() {
    if (::getpid() != owner_) return;  // a forked child leaves the member to its parent
    if (pid_ > 0) {
      ::kill(-pid_, SIGKILL);
      while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
      }
    }
    if (lifeline_ >= 0) ::close(lifeline_);
    std::error_code ignored;
    if (!directory_.empty()) std::filesystem::remove_all(directory_, ignored);
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result<void> spawn(const std::string& program) {
    std::error_code ignored;
    std::string directory = std::filesystem::temp_directory_path(ignored) / "holdfast-test-XXXXXX";
    std::array<int, 2> pipe{};
    if (::mkdtemp(directory.data()) == nullptr)
      return cannot_start(directory + ": " + std::generic_category().message(errno));
    directory_ = directory;
    if (::pipe2(pipe.data(), O_CLOEXEC) != 0) return cannot_start(std::generic_category().message(errno));
    lifeline_ = pipe[1];

    const std::string data = directory_ + "/data";
    const std::vector<const char*> words = {
        "sh",          "-c",         kKillWithParent, "sh",          program.c_str(),
        "--data-dir",  data.c_str(), "--listen",      "127.0.0.1:0", "--peer-listen",
        "127.0.0.1:0", nullptr};
    posix_spawn_file_actions_t files;
    ::posix_spawn_file_actions_init(&files);
    ::posix_spawn_file_actions_adddup2(&files, pipe[0], STDIN_FILENO);
    ::posix_spawn_file_actions_addopen(&files, STDERR_FILENO, log_path().c_str(), O_WRONLY | O_CREAT, 0600);
    ::posix_spawn_file_actions_adddup2(&files, STDERR_FILENO, STDOUT_FILENO);
    posix_spawnattr_t attributes;
    ::posix_spawnattr_init(&attributes);
    ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
    const int error = ::posix_spawn(&pid_, "/bin/sh", &files, &attributes,
                                    const_cast<char* const*>(words.data()), server_environment().data());
    ::posix_spawnattr_destroy(&attributes);
    ::posix_spawn_file_actions_destroy(&files);
    ::close(pipe[0]);
    if (error != 0) return cannot_start("/bin/sh: " + std::generic_category().message(error));
    return {};
  }

  Result<void> wait_until_ready() {
    const Instant deadline = sdk::now() + kServerStartLimit;
    for (;; ::poll(nullptr, 0, kServerPollMs)) {
      const bool has_exited = ::waitpid(pid_, nullptr, WNOHANG) != 0;
      const std::string log = read_file(log_path()).value_or("");
      if (has_exited) {
        pid_ = 0;
        return cannot_start(std::string(trimmed(log)) + "; check the program's path, HOLDFAST_BIN and PATH");
      }
      endpoint = endpoint_in_log(log);
      if (!endpoint.empty() && has_all_features(endpoint)) return {};
      if (sdk::now() >= deadline)
        return cannot_start("it was not ready within " + duration_text(kServerStartLimit) + ":\n" + log);
    }
  }

  std::string endpoint;

 private:
  std::string log_path() const { return directory_ + "/log"; }

  const pid_t owner_ = ::getpid();
  std::string directory_;
  pid_t pid_ = 0;      ///< also the ID of its process group
  int lifeline_ = -1;  ///< the write end of the pipe that kKillWithParent reads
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
