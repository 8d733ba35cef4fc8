#include "cli/guard/descendants.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <system_error>

#include <sys/prctl.h>
#include "base/read_file.h"
#include "cli/command.h"

namespace holdfast::cli {

namespace {

/// Between two rounds of SIGKILL. It doubles: what is still there then cannot be killed, or takes its time.
constexpr milliseconds kFirstPause{5};
constexpr milliseconds kLongestPause{500};

/// Returns: nullopt for what is no process, or has ended meanwhile.
std::optional<Process> read_process(const std::filesystem::path& directory) {
  const std::string name = directory.filename();
  if (std::isdigit(static_cast<unsigned char>(name.front())) == 0) return std::nullopt;
  const std::string text = read_file(directory / "stat").value_or("");
  const std::size_t name_end = text.rfind(')');  // a program's name may hold anything, brackets too
  if (name_end == std::string::npos) return std::nullopt;
  std::istringstream fields(text.substr(name_end + 1));
  Process process{std::stoi(name), 0, 0};
  char state = 0;
  if (!(fields >> state >> process.parent >> process.group)) return std::nullopt;
  return process;
}

/// Waits until a child has ended, or for `limit`.
void wait_for_child(milliseconds limit) {
  sigset_t child;
  sigemptyset(&child);
  sigaddset(&child, SIGCHLD);
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(limit);
  const timespec time{seconds.count(), std::chrono::nanoseconds(limit - seconds).count()};
  sigtimedwait(&child, nullptr, &time);
}

bool has_children() {
  siginfo_t info{};
  return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

}  // namespace

Descendants::Descendants() {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  if (!has_children()) return;
  for (const Process& process : list()) inherited_.insert(process.id);
}

bool Descendants::is_empty() const { return inherited_.empty() ? !has_children() : list().empty(); }

pid_t Descendants::signal_all(pid_t command, int signal) const {
  if (access("/proc/self/stat", R_OK) != 0) {
    if (command > 0 && kill(-command, signal) != 0) kill(command, signal);
    return 0;
  }
  pid_t spared = 0;
  for (const Process& process : list()) {
    if (kill(process.id, signal) != 0 && errno == EPERM) spared = process.id;
  }
  return spared;
}

std::vector<Process> Descendants::list() const {
  std::multimap<pid_t, Process> by_parent;
  std::error_code error;
  std::filesystem::directory_iterator entry("/proc", error);
  for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    const auto process = read_process(entry->path());
    if (process && !inherited_.contains(process->id)) by_parent.emplace(process->parent, *process);
  }
  std::vector<Process> found;
  pid_t parent = getpid();
  for (std::size_t next = 0;; ++next) {
    const auto [first, last] = by_parent.equal_range(parent);
    for (auto child = first; child != last; ++child) found.push_back(child->second);
    if (next == found.size()) return found;
    parent = found[next].id;
  }
}

void Descendants::terminate(pid_t command) const {
  signal_all(command, SIGTERM);
  signal_all(command, SIGCONT);
}

bool Descendants::await_exit(milliseconds limit) const {
  wait_for_child(limit);
  while (waitpid(-1, nullptr, WNOHANG) > 0) {
  }
  return is_empty();
}

void Descendants::kill_all(pid_t command) const {
  bool told = false;
  for (milliseconds pause{0}; !await_exit(pause); pause = std::clamp(2 * pause, kFirstPause, kLongestPause)) {
    const pid_t spared = signal_all(command, SIGKILL);
    if (spared != 0 && !told) {
      complain("process " + std::to_string(spared) +
               ", started by the command, cannot be killed: " + std::strerror(EPERM));
      told = true;
    }
  }
}

}  // namespace holdfast::cli
