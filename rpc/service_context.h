#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/counters.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/time.h"
#include "node/fair_task_queue.h"
#include "node/membership/member_pattern.h"
#include "node/node.h"
#include "node/ports/backups.h"
#include "node/ports/storage_use.h"
#include "node/ports/transport.h"
#include "rpc/auth/gate.h"
#include "rpc/call_options.h"
#include "rpc/catalog/probe_request.h"
#include "rpc/catalog/settings.h"
#include "rpc/catalog/view_cache.h"
#include "rpc/counters.h"
#include "rpc/events/cluster_monitor.h"
#include "rpc/events/event_cache.h"
#include "rpc/loop.h"
#include "rpc/methods/cluster.h"
#include "rpc/other_members.h"
#include "rpc/overload.h"
#include "rpc/reads/newest_changes.h"
#include "rpc/reads/parked_calls.h"
#include "rpc/reads/read_fence.h"
#include "rpc/server_statistics.h"
#include "rpc/stages/slow_calls.h"
#include "rpc/write_order.h"

namespace holdfast::rpc {

class AuditLog;
struct ResponsePacing;

/// Who a member is, to its clients.
struct Identity {
  ClusterId cluster;
  MemberId member;
  std::string name;
  std::string client_endpoint;
  std::vector<raft::Member> founders = {};  ///< of the cluster; empty: not known here
  bool members_use_tls = false;             ///< between each other
};

/// What a member says of its data directory, and makes from it.
struct DataDirectory {
  node::Backups* backups = nullptr;                 ///< null: it makes none
  std::function<node::StorageUse()> storage_use{};  ///< empty: it does not say
  // What its two databases count; null: nothing.
  const node::WriteCounters* log = nullptr;
  const node::WriteCounters* checkpoint = nullptr;
};

/// What clients may ask of this member, as its options say.
struct RequestLimits {
  std::size_t bytes = limits::kMaxRequestBytes;  ///< of keys and values in one write
  std::size_t operations = limits::kMaxTransactionOperations;
  /// Watches through etcd's API that ask for it are told their progress after so long without a change.
  Duration watch_progress = std::chrono::minutes(10);
  /// Streams through etcd's API that ask for a leader end after so long without one: three election timeouts.
  Duration leader_patience = milliseconds(2400);

  /// Of a client's message that has them.
  std::size_t frame_bytes() const {
    constexpr std::size_t kOther = limits::kMaxClientFrameBytes - limits::kMaxRequestBytes;
    return kOther + std::max(bytes, limits::kMaxRequestBytes);
  }
};

/// Owns the components that all calls on one member share, and outlives the calls. Code that needs only a few
/// of the components takes those as parameters.
struct ServiceContext {
  ServiceContext(Loop& loop_in, node::Node& node_in, Identity identity_in, DataDirectory data_directory_in,
                 OtherMembers& others_in, const RequestLimits& limits_in = {})
      : loop(loop_in),
        node(node_in),
        identity(std::move(identity_in)),
        data_directory(std::move(data_directory_in)),
        limits(limits_in),
        others(others_in),
        answers(loop_in, kAnswersAtATime),
        writes(loop_in),
        parked(loop_in, node_in, cluster_monitor),
        gate(loop_in, node_in, *this) {}

  /// Of one connection: reads of one key, or what costs as much.
  static constexpr std::size_t kAnswersAtATime = 32;

  // The member. Constant after construction.
  Loop& loop;
  node::Node& node;
  const Identity identity;
  const DataDirectory data_directory;
  const RequestLimits limits;
  OtherMembers& others;

  Overload overload;

  // The queues in which calls wait.
  node::FairTaskQueue answers;  ///< reads and watch events that are ready to run
  WriteAdmission writes;
  ResponsePacing* pacing = nullptr;  ///< set by ApiServer, for the protocols that use KJ
  ParkedCalls parked;
  ReadFence read_fence{loop, node};

  // State that watches and blocking reads share.
  NewestChanges newest_changes{node};
  /// The open watches of a connection, if it has any.
  struct Watches {
    std::size_t count = 0;
    node::WatchPlace place = 0;  ///< of the key watches; zero: not assigned yet
  };
  std::unordered_map<node::FairTaskQueue::Owner, Watches> watches;
  EventCache<KeyEvents> key_events;
  EventCache<InstanceEvents> instance_events;
  ClusterMonitor cluster_monitor{*this};

  std::optional<node::MemberPattern> member_pattern;  ///< set with automatic membership

  // Monitoring.
  Counters counters;
  SlowCalls slow_calls;
  ServerStatistics server;
  AuditLog* audit = nullptr;  ///< null: there is no audit log

  // Consul's API.
  ConsulSettings consul;
  ViewCache views{loop};
  Prober prober;  ///< empty: this member runs no checks

  Gate gate;  ///< makes calls of its own, so it is destroyed before the fields above

  /// Charges the running task of `answers` for the bytes that it has encoded or copied.
  void charge_bytes(std::size_t bytes) { answers.charge(1 + bytes / limits::kKiB); }

  /// For a new connection, whatever it speaks.
  std::shared_ptr<const Caller> admit(Caller caller) {
    caller.connection = ++last_connection_;
    return std::make_shared<const Caller>(std::move(caller));
  }

  // What every answer may say of this member. All else that a protocol wants to know is a request.
  Term term() const { return node.term(); }
  WallTime wall_time() const { return node.wall_time(); }
  Revision revision() const { return node.machine().revision(); }  ///< the newest that it has
  Revision first_watchable() const { return node.machine().first_watchable(); }
  bool has_users() const { return node.machine().auth().revision() != 0; }
  /// Zero: it knows none.
  MemberId leader() const {
    const auto known = node.leader();
    return known ? known->id : MemberId();
  }

  /// Work that goes on after its caller has gone, until it takes itself out. Uses all of the above.
  std::list<std::shared_ptr<void>> detached;

 private:
  std::uint64_t last_connection_ = 0;
};

}  // namespace holdfast::rpc
