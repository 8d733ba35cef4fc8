#pragma once

#include <sys/types.h>

#include <csignal>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/guard/descendants.h"
#include "cli/guard/signals.h"
#include "holdfast/end_reason.h"

namespace holdfast::cli {

/// A program to start, with this process's standard input and output.
struct Launch {
  /// Not empty. Found through PATH; a script without "#!" is given to /bin/sh.
  std::vector<std::string> words;
  std::vector<std::pair<std::string, std::string>> exports;  ///< added to the environment
  std::optional<sigset_t> mask = {};                         ///< none: this thread's
  bool has_own_group = false;
  bool signal_command_only = false;  ///< see ChildProcess::pass_on()
  /// Asked when its process exists, and has run nothing of the program yet.
  std::function<bool(pid_t)> may_run = {};
};

/// Errors: the exit status that shells have, 127 not found or 126 not run; the reason is on stderr, unless
/// may_run refused.
std::expected<pid_t, int> spawn(Launch launch);
/// Checks that spawn() could start the program, without starting it. Errors: as spawn().
std::expected<void, int> check_executable(const std::string& program);
/// Of what waitpid() says: 128 + N for signal N.
int exit_status_of(int wait_status);

/// COMMAND of a wrapper as its parent sees it, with all that it starts.
///
/// Where there is a terminal it stays in the wrapper's process group: a terminal serves one group, and the
/// other programs of a pipeline are in that one. Elsewhere it has a group of its own.
class ChildProcess {
 public:
  /// Whom a command that a signal ends takes with it, and who is waited for then.
  enum class Rest {
    kDescendants,  ///< everything it has started
    kAlways,       ///< the same, also if it ends by itself
    kGroup,        ///< only what is still in its process group: daemons go on
  };

  /// Errors: as spawn(). Requires: SIGCHLD is blocked.
  static std::expected<ChildProcess, int> start(Launch launch, Rest rest);

  /// Collects what has ended; never waits. Returns: the exit status, once the first process has ended and,
  /// if it ended by a signal or was told to, the rest too.
  std::optional<int> collect();
  /// Signals that tell to end or to go on are for its processes in its group, others for the first process.
  /// Once that has ended, a signal that tells to end is for the rest. With Launch::signal_command_only, the
  /// other processes get no termination signal until the first process has exited.
  void pass_on(Signal signal);
  /// Requires: collect() has returned the exit status.
  client::EndReason end_reason() const;
  const Descendants& descendants() const { return descendants_; }

 private:
  ChildProcess(Rest rest, bool signal_command_only)
      : rest_(rest), signal_command_only_(signal_command_only) {}
  void signal_group(int signal) const;
  void terminate_rest(bool group_knows) const;
  bool has_rest() const;

  Rest rest_;
  bool signal_command_only_;
  Descendants descendants_;
  pid_t process_ = -1;
  pid_t group_ = -1;  ///< in which it began
  std::optional<int> status_;
  bool was_signalled_ = false;  ///< a signal has ended the first process
  bool is_told_to_end_ = false;
  bool is_stop_requested_ = false;  ///< the same without SIGHUP, which makes many servers reload
  bool saw_key_ = false;
  bool awaits_rest_ = false;
};

}  // namespace holdfast::cli
