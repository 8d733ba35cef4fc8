#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <unordered_map>
#include <utility>

#include "base/callback.h"
#include "base/time.h"
#include "node/lifetime.h"
#include "node/ports/loop.h"

namespace holdfast::node {

/// Work that could be done now, by whom it is for. In each turn of the loop a few milliseconds of it are
/// done, so that heartbeats do not wait; and each owner gets its share, by the cost of what it asks for, so
/// that nobody waits for all that another one asked for. Tasks of one owner keep their order. Who has much to
/// do cuts it into slices, each of which adds the next.
///
/// Tasks run in the order of their virtual finish times. The virtual clock advances by an equal share of the
/// work done, so a cheap task passes any number of expensive tasks of other owners.
/// Ref: Bennett, Zhang: Hierarchical Packet Fair Queueing Algorithms (SIGCOMM 1996), the clock of WF2Q+
class FairTaskQueue {
 public:
  /// A connection, a watcher. Numbers are the caller's.
  using Owner = std::uint64_t;

  /// `at_a_time`: an owner's tasks are done together up to that cost: what a connection is answered then
  /// leaves in one piece. `has_room`: may a task of that cost begin? When it says no, resume() must follow
  /// once it may; empty: always.
  explicit FairTaskQueue(Executor& executor, std::size_t at_a_time = 1,
                         std::function<bool(std::size_t)> has_room = {})
      : executor_(executor), at_a_time_(at_a_time), has_room_(std::move(has_room)) {}
  FairTaskQueue(const FairTaskQueue&) = delete;
  FairTaskQueue& operator=(const FairTaskQueue&) = delete;

  /// `cost`: in any unit that is the same for all tasks here; bytes, say. At least one.
  void add(Owner owner, std::size_t cost, Callback<void()> task);
  /// For a running task whose size was not known in advance. The sum of its charges replaces the cost that it
  /// was added with. That cost should be a high estimate, because it still decides when the task starts.
  void charge(std::size_t cost) { charged_ += cost; }
  void resume();
  bool empty() const { return turns_.empty(); }
  bool has_tasks(Owner owner) const {
    const auto share = shares_.find(owner);
    return share != shares_.end() && !share->second.tasks.empty();
  }
  /// That have tasks, or had their share lately.
  std::size_t owners() const { return shares_.size(); }

 private:
  struct Task {
    std::size_t cost;
    Callback<void()> run;
  };
  struct Share {
    std::deque<Task> tasks;
    bool is_served = false;
    std::uint64_t end = 0;  // of the last task that ran, in the time that shares are counted in
  };

  void run();
  bool may_begin(const Share& share) const { return !has_room_ || has_room_(share.tasks.front().cost); }
  bool may_serve_next() const {
    return !turns_.empty() && (!has_room_ || may_begin(shares_.at(turns_.begin()->second)));
  }
  /// Returns: how many tasks it did.
  int serve_next(int most);
  void advance_clock(std::uint64_t cost);
  void forget_idle();

  Executor& executor_;
  const std::size_t at_a_time_;
  const std::function<bool(std::size_t)> has_room_;
  std::unordered_map<Owner, Share> shares_;
  std::set<std::pair<std::uint64_t, Owner>> turns_;  // of those that have tasks, by the next one's end
  std::uint64_t work_time_ = 0;                      // the virtual clock
  std::uint64_t undivided_ = 0;                      // work that has not advanced the clock yet
  std::size_t charged_ = 0;                          // by the running task
  bool posted_ = false;
  Lifetime lifetime_;
};

}  // namespace holdfast::node
