#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "node/node.h"
#include "tests/sim/clock.h"
#include "tests/sim/disk.h"
#include "tests/sim/links.h"
#include "tests/sim/network.h"
#include "tests/sim/schedule.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

class Service;

/// A member: a disk, and while it is up, a process with the real node in it.
/// How a member's event loop divides long tasks.
struct Turns {
  Duration length{};  ///< How long a posted task waits. Messages and disk results arrive meanwhile.
  std::size_t most_items = SIZE_MAX;  ///< See node::Loop::slice().
};

class Member {
 public:
  /// Sees what the process does.
  struct Observer {
    std::function<void(Member&)> after_step;
    std::function<void(const Member&, const std::optional<raft::HardState>&, const std::vector<raft::Entry>&)>
        before_write;
    std::function<void(const Member&, const raft::Message&)> before_send;
    /// It does not let that one in: a stranger, or not the disk on record.
    std::function<void(const Member&, MemberId, bool other_disk)> refused;
    /// Its process begins to dial the others, and they it.
    std::function<void(Member&)> started;
    /// May it start now? Else it is started again later.
    std::function<bool(const Member&)> may_start;
    std::function<Member*(MemberId)> find;
  };

  /// `founders`: as --cluster names them; none for one that is to join.
  Member(std::uint64_t number, Schedule& schedule, Clock clock, Network& network, Verdict& verdict,
         Random random, node::Options options, std::optional<raft::Membership> founders, DiskOptions disk,
         bool lax_links, Observer observer);
  ~Member();

  /// Requires: the process has not started.
  void set_turns(Turns turns) { turns_ = turns; }

  /// From 1 on, in the order in which members came.
  std::uint64_t number() const { return number_; }
  MemberId id() const { return options_.raft.self; }
  const std::string& name() const { return options_.name; }
  const node::Options& options() const { return options_; }
  /// The time on its own clock.
  Instant now() const { return clock_.now(); }
  Disk& disk() { return *disk_; }
  const Disk& disk() const { return *disk_; }
  /// Null while it is down.
  node::Node* node() const;
  /// Requires: it is up.
  Service& service();
  /// Of its disk.
  const std::string& data_id() const { return options_.raft.info.data_id; }
  /// Where others reach it: now and then another place after a start.
  const std::string& peer_address() const { return options_.raft.info.peer_address; }
  /// What the newest membership in its log is, committed or not.
  const raft::Membership& logged_membership() const;
  /// The same, of what is durable.
  const raft::Membership& durable_membership() const;
  bool up() const { return process_ != nullptr; }
  /// It is up and has loaded its state, so its client ports are open.
  bool serves() const { return up() && !options_.raft.lacks_state; }
  bool paused() const;
  /// What is left on its disk, as its process was told.
  raft::DiskSpace space() const;
  /// Its disk is damaged, and it will not start with it any more.
  bool refused() const { return refused_; }
  /// For people: "n1 leads in term 4, commit 17".
  std::string describe() const;
  std::uint64_t incarnation() const { return incarnation_; }

  /// Does nothing if it does not know yet which cluster it is of, or has been told that it is not wanted.
  void start();
  /// As kill -9 and a power failure at once.
  void crash();
  /// In what is on its disk. Requires: it is down.
  void flip_bit();
  /// See Disk::damage_last_commit().
  void damage_last_commit();
  /// The process notices that its files are gone, unless it is paused or has no state.
  void lose_files();
  bool has_lost_files() const;
  /// Hands over, writes a last checkpoint, ends.
  void stop();
  /// The process stands still; what comes for it waits.
  void pause();
  void resume();
  /// Installs the newest version, and restarts the process if it is running.
  void upgrade();

  /// Its disk is lost; it has an empty one now, with another id.
  void wipe();
  /// Its disk is away, and an empty one, with another id, in its place; until it comes back.
  void exchange_disk();
  void return_disk();
  bool disk_is_away() const { return away_ != nullptr; }
  /// It goes on with the one that it has.
  void keep_new_disk() { away_.reset(); }
  /// Does that disk of its hold the entry, or did it when it was lost or put back to an older copy?
  bool has_promised(const std::string& data_id, Index index, Term term) const;

  /// Keeps a copy of its disk. Requires: it is down.
  void keep_copy();
  /// Its disk is put back to that copy. Requires: it was kept, it is down.
  void put_back();
  /// It is started again with --accept-older-copy.
  void accept_older_copy();
  /// A clone of it, from that copy, goes on in its place; return_disk() ends that, and the original is the
  /// one that has forgotten. Requires: as put_back().
  void be_cloned();
  /// Its disk becomes a snapshot of the disk of `original`, which may be running. Requires: it was never
  /// started.
  void copy_disk_of(Member& original);
  /// From now on, every start announces this peer address.
  void fix_peer_address(std::string address);
  /// Also if the clone's disk was wiped: the original has missed what the clone has promised.
  bool is_clone() const { return away_ && away_is_original_; }
  /// The starts that its disk remembers, and that the one that is away does.
  const std::vector<raft::RunId>& runs() const { return runs_; }
  const std::vector<raft::RunId>& away_runs() const { return away_runs_; }
  /// The starts that the copy remembers; nothing: there is no copy.
  const std::optional<std::vector<raft::RunId>>& copy() const { return copy_; }
  bool copy_was_alone() const { return copy_ && copy_was_alone_; }
  /// Its disk is an older copy, and the log does not say yet that it has caught up.
  bool is_forgetful(const raft::Membership& committed) const;
  /// Its disk is a copy from when it was the only voter, as far as that disk knows, and the cluster has
  /// others.
  bool is_lone_copy(const raft::Membership& committed) const;
  bool has_identity() const { return identity_.has_value(); }
  /// Begins on its empty disk as --cluster says, though it may have begun before. Requires: it is a founder.
  void found() { identity_ = founders_; }
  bool is_founder() const { return founders_.has_value(); }
  /// What its empty disk begins with when it founds a cluster, from now on; null: with nothing.
  void restore_with(std::shared_ptr<const Backup> backup) { backup_ = std::move(backup); }
  /// Begins on its empty disk as --join does it, going by what the cluster says.
  void join(raft::Membership cluster);
  /// A majority has told it that it is not wanted.
  bool ended() const { return ended_; }
  /// It is to be started again all the same.
  void revive() { ended_ = false; }

  // Connections: see links.h.
  Greeting greeting() const;
  void hear(const Greeting& from, raft::Message message);
  /// A connection is made, if it lets that one in.
  void meet(const Greeting& other);
  void lose(MemberId other);
  bool talks_to(const Greeting& other) const;
  void refused_by(MemberId other, bool other_disk);

  /// Runs `what` in the process as soon as it can; never if it dies before.
  void run(Callback<void()> what);
  /// As run(), for `incarnation` only.
  void run_if(std::uint64_t incarnation, Callback<void()> what);

 private:
  class Process;
  raft::PeerInfo info_of(const Greeting& other) const;
  void connected(const Greeting& other);
  void refuse(const Greeting& other);

  DiskEvents disk_events();
  void disk_failed();
  void cannot_start(const Error& error);
  void start_again();
  void exit_and_restart(const char* reason);
  void end_process();
  void draw_run();
  const raft::Membership& newest_membership(const StoredLog& log) const;
  void begin_with_other_data();

  const std::uint64_t number_;
  Schedule& schedule_;
  const Clock clock_;
  Network& network_;
  Verdict& verdict_;
  Random random_;
  node::Options options_;
  const std::optional<raft::Membership> founders_;
  std::shared_ptr<const Backup> backup_;      // owners: the other founders and the world too
  std::optional<raft::Membership> identity_;  // who took part when its disk was new
  const bool lax_links_;
  Turns turns_;
  std::uint64_t disk_number_ = 1;
  std::uint64_t exchanges_ = 0;
  std::multimap<std::string, StoredLog> lost_;  // by data id
  const DiskOptions disk_options_;
  std::unique_ptr<Disk> disk_;
  std::unique_ptr<Disk> away_;
  std::uint64_t disks_ = 1;             // that it has had
  std::uint64_t away_number_ = 0;       // of the disk that is away
  bool away_is_original_ = false;       // of a clone
  std::vector<raft::RunId> runs_;       // what its disk remembers
  std::vector<raft::RunId> away_runs_;  // what that one does
  std::optional<raft::Membership> away_identity_;
  std::optional<std::vector<raft::RunId>> copy_;
  bool copy_was_alone_ = false;  // it knows no other voter
  std::size_t put_back_at_ = 0;  // so many starts it remembered then
  std::size_t away_put_back_at_ = 0;
  std::shared_ptr<const raft::PeerInfo> info_;
  Observer observer_;
  std::uint64_t incarnation_ = 0;
  bool has_fixed_address_ = false;
  bool ended_ = false;
  bool refused_ = false;
  std::unique_ptr<Process> process_;
};

}  // namespace holdfast::sim
