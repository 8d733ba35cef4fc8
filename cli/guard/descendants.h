#pragma once

#include <sys/types.h>

#include <functional>
#include <set>
#include <vector>

#include "cli/guard/boot_clock.h"

namespace holdfast::cli {

struct Process {
  pid_t id = 0;
  pid_t parent = 0;
  pid_t group = 0;
};

/// Everything that this process starts from here on, whatever session or process group it moves to.
class Descendants {
 public:
  /// Polled during the grace period, so the deadline can move.
  using Deadline = std::function<BootClock::time_point()>;

  /// Makes this process a subreaper: a process that loses its parent stays a descendant.
  Descendants();

  /// As /proc has them; the dead too that nobody has waited for.
  std::vector<Process> list() const;
  bool is_empty() const;
  /// SIGTERM at once, SIGKILL from `kill_at` on. Returns when nothing is left. What it may not signal (a
  /// setuid program) is named on stderr and waited for. Without /proc, as in some chroots, it knows only
  /// `command`, and the group that this leads. Requires: SIGCHLD is blocked.
  void end(pid_t command, const Deadline& kill_at) const;

 private:
  /// Returns: a process that may not be signalled, or 0.
  pid_t signal_all(pid_t command, int signal) const;

  /// Children that it had before, such as the `tee` of `holdfast lock x -- make > >(tee log)`.
  std::set<pid_t> inherited_;
};

}  // namespace holdfast::cli
