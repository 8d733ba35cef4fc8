#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/time.h"
#include "node/fair_order.h"
#include "node/lifetime.h"
#include "node/ports/loop.h"

namespace holdfast::node {

/// Runs tasks for a few milliseconds in each turn of the loop, so that heartbeats do not wait. The accounts
/// get equal shares of the cost, and so do the connections of each account. The tasks of one owner keep their
/// order. Long work is cut into slices, each of which adds the next.
class FairTaskQueue {
 public:
  /// The caller chooses the numbers.
  struct Owner {
    // NOLINTNEXTLINE(google-explicit-constructor): a queue without accounts needs only the connection
    Owner(std::uint64_t connection_in = 0, std::uint64_t account_in = 0, std::uint64_t client_in = 0)
        : connection(connection_in), account(account_in), client(client_in) {}

    std::uint64_t connection;
    std::uint64_t account;
    std::uint64_t client;  ///< only for report_time()
  };

  /// `at_a_time`: an owner's tasks run together up to that cost, so that their responses leave in one write.
  /// `has_room`: whether a task of that cost may start. After it has returned false, resume() must follow.
  explicit FairTaskQueue(Executor& executor, std::size_t at_a_time = 1,
                         std::function<bool(std::size_t)> has_room = {})
      : executor_(executor), at_a_time_(at_a_time), has_room_(std::move(has_room)) {}
  FairTaskQueue(const FairTaskQueue&) = delete;
  FairTaskQueue& operator=(const FairTaskQueue&) = delete;

  /// `cost`: in any unit that is the same for all tasks of this queue, such as bytes. At least one.
  void add(const Owner& owner, std::size_t cost, Callback<void()> task);
  /// For a running task whose size was not known in advance. The sum of its charges replaces the cost that it
  /// was added with. That cost should be a high estimate, because it still decides when the task starts.
  void charge(std::size_t cost) { charged_ += cost; }
  void resume();

  /// A request passes through several turns of the loop, and waits for the queue's tasks in each. Short turns
  /// therefore protect the latency of other accounts, at a small cost in throughput.
  void shorten_turns_until(Instant end) { short_turns_until_ = end; }
  /// `report` receives Owner::client and the time that its tasks took.
  void report_time(std::function<void(std::uint64_t, Duration)> report) { report_ = std::move(report); }

  bool is_running() const { return is_running_; }
  bool empty() const { return accounts_.empty(); }
  /// The number of owners that have tasks, or were served recently.
  std::size_t owners() const;

 private:
  struct Task {
    std::size_t cost;
    Callback<void()> run;
  };
  struct Connection {
    std::deque<Task> tasks;
    std::uint64_t client = 0;
  };
  using Connections = FairOrder<Connection>;

  void run();
  bool may_serve_next() const { return !empty() && (!has_room_ || has_room_(accounts_.next().cost)); }
  /// Runs at most `most` tasks of one connection. Returns: their number.
  int serve_next(int most);

  Executor& executor_;
  const std::size_t at_a_time_;
  const std::function<bool(std::size_t)> has_room_;
  std::function<void(std::uint64_t, Duration)> report_;
  FairOrder<Connections> accounts_;
  std::vector<Connections*> served_;  // in this turn
  std::size_t charged_ = 0;           // by the running task
  Instant short_turns_until_ = Instant::min();
  bool is_running_ = false;
  bool posted_ = false;
  Lifetime lifetime_;
};

}  // namespace holdfast::node
