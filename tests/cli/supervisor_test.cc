#include "cli/guard/supervisor.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "tests/catch.h"

using namespace holdfast;
using namespace holdfast::cli;

namespace {

constexpr long kNotYet = 1'000'000'000;

/// In milliseconds after a renewal. The lease is safe for 90% of its TTL.
struct Schedule {
  long ttl, sigterm, sigkill, takeover, safe;
};

Schedule any_schedule() {
  static_assert(limits::kMinLeaseTtl == milliseconds(100));
  return GENERATE(Schedule{100, 65, 85, 87, 90}, Schedule{119, 78, 102, 104, 107},
                  Schedule{300, 195, 255, 262, 270}, Schedule{1000, 650, 850, 875, 900},
                  Schedule{2000, 1300, 1700, 1750, 1800}, Schedule{10'000, 6500, 8500, 8750, 9000},
                  Schedule{20'000, 13'000, 17'500, 17'750, 18'000},
                  Schedule{60'000, 49'000, 53'500, 53'750, 54'000});
}

/// Every millisecond of a short period, or a hundred times of a long one. Includes `first` and `last`.
std::vector<long> times_between(long first, long last) {
  std::vector<long> times;
  for (long time = first; time < last; time += std::max(1L, (last - first) / 100)) times.push_back(time);
  times.push_back(last);
  return times;
}

/// Runs the guard's and the wrapper's loops on a simulated clock. All times are milliseconds after the grant.
/// COMMAND ignores SIGTERM, and no renewal succeeds unless the test sets it up.
class GuardedMachine {
 public:
  explicit GuardedMachine(long ttl) : ttl_(ttl) {}

  // What happens.
  long renewed_until = 0;       ///< renewals succeed every third of the TTL up to this time
  long loss_at = kNotYet;       ///< the client reports a loss
  long confirmed_until = 0;     ///< the cluster confirms the token before this time
  long silent_from = kNotYet;   ///< confirmations time out from this time on
  long confirmation_takes = 0;  ///< until the cluster is silent
  long command_exits_at = kNotYet;
  long wrapper_dies_at = kNotYet;
  long guard_stops_at = kNotYet;  ///< for good
  long suspended_at = kNotYet;    ///< the clock jumps by suspended_for, which does not shorten a wait
  long suspended_for = 0;
  std::function<void()> after_lease_read = [] {};
  std::function<void()> on_wake_wrapper = [] {};

  // What was observed.
  long time = 0;
  std::optional<long> sigterm_at;
  std::optional<long> sigkill_at;
  std::optional<long> guard_killed_at;
  std::vector<long> confirmations;
  bool was_overdue = false;  ///< the wrapper would have killed the running guard
  Deadlines deadlines;

  bool admit() { return supervisor_.admit(1, on_wake_wrapper); }

  /// Returns: whether COMMAND finished under the lock.
  bool run_guard() {
    REQUIRE(admit());
    const auto await_events = [this](milliseconds limit) {
      wait(limit.count(), std::min({loss_at, command_exits_at, wrapper_dies_at}));
      return Supervisor::Events{time >= command_exits_at, time >= wrapper_dies_at};
    };
    try {
      return supervisor_.supervise(await_events, processes());
    } catch (const GuardStopped&) {
      return false;
    }
  }

  /// Continues where the guard has stopped. The guard enters `state` at `state_at`.
  bool run_wrapper(GuardProcess::State state = GuardProcess::State::kRunning, long state_at = kNotYet) {
    guard_stops_at = kNotYet;
    const auto await_event = [&](milliseconds limit) {
      wait(limit.count(), state_at);
      return time >= state_at ? state : GuardProcess::State::kRunning;
    };
    const auto kill_guard = [this] { guard_killed_at = time; };
    return supervise_guard(clock(), deadlines, {await_event, kill_guard}, processes());
  }

 private:
  struct GuardStopped {};

  static BootClock::time_point instant(long at) { return BootClock::time_point(milliseconds(kNotYet + at)); }
  ReadClock clock() {
    return [this] { return instant(time); };
  }

  void wait(long limit, long event_at = kNotYet) {
    if (++waits_ > 10'000) FAIL("the loop does not end");
    const long end = std::max(time, std::min(time + limit, event_at));
    if (end >= guard_stops_at) {
      time = guard_stops_at;
      throw GuardStopped();
    }
    time = end;
    if (time >= suspended_at) time += std::exchange(suspended_for, 0);
    was_overdue = was_overdue || instant(time) >= deadlines.takeover_at.load();
  }

  milliseconds safe_for() {
    const long renewed_at = std::min(time, renewed_until) / (ttl_ / 3) * (ttl_ / 3);
    const long left = time >= loss_at ? 0 : std::max(0L, renewed_at + ttl_ * 9 / 10 - time);
    after_lease_read();
    return milliseconds(left);
  }

  bool is_token_confirmed() {
    const long asked = confirmations.emplace_back(time);
    wait(asked >= silent_from ? kConfirmationTimeout.count() : confirmation_takes);
    return asked < std::min(confirmed_until, silent_from);
  }

  ProcessTree processes() {
    const auto await_exit = [this](milliseconds limit) {
      wait(limit.count(), command_exits_at);
      return time >= command_exits_at;
    };
    const auto kill = [this] {
      if (time < command_exits_at) sigkill_at = time;
    };
    return {[this] { sigterm_at = time; }, await_exit, kill};
  }

  const long ttl_;
  int waits_ = 0;
  Supervisor supervisor_{
      clock(),
      {milliseconds(ttl_), [this] { return safe_for(); }, [this] { return is_token_confirmed(); }},
      deadlines};
};

}  // namespace

TEST_CASE("without renewals the guard sends SIGTERM and SIGKILL before the safe time") {
  const Schedule schedule = any_schedule();
  const long last_renewal = GENERATE(0, 1, 30) * (schedule.ttl / 3);
  CAPTURE(schedule.ttl, last_renewal);
  GuardedMachine machine(schedule.ttl);
  machine.renewed_until = last_renewal;
  CHECK_FALSE(machine.run_guard());
  CHECK(machine.sigterm_at.value_or(-1) == last_renewal + schedule.sigterm);
  CHECK(machine.sigkill_at.value_or(-1) == last_renewal + schedule.sigkill);
  CHECK_FALSE(machine.was_overdue);
  CHECK(machine.confirmations.empty());
}

TEST_CASE("a command that exits before SIGTERM is due has finished, and a later exit ends the grace period") {
  const Schedule schedule = any_schedule();
  const long late = GENERATE(0, 1);
  CAPTURE(schedule.ttl, late);
  GuardedMachine machine(schedule.ttl);
  machine.command_exits_at = schedule.sigterm + late;
  CHECK(machine.run_guard() == (late == 0));
  CHECK(machine.sigterm_at.has_value() == (late == 1));
  CHECK(machine.time == machine.command_exits_at);
}

TEST_CASE("a command whose exit is noticed after a loss has not finished under the lock") {
  GuardedMachine machine(10'000);
  machine.command_exits_at = machine.loss_at = 3333;
  CHECK_FALSE(machine.run_guard());
}

TEST_CASE("a command is started only if SIGTERM is not yet due") {
  const Schedule schedule = any_schedule();
  for (const long time : {schedule.sigterm - 1, schedule.sigterm, schedule.safe}) {
    CAPTURE(schedule.ttl, time);
    GuardedMachine late(schedule.ttl);
    late.time = time;
    CHECK(late.admit() == (time < schedule.sigterm));
    CHECK((late.deadlines.command != 0) == (time < schedule.sigterm));

    GuardedMachine stalled(schedule.ttl);
    stalled.on_wake_wrapper = [&] {
      CHECK(stalled.deadlines.command != 0);
      stalled.time = time;
    };
    CHECK(stalled.admit() == (time < schedule.sigterm));
  }
}

TEST_CASE("the grace period after a loss is 200 ms, and ends at the deadline of the last renewal") {
  const Schedule schedule = any_schedule();
  for (const long loss_at : times_between(1, schedule.sigterm)) {
    CAPTURE(schedule.ttl, loss_at);
    GuardedMachine machine(schedule.ttl);
    machine.loss_at = loss_at;
    machine.silent_from = loss_at % 2 == 0 ? 0 : kNotYet;
    REQUIRE_FALSE(machine.run_guard());
    REQUIRE(machine.sigterm_at.value_or(-1) == loss_at);
    REQUIRE(machine.sigkill_at.value_or(-1) == std::min(loss_at + 200, schedule.sigkill));
    REQUIRE(machine.confirmations.size() <= 1);
    REQUIRE_FALSE(machine.was_overdue);
  }
}

TEST_CASE("while the token is confirmed, the grace period lasts until the deadline of the last renewal") {
  const Schedule schedule = any_schedule();
  const long confirmation_takes = GENERATE(0, 199);
  CAPTURE(schedule.ttl, confirmation_takes);
  GuardedMachine machine(schedule.ttl);
  machine.renewed_until = schedule.ttl / 3;
  machine.loss_at = 2 * machine.renewed_until;
  machine.confirmed_until = kNotYet;
  machine.confirmation_takes = confirmation_takes;
  CHECK_FALSE(machine.run_guard());
  CHECK(machine.sigterm_at.value_or(-1) == machine.loss_at);
  CHECK(machine.sigkill_at.value_or(-1) == machine.renewed_until + schedule.sigkill);
  CHECK_FALSE(machine.was_overdue);
}

TEST_CASE("SIGKILL follows within 200 ms of the first confirmation that fails or times out") {
  const bool is_silent = GENERATE(false, true);
  for (const long fails_from : {3001, 3050, 3051, 8250, 8300, 8301, 8499}) {
    CAPTURE(is_silent, fails_from);
    GuardedMachine machine(10'000);
    machine.loss_at = 3000;
    machine.confirmed_until = fails_from;
    machine.silent_from = is_silent ? fails_from : kNotYet;
    CHECK_FALSE(machine.run_guard());
    const long next_check = (fails_from + 49) / 50 * 50;
    CHECK(machine.confirmations.back() == std::min(next_check, 8300L));
    CHECK(machine.sigkill_at.value_or(-1) == std::min(next_check + 200, 8500L));
    CHECK_FALSE(machine.was_overdue);
  }
}

TEST_CASE("when the wrapper dies, the guard terminates the command although renewals succeed") {
  const Schedule schedule = any_schedule();
  CAPTURE(schedule.ttl);
  GuardedMachine machine(schedule.ttl);
  machine.renewed_until = kNotYet;
  machine.wrapper_dies_at = schedule.ttl / 3 + 1;
  CHECK_FALSE(machine.run_guard());
  CHECK(machine.sigterm_at.value_or(-1) == machine.wrapper_dies_at);
  CHECK(machine.sigkill_at.value_or(-1) == schedule.ttl / 3 + schedule.sigkill);
}

TEST_CASE("a guard that wakes up late keeps its deadline, and sends only SIGKILL after the deadline") {
  const Schedule schedule = any_schedule();
  const long first_wait = std::min(schedule.ttl / 10, 1000L);
  for (const long wakes_at : {schedule.sigterm + 1, schedule.sigkill - 1, schedule.sigkill, schedule.safe - 1,
                              schedule.safe, schedule.ttl, 100 * schedule.ttl}) {
    CAPTURE(schedule.ttl, wakes_at);
    GuardedMachine machine(schedule.ttl);
    machine.suspended_at = 1;
    machine.suspended_for = wakes_at - first_wait;
    machine.confirmed_until = kNotYet;
    CHECK_FALSE(machine.run_guard());
    CHECK(machine.sigterm_at.value_or(-1) == (wakes_at < schedule.sigkill ? wakes_at : -1));
    CHECK(machine.sigkill_at.value_or(-1) == std::max(wakes_at, schedule.sigkill));
  }
}

TEST_CASE("a machine that is suspended during the grace period kills the command within 50 ms of resuming") {
  GuardedMachine machine(10'000);
  machine.loss_at = GENERATE(3000L, kNotYet);
  machine.confirmed_until = kNotYet;
  machine.suspended_at = 7001;
  machine.suspended_for = 60'000;
  CHECK_FALSE(machine.run_guard());
  CHECK(machine.sigkill_at.value_or(-1) == 67'050);
}

TEST_CASE("a stall between reading the lease and the clock does not postpone SIGKILL") {
  GuardedMachine machine(10'000);
  machine.after_lease_read = [&] {
    if (machine.time == 6500) machine.time += 1500;
  };
  CHECK_FALSE(machine.run_guard());
  CHECK(machine.sigkill_at.value_or(-1) == 8500);
}

TEST_CASE("the wrapper kills a stopped guard and the command before the safe time") {
  const Schedule schedule = any_schedule();
  const bool is_unlocked = GENERATE(false, true);
  for (const long stops_at : times_between(0, schedule.sigkill)) {
    CAPTURE(schedule.ttl, is_unlocked, stops_at);
    GuardedMachine machine(schedule.ttl);
    machine.guard_stops_at = stops_at;
    machine.loss_at = is_unlocked ? schedule.ttl / 3 : kNotYet;
    machine.confirmed_until = kNotYet;
    machine.run_guard();
    REQUIRE_FALSE(machine.sigkill_at);
    REQUIRE_FALSE(machine.run_wrapper());
    // The grace period that a confirmation grants is shorter than the rest of a long lease.
    const long margin = schedule.takeover - schedule.sigkill;
    const long expected = machine.confirmations.empty()
                              ? schedule.takeover
                              : std::min(machine.confirmations.back() + 500 + margin, schedule.takeover);
    REQUIRE(machine.guard_killed_at.value_or(-1) == expected);
    REQUIRE(machine.sigkill_at.value_or(-1) == expected);
    REQUIRE(expected < schedule.safe);
  }
}

TEST_CASE("when the guard dies, the wrapper sends SIGTERM and keeps the guard's deadline") {
  const Schedule schedule = any_schedule();
  CAPTURE(schedule.ttl);
  GuardedMachine machine(schedule.ttl);
  machine.renewed_until = kNotYet;
  machine.guard_stops_at = schedule.ttl / 2;
  machine.run_guard();
  CHECK_FALSE(machine.run_wrapper(GuardProcess::State::kDead, machine.time));
  CHECK(machine.sigterm_at.value_or(-1) == schedule.ttl / 2);
  CHECK(machine.sigkill_at.value_or(-1) == schedule.ttl / 3 + schedule.sigkill);
  CHECK_FALSE(machine.guard_killed_at);
}

TEST_CASE("the wrapper takes over within a second after the machine resumes") {
  GuardedMachine machine(60'000);
  REQUIRE(machine.admit());
  machine.suspended_at = 1;
  machine.suspended_for = 600'000;
  CHECK_FALSE(machine.run_wrapper());
  CHECK(machine.sigkill_at.value_or(-1) == 601'000);
}

TEST_CASE("the wrapper has no deadline and signals nothing while no command runs") {
  const auto state = GENERATE(GuardProcess::State::kFinished, GuardProcess::State::kDead);
  GuardedMachine machine(100);
  CHECK(machine.run_wrapper(state, 60'000) == (state == GuardProcess::State::kFinished));
  CHECK(machine.time == 60'000);
  CHECK_FALSE((machine.guard_killed_at || machine.sigterm_at || machine.sigkill_at));
}
