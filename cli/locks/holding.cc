#include "cli/locks/holding.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/guard/guard.h"
#include "cli/locks/election_tokens.h"
#include "cli/locks/lock_loss.h"
#include "cli/moment.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

struct HeldLock {
  client::Lock lock;
  milliseconds ttl;  ///< of lock.lease()
};

/// Reads the lock without its queue, which may be long.
client::Result<std::vector<client::LockInfo>> holders_of(client::Client& client, const std::string& name) {
  auto report = client.inspect_locks(name, {.holders_only = true});
  if (report) return std::move(report->locks);
  return tl::unexpected(report.error());
}

std::string describe_holder(client::Client& client, const std::string& name) {
  const auto locks = holders_of(client, name);
  if (!locks || locks->empty()) return "";
  const client::LockInfo& lock = locks->front();
  if (lock.holders.empty()) {
    if (lock.at_least == milliseconds(0)) return "";
    return "kept for the minimum hold time of '" + lock.at_least_owner + "'; " + about(lock.at_least) +
           " left";
  }
  const client::LockHolder& holder = lock.holders.front();
  return "held by '" + holder.owner + "' with token " + std::to_string(holder.token);
}

int not_acquired(client::Client& client, const LockArguments& arguments, const client::Error& error) {
  switch (error.code) {
    case client::Errc::kLockHeld:
      complain(error.message);
      return arguments.busy_status;
    case client::Errc::kWaitTimedOut: {
      const std::string holder = describe_holder(client, arguments.name);
      complain("lock " + arguments.name + " was not acquired within " +
               duration_text(arguments.wait.value_or(milliseconds(0))) +
               (holder.empty() ? "" : ": it is " + holder));
      return arguments.busy_status;
    }
    default:
      return fail(error);
  }
}

/// Returns: the exit status of a process that this signal terminates.
int interrupted(const LockArguments& arguments, int signal) {
  complain("lock " + arguments.name + " was not acquired: the wait was interrupted by a signal");
  return 128 + signal;
}

/// The locks that it asks for and that a `holdfast lock` around this process holds. None if no member says.
std::vector<std::string> held_around(client::Client& client, const LockArguments& arguments) {
  const std::vector<client::LeaseId> outer = client::outer_leases();
  std::vector<std::string> held;
  if (outer.empty()) return held;
  const auto is_outer = [&outer](const client::LockHolder& holder) {
    return std::find(outer.begin(), outer.end(), holder.lease) != outer.end();
  };
  std::vector<std::string> names = arguments.also;
  names.push_back(arguments.name);
  for (const std::string& name : names) {
    const auto locks = holders_of(client, name);
    if (!locks) break;
    if (!locks->empty() && std::ranges::any_of(locks->front().holders, is_outer)) held.push_back(name);
  }
  return held;
}

/// Releases. Returns: `status`, or what went wrong if that matters more.
int release(const Context& context, HeldLock& held, const LockArguments& arguments, int status,
            bool has_command) {
  const auto released = held.lock.release();
  if (released) return status;
  if (released.error().code == client::Errc::kNotHolder ||
      released.error().code == client::Errc::kLeaseNotFound) {
    const client::Error ended{client::Errc::kLeaseNotFound, "its lease has expired or was revoked"};
    complain(describe_loss(context, held.lock, held.lock.loss().value_or(ended)) + " before it was released");
    return arguments.lost_status;
  }
  const int failure = fail(released.error());
  complain("lock " + arguments.name + " will be released when its lease expires, within " +
           duration_text(held.ttl));
  return has_command ? status : failure;
}

/// Tells a person once behind whom the wait is.
class WaitNotice {
 public:
  WaitNotice(Context context, const LockArguments& arguments) : arguments_(arguments) {
    context.options.timeout = milliseconds(500);  // signals wait for it
    if (isatty(STDERR_FILENO) == 1) client_ = context.connect();
  }

  void update() {
    if (!client_) return;
    const auto locks = client_->locks(arguments_.name);
    if (!locks || locks->empty() || locks->front().holders.empty()) return;
    const client::LockInfo& lock = locks->front();
    const auto own = std::find_if(lock.queue.rbegin(), lock.queue.rend(),
                                  [this](const auto& one) { return one.owner == arguments_.owner; });
    if (own == lock.queue.rend()) return;
    const client::LockHolder& holder = lock.holders.front();
    complain("waiting for lock " + lock.lock + ", held by '" + holder.owner + "' for " + about(holder.held) +
             "; position " + std::to_string(own->position) + " in the queue");
    client_.reset();
  }

 private:
  const LockArguments& arguments_;
  std::optional<client::Client> client_;  ///< none: there is nothing to tell, or nobody
};

client::LockOptions lock_options(const Context& context, const LockArguments& arguments,
                                 const LockNews& news) {
  client::LockOptions options;
  options.queue = !arguments.try_once;
  options.wait = arguments.wait;
  options.ttl = arguments.ttl;
  options.owner = arguments.owner;
  options.on_lost = [&news](const client::Error&) { news.lost.notify(); };
  options.shared = arguments.shared;
  options.permits = arguments.permits;
  options.also = arguments.also;
  options.lock_delay = arguments.lock_delay;
  options.once = arguments.once;
  options.keep = arguments.keep;
  options.at_least = arguments.at_least;
  options.at_most = arguments.at_most;
  options.outlast_outages = !context.options.has_timeout;
  options.on_outage = [name = arguments.name](const std::optional<client::Error>& why) {
    complain((why ? why->message : "lock \"" + name + "\": the cluster is available again") +
             "; still waiting");
  };
  return options;
}

client::Result<HeldLock> campaign(client::Client& client, const std::string& name, const std::string& value,
                                  const client::LockOptions& options, const LockNews& news) {
  auto leadership = client.campaign(name, value, options, [&news] { news.asked_to_resign.notify(); });
  if (!leadership) return tl::unexpected(leadership.error());
  return HeldLock{client::Lock(*std::move(leadership)), options.ttl};
}

client::Result<HeldLock> request_lock(client::Client& client, const std::string& name,
                                      const client::LockOptions& options) {
  auto lock = client.lock(name, options);
  if (!lock) return tl::unexpected(lock.error());
  if (!lock->is_nested()) return HeldLock{*std::move(lock), options.ttl};
  const auto outer_lease = client.show_lease(lock->lease());
  if (!outer_lease) return tl::unexpected(outer_lease.error());
  return HeldLock{*std::move(lock), outer_lease->ttl};
}

client::Result<HeldLock> acquire(Context& context, client::Client& client, const LockArguments& arguments,
                                 const LockNews& news, const std::function<bool()>& is_end_asked) {
  WaitNotice notice(context, arguments);
  client::LockOptions options = lock_options(context, arguments, news);
  // To wait for the command around this one would be to wait for ever.
  const std::vector<std::string> own = held_around(client, arguments);
  if (!own.empty()) options.queue = false;
  options.keep_waiting = [&] {
    if (!arguments.try_once) notice.update();
    return !is_end_asked();
  };
  auto held = arguments.value ? campaign(client, arguments.name, *arguments.value, options, news)
                              : request_lock(client, arguments.name, options);
  if (held || own.empty() || held.error().code != client::Errc::kLockHeld) return held;
  return tl::unexpected(
      client::Error{client::Errc::kLockHeld,
                    "lock " + own.front() +
                        " is held by an enclosing holdfast command, so waiting for it would deadlock: " +
                        held.error().message});
}

void show_held(Output& output, const client::Lock& lock) {
  const std::string lease = lease_text(lock.lease());
  output.show(
      [&] {
        return "lock " + printable(lock.name()) + " held, token " + std::to_string(lock.token()) +
               ", lease " + lease + "\n";
      },
      [&] {
        return Json{{"lock", lock.name()}, {"token", lock.token()}, {"lease", lease}};
      });
}

/// False for /dev/null, which also stands for a closed input: a shell gives it to what it starts in the
/// background. It reads as an end, and nobody wrote that.
bool has_input() {
  constexpr unsigned int kMemoryDevices = 1;
  constexpr unsigned int kNull = 3;
  struct stat input {};
  if (fstat(STDIN_FILENO, &input) != 0) return false;
  return !S_ISCHR(input.st_mode) || input.st_rdev != makedev(kMemoryDevices, kNull);
}

/// Until a signal tells to end, standard input ends, a leader is asked to resign, or the lock is lost.
void hold(const client::Lock& lock, const LockNews& news, const Signals& signals) {
  int input = has_input() ? STDIN_FILENO : -1;
  while (lock.is_safe()) {
    const auto readable = wait_readable(
        std::array{signals.descriptor(), input, news.lost.descriptor(), news.asked_to_resign.descriptor()},
        lock.safe_for());
    if (readable[0] || readable[3]) return;
    if (!readable[1]) continue;
    std::array<char, 4096> ignored;
    const ssize_t size = read(input, ignored.data(), ignored.size());
    if (size == 0) return;
    // A terminal does not let a background process read: its input is meant for somebody else.
    if (size < 0 && errno != EAGAIN && errno != EINTR) input = -1;
  }
}

int lock_alone(Context& context, const LockArguments& arguments, Signals& signals) {
  const LockNews news;
  client::Client client = context.connect();
  auto held = acquire(context, client, arguments, news,
                      [&] { return wait_readable(std::array{signals.descriptor()}, milliseconds(0))[0]; });
  if (!held) {
    const std::optional<Signal> signal = signals.take();
    return signal ? interrupted(arguments, signal->number) : not_acquired(client, arguments, held.error());
  }
  show_held(context.output, held->lock);
  if (context.output.is_complete()) hold(held->lock, news, signals);
  if (held->lock.is_safe()) return release(context, *held, arguments, kDone, false);
  complain(describe_loss(context, held->lock, held->lock.loss()));
  return arguments.lost_status;
}

Launch launch_under(const Context& context, const LockArguments& arguments, const client::Lock& lock) {
  std::vector<std::string> outer;
  for (const client::LeaseId lease : client::outer_leases()) {
    if (lease != lock.lease()) outer.push_back(lease_text(lease));
  }
  Launch launch{context.command, context.exports()};
  launch.signal_command_only = arguments.signal_command_only;
  launch.exports.insert(launch.exports.end(), {{"HOLDFAST_LOCK", lock.name()},
                                               {"HOLDFAST_TOKEN", std::to_string(lock.token())},
                                               {"HOLDFAST_LEASE", lease_text(lock.lease())},
                                               {"HOLDFAST_OUTER_LEASES", joined(outer, ",")}});
  if (arguments.value) launch.exports.push_back(elections_variable(lock.name(), lock.token()));
  return launch;
}

Guard::End run_command(Context context, const LockArguments& arguments, Guard& guard, const HeldLock& held,
                       const LockNews& news) {
  const client::Lock& lock = held.lock;
  context.options.timeout = kConfirmationTimeout;
  std::optional<client::Client> checker;  // connects only after a loss
  const auto is_token_confirmed = [&] {
    if (!checker) checker = context.connect();
    return checker->check_lock(lock.name(), lock.token()).value_or(false);
  };
  const bool may_revoke = !lock.is_nested();
  // Nobody is elected while something of the old leader runs.
  const auto rest = arguments.value ? ChildProcess::Rest::kAlways : ChildProcess::Rest::kDescendants;
  return guard.run(launch_under(context, arguments, lock), rest,
                   {lock, news, held.ttl, may_revoke, is_token_confirmed});
}

/// Releases the lock of a command that never started, and clears the minimum hold time. Returns: `status`.
int cancel(client::Lock& lock, int status) {
  if (const auto cancelled = lock.cancel(); !cancelled) fail(cancelled.error());
  return status;
}

client::EndReason reason_of(const Guard::End& end) {
  using Kind = client::EndReason::Kind;
  if (end.cause == Guard::End::Cause::kNotStarted) return {Kind::kFailed, "the command could not be started"};
  if (end.cause != Guard::End::Cause::kLost) return end.reason;
  // The cluster learns of the loss only after the outage.
  const Moment now = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
  return {Kind::kLostContact, "the command was terminated at " + moment_text(now)};
}

/// Keeps the lock of a killed wrapper taken until `time`. Usually the guard exits, and the lease expires. If
/// the lease would last longer and the lock has no lock delay, the guard stays until `time`. Returns only in
/// that case, and the caller then releases the lock. Requires: the lease lasts at least until `time`.
void leave_taken(Guard& guard, client::Client& client, const client::Lock& lock, BootClock::time_point time,
                 bool has_lock_delay, int exit_status) {
  constexpr milliseconds kCloseEnough{500};
  guard.detach(exit_status);
  const auto lease = client.show_lease(lock.lease());
  const bool releases = !has_lock_delay && lease && BootClock::now() + lease->remaining > time + kCloseEnough;
  if (!releases || !guard.wait_until(time)) _exit(exit_status);  // the destructors would release the lock
}

/// The guard's life.
int lock_and_run(Context& context, const LockArguments& arguments, Guard& guard) {
  using Cause = Guard::End::Cause;
  const LockNews news;
  client::Client client = context.connect();
  auto held =
      acquire(context, client, arguments, news, [&guard] { return guard.termination_signal().has_value(); });
  if (const std::optional<int> signal = guard.termination_signal()) {
    const int status = interrupted(arguments, *signal);
    return held ? cancel(held->lock, status) : status;
  }
  if (!held) return not_acquired(client, arguments, held.error());
  client::Lock& lock = held->lock;
  if (context.output.format() == Format::kJson) show_held(context.output, lock);

  const Guard::End end = run_command(context, arguments, guard, *held, news);
  // Only a cancellation clears a minimum hold time, and only a release has a reason.
  if (end.cause == Cause::kNotStarted && arguments.at_least > milliseconds(0))
    return cancel(lock, end.exit_status);
  lock.set_end_reason(reason_of(end));
  const bool has_lock_delay = arguments.lock_delay > milliseconds(0);
  if (end.cause == Cause::kLost) {
    complain(describe_loss(context, lock, lock.loss()) + "; the command was terminated");
    guard.detach(arguments.lost_status);  // telling a cluster that does not answer takes its time
    // The lease may have some time left, and a release would spare the delay.
    if (has_lock_delay) _exit(arguments.lost_status);
    return arguments.lost_status;
  }
  if (const auto gone_at = guard.wrapper_gone_at(); gone_at && end.cause == Cause::kWrapperKilled) {
    complain("the process that held lock " + arguments.name + " was killed; its command was terminated");
    const BootClock::time_point taken_until = *gone_at + arguments.ttl;
    if (!lock.is_nested() && BootClock::now() < taken_until) {
      leave_taken(guard, client, lock, taken_until, has_lock_delay, end.exit_status);
      return end.exit_status;
    }
  }
  return release(context, *held, arguments, end.exit_status, true);
}

int lock_with_command(Context& context, const LockArguments& arguments, Signals& signals) {
  // With these options a grant makes other machines skip the job. Without them COMMAND may be missing until
  // the lock is granted, for example because the current holder is building it.
  if (!arguments.once.empty() || arguments.at_least > milliseconds(0)) {
    if (const auto runs = check_executable(context.command.front()); !runs) return runs.error();
  }
  const auto status =
      run_guard(signals, [&](Guard& guard) { return lock_and_run(context, arguments, guard); });
  if (status) return *status;
  const GuardFailure& failure = status.error();
  complain("lock " + arguments.name + " was lost: its guard process was killed or stopped" +
           (failure.was_command_running ? "; the command was terminated" : ""));
  if (failure.lease_to_revoke) {
    context.options.timeout = milliseconds(500);
    static_cast<void>(
        context.connect().revoke_lease(failure.lease_to_revoke));  // otherwise it ends by itself
  }
  return arguments.lost_status;
}

void add_exit_status(CLI::App& command, const std::string& name, int& target,
                     const std::string& description) {
  const auto read = [name, &target](const std::string& text) {
    target = static_cast<int>(parse_number(name, text, 255));
  };
  command.add_option_function<std::string>(name, read, description)->type_name("NUMBER");
}

}  // namespace

void add_holding_options(CLI::App& command, LockArguments& arguments) {
  CLI::Option* try_once = command.add_flag("--try", arguments.try_once,
                                           "Fail immediately instead of waiting (see --busy-status)");
  add_duration(command, "--wait", arguments.wait, Zero::kAllowed, "Maximum time to wait (default: no limit)")
      ->excludes(try_once);
  add_duration(command, "--ttl", arguments.ttl, Zero::kRefused,
               "Lease TTL: how long the lock stays held if this process dies (default: 10s)");
  add_duration(
      command, "--lock-delay", arguments.lock_delay, Zero::kAllowed,
      "Keep the lock unavailable for this long after it is lost. Does not apply after a normal release");
  add_exit_status(command, "--busy-status", arguments.busy_status,
                  "Exit status if another client holds the lock, with --try or --wait (default: 1)");
  add_exit_status(command, "--lost-status", arguments.lost_status,
                  "Exit status if the lock is lost (default: 1)");
  command.add_option("--owner", arguments.owner,
                     "Label that identifies the holder in holdfast locks (default: host:pid)");
  command.add_flag("--signal-command-only", arguments.signal_command_only,
                   "Forward signals to COMMAND's main process only, not to its process group");
}

int take_and_hold(Context& context, const LockArguments& given) {
  LockArguments arguments = given;
  if (arguments.owner.empty()) arguments.owner = client::default_owner();
  const bool has_command = !context.command.empty();
  if (arguments.signal_command_only && !has_command)
    return wrong_usage("--signal-command-only needs a COMMAND after --");
  Signals signals(has_command ? Signals::Heeded::kAll : Signals::Heeded::kEnd);
  return signals.end_like_command(has_command ? lock_with_command(context, arguments, signals)
                                              : lock_alone(context, arguments, signals));
}

}  // namespace holdfast::cli
