#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "node/counters.h"
#include "node/lifetime.h"
#include "node/ports/log_store.h"
#include "node/ports/loop.h"
#include "node/ports/transport.h"
#include "raft/core.h"

/// Feeds the raft core and does what it says, in the one order that is safe: see Driver::carry_out().
namespace holdfast::node {

/// What the driver tells of; all of it on the loop, never from within the driver's own step.
class DriverListener {
 public:
  virtual ~DriverListener() = default;
  virtual void role_changed(const raft::RoleChanged& change) = 0;
  virtual void proposals_accepted(raft::Accepted where) = 0;
  virtual void proposals_refused(const Error& why) = 0;
  virtual void leadership_confirmed(std::uint64_t id, Index read_index) = 0;
  virtual void leadership_unconfirmed(std::uint64_t id) = 0;
  /// About how long the loop will stand still for that entry; zero if not long enough to matter.
  virtual Duration time_to_apply(const raft::Entry&) { return Duration(0); }
  /// A committed entry, in order, each exactly once.
  virtual void apply(const raft::Entry& entry) = 0;
  /// Some entries were applied; others may be left for later turns.
  virtual void slice_applied(Instant begun) = 0;
  /// More of the own log is durable.
  virtual void log_durable() = 0;
  /// See raft::Output::diverged. Nothing else of that step is done.
  virtual void diverged() = 0;
  /// Another membership is in force.
  virtual void membership_changed(const raft::Membership& membership) = 0;
  /// From the leader: of a checkpoint that this member needs.
  virtual void piece_received(MemberId from, raft::InstallSnapshot piece) = 0;
  /// From a follower that this leader sends a checkpoint.
  virtual void piece_answered(MemberId from, const raft::InstallReply& reply) = 0;
  /// More followers need a checkpoint.
  virtual void snapshot_needed() = 0;
};

class Driver {
 public:
  struct Ports {
    Loop& loop;
    LogStore& log_store;
    Transport& transport;
  };
  /// Entries applied in one turn of the loop, so that heartbeats never wait long.
  static constexpr std::size_t kApplySlice = 512;

  Driver(const raft::Options& options, raft::Restored restored, Ports ports, DriverListener& listener);
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;

  // Inputs of the core, see raft/core.h.
  void tick_if_due();
  void receive(raft::Message message);
  /// Answered by proposals_accepted() or proposals_refused() before it returns.
  void propose(std::vector<Blob> commands);
  void confirm_leadership(std::uint64_t id);
  /// To the best voter, if `to` is none. Errors: of the core.
  Result<void> transfer_leadership(MemberId to, raft::Handover why);
  /// Errors: of the core.
  Result<raft::Accepted> change_membership(raft::Membership target);
  void peer_connected(MemberId member, raft::PeerInfo info);
  void peer_greeted(raft::PeerInfo info);
  void peer_lost(MemberId member);
  /// Steps raft::Withdraw and applies all committed entries. Afterwards, the driver ignores every input and
  /// sends nothing.
  void withdraw();
  /// Also tells the log store. Does nothing if it was compacted further already.
  void compact(Index through);
  /// LogStore::keep_from().
  void keep_on_disk(Index first) { ports_.log_store.keep_from(first); }

  /// While an entry is being applied: steps raft::AnnounceCommit at the end of the slice.
  void announce_commit() { is_commit_urgent_ = true; }

  /// While on, nothing is applied: the machine is about to be another.
  void hold_applying(bool on);
  /// The same while this member waits for a checkpoint that is newer than its state.
  void hold_for_repair(bool on);

  // A checkpoint from the leader, see raft::BeginInstall.
  bool begin_install(const raft::Snapshot& snapshot);
  void abandon_install();
  /// The log has the checkpoint's last entry, committed and durable. Such a checkpoint is installed without
  /// begin_install(), and the log continues meanwhile.
  bool has_committed(const raft::Snapshot& snapshot) const;
  /// It is durable, and the machine is the one in it: what was to be applied up to there is in it.
  void installed(raft::Snapshot snapshot);

  /// To a follower, or to the leader, in the current term.
  void send(MemberId to, raft::Body body);
  void space_changed(raft::DiskSpace space);

  raft::Status status() const { return core_.status(); }
  raft::Role role() const { return core_.role(); }
  Term term() const { return core_.term(); }
  const raft::Membership& membership() const { return core_.membership(); }
  /// Empty if the membership does not list the member.
  std::string name_of(MemberId member) const;
  /// In force, or still so as far as what is applied goes: whoever is removed is to hear of it.
  raft::Membership everybody(Index applied) const;
  MembershipIndex membership_index() const {
    return {core_.membership_index(), core_.settled_membership_index()};
  }
  std::vector<raft::FollowerStatus> followers() const { return core_.followers(); }
  std::vector<std::string> awaited_founders() const { return names_of(core_.awaited_founders()); }
  std::vector<std::string> unsurveyed_voters() const { return names_of(core_.unsurveyed_voters()); }
  /// What a checkpoint at that index stands for; nothing if it lies below the log.
  std::optional<raft::Snapshot> snapshot_at(Index index) const;
  std::optional<Term> term_at(Index index) const { return core_.term_at(index); }
  Index held_by_all() const { return core_.held_by_all(); }
  std::size_t log_bytes() const { return core_.log_bytes(); }
  Index compaction_point(std::size_t bytes, Index limit) const {
    return core_.compaction_point(bytes, limit);
  }
  raft::DiskSpace disk_space() const { return core_.disk_space(); }
  raft::DiskSpace own_disk_space() const { return own_space_; }
  Instant deadline() const { return is_withdrawn_ ? kNever : core_.deadline(); }
  /// Of the entry that is being applied.
  LogTimes::Times log_times() const { return log_times_.applying(); }

 private:
  raft::Output step(raft::Input input);
  void carry_out(raft::Output output);
  void persist(raft::Persist persist);
  void apply_slice();
  void post_slice(void (Loop::*later)(Callback<void()>) = &Loop::post);
  bool may_apply_next() const;
  std::vector<std::string> names_of(const std::vector<MemberId>& members) const;
  /// Returns: true if the next entry takes long and the others have to hear first that it is committed.
  bool announce_long_work();

  // Constant after construction.
  const MemberId self_;
  const bool lacks_state_;
  Ports ports_;
  DriverListener& listener_;

  // Owned by the loop.
  raft::Core core_;
  std::deque<raft::Entry> committed_;  // not yet applied
  LogTimes log_times_;
  raft::DiskSpace own_space_ = raft::DiskSpace::kEnough;
  bool is_withdrawn_ = false;
  bool held_ = false;
  bool held_for_repair_ = false;
  bool applying_ = false;
  bool is_commit_urgent_ = false;
  bool slice_posted_ = false;
  Index announced_long_work_;  // of the newest such entry
  Lifetime lifetime_;
};

}  // namespace holdfast::node
