#include "node/fair_task_queue.h"

#include <algorithm>

namespace holdfast::node {

namespace {

constexpr int kMaxTasksPerTurn = 64;
constexpr std::size_t kMaxSharesPerWaitingOwner = 16;
constexpr milliseconds kMaxTaskTimePerTurn{2};  // then no further task begins

}  // namespace

void FairTaskQueue::add(Owner owner, std::size_t cost, Callback<void()> task) {
  cost = std::max<std::size_t>(cost, 1);
  Share& share = shares_[owner];
  if (share.tasks.empty() && !share.is_served) {
    turns_.emplace(std::max(share.end, work_time_) + cost, owner);
  }
  share.tasks.push_back({cost, std::move(task)});
  resume();
}

void FairTaskQueue::resume() {
  if (turns_.empty() || std::exchange(posted_, true)) return;
  executor_.post(lifetime_.guard([this] { run(); }));
}

void FairTaskQueue::run() {
  const Instant end = executor_.now() + kMaxTaskTimePerTurn;
  int done = 0;
  while (may_serve_next() && done < kMaxTasksPerTurn && (done == 0 || executor_.now() < end)) {
    done += serve_next(kMaxTasksPerTurn - done);
  }
  forget_idle();
  posted_ = false;
  if (may_serve_next()) resume();
}

int FairTaskQueue::serve_next(int most) {
  const auto [end, owner] = *turns_.begin();
  turns_.erase(turns_.begin());
  Share& share = shares_.at(owner);
  const std::size_t estimate = share.tasks.front().cost;
  share.end = end - estimate;
  work_time_ = std::max(work_time_, share.end);
  share.is_served = true;  // the tasks may add to any share, this one too
  int done = 0;
  std::size_t cost = 0;
  for (; done < most && cost < at_a_time_ && !share.tasks.empty() && (done == 0 || may_begin(share));
       ++done) {
    Task task = std::move(share.tasks.front());
    share.tasks.pop_front();
    charged_ = 0;
    task.run();
    cost += charged_ > 0 ? charged_ : task.cost;
  }
  share.is_served = false;
  share.end += cost;
  if (!share.tasks.empty()) turns_.emplace(share.end + share.tasks.front().cost, owner);
  // With more than the estimate, the clock would pass the waiting tasks, and new tasks would wait for them
  // all.
  advance_clock(std::min(cost, estimate));
  return done;
}

/// Without this, a steady supply of new owners with cheap tasks would starve an expensive task.
void FairTaskQueue::advance_clock(std::uint64_t cost) {
  // Owners that were served recently count too, or the clock would pass the last tasks of a burst. Their
  // number is capped, because they are forgotten only when the clock advances.
  const std::size_t owners = std::min(shares_.size(), kMaxSharesPerWaitingOwner * (turns_.size() + 1));
  undivided_ += cost;
  work_time_ += undivided_ / owners;
  undivided_ %= owners;
}

/// Owners come and go. One that has had its share already must not come back as a new one at once.
void FairTaskQueue::forget_idle() {
  if (shares_.size() < 2 * turns_.size() + kMaxTasksPerTurn) return;
  std::erase_if(shares_, [this](const auto& entry) {
    return entry.second.tasks.empty() && (turns_.empty() || entry.second.end <= work_time_);
  });
}

}  // namespace holdfast::node
