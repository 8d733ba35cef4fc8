#pragma once

#include <sys/types.h>

#include <chrono>
#include <set>
#include <vector>

namespace holdfast::cli {

struct Process {
  pid_t id = 0;
  pid_t parent = 0;
  pid_t group = 0;
};

/// Everything that this process starts from here on, whatever session or process group it moves to.
class Descendants {
 public:
  /// Makes this process a subreaper: a process that loses its parent stays a descendant.
  Descendants();

  /// As /proc has them; the dead too that nobody has waited for.
  std::vector<Process> list() const;
  bool is_empty() const;
  /// Sends SIGTERM. Without /proc, as in some chroots, only `command` and the group that it leads are known.
  void terminate(pid_t command) const;
  /// Waits until a child exits, or for at most `limit`. Returns: whether nothing is left.
  /// Requires: SIGCHLD is blocked.
  bool await_exit(std::chrono::milliseconds limit) const;
  /// Sends SIGKILL until nothing is left. A process that may not be signalled (a setuid program) is reported
  /// on stderr and waited for. Requires: SIGCHLD is blocked.
  void kill_all(pid_t command) const;

 private:
  /// Returns: a process that may not be signalled, or 0.
  pid_t signal_all(pid_t command, int signal) const;

  /// Children that it had before, such as the `tee` of `holdfast lock x -- make > >(tee log)`.
  std::set<pid_t> inherited_;
};

}  // namespace holdfast::cli
