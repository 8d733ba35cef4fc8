#include "cli/guard/child_process.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>

#include "cli/command.h"
#include "cli/guard/executable.h"

namespace holdfast::cli {

namespace {

constexpr int kNotRun = 126;
constexpr int kNotFound = 127;

std::string fatal_signal_name(int signal) {
  constexpr std::array<std::pair<int, const char*>, 9> kNames = {{{SIGKILL, "SIGKILL"},
                                                                  {SIGSEGV, "SIGSEGV"},
                                                                  {SIGABRT, "SIGABRT"},
                                                                  {SIGBUS, "SIGBUS"},
                                                                  {SIGILL, "SIGILL"},
                                                                  {SIGFPE, "SIGFPE"},
                                                                  {SIGPIPE, "SIGPIPE"},
                                                                  {SIGQUIT, "SIGQUIT"},
                                                                  {SIGHUP, "SIGHUP"}}};
  for (const auto& [number, name] : kNames) {
    if (number == signal) return name;
  }
  return "signal " + std::to_string(signal);
}

std::vector<char*> pointers(std::vector<std::string>& texts) {
  std::vector<char*> result;
  for (std::string& text : texts) result.push_back(text.data());
  result.push_back(nullptr);
  return result;
}

std::vector<std::string> environment_of(const Launch& launch) {
  std::vector<std::string> variables;
  for (char** variable = environ; *variable != nullptr; ++variable) variables.emplace_back(*variable);
  for (const auto& [name, value] : launch.exports) {
    const std::string start = name + "=";
    std::erase_if(variables, [&start](const std::string& one) { return one.starts_with(start); });
    variables.push_back(start + value);
  }
  return variables;
}

/// In a child of a process with threads: allocates nothing. A byte from `parent` lets it go on; it answers
/// with errno, or by closing.
[[noreturn]] void become(const Launch& launch, char* const* words, char* const* variables, int parent) {
  char go = 0;
  if (read(parent, &go, 1) == 1) {
    if (launch.mask) sigprocmask(SIG_SETMASK, &*launch.mask, nullptr);
    execvpe(words[0], words, variables);
    const int error = errno;
    send(parent, &error, sizeof error, MSG_NOSIGNAL);
  }
  _exit(kNotRun);
}

std::unexpected<int> not_run(const std::string& program, int error) {
  complain("cannot run " + program + ": " + std::strerror(error));
  return std::unexpected(error == ENOENT ? kNotFound : kNotRun);
}

bool has_terminal() {
  const int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (terminal < 0) return tcgetpgrp(STDIN_FILENO) >= 0;  // a chroot may lack the device
  close(terminal);
  return true;
}

/// Then all of the group got it.
bool comes_from_keys(int signal) { return signal == SIGINT || signal == SIGQUIT || signal == SIGHUP; }

}  // namespace

std::expected<pid_t, int> spawn(Launch launch) {
  std::vector<std::string> environment = environment_of(launch);
  const std::vector<char*> words = pointers(launch.words);
  const std::vector<char*> variables = pointers(environment);
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return not_run(launch.words.front(), errno);
  const pid_t process = fork();
  int error = process < 0 ? errno : 0;
  close(ends[process == 0 ? 0 : 1]);
  if (process == 0) become(launch, words.data(), variables.data(), ends[1]);

  if (process > 0 && launch.has_own_group) setpgid(process, process);
  const bool may_run = process > 0 && (!launch.may_run || launch.may_run(process));
  if (may_run) {
    send(ends[0], "", 1, MSG_NOSIGNAL);
    recv(ends[0], &error, sizeof error, 0);
  }
  close(ends[0]);
  if (may_run && error == 0) return process;
  if (process > 0) waitpid(process, nullptr, 0);
  return error == 0 ? std::unexpected(kNotRun) : not_run(launch.words.front(), error);
}

std::expected<void, int> check_executable(const std::string& program) {
  const auto file = find_executable(program);
  if (!file) return not_run(program, file.error());
  const std::string interpreter = env_interpreter_of(*file);
  if (interpreter.empty()) return {};
  if (const auto found = find_executable(interpreter); !found)
    return not_run(interpreter + ", the interpreter of " + program, found.error());
  return {};
}

int exit_status_of(int wait_status) {
  return WIFSIGNALED(wait_status) ? 128 + WTERMSIG(wait_status) : WEXITSTATUS(wait_status);
}

std::expected<ChildProcess, int> ChildProcess::start(Launch launch, Rest rest) {
  ChildProcess child(rest, launch.signal_command_only);
  const pid_t shared_group = getpgrp();
  const bool is_shared = has_terminal();
  launch.has_own_group = !is_shared;
  const auto process = spawn(std::move(launch));
  if (!process) return std::unexpected(process.error());
  child.process_ = *process;
  child.group_ = is_shared ? shared_group : *process;
  return child;
}

std::optional<int> ChildProcess::collect() {
  int how = 0;
  for (pid_t ended = 0; (ended = waitpid(-1, &how, WNOHANG)) > 0;) {
    if (ended != process_ || status_) continue;
    status_ = exit_status_of(how);
    was_signalled_ = WIFSIGNALED(how);
    // What a command leaves behind that ended by itself is no part of it.
    awaits_rest_ = WIFSIGNALED(how) || is_told_to_end_ || rest_ == Rest::kAlways;
    const bool group_knows = !signal_command_only_ && (is_told_to_end_ || comes_from_keys(WTERMSIG(how)));
    if (awaits_rest_) terminate_rest(group_knows);
  }
  return awaits_rest_ && has_rest() ? std::nullopt : status_;
}

bool ChildProcess::has_rest() const {
  if (rest_ != Rest::kGroup) return !descendants_.is_empty();
  const std::vector<Process> all = descendants_.list();
  return std::any_of(all.begin(), all.end(), [this](const Process& one) { return one.group == group_; });
}

void ChildProcess::terminate_rest(bool group_knows) const {
  for (const Process& process : descendants_.list()) {
    if (process.group == group_ ? group_knows : rest_ == Rest::kGroup) continue;
    kill(process.id, SIGTERM);
    kill(process.id, SIGCONT);
  }
}

client::EndReason ChildProcess::end_reason() const {
  using Kind = client::EndReason::Kind;
  const int status = status_.value_or(0);
  const int signal = status - 128;  // also for a shell that reports the signal of its child
  constexpr std::array kCrashSignals = {SIGSEGV, SIGABRT, SIGBUS, SIGILL, SIGFPE};
  if (is_stop_requested_ && std::ranges::count(kCrashSignals, signal) == 0)
    return {Kind::kFinished, "stopped on request"};
  // A service manager or a terminal can signal the command before it signals this process.
  if (signal == SIGTERM || signal == SIGINT)
    return {Kind::kFinished, signal == SIGTERM ? "ended by SIGTERM" : "ended by SIGINT"};
  if (status == 0) return {};
  return {Kind::kFailed, was_signalled_ ? "killed by " + fatal_signal_name(signal)
                                        : "exit status " + std::to_string(status)};
}

void ChildProcess::pass_on(Signal signal) {
  const bool ends = tells_to_end(signal.number);
  if (ends && signal.number != SIGHUP && !status_) is_stop_requested_ = true;
  const bool is_first_key = ends && signal.is_from_terminal && !std::exchange(saw_key_, true);
  if (status_) {
    // The first Ctrl-C is the one that has ended the command: the rest has it, and may be cleaning up.
    if (ends && !is_first_key) terminate_rest(false);
    return;
  }
  const bool shares_group = group_ != process_ && getpgid(process_) == group_;
  if (signal.is_from_terminal && shares_group) return;
  is_told_to_end_ = is_told_to_end_ || ends;
  if (signal.number == SIGCONT || (ends && !signal_command_only_)) {
    signal_group(signal.number);
  } else {
    kill(process_, signal.number);
  }
  if (ends) signal_group(SIGCONT);  // one that is stopped gets to see the other
}

void ChildProcess::signal_group(int signal) const {
  if (getpgid(process_) == process_) {
    kill(-process_, signal);
    return;
  }
  // Not kill(-group): the calling script is in it.
  const std::vector<Process> all = descendants_.list();
  kill(process_, signal);
  for (const Process& process : all) {
    if (process.group == group_ && process.id != process_) kill(process.id, signal);
  }
}

}  // namespace holdfast::cli
