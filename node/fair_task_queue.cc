#include "node/fair_task_queue.h"

#include <algorithm>

namespace holdfast::node {

namespace {

/// A turn ends at the first of these limits. The number of connections also bounds the work that the tasks
/// leave for later, such as writing to the sockets.
struct TurnLimits {
  Duration time;
  int connections;
};

constexpr int kMaxTasksPerTurn = 64;
constexpr TurnLimits kLongTurn{milliseconds(2), kMaxTasksPerTurn};
constexpr TurnLimits kShortTurn{std::chrono::microseconds(250), 8};

}  // namespace

void FairTaskQueue::add(const Owner& owner, std::size_t cost, Callback<void()> task) {
  auto& account = accounts_.at(owner.account);
  auto& connection = account.queue.at(owner.connection);
  std::deque<Task>& tasks = connection.queue.tasks;
  tasks.push_back({std::max<std::size_t>(cost, 1), std::move(task)});
  connection.queue.client = owner.client;
  if (tasks.size() == 1 && !connection.is_served) {
    account.queue.offer(connection, tasks.front().cost);
    accounts_.offer(account, account.queue.next().cost);
  }
  resume();
}

void FairTaskQueue::resume() {
  if (empty() || std::exchange(posted_, true)) return;
  executor_.post(lifetime_.guard([this] { run(); }));
}

std::size_t FairTaskQueue::owners() const {
  std::size_t count = 0;
  for (const auto& [id, account] : accounts_.entries()) count += account.queue.entries().size();
  return count;
}

void FairTaskQueue::run() {
  Instant now = executor_.now();
  const TurnLimits limits = now < short_turns_until_ ? kShortTurn : kLongTurn;
  const Instant end = now + limits.time;
  is_running_ = true;
  for (int tasks = 0, connections = 0;
       tasks < kMaxTasksPerTurn && connections < limits.connections && now < end && may_serve_next();
       ++connections) {
    const std::uint64_t client = accounts_.next().queue.next().queue.client;
    tasks += serve_next(kMaxTasksPerTurn - tasks);
    const Instant started = std::exchange(now, executor_.now());
    if (report_) report_(client, now - started);
  }
  is_running_ = false;
  for (Connections* const connections : served_) connections->forget_idle();
  served_.clear();
  accounts_.forget_idle();
  posted_ = false;
  if (may_serve_next()) resume();
}

int FairTaskQueue::serve_next(int most) {
  // The tasks may add further tasks, also for this owner.
  auto& account = accounts_.take();
  Connections& connections = account.queue;
  auto& connection = connections.take();
  std::deque<Task>& tasks = connection.queue.tasks;
  int done = 0;
  std::size_t cost = 0;
  for (; done < most && cost < at_a_time_ && !tasks.empty() &&
         (done == 0 || !has_room_ || has_room_(tasks.front().cost));
       ++done) {
    Task task = std::move(tasks.front());
    tasks.pop_front();
    charged_ = 0;
    task.run();
    cost += charged_ > 0 ? charged_ : task.cost;
  }
  connections.finish(connection, cost, tasks.empty() ? 0 : tasks.front().cost);
  accounts_.finish(account, cost, connections.empty() ? 0 : connections.next().cost);
  if (std::ranges::find(served_, &connections) == served_.end()) served_.push_back(&connections);
  return done;
}

}  // namespace holdfast::node
