#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/limits.h"
#include "node/lifetime.h"
#include "node/watch/watch_hub.h"
#include "rpc/accounts/watch_budget.h"
#include "rpc/accounts/watcher_list.h"
#include "rpc/method.h"
#include "rpc/methods/cluster.h"
#include "state/access.h"

namespace holdfast::rpc {

class AuditLog;
class OpenRead;

using node::kWatchBatchBytes;

/// Counts the watches of each connection, and refers to the components that every watch uses.
/// Thread: the loop's.
class OpenWatches {
 public:
  OpenWatches(node::Node& node, Gate& gate, node::FairTaskQueue& answers, WatchBudget& budget,
              WatcherList& list, AuditLog* const& audit)
      : node_(node), gate_(gate), answers_(answers), budget_(budget), list_(list), audit_(audit) {}

  /// Counts a watch toward the connection's limit and the budget while the result exists.
  /// Errors: kLimitExceeded; those of WatchBudget::reserve().
  Result<std::shared_ptr<void>> count(const CallOptions& options, std::size_t name_bytes,
                                      WatchBudget::Priority priority = WatchBudget::Priority::kNormal,
                                      WatchBudget::Access access = WatchBudget::Access::kRestricted);
  /// Shared by the key watches of a connection. Requires: the connection has a counted watch.
  node::WatchPlace place_of(std::uint64_t connection);
  std::size_t connections() const { return connections_.size(); }

 private:
  friend class Watch;

  struct Connection {
    std::size_t count = 0;
    node::WatchPlace place = 0;  // zero: not assigned yet
  };

  node::Node& node_;
  Gate& gate_;
  node::FairTaskQueue& answers_;
  WatchBudget& budget_;
  WatcherList& list_;
  AuditLog* const& audit_;
  std::unordered_map<std::uint64_t, Connection> connections_;
};

/// A client's watch, whatever its protocol: it is the turn of its connection before the client is told.
/// Destroying it closes it. Thread: the loop's.
///
///     hub: there is something --> the connection's turn --> listener: takes it, or does so once there is
///     room
class Watch final : private node::WatchSink {
 public:
  class Listener {
   public:
    /// There is something to take; not told again until it was taken. May destroy the watch. Runs as a task
    /// of the fair queue, and reports what it sends with ProtocolContext::charge_bytes().
    virtual void ready() = 0;

   protected:
    ~Listener() = default;
  };

  /// `counted`: the result of OpenWatches::count(), if the watch counts toward the limit.
  Watch(const OpenWatches& watches, const Pending& call, std::shared_ptr<void> counted,
        std::vector<Use> uses);
  ~Watch() override;
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  /// From here on the listener hears, in the connection's turn.
  void tell(Listener& listener);
  /// It hears in a further turn, whether or not there is something.
  void tell_again();
  /// Both end the watch once its client may not read what it watches.
  node::ConfigBatch take_keys(std::size_t most_bytes);
  node::RegistryBatch take_instances(std::size_t most_bytes);
  /// Only the claims that the client requested, whose lease it owns, or whose lock it may read.
  /// Errors: the reason why the watch has ended.
  Result<node::ClaimsBatch> take_claims();
  /// Of a watch of keys: WatchHub::position().
  Revision position() const;
  /// The revision up to which every change of the keys or the instances has been taken.
  Revision delivered() const;
  /// For Config.reportValidation. Empty if the watch is not listed.
  std::string id() const;

 private:
  friend struct WatchClaims;
  friend struct WatchKeys;
  friend struct WatchService;

  void ready() override { tell_again(); }
  /// Adds the watch of a client to the list of watchers.
  void list(const std::string& name);
  std::optional<Error> lost_right();
  void audit_denial(const Error& denial);

  const OpenWatches& watches_;
  const node::FairTaskQueue::Owner share_;
  const std::shared_ptr<void> counted_;
  const std::shared_ptr<const Caller> caller_;  // owners: see CallOptions
  const Protocol protocol_;
  UserId user_;
  std::optional<std::string> audited_user_;  // set until a denial is audited, if there is an audit log
  const std::unique_ptr<OpenRead> read_;
  std::uint64_t judged_at_ = 0;        // a revision of the rights
  const std::shared_ptr<void> login_;  // Gate::hold()
  node::WatchId in_hub_ = 0;
  std::optional<WatcherList::Entry> listed_;
  Revision instances_taken_;
  Listener* listener_ = nullptr;
  bool is_told_early_ = false;  // before there was a listener
  node::Lifetime lifetime_;
};

struct OpenedWatch {
  std::shared_ptr<Watch> watch;  ///< owner: who asked for it
  Position before;               ///< of keys: what came up to here is not told
};

/// Opens a watch of keys at the member that is asked. Errors: kHistoryChanged; kLimitExceeded if the
/// connection has as many watches as it may.
struct WatchKeys {
  node::ConfigWatchOptions options;
  Position seen = {};      ///< where the client stood, if it goes on; compared with the history here
  bool is_counted = true;  ///< as one of its connection's; not if a call waits by it, and is counted itself
  WatchBudget::Priority priority = WatchBudget::Priority::kNormal;
  std::string client_name = {};

  static constexpr std::size_t kMaxFurtherRanges = 31;

  using Declaration = Declare<"watch_keys", OpenedWatch, Limits::kValidated, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kThisMember, /*serializable=*/true); }
  void add_uses(Uses& uses) const;
  Result<void> validate() const;
  std::size_t name_bytes() const;
  void start(node::Node& node, const Identity& identity, OpenWatches& watches, Duration within,
             Pending pending) const;
};

/// The same for the instances of a service.
struct WatchService {
  std::string service;           ///< empty: all
  ClusterId cluster = {};        ///< that was watched before; zero: none
  bool is_linearizable = false;  ///< this member brings itself up to date first
  bool routable = false;         ///< only the instances that receive traffic
  std::string client_name = {};

  using Declaration = Declare<"watch_service", OpenedWatch, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kThisMember, !is_linearizable); }
  void add_uses(Uses& uses) const { uses.names(How::kRead, What::kServices, service); }
  void start(node::Node& node, const Identity& identity, OpenWatches& watches, Pending pending) const;
};

/// The same for the claims of a group.
struct WatchClaims {
  lock::ClaimGroup group = 0;

  using Declaration = Declare<"watch_claims", OpenedWatch, Limits::kValidated, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { uses.login(); }  // Watch::take_claims() filters the claims
  Result<void> validate() const;
  void start(node::Node& node, const Identity& identity, OpenWatches& watches, Pending pending) const;
};

}  // namespace holdfast::rpc
