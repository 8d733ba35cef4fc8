#include "rpc/events/cluster_monitor.h"

#include <algorithm>
#include <utility>

#include "rpc/service_context.h"

namespace holdfast::rpc {

namespace {

constexpr milliseconds kMonitorInterval{100};
// A member notices a silent leader after one election timeout. An election then has this long to succeed.
constexpr milliseconds kElectionAllowance{1000};

bool is_same_entry(const MemberEntry& a, const MemberEntry& b) {
  return a.member == b.member && a.role == b.role && a.client_endpoint == b.client_endpoint;
}

}  // namespace

ClusterMonitor::Observer::Observer(ClusterMonitor& monitor, node::FairTaskQueue::Owner connection,
                                   Callback<void()> changed)
    : monitor_(monitor), connection_(connection), changed_(std::move(changed)) {
  if (!monitor_.next_poll_) monitor_.poll();
  place_ = monitor_.observers_.insert(monitor_.observers_.end(), this);
}

void ClusterMonitor::poll() {
  next_poll_ = context_.loop.after(kMonitorInterval, [this] {
    // A timer must not be destroyed by its own task.
    context_.loop.post(lifetime_.guard([this] {
      if (!observers_.empty()) return poll();
      next_poll_.reset();
      leaderless_since_.reset();
    }));
  });
  const bool leader_changed = update_leader();
  if (!update_members() && !leader_changed) return;
  for (Observer* const observer : observers_) {
    context_.answers.add(observer->connection_, 1,
                         observer->lifetime_.guard([observer] { observer->changed_(); }));
  }
}

bool ClusterMonitor::update_leader() {
  const Instant now = context_.loop.now();
  const std::optional<Duration> leaderless = context_.node.leaderless();
  if (!leaderless) {
    leaderless_since_.reset();
  } else if (!leaderless_since_) {
    // While a silent leader is still known, the election has not started yet.
    leaderless_since_ = context_.node.leader() ? now : now - *leaderless;
  }
  const bool is_lost = leaderless_since_ && now - *leaderless_since_ >= kElectionAllowance;
  return std::exchange(is_leader_lost_, is_lost) != is_lost;
}

bool ClusterMonitor::update_members() {
  Result<MemberList> list = ListMembers{.serializable = true}.look(context_);
  if (!list) return false;
  if (list->leader == members_.leader && std::ranges::equal(list->members, members_.members, is_same_entry))
    return false;
  members_ = *std::move(list);
  members_.last = {};
  for (MemberEntry& entry : members_.members) entry.match = {};
  ++members_version_;
  return true;
}

}  // namespace holdfast::rpc
