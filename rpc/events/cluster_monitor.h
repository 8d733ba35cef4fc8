#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>

#include "base/callback.h"
#include "base/time.h"
#include "node/fair_task_queue.h"
#include "node/freshness.h"
#include "node/lifetime.h"
#include "rpc/loop.h"
#include "rpc/methods/cluster.h"

namespace holdfast::rpc {

/// Reports changes of this member's freshness and of the membership to its streams and parked calls. One
/// timer serves all of them, and runs only while there are any. Thread: the loop's.
class ClusterMonitor {
 public:
  class Observer {
   public:
    /// `changed` runs in the connection's turn after the view has changed.
    Observer(ClusterMonitor& monitor, node::FairTaskQueue::Owner connection, Callback<void()> changed);
    ~Observer() { monitor_.observers_.erase(place_); }
    Observer(const Observer&) = delete;
    Observer& operator=(const Observer&) = delete;

    /// True if the member is behind, or has had no leader for longer than an ordinary election takes.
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

  /// Ends a stream whose client requires a leader, once the stream has been without one for
  /// RequestLimits::leader_patience.
  class Guard {
   public:
    /// `reads_state`: the stream also ends if the member is behind. `lost` runs at most once.
    Guard(ClusterMonitor& monitor, bool reads_state, Callback<void()> lost);
    ~Guard();
    Guard(const Guard&) = delete;
    Guard& operator=(const Guard&) = delete;

   private:
    friend ClusterMonitor;

    const Instant begun_;
    Callback<void()> lost_;
    std::list<Guard*>* list_;  // null after lost_ has run
    const std::list<Guard*>::iterator place_;
  };

  ClusterMonitor(Loop& loop, const MemberInfo& member, node::FairTaskQueue& answers, ParkedCalls& parked)
      : loop_(loop), member_(member), answers_(answers), parked_(parked) {}

  /// Whether the member has known no leader for an election timeout. An etcd follower trusts its old leader
  /// for as long, and most elections take milliseconds.
  bool lacks_leader() const;

  /// Starts the timer unless it is running.
  void start();

 private:
  void poll();
  static void end_guards(std::list<Guard*>& guards, Instant begun_until);
  /// Both return true if the view has changed.
  bool update_leader(const node::Freshness& freshness);
  bool update_members();

  Loop& loop_;
  const MemberInfo& member_;
  node::FairTaskQueue& answers_;
  ParkedCalls& parked_;
  std::list<Observer*> observers_;
  std::list<Guard*> reading_guards_, other_guards_;  // the oldest first
  std::optional<Instant> leaderless_since_;
  bool is_leader_lost_ = false;
  MemberList members_;
  std::uint64_t members_version_ = 1;
  std::unique_ptr<Loop::Timer> next_poll_;  // null: the view is not kept up to date
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc
