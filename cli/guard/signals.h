#pragma once

#include <csignal>
#include <optional>

namespace holdfast::cli {

/// SIGINT, SIGTERM, SIGHUP, SIGQUIT.
bool tells_to_end(int signal);

struct Signal {
  int number = 0;
  /// A terminal sent it to this process's whole group, for Ctrl-C say: the others there have it already.
  bool is_from_terminal = false;
};

/// The signals that matter to a command which holds something, as descriptors to poll instead of handlers.
/// Make it before the client: the client's thread inherits the mask, and a signal that one thread still takes
/// ends the process.
class Signals {
 public:
  enum class Heeded {
    kEnd,  ///< those that tell to end
    kAll,  ///< all that can be passed on: not SIGKILL, a stop from the terminal, or a fault of this process
  };

  explicit Signals(Heeded heeded);
  /// They stay blocked: the process is about to end, with a status of its own.
  ~Signals();
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;

  /// Readable while a signal is to be heeded.
  int descriptor() const { return heeded_; }
  /// Readable while a SIGCHLD is to be heeded.
  int child_descriptor() const { return child_; }

  /// Returns: the next signal, or nothing if there is none. Never waits.
  std::optional<Signal> take();
  /// Forgets the SIGCHLDs so far. Call it before looking at the children, so that none is missed.
  void take_child();

  /// Returns: COMMAND's exit status, as this process's. If Ctrl-C has ended COMMAND, this process dies of
  /// SIGINT instead: only then does a shell end the script or loop around it.
  int end_like_command(int status) const;

  /// As the process was started: what a child is to be given.
  const sigset_t& original_mask() const { return original_; }

 private:
  sigset_t original_;
  int heeded_ = -1;
  int child_ = -1;
  bool saw_ctrl_c_ = false;
};

}  // namespace holdfast::cli
