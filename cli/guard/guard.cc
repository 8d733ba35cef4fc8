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
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <new>
#include <span>
#include <sstream>
#include <string>
#include <utility>

#include "base/read_file.h"
#include "cli/command.h"

namespace holdfast::cli {

namespace {

constexpr const char* kGuardName = "command-guard";

/// The memory that /proc/self/cmdline shows, or nothing if it is unknown. It starts before argv[0] if the
/// program was started through the dynamic loader, as in `ld.so holdfast`.
std::span<char> argument_memory() {
  constexpr int kFirstFieldAfterName = 3;
  constexpr int kArgStartField = 48;  // proc(5)
  const std::string stat = read_file("/proc/self/stat").value_or("");
  std::istringstream fields(stat.substr(stat.rfind(')') + 1));
  std::string skipped;
  for (int field = kFirstFieldAfterName; field < kArgStartField; ++field) fields >> skipped;
  std::uintptr_t start = 0;
  std::uintptr_t end = 0;
  const auto name = reinterpret_cast<std::uintptr_t>(program_invocation_name);
  // Under an emulator, the addresses can be the emulator's own.
  if (!(fields >> start >> end) || name < start || name >= end) return {};
  return {program_invocation_name - (name - start), end - start};
}

/// Gives this process a name of its own in ps, and for pkill: what kills the wrapper by its name or arguments
/// must spare the guard.
void rename_process() {
  prctl(PR_SET_NAME, kGuardName);
  const std::span<char> arguments = argument_memory();
  if (arguments.empty()) return;
  std::memset(arguments.data(), 0, arguments.size());
  std::memcpy(arguments.data(), kGuardName, std::min(std::strlen(kGuardName), arguments.size() - 1));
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

ProcessTree tree_of(const Descendants& descendants, const Deadlines& deadlines) {
  return {.terminate = [&] { descendants.terminate(deadlines.command); },
          .await_exit = [&](milliseconds limit) { return descendants.await_exit(limit); },
          .kill = [&] { descendants.kill_all(deadlines.command); }};
}

/// Forwards the wrapper's signals to the guard. Sets `exit_status` if the guard has finished.
GuardProcess::State poll_guard(pid_t guard, int& channel, Signals& signals, int& exit_status) {
  using enum GuardProcess::State;
  signals.take_child();
  while (const auto signal = signals.take()) {
    send(channel, &*signal, sizeof *signal, MSG_NOSIGNAL);
    // While it waits for the lock it is stopped together with this process.
    if (signal->number == SIGCONT) kill(guard, SIGCONT);
  }
  const ssize_t size = recv(channel, &exit_status, sizeof exit_status, 0);
  if (size == sizeof exit_status) return kFinished;
  if (size == 0) channel = -1;
  // Any child: the first process of a container gets everybody's orphans.
  int status = 0;
  for (pid_t ended = 0; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
    if (ended != guard) continue;
    exit_status = WEXITSTATUS(status);
    return WIFEXITED(status) ? kFinished : kDead;
  }
  return kRunning;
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

std::expected<int, GuardFailure> run_guard(Signals& signals, const std::function<int(Guard&)>& work) {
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
  int channel = ends[0];
  int exit_status = 0;
  const auto await_event = [&](milliseconds limit) {
    wait_readable(std::array{signals.descriptor(), signals.child_descriptor(), channel}, limit);
    return poll_guard(process, channel, signals, exit_status);
  };
  const auto kill_guard = [process] {
    kill(process, SIGKILL);
    waitpid(process, nullptr, 0);
  };
  const Deadlines& deadlines = record.deadlines;
  if (supervise_guard(BootClock::now, deadlines, {await_event, kill_guard}, tree_of(descendants, deadlines)))
    return exit_status;
  return std::unexpected(GuardFailure{deadlines.command != 0, record.lease_to_revoke});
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
  Supervisor supervisor(BootClock::now,
                        {held.ttl, [&lock] { return lock.safe_for(); }, held.is_token_confirmed},
                        record_.deadlines);
  bool is_safe = true;
  launch.mask = signals_.original_mask();
  launch.may_run = [&](pid_t process) {
    setsid();  // only here: COMMAND inherits the session that has the terminal
    if (held.may_revoke) record_.lease_to_revoke = lock.lease();
    is_safe = supervisor.admit(process, [this] { send(wrapper_, "", 1, MSG_NOSIGNAL); });
    return is_safe;
  };
  auto command = ChildProcess::start(std::move(launch), rest);
  End end = command ? watch(*command, held, supervisor)
                    : End{is_safe ? End::Cause::kNotStarted : End::Cause::kLost, command.error()};
  record_.deadlines.command = 0;
  return end;
}

Guard::End Guard::watch(ChildProcess& command, const GuardedLock& held, Supervisor& supervisor) {
  const LockNews& news = held.news;
  std::optional<int> status;
  const auto await_events = [&](milliseconds limit) {
    wait_readable(std::array{signals_.child_descriptor(), wrapper_, news.lost.descriptor(),
                             news.asked_to_resign.descriptor()},
                  limit);
    signals_.take_child();
    status = command.collect();
    while (const auto signal = next_signal()) command.pass_on(*signal);
    if (news.asked_to_resign.take()) {
      complain("the leader of " + held.lock.name() + " was asked to resign; sending SIGTERM to its command");
      command.pass_on({SIGTERM});
    }
    return Supervisor::Events{status.has_value(), wrapper_gone_at_.has_value()};
  };
  if (supervisor.supervise(await_events, tree_of(command.descendants(), record_.deadlines)) && status)
    return {End::Cause::kFinished, *status, command.end_reason()};
  if (!wrapper_gone_at_) return {End::Cause::kLost};
  return {
      End::Cause::kWrapperKilled, 0, {client::EndReason::Kind::kFailed, "the holdfast process was killed"}};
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
