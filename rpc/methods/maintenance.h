#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "node/condition.h"
#include "node/ports/backups.h"
#include "rpc/method.h"

/// What operators, and what watches over a cluster, ask of one member. None of it is passed on.
namespace holdfast::rpc {

class Loop;
struct MemberInfo;

struct Health {
  std::vector<node::Condition> conditions;  ///< that keep the member from doing its part; the gravest first
  bool is_stopping = false;
  bool knows_leader = false;
};
struct CheckHealth {
  using Declaration = Declare<"check_health", Health, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses&) const {}  // load balancers use it
  Result<Health> read(const node::Node& node) const;
};

/// The response refers to the components that keep the metrics. The protocol formats them.
struct ReadMetrics {
  using Declaration = Declare<"read_metrics", const MemberInfo*, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses&) const {}
  Result<const MemberInfo*> read(const MemberInfo& member) const { return &member; }
};

/// A number of everything that was ever applied here: equal on members that have applied as much.
struct StateDigest {
  std::uint64_t value = 0;
};
struct DigestState {
  using Declaration = Declare<"digest_state", StateDigest, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  Result<StateDigest> read(const node::Node& node) const;
};

/// A checksum over all keys as they were at a revision. It is the same on all members, whatever each has in
/// memory or on disk.
struct KeysHash {
  std::uint32_t value = 0;
  Revision at;
};
struct HashKeys {
  Revision at;  ///< zero: the newest that this member has

  using Declaration = Declare<"hash_keys", KeysHash, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kThisMember, /*serializable=*/true); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void start(Loop& loop, node::Node& node, node::FairTaskQueue& answers, Pending pending) const;
};

/// Answered once all that was applied here by now is in a checkpoint. That lets go of the log below it, and
/// of compacted history.
struct WriteCheckpoint {
  using Declaration = Declare<"write_checkpoint", state::Done, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void start(node::Node& node, Pending pending) const;
};

/// A backup that a member has made of its state. Its file is there as long as this.
class Backup {
 public:
  Backup(node::Backups& backups, node::BackupFile file) : backups_(backups), file_(std::move(file)) {}
  ~Backup() { backups_.release(file_.id); }
  Backup(const Backup&) = delete;
  Backup& operator=(const Backup&) = delete;

  const node::BackupFile& file() const { return file_; }
  /// See node::Backups.
  void read(std::uint64_t offset, std::size_t most_bytes, Callback<void(Result<Blob>)> done) const {
    backups_.read(file_.id, offset, most_bytes, std::move(done));
  }

 private:
  node::Backups& backups_;
  const node::BackupFile file_;
};
/// Of the member that is asked. Errors: those of node::Backups; kInvalidArgument if it makes none.
struct MakeBackup {
  bool serializable = false;    ///< of what it has; else it brings itself up to date first
  bool or_what_it_has = false;  ///< if it cannot do so in time: that may be all that is left
  bool for_etcd = false;        ///< see node::Backups::make_for_etcd()

  using Declaration = Declare<"make_backup", std::shared_ptr<const Backup>, Limits::kMessageSize,
                              Filter::kNone, Has::kCredentials>;
  Route route() const {
    return serializable ? Route::read(AnsweredBy::kThisMember, true) : Route::to(AnsweredBy::kThisMember);
  }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  Credentials credentials() const {
    return serializable ? Credentials::kLocalLogin : Credentials::kValidOnly;
  }
  void start(node::Node& node, const MemberInfo& member, Duration within, Pending pending) const;
};

}  // namespace holdfast::rpc
