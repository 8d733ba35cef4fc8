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
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

/// Reads the lock without its queue, which may be long. A member older than 0.3.0 can only return both.
client::Result<std::vector<client::LockInfo>> holders_of(client::Client& client, const std::string& name) {
  auto report = client.inspect_locks(name, {.holders_only = true});
  if (report) return std::move(report->locks);
  if (report.error().code == client::Errc::kNotEnabled) return client.locks(name);
  return tl::unexpected(report.error());
}

std::string describe_holder(client::Client& client, const std::string& name) {
  const auto locks = holders_of(client, name);
  if (!locks || locks->empty() || locks->front().holders.empty()) return "";
  const client::LockHolder& holder = locks->front().holders.front();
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
    case client::Errc::kCancelled:
      complain("lock " + arguments.name + " was not acquired: the wait was interrupted by a signal");
      return kRefused;
    default:
      return fail(error);
  }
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

/// " (unlocked by user ana: its machine hangs)", if an operator has taken the lock away.
std::string describe_unlock(Context context, const client::Lock& lock) {
  if (!lock.wait_lost(milliseconds(0))) return "";  // no member has answered of late
  context.options.timeout = milliseconds(300);
  const auto report = context.connect().inspect_locks(lock.name(), {.holders_only = true, .past = true});
  if (!report) return "";
  std::string text;
  const auto look_at = [&](const auto& holders) {
    for (const auto& holder : holders) {
      if (holder.token == lock.token() && !holder.unlocked_by.empty())
        text = " (" + unlock_text(holder) + ")";
    }
  };
  look_at(report->past);
  for (const client::LockInfo& held : report->locks) look_at(held.holders);
  return text;
}

/// Releases. Returns: `status`, or what went wrong if that matters more.
int release(client::Lock& lock, const LockArguments& arguments, int status, bool has_command) {
  const auto released = lock.release();
  if (released) return status;
  if (released.error().code == client::Errc::kNotHolder ||
      released.error().code == client::Errc::kLeaseNotFound) {
    complain("lock " + arguments.name + " was lost before it was released");
    return arguments.lost_status;
  }
  const int failure = fail(released.error());
  complain("lock " + arguments.name + " will be released when its lease expires, within " +
           duration_text(arguments.lease_ttl()));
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

client::Result<client::Lock> acquire(Context& context, client::Client& client, const LockArguments& arguments,
                                     const LockNews& news, const std::function<bool()>& is_end_asked) {
  WaitNotice notice(context, arguments);
  client::LockOptions options;
  // To wait for the command around this one would be to wait for ever.
  const std::vector<std::string> own = held_around(client, arguments);
  options.queue = !arguments.try_once && own.empty();
  options.wait = arguments.wait;
  options.ttl = arguments.lease_ttl();
  options.owner = arguments.owner;
  options.on_lost = [&news](const client::Error&) { news.lost.notify(); };
  options.shared = arguments.shared;
  options.permits = arguments.permits;
  options.also = arguments.also;
  options.lock_delay = arguments.lock_delay;
  options.once = arguments.once;
  options.keep_waiting = [&] {
    if (!arguments.try_once) notice.update();
    return !is_end_asked();
  };
  options.outlast_outages = !context.options.has_timeout;
  options.on_outage = [name = arguments.name](const std::optional<client::Error>& why) {
    complain((why ? why->message : "lock \"" + name + "\": the cluster is available again") +
             "; still waiting");
  };
  auto lock =
      arguments.value
          ? client
                .campaign(arguments.name, *arguments.value, std::move(options),
                          [&news] { news.asked_to_resign.notify(); })
                .map([](client::Leadership leadership) { return client::Lock(std::move(leadership)); })
          : client.lock(arguments.name, std::move(options));
  if (lock || own.empty() || lock.error().code != client::Errc::kLockHeld) return lock;
  return tl::unexpected(
      client::Error{client::Errc::kLockHeld,
                    "lock " + own.front() +
                        " is held by an enclosing holdfast command, so waiting for it would deadlock: " +
                        lock.error().message});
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

int lock_alone(Context& context, const LockArguments& arguments) {
  const Signals signals(Signals::Heeded::kEnd);
  const LockNews news;
  client::Client client = context.connect();
  auto lock = acquire(context, client, arguments, news,
                      [&] { return wait_readable(std::array{signals.descriptor()}, milliseconds(0))[0]; });
  if (!lock) return not_acquired(client, arguments, lock.error());
  show_held(context.output, *lock);
  if (context.output.is_complete()) hold(*lock, news, signals);
  if (lock->is_safe()) return release(*lock, arguments, kDone, false);
  complain("lock " + arguments.name + " was lost" + describe_unlock(context, *lock));
  return arguments.lost_status;
}

/// Leaves the lock taken until `time`, while the wrapper ends. As a rule its lease is left to end. If
/// renewals have taken that further, the guard stays to release it. With a delay that is not its choice: a
/// lease that ends begins the delay, which is to follow a loss and nothing else.
/// Requires: the lease lasts until `time` at least.
int leave_taken(Guard& guard, client::Client& client, const client::Lock& lock, BootClock::time_point time,
                const LockArguments& arguments, const Guard::End& end) {
  constexpr milliseconds kCloseEnough{500};
  guard.detach(end.exit_status);
  const auto lease = client.show_lease(lock.lease());
  const bool releases = arguments.lock_delay > milliseconds(0)
                            ? end.cause == Guard::End::Cause::kFinished
                            : lease && BootClock::now() + lease->remaining > time + kCloseEnough;
  if (releases && guard.wait_until(time)) return end.exit_status;
  _exit(end.exit_status);  // the destructors would release it
}

Launch launch_under(const Context& context, const client::Lock& lock) {
  std::vector<std::string> outer;
  for (const client::LeaseId lease : client::outer_leases()) outer.push_back(lease_text(lease));
  Launch launch{context.command, context.exports()};
  launch.exports.insert(launch.exports.end(), {{"HOLDFAST_LOCK", lock.name()},
                                               {"HOLDFAST_TOKEN", std::to_string(lock.token())},
                                               {"HOLDFAST_LEASE", lease_text(lock.lease())},
                                               {"HOLDFAST_OUTER_LEASES", joined(outer, ",")}});
  return launch;
}

/// The guard's life.
int lock_and_run(Context& context, const LockArguments& arguments, Guard& guard) {
  using Cause = Guard::End::Cause;
  const LockNews news;
  client::Client client = context.connect();
  auto lock = acquire(context, client, arguments, news, [&guard] { return guard.is_end_asked(); });
  if (!lock) return not_acquired(client, arguments, lock.error());
  BootClock::time_point taken_until = BootClock::now() + arguments.at_least.value_or(milliseconds(0));
  if (arguments.at_least) {
    // The lease began before the wait.
    if (const auto renewed = client.keep_alive({lock->lease()}); !renewed) return fail(renewed.error());
  }
  if (guard.is_end_asked()) return not_acquired(client, arguments, {client::Errc::kCancelled, ""});
  if (context.output.format() == Format::kJson) show_held(context.output, *lock);

  // Nobody is elected while something of the old leader runs.
  const auto rest = arguments.value ? ChildProcess::Rest::kAlways : ChildProcess::Rest::kDescendants;
  const Guard::End end = guard.run(launch_under(context, *lock), rest, *lock, news, arguments.lease_ttl());
  if (end.cause == Cause::kLost) {
    complain("lock " + arguments.name + " was lost" + describe_unlock(context, *lock) +
             "; the command was terminated");
    guard.detach(arguments.lost_status);  // telling a cluster that does not answer takes its time
    // The lease may have some time left, and a release would spare the delay.
    if (arguments.lock_delay > milliseconds(0)) _exit(arguments.lost_status);
    return arguments.lost_status;
  }
  if (end.cause == Cause::kWrapperKilled) {
    complain("the process that held lock " + arguments.name + " was killed; its command was terminated");
    taken_until = std::max(taken_until, *guard.wrapper_gone_at() + arguments.ttl);
  }
  if (end.cause != Cause::kNotStarted && BootClock::now() < taken_until) {
    return leave_taken(guard, client, *lock, taken_until, arguments, end);
  }
  return release(*lock, arguments, end.exit_status, true);
}

int lock_with_command(Context& context, const LockArguments& arguments) {
  Signals signals(Signals::Heeded::kAll);
  const auto status =
      run_guard(signals, [&](Guard& guard) { return lock_and_run(context, arguments, guard); });
  if (status) return signals.end_like_command(*status);
  const client::LeaseId lease = status.error().lease;
  complain("lock " + arguments.name + " was lost: its guard process was killed or stopped" +
           (lease ? "; the command was terminated" : ""));
  if (lease && !arguments.at_least) {
    context.options.timeout = milliseconds(500);
    static_cast<void>(context.connect().revoke_lease(lease));  // otherwise it ends by itself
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

std::string label_of_this_process() {
  std::array<char, 128> host{};
  if (gethostname(host.data(), host.size() - 1) != 0) return std::to_string(getpid());
  return std::string(host.data()) + ":" + std::to_string(getpid());
}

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
}

int take_and_hold(Context& context, const LockArguments& given) {
  LockArguments arguments = given;
  if (arguments.owner.empty()) arguments.owner = label_of_this_process();
  return context.command.empty() ? lock_alone(context, arguments) : lock_with_command(context, arguments);
}

}  // namespace holdfast::cli
