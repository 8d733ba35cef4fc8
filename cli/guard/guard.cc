#include "cli/guard/guard.h"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <new>
#include <string>
#include <utility>

#include "base/read_file.h"
#include "cli/command.h"

namespace holdfast::cli {

namespace {

constexpr const char* kGuardName = "command-guard";
/// What a command gets to end in when its lease is already over.
constexpr milliseconds kGraceAfterLoss{200};
/// How far one confirmation of the token extends the grace period: long enough for the next confirmation.
constexpr milliseconds kGraceAfterConfirmation{500};

/// When a command is ended whose lease is not renewed. A renewal comes every third of the TTL, so the first
/// is reached only when renewals have been failing.
///
///     ttl ............ terminate_lead .... kill_lead .... 0
///     runs, renewed   | SIGTERM           | SIGKILL      | another may hold the lock
milliseconds terminate_lead(milliseconds ttl) {
  return std::min<milliseconds>(ttl / 4, std::chrono::seconds(5));
}
milliseconds kill_lead(milliseconds ttl) { return std::min<milliseconds>(ttl / 20, milliseconds(500)); }

/// Gives this process a name of its own in ps, and for pkill: what kills the wrapper by its name or arguments
/// must spare the guard.
void rename_process() {
  constexpr std::size_t kMaxArgumentBytes = std::size_t{8} << 20U;  // more than Linux allows
  prctl(PR_SET_NAME, kGuardName);
  const std::string arguments = read_file("/proc/self/cmdline", kMaxArgumentBytes).value_or("");
  if (arguments.empty()) return;
  // The arguments lie in one piece, and the first of them is the program's name.
  char* const place = program_invocation_name;
  std::memset(place, 0, arguments.size());
  std::memcpy(place, kGuardName, std::min(std::strlen(kGuardName), arguments.size() - 1));
}

/// The reader of a pipe waits for all who have it open. This program's own descriptors are close-on-exec;
/// those that it has inherited cannot be.
void let_go_of_inherited_descriptors() {
  const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) dup2(null, standard);
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    const int descriptor = std::stoi(entry.path().filename());
    if (fcntl(descriptor, F_GETFD) == 0) dup2(null, descriptor);
  }
  close(null);
}

/// The wrapper's life. Returns: the exit status; nullopt if the guard has failed, and is dead.
std::optional<int> wait_for_guard(pid_t guard, int channel, const Guard::Record& record, Signals& signals) {
  while (true) {
    signals.take_child();
    while (const auto signal = signals.take()) {
      send(channel, &*signal, sizeof *signal, MSG_NOSIGNAL);
      // While it waits for the lock it is stopped together with this process.
      if (signal->number == SIGCONT) kill(guard, SIGCONT);
    }
    int status = 0;
    const ssize_t size = recv(channel, &status, sizeof status, 0);
    if (size == sizeof status) return status;
    if (size == 0) channel = -1;
    // Any child: the first process of a container gets everybody's orphans.
    for (pid_t ended = 0; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended == guard) return WIFEXITED(status) ? std::optional(WEXITSTATUS(status)) : std::nullopt;
    }
    const BootClock::time_point now = BootClock::now();  // first: this process may be stopped at any point
    const milliseconds rest = record.command == 0 ? kLongestWait : record.overdue_at.load() - now;
    if (rest <= milliseconds(0)) {
      kill(guard, SIGKILL);
      waitpid(guard, nullptr, 0);
      return std::nullopt;
    }
    wait_readable(std::array{signals.descriptor(), signals.child_descriptor(), channel}, rest);
  }
}

int no_guard() {
  complain(std::string("cannot start the guard process that supervises the command: ") +
           std::strerror(errno));
  return kRefused;
}

}  // namespace

Notice::Notice() : descriptor_(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {}
Notice::~Notice() { close(descriptor_); }
void Notice::notify() const { eventfd_write(descriptor_, 1); }

bool Notice::take() const {
  eventfd_t count = 0;
  return eventfd_read(descriptor_, &count) == 0;
}

tl::expected<int, GuardFailure> run_guard(Signals& signals, const std::function<int(Guard&)>& work) {
  // Both last as long as the two processes do.
  void* const shared =
      mmap(nullptr, sizeof(Guard::Record), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  std::array<int, 2> ends{};
  if (shared == MAP_FAILED ||
      socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0) {
    return no_guard();
  }
  Guard::Record& record = *new (shared) Guard::Record();
  const Descendants descendants;
  const pid_t process = fork();
  if (process < 0) return no_guard();
  close(ends[process == 0 ? 0 : 1]);
  if (process == 0) {
    rename_process();
    Guard guard(ends[1], record, signals);
    _exit(work(guard));
  }
  if (const auto status = wait_for_guard(process, ends[0], record, signals)) return *status;
  if (record.command != 0) descendants.end(record.command, [&record] { return record.kill_at.load(); });
  return tl::unexpected(GuardFailure{record.command != 0, record.lease_to_revoke});
}

std::optional<Signal> Guard::next_signal() {
  Signal signal;
  const ssize_t size = recv(wrapper_, &signal, sizeof signal, 0);
  if (size == sizeof signal) return signal;
  if (!wrapper_gone_at_ && (size == 0 || errno != EAGAIN)) wrapper_gone_at_ = BootClock::now();
  return std::nullopt;
}

std::optional<int> Guard::termination_signal() {
  while (const auto signal = next_signal()) {
    if (!termination_signal_ && tells_to_end(signal->number)) termination_signal_ = signal->number;
  }
  return wrapper_gone_at_ ? SIGKILL : termination_signal_;
}

Guard::End Guard::run(Launch launch, ChildProcess::Rest rest, const GuardedLock& held) {
  const client::Lock& lock = held.lock;
  bool is_safe = true;
  launch.mask = signals_.original_mask();
  launch.may_run = [&](pid_t process) {
    setsid();  // only here: COMMAND inherits the session that has the terminal
    record_deadline(lock.safe_for(), held.ttl);
    if (held.may_revoke) record_.lease_to_revoke = lock.lease();
    record_.command = process;
    send(wrapper_, "", 1, MSG_NOSIGNAL);  // wakes it, to see the deadline
    is_safe = lock.is_safe();
    return is_safe;
  };
  auto command = ChildProcess::start(std::move(launch), rest);
  const End end = command ? watch(*command, held)
                          : End{is_safe ? End::Cause::kNotStarted : End::Cause::kLost, command.error()};
  record_.command = 0;
  return end;
}

Guard::End Guard::watch(ChildProcess& command, const GuardedLock& held) {
  const LockNews& news = held.news;
  const milliseconds ttl = held.ttl;
  while (true) {
    signals_.take_child();
    const std::optional<int> status = command.collect();
    while (const auto signal = next_signal()) command.pass_on(*signal);
    if (news.asked_to_resign.take()) {
      complain("the leader of " + held.lock.name() + " was asked to resign; sending SIGTERM to its command");
      command.pass_on({SIGTERM});
    }
    const milliseconds left = held.lock.safe_for();
    if (status && left > milliseconds(0)) return {End::Cause::kFinished, *status};
    // Derived from the last renewal. A loss sets safe_for() to zero, but does not make the lease expire
    // sooner.
    const BootClock::time_point before_expiry = record_.kill_at;
    const BootClock::time_point kill_at = record_deadline(left, ttl);
    if (left <= terminate_lead(ttl) || wrapper_gone_at_) {
      if (left > milliseconds(0)) {
        command.end([kill_at] { return kill_at; });
      } else {
        end_after_loss(command, held, before_expiry);
      }
      return {wrapper_gone_at_ ? End::Cause::kWrapperKilled : End::Cause::kLost};
    }
    // Often enough that the wrapper sees each renewal long before it would act.
    wait_readable(std::array{signals_.child_descriptor(), wrapper_, news.lost.descriptor(),
                             news.asked_to_resign.descriptor()},
                  std::min(ttl / 10, left - terminate_lead(ttl)));
  }
}

void Guard::end_after_loss(const ChildProcess& command, const GuardedLock& held,
                           BootClock::time_point latest) {
  BootClock::time_point kill_at = record_.kill_at;
  bool is_confirmed = true;
  command.end([&] {
    const BootClock::time_point asked = BootClock::now();
    // The request blocks, so it is sent only if it returns before the lease could expire.
    if (!is_confirmed || asked + kConfirmationTimeout > latest) return kill_at;
    is_confirmed = held.is_token_confirmed();
    kill_at = is_confirmed ? std::min(asked + kGraceAfterConfirmation, latest)
                           : std::min(asked + kGraceAfterLoss, kill_at);
    record_kill_at(kill_at, held.ttl);
    return kill_at;
  });
}

BootClock::time_point Guard::record_deadline(milliseconds safe_for, milliseconds ttl) {
  const milliseconds lead = kill_lead(ttl);
  const BootClock::time_point kill_at =
      BootClock::now() + (safe_for > lead ? safe_for - lead : kGraceAfterLoss);
  record_kill_at(kill_at, ttl);
  return kill_at;
}

void Guard::record_kill_at(BootClock::time_point kill_at, milliseconds ttl) {
  record_.kill_at = kill_at;
  record_.overdue_at = kill_at + kill_lead(ttl) / 2;
}

void Guard::detach(int status) const {
  let_go_of_inherited_descriptors();
  send(wrapper_, &status, sizeof status, MSG_NOSIGNAL);
}

bool Guard::wait_until(BootClock::time_point time) {
  while (BootClock::now() < time) {
    wait_readable(std::array{signals_.descriptor()}, time - BootClock::now());
    while (const auto signal = signals_.take()) {
      if (tells_to_end(signal->number)) return false;
    }
  }
  return true;
}

}  // namespace holdfast::cli
