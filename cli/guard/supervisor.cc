#include "cli/guard/supervisor.h"

#include <algorithm>

namespace holdfast::cli {

namespace {

/// The grace period when another client may already hold the lock.
constexpr milliseconds kGraceAfterLoss{200};
/// How far one confirmation of the token extends the grace period: long enough for the next confirmation.
constexpr milliseconds kGraceAfterConfirmation{500};
constexpr milliseconds kGracePollInterval{50};

milliseconds terminate_lead(milliseconds ttl) { return std::min(ttl / 4, milliseconds(5000)); }
milliseconds kill_lead(milliseconds ttl) { return std::min(ttl / 20, milliseconds(500)); }

/// Sends SIGTERM, and SIGKILL at the deadline. `review` is called in between and may move the deadline.
void terminate_until(const ReadClock& now, const Deadlines& deadlines, const ProcessTree& processes,
                     const std::function<void()>& review = nullptr) {
  if (now() < deadlines.kill_at.load()) {
    processes.terminate();
    for (milliseconds limit{0}; !processes.await_exit(limit);) {
      if (review) review();
      limit = std::min(deadlines.kill_at.load() - now(), kGracePollInterval);
      if (limit <= milliseconds(0)) break;
    }
  }
  processes.kill();
}

}  // namespace

bool Supervisor::admit(pid_t command, const std::function<void()>& wake_wrapper) {
  const auto has_time = [this] { return read_lease() > terminate_lead(lease_.ttl); };
  if (!has_time()) return false;
  set_kill_at(last_kill_at_);
  deadlines_.command = command;
  wake_wrapper();
  // The wrapper covers a stall from here on, but not one that happened since the first check.
  return has_time();
}

bool Supervisor::supervise(const AwaitEvents& await_events, const ProcessTree& processes) {
  for (milliseconds limit{0};;) {
    const Events events = await_events(limit);
    const milliseconds safe_for = read_lease();
    if (safe_for <= milliseconds(0)) {
      terminate_after_loss(processes);
      return false;
    }
    if (events.has_command_exited) return true;
    set_kill_at(last_kill_at_);
    const milliseconds until_sigterm = safe_for - terminate_lead(lease_.ttl);
    if (until_sigterm <= milliseconds(0) || events.is_wrapper_gone) {
      terminate_until(now_, deadlines_, processes);
      return false;
    }
    // Often enough that the wrapper sees each renewal long before it would take over.
    limit = std::min({until_sigterm, lease_.ttl / 10, kLongestWait});
  }
}

milliseconds Supervisor::read_lease() {
  // The clock is read first, so that a stall between the two reads cannot postpone the deadline.
  const BootClock::time_point before = now_();
  const milliseconds safe_for = lease_.safe_for();
  if (safe_for > milliseconds(0))
    last_kill_at_ = std::max(last_kill_at_, before + safe_for - kill_lead(lease_.ttl));
  return safe_for;
}

void Supervisor::terminate_after_loss(const ProcessTree& processes) {
  set_kill_at(now_() + kGraceAfterLoss);
  bool is_confirmed = true;
  terminate_until(now_, deadlines_, processes, [&] {
    const BootClock::time_point asked = now_();
    // The request blocks, so it is sent only if it returns before the last deadline.
    if (!is_confirmed || asked + kConfirmationTimeout > last_kill_at_) return;
    is_confirmed = lease_.is_token_confirmed();
    set_kill_at(is_confirmed ? asked + kGraceAfterConfirmation
                             : std::min(asked + kGraceAfterLoss, deadlines_.kill_at.load()));
  });
}

void Supervisor::set_kill_at(BootClock::time_point time) {
  const BootClock::time_point kill_at = std::min(time, last_kill_at_);
  deadlines_.kill_at = kill_at;
  deadlines_.takeover_at = kill_at + kill_lead(lease_.ttl) / 2;
}

bool supervise_guard(const ReadClock& now, const Deadlines& deadlines, const GuardProcess& guard,
                     const ProcessTree& processes) {
  for (milliseconds limit{0};;) {
    const GuardProcess::State state = guard.await_event(limit);
    if (state == GuardProcess::State::kFinished) return true;
    if (state == GuardProcess::State::kDead) break;
    // The clock is read first, so that a wrapper that was stopped here does not act on an old deadline.
    const BootClock::time_point time = now();
    limit =
        deadlines.command == 0 ? kLongestWait : std::min(deadlines.takeover_at.load() - time, kLongestWait);
    if (limit <= milliseconds(0)) {
      guard.kill();
      break;
    }
  }
  if (deadlines.command != 0) terminate_until(now, deadlines, processes);
  return false;
}

}  // namespace holdfast::cli
