#include <unistd.h>

#include <array>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <algorithm>
#include <cerrno>
#include <set>
#include "base/text.h"
#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/guard/guard.h"
#include "cli/quoted_text.h"

/// lock: takes a lock and holds it until a signal or the end of standard input, or as long as COMMAND runs.
namespace holdfast::cli {

namespace {

struct LockArguments {
  std::string name;
  bool try_once = false;
  std::optional<milliseconds> wait;
  milliseconds ttl = std::chrono::seconds(10);
  std::optional<milliseconds> at_least;
  std::string owner;
  int busy_status = kRefused;
  int lost_status = kRefused;
  bool has_options = false;

  milliseconds lease_ttl() const { return std::max(ttl, at_least.value_or(ttl)); }
};

/// "build-7:4711": enough to find the process that holds a lock.
std::string default_owner() {
  std::array<char, 128> host{};
  if (gethostname(host.data(), host.size() - 1) != 0) return std::to_string(getpid());
  return std::string(host.data()) + ":" + std::to_string(getpid());
}

std::string describe_holder(client::Client& client, const std::string& name) {
  const auto locks = client.locks(name);
  if (!locks || locks->empty() || locks->front().holders.empty()) return "";
  const client::LockHolder& holder = locks->front().holders.front();
  return "held by '" + holder.owner + "' under token " + std::to_string(holder.token);
}

int not_acquired(client::Client& client, const LockArguments& arguments, const client::Error& error) {
  switch (error.code) {
    case client::Errc::kLockHeld: {
      const std::string holder = describe_holder(client, arguments.name);
      complain("lock " + arguments.name + " is " + (holder.empty() ? "held by another" : holder));
      return arguments.busy_status;
    }
    case client::Errc::kWaitTimedOut: {
      const std::string holder = describe_holder(client, arguments.name);
      complain("lock " + arguments.name + " was not acquired within " +
               duration_text(arguments.wait.value_or(milliseconds(0))) +
               (holder.empty() ? "" : ": it is " + holder));
      return arguments.busy_status;
    }
    case client::Errc::kCancelled:
      complain("lock " + arguments.name + " was not acquired: the wait was ended by a signal");
      return kRefused;
    default:
      return fail(error);
  }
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
  complain("lock " + arguments.name + " is free when its lease has ended, within " +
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
             "; place " + std::to_string(own->position) + " in the queue");
    client_.reset();
  }

 private:
  const LockArguments& arguments_;
  std::optional<client::Client> client_;  ///< none: there is nothing to tell, or nobody
};

client::Result<client::Lock> acquire(Context& context, client::Client& client, const LockArguments& arguments,
                                     const Loss& loss, const std::function<bool()>& is_end_asked) {
  WaitNotice notice(context, arguments);
  client::LockOptions options;
  options.queue = !arguments.try_once;
  options.wait = arguments.wait;
  options.ttl = arguments.lease_ttl();
  options.owner = arguments.owner;
  options.on_lost = [&loss](const client::Error&) { loss.notify(); };
  options.keep_waiting = [&] {
    if (!arguments.try_once) notice.update();
    return !is_end_asked();
  };
  options.outlast_outages = !context.options.has_timeout;
  options.on_outage = [name = arguments.name](const std::optional<client::Error>& why) {
    complain((why ? why->message : "lock \"" + name + "\": a member answers again") + "; still waiting");
  };
  return client.lock(arguments.name, std::move(options));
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

/// Until a signal tells to end, standard input ends, or the lock is lost.
void hold(const client::Lock& lock, const Loss& loss, const Signals& signals) {
  int input = has_input() ? STDIN_FILENO : -1;
  while (lock.is_safe()) {
    const auto readable =
        wait_readable(std::array{signals.descriptor(), input, loss.descriptor()}, lock.safe_for());
    if (readable[0]) return;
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
  const Loss loss;
  client::Client client = context.connect();
  auto lock = acquire(context, client, arguments, loss,
                      [&] { return wait_readable(std::array{signals.descriptor()}, milliseconds(0))[0]; });
  if (!lock) return not_acquired(client, arguments, lock.error());
  show_held(context.output, *lock);
  if (context.output.is_complete()) hold(*lock, loss, signals);
  if (lock->is_safe()) return release(*lock, arguments, kDone, false);
  complain("lock " + arguments.name + " was lost");
  return arguments.lost_status;
}

/// Leaves the lock taken until `time`, while the wrapper ends. As a rule its lease is left to end. If
/// renewals have taken that further, the guard stays to release it. Requires: the lease lasts until `time` at
/// least.
int leave_taken(Guard& guard, client::Client& client, const client::Lock& lock, BootClock::time_point time,
                int status) {
  constexpr milliseconds kCloseEnough{500};
  guard.detach(status);
  const auto lease = client.show_lease(lock.lease());
  const bool outlasts = lease && BootClock::now() + lease->remaining > time + kCloseEnough;
  if (outlasts && guard.wait_until(time)) return status;
  _exit(status);  // the destructors would release it
}

/// The guard's life.
int lock_and_run(Context& context, const LockArguments& arguments, Guard& guard) {
  using Cause = Guard::End::Cause;
  const Loss loss;
  client::Client client = context.connect();
  auto lock = acquire(context, client, arguments, loss, [&guard] { return guard.is_end_asked(); });
  if (!lock) return not_acquired(client, arguments, lock.error());
  BootClock::time_point taken_until = BootClock::now() + arguments.at_least.value_or(milliseconds(0));
  if (arguments.at_least) {
    // The lease began before the wait.
    if (const auto renewed = client.keep_alive({lock->lease()}); !renewed) return fail(renewed.error());
  }
  if (guard.is_end_asked()) return not_acquired(client, arguments, {client::Errc::kCancelled, ""});
  if (context.output.format() == Format::kJson) show_held(context.output, *lock);

  Launch launch{context.command, context.exports()};
  launch.exports.insert(launch.exports.end(), {{"HOLDFAST_LOCK", lock->name()},
                                               {"HOLDFAST_TOKEN", std::to_string(lock->token())},
                                               {"HOLDFAST_LEASE", lease_text(lock->lease())}});
  const Guard::End end = guard.run(std::move(launch), *lock, loss, arguments.lease_ttl());
  if (end.cause == Cause::kLost) {
    complain("lock " + arguments.name + " was lost; the command was ended");
    guard.detach(arguments.lost_status);  // telling a cluster that does not answer takes its time
    return arguments.lost_status;
  }
  if (end.cause == Cause::kWrapperKilled) {
    complain("the process that held lock " + arguments.name + " was killed; its command was ended");
    taken_until = std::max(taken_until, *guard.wrapper_gone_at() + arguments.ttl);
  }
  if (end.cause != Cause::kNotStarted && BootClock::now() < taken_until) {
    return leave_taken(guard, client, *lock, taken_until, end.exit_status);
  }
  return release(*lock, arguments, end.exit_status, true);
}

int lock_with_command(Context& context, const LockArguments& arguments) {
  Signals signals(Signals::Heeded::kAll);
  const auto status =
      run_guard(signals, [&](Guard& guard) { return lock_and_run(context, arguments, guard); });
  if (status) return signals.end_like_command(*status);
  const client::LeaseId lease = status.error().lease;
  complain("lock " + arguments.name + " was lost: its guard was killed or stood still" +
           (lease ? "; the command was ended" : ""));
  if (lease && !arguments.at_least) {
    context.options.timeout = milliseconds(500);
    static_cast<void>(context.connect().revoke_lease(lease));  // otherwise it ends by itself
  }
  return arguments.lost_status;
}

int run_lock(Context& context, const LockArguments& given) {
  LockArguments arguments = given;
  if (arguments.owner.empty()) arguments.owner = default_owner();
  if (!context.command.empty()) return lock_with_command(context, arguments);
  if (arguments.at_least) return wrong_usage("--at-least needs a COMMAND after --");
  if (!arguments.has_options &&
      std::set<std::string>{"list", "ls", "show", "status", "help"}.contains(arguments.name)) {
    const std::string meant = " a lock called \"" + arguments.name +
                              "\": did you mean holdfast locks? If not, add an option such as --ttl 10s";
    if (is_interactive()) return wrong_usage("this would take" + meant);
    complain("this takes" + meant);
  }
  return lock_alone(context, arguments);
}

void add_exit_status(CLI::App& command, const std::string& name, int& target,
                     const std::string& description) {
  const auto read = [name, &target](const std::string& text) {
    target = static_cast<int>(parse_number(name, text, 255));
  };
  command.add_option_function<std::string>(name, read, description)->type_name("NUMBER");
}

}  // namespace

void add_lock_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<LockArguments>();
  CLI::App* command =
      app.add_subcommand("lock", "Hold a lock until a signal or the end of input, or while COMMAND runs");
  command->footer(
      "Without COMMAND the lock is held until a signal such as SIGTERM, or the end of standard input. With "
      "/dev/null or nothing as its input, as in the background of a script, only a signal ends it.\n\n"
      "COMMAND has HOLDFAST_LOCK and HOLDFAST_TOKEN in its environment. Signals are passed on to it. "
      "If the lock is lost, or this process is killed, everything that COMMAND has started is ended before "
      "another can hold the lock.");
  command->add_option("NAME", arguments->name)->required();
  CLI::Option* try_once =
      command->add_flag("--try", arguments->try_once, "Do not wait: take it now or exit 1");
  add_duration(*command, "--wait", arguments->wait, Zero::kAllowed,
               "Wait for at most this long; without it, as long as it takes. If --timeout is given, an "
               "outage that is longer ends it")
      ->excludes(try_once);
  add_duration(*command, "--ttl", arguments->ttl, Zero::kRefused,
               "How long it stays locked after this process died (10s)");
  add_duration(*command, "--at-least", arguments->at_least, Zero::kRefused,
               "It stays locked for this long from the grant, however short COMMAND is");
  add_exit_status(*command, "--busy-status", arguments->busy_status,
                  "Exit status if somebody else has it, with --try or --wait (1)");
  add_exit_status(*command, "--lost-status", arguments->lost_status, "Exit status if it is lost (1)");
  command->add_option("--owner", arguments->owner, "Who holds it, for people (host:pid)");
  for (CLI::Option* option : command->get_options([](CLI::Option* one) { return one->nonpositional(); })) {
    option->each([arguments](const std::string&) { arguments->has_options = true; });
  }
  choose(command, chosen, arguments, run_lock);
}

}  // namespace holdfast::cli
