#include "cli/guard/signals.h"

#include <sys/signalfd.h>
#include <unistd.h>

#include <cstdint>
#include <ctime>
#include <initializer_list>

namespace holdfast::cli {

namespace {

constexpr std::initializer_list<int> kToEnd = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
/// What cannot be taken, stops this process as it should, or says that it has a fault of its own.
constexpr std::initializer_list<int> kNotPassedOn = {SIGKILL, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU,
                                                     SIGCHLD, SIGSEGV, SIGBUS,  SIGFPE,  SIGILL,
                                                     SIGABRT, SIGSYS,  SIGTRAP};

sigset_t set_of(std::initializer_list<int> signals) {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : signals) sigaddset(&set, signal);
  return set;
}

sigset_t all_to_pass_on() {
  sigset_t set;
  sigfillset(&set);
  for (const int signal : kNotPassedOn) sigdelset(&set, signal);
  return set;
}

bool is_ignored(int signal) {
  struct sigaction action {};
  return sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

/// nohup and others mean it. A shell makes what it starts in the background ignore SIGINT and SIGQUIT, too,
/// but a sender of these means this process.
void leave_out_ignored(sigset_t& set) {
  for (int signal = 1; signal <= SIGRTMAX; ++signal) {
    const bool always = signal == SIGINT || signal == SIGQUIT || signal == SIGTERM;
    if (!always && is_ignored(signal)) sigdelset(&set, signal);
  }
}

std::optional<signalfd_siginfo> read_signal(int descriptor) {
  signalfd_siginfo taken{};
  if (read(descriptor, &taken, sizeof taken) != sizeof taken) return std::nullopt;
  return taken;
}

bool is_from_terminal(const signalfd_siginfo& signal) {
  if (signal.ssi_code != SI_KERNEL) return false;
  // A terminal that hangs up tells the session's leader alone; the group hears of it when that has ended.
  if (signal.ssi_signo == SIGHUP) return getsid(0) != getpid();
  return signal.ssi_signo == SIGINT || signal.ssi_signo == SIGQUIT || signal.ssi_signo == SIGWINCH;
}

}  // namespace

bool tells_to_end(int signal) {
  for (const int one : kToEnd) {
    if (one == signal) return true;
  }
  return false;
}

Signals::Signals(Heeded heeded) {
  sigset_t taken = heeded == Heeded::kAll ? all_to_pass_on() : set_of(kToEnd);
  leave_out_ignored(taken);
  // Inherited as ignored, it would make the kernel forget how children ended.
  signal(SIGCHLD, SIG_DFL);
  const sigset_t child = set_of({SIGCHLD});
  // A closed output is an error of the write, not the end of a process that holds something.
  sigset_t blocked = set_of({SIGCHLD, SIGPIPE});
  // Alone in the background it is not stopped by using the terminal. With a COMMAND it stops when that does.
  if (heeded == Heeded::kEnd) blocked = set_of({SIGCHLD, SIGPIPE, SIGTTIN, SIGTTOU});
  sigorset(&blocked, &blocked, &taken);
  pthread_sigmask(SIG_BLOCK, &blocked, &original_);
  heeded_ = signalfd(-1, &taken, SFD_NONBLOCK | SFD_CLOEXEC);
  child_ = signalfd(-1, &child, SFD_NONBLOCK | SFD_CLOEXEC);
}

Signals::~Signals() {
  close(heeded_);
  close(child_);
}

std::optional<Signal> Signals::take() {
  while (const auto taken = read_signal(heeded_)) {
    // Its own SIGPIPE: the write that failed has said so.
    const bool is_own = taken->ssi_signo == SIGPIPE && taken->ssi_pid == static_cast<std::uint32_t>(getpid());
    if (is_own) continue;
    const Signal signal{static_cast<int>(taken->ssi_signo), is_from_terminal(*taken)};
    saw_ctrl_c_ = saw_ctrl_c_ || (signal.number == SIGINT && signal.is_from_terminal);
    return signal;
  }
  return std::nullopt;
}

int Signals::end_like_command(int status) const {
  if (saw_ctrl_c_ && status == 128 + SIGINT) {
    const sigset_t interrupt = set_of({SIGINT});
    pthread_sigmask(SIG_UNBLOCK, &interrupt, nullptr);
    raise(SIGINT);
  }
  return status;
}

void Signals::take_child() {
  while (read_signal(child_)) {
  }
}

}  // namespace holdfast::cli
