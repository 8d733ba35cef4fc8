#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <utility>

#include "cli/guard/boot_clock.h"

/// Decides when the guard and the wrapper terminate COMMAND. This code makes no system call: it receives the
/// clock, the lease and the processes as functions, so tests run the same loops on a simulated clock.
///
/// All deadlines count back from the lease's safe time, when client::Lock::safe_for() reaches zero. A renewal
/// is due every third of the TTL, so SIGTERM is reached only if renewals fail.
///
///     SIGTERM      a quarter of the TTL before the safe time, and at most 5 s before it
///     SIGKILL      a twentieth of the TTL before the safe time, and at most 500 ms before it
///     takeover     halfway between SIGKILL and the safe time, the wrapper kills the guard and COMMAND
namespace holdfast::cli {

using std::chrono::milliseconds;
using ReadClock = std::function<BootClock::time_point()>;

/// The time limit for Supervisor::Lease::is_token_confirmed.
constexpr milliseconds kConfirmationTimeout{200};

/// The guard writes these to memory that it shares with the wrapper, because a stopped wrapper reads no
/// messages.
struct Deadlines {
  std::atomic<pid_t> command = 0;  ///< 0: nothing runs that depends on the lock
  std::atomic<BootClock::time_point> kill_at;
  std::atomic<BootClock::time_point> takeover_at;
};

/// COMMAND and all of its descendants.
struct ProcessTree {
  std::function<void()> terminate;
  /// Waits until a process exits, or for at most the given time. Returns: whether all have exited.
  std::function<bool(milliseconds)> await_exit;
  /// Returns when all have exited.
  std::function<void()> kill;
};

/// The guard's decisions about one run of COMMAND.
class Supervisor {
 public:
  struct Lease {
    milliseconds ttl;
    std::function<milliseconds()> safe_for;  ///< zero after a loss
    /// Asks the cluster whether the token still holds the lock. False if there is no response in time.
    std::function<bool()> is_token_confirmed;
  };
  struct Events {
    bool has_command_exited = false;
    bool is_wrapper_gone = false;
  };
  /// Waits for an event or a loss, or for at most the given time.
  using AwaitEvents = std::function<Events(milliseconds)>;

  Supervisor(ReadClock now, Lease lease, Deadlines& deadlines)
      : now_(std::move(now)), lease_(std::move(lease)), deadlines_(deadlines) {}

  /// Puts the process under the wrapper's deadline. Returns: whether the process may execute COMMAND.
  bool admit(pid_t command, const std::function<void()>& wake_wrapper);
  /// Returns: true if COMMAND exited while the lease was safe. Otherwise all of its processes were
  /// terminated. Requires: admit() returned true.
  bool supervise(const AwaitEvents& await_events, const ProcessTree& processes);

 private:
  /// Moves last_kill_at_ after a renewal. Returns: how long the lease is safe.
  milliseconds read_lease();
  /// The grace period is extended while the cluster confirms the token, as it does after `unlock`.
  void terminate_after_loss(const ProcessTree& processes);
  /// Publishes `time` or last_kill_at_, whichever is earlier.
  void set_kill_at(BootClock::time_point time);

  const ReadClock now_;
  const Lease lease_;
  Deadlines& deadlines_;
  /// The deadline that the last renewal set. No grace period lasts longer.
  BootClock::time_point last_kill_at_;
};

/// The guard, as the wrapper sees it.
struct GuardProcess {
  enum class State { kRunning, kFinished, kDead };
  /// Waits for an event, or for at most the given time.
  std::function<State(milliseconds)> await_event;
  /// Returns when the guard has exited.
  std::function<void()> kill;
};

/// The wrapper's loop. Returns: false if the guard died or missed its deadline. The guard and all of
/// COMMAND's processes have then exited.
bool supervise_guard(const ReadClock& now, const Deadlines& deadlines, const GuardProcess& guard,
                     const ProcessTree& processes);

}  // namespace holdfast::cli
