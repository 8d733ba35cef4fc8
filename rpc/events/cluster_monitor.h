#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>

#include "base/callback.h"
#include "base/time.h"
#include "node/fair_task_queue.h"
#include "node/lifetime.h"
#include "rpc/cluster.h"
#include "rpc/loop.h"

namespace holdfast::rpc {

/// This member's view of the leader and the members, for streams that report changes. One timer serves all
/// streams of the member, and runs only while there is an observer. Thread: the loop's.
class ClusterMonitor {
 public:
  class Observer {
   public:
    /// `changed` runs in the connection's turn after the view has changed.
    Observer(ClusterMonitor& monitor, node::FairTaskQueue::Owner connection, Callback<void()> changed);
    ~Observer() { monitor_.observers_.erase(place_); }
    Observer(const Observer&) = delete;
    Observer& operator=(const Observer&) = delete;

    /// True if the member has had no leader for longer than an ordinary election takes.
    bool is_leader_lost() const { return monitor_.is_leader_lost_; }
    /// Without log positions, which change with every write.
    const MemberList& members() const { return monitor_.members_; }
    /// Increases whenever members() changes. It is never zero.
    std::uint64_t members_version() const { return monitor_.members_version_; }

   private:
    friend ClusterMonitor;

    ClusterMonitor& monitor_;
    const node::FairTaskQueue::Owner connection_;
    Callback<void()> changed_;
    std::list<Observer*>::iterator place_;
    node::Lifetime lifetime_;
  };

  explicit ClusterMonitor(ServiceContext& context) : context_(context) {}

 private:
  void poll();
  /// Both return true if the view has changed.
  bool update_leader();
  bool update_members();

  ServiceContext& context_;
  std::list<Observer*> observers_;
  std::optional<Instant> leaderless_since_;
  bool is_leader_lost_ = false;
  MemberList members_;
  std::uint64_t members_version_ = 1;
  std::unique_ptr<Loop::Timer> next_poll_;  // null: the view is not kept up to date
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc
