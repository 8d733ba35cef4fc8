#pragma once

#include <atomic>
#include <chrono>
#include <expected>
#include <functional>
#include <optional>

#include "cli/guard/boot_clock.h"
#include "cli/guard/child_process.h"
#include "cli/guard/signals.h"
#include "cli/guard/supervisor.h"
#include "holdfast/lock.h"

/// COMMAND under a lock, by two processes of which either may be killed at any moment:
///
///     shell -> wrapper: takes signals, has the exit status
///                -> guard: has the client. In a session of its own, so that Ctrl-Z does not stop it
///                     -> COMMAND -> ...
///
/// If one of them is gone, the other ends all that COMMAND has started before the lease could be over.
namespace holdfast::cli {

/// News of a lock; it comes on the client's thread and wakes a poll() on this one.
class Notice {
 public:
  Notice();
  ~Notice();
  Notice(const Notice&) = delete;
  Notice& operator=(const Notice&) = delete;

  /// Thread: any.
  void notify() const;
  /// Returns: whether there was news, which is forgotten.
  bool take() const;
  int descriptor() const { return descriptor_; }

 private:
  int descriptor_;
};

struct LockNews {
  Notice lost;
  Notice asked_to_resign;
};

/// The lock under which COMMAND runs.
struct GuardedLock {
  const client::Lock& lock;
  const LockNews& news;
  milliseconds ttl;                          ///< of lock.lease()
  bool may_revoke;                           ///< the wrapper may revoke that lease if the guard fails
  std::function<bool()> is_token_confirmed;  ///< see Supervisor::Lease
};

/// The guard's side.
class Guard {
 public:
  /// The memory that the guard shares with the wrapper.
  struct Record {
    std::atomic<client::LeaseId> lease_to_revoke;
    Deadlines deadlines;
  };
  struct End {
    enum class Cause { kFinished, kNotStarted, kLost, kWrapperKilled } cause;
    int exit_status = 0;  ///< of the first two
    client::EndReason reason = {};
  };

  Guard(int wrapper, Record& record, Signals& signals)
      : wrapper_(wrapper), record_(record), signals_(signals) {}

  /// Before COMMAND runs. Returns: the first termination signal, or SIGKILL if the wrapper is gone. Other
  /// signals are dropped.
  std::optional<int> termination_signal();
  /// Runs COMMAND for as long as the lock is safe. A leader that is asked to resign gets SIGTERM. When it
  /// returns nothing of it runs, except for what `rest` leaves of one that ended by itself.
  End run(Launch launch, ChildProcess::Rest rest, const GuardedLock& held);
  /// When the wrapper was found to be gone.
  std::optional<BootClock::time_point> wrapper_gone_at() const { return wrapper_gone_at_; }
  /// Lets the wrapper end with `status` while this process goes on, without the caller's files and pipes.
  void detach(int status) const;
  /// Returns: false if a signal to this process tells it to end before.
  bool wait_until(BootClock::time_point time);

 private:
  End watch(ChildProcess& command, const GuardedLock& held, Supervisor& supervisor);
  std::optional<Signal> next_signal();

  const int wrapper_;
  Record& record_;
  Signals& signals_;
  std::optional<int> termination_signal_;
  std::optional<BootClock::time_point> wrapper_gone_at_;
};

/// The guard was killed or stood still. Nothing of COMMAND runs.
struct GuardFailure {
  bool was_command_running = false;
  client::LeaseId lease_to_revoke;  ///< none: COMMAND was not started, or the lease must stay
};

/// Runs `work` in a new process, the guard; this one is the wrapper. Returns: the exit status of `work`.
/// Requires: this process has no other thread.
std::expected<int, GuardFailure> run_guard(Signals& signals, const std::function<int(Guard&)>& work);

}  // namespace holdfast::cli
