#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/random.h"
#include "raft/core.h"

/// A small hostile world of cores: messages are lost, repeated and reordered, writes complete late, members
/// crash between any two steps and come back with what their disks had, or without a disk; logs are compacted
/// and checkpoints sent; who takes part changes all the time. Every promise is checked as it is made. All of
/// it follows from the seed.
namespace holdfast::raft::bench {

class World {
 public:
  explicit World(std::uint64_t seed);

  /// One random event.
  void step();
  /// From now on nothing goes wrong. Returns: did everybody agree within `time`, on a log that ends with an
  /// entry of the last leader's term?
  bool heals_within(Duration time);

  /// What was broken first; empty if nothing was.
  const std::string& broken() const { return broken_; }
  std::size_t committed_entries() const { return committed_.size(); }
  std::size_t answered_reads() const { return answered_reads_; }
  std::size_t elections() const { return leaders_.size(); }
  std::size_t membership_changes() const { return changes_; }
  std::size_t installed_checkpoints() const { return installs_; }
  std::size_t wiped_disks() const { return wiped_; }
  std::size_t older_copies() const { return older_copies_; }
  /// Those of them that know no other voter.
  std::size_t lone_copies() const { return lone_copies_; }

 private:
  /// What the store does, in order: a write of the core, or the installation of a checkpoint.
  struct Job {
    Persist write;
    std::optional<Snapshot> install;
  };
  struct Disk {
    std::vector<Entry> entries;  // behind base
    Index base;
    Term base_term;
    Membership membership;  // at base
    HardState state;
    Index checkpointable;     // applied, and durable: the checkpoint never runs ahead of the own log
    std::vector<RunId> runs;  // the starts that it remembers

    Index last() const { return base + entries.size(); }
    const Membership& newest_membership() const;
    bool holds(Index index, std::optional<Term> term) const;
  };
  struct Machine {
    std::unique_ptr<Core> core;
    std::string data_id;
    std::string voter;         // a disk that forgot its votes is another voter
    bool wiped = false;        // and not taken in again since
    bool rolled_back = false;  // to an older copy, and not trusted again since
    std::deque<Job> jobs;
    Disk disk;
    std::optional<Disk> copy;
    Disk forgotten;  // what the disk had when it was put back
    Index applied;
    std::map<std::uint64_t, Index> asked;  // question -> what was committed anywhere when it came in
    std::uint64_t next_question = 1;
  };

  void start(MemberId id);
  void crash(MemberId id);
  void step(MemberId id, Input input);
  void take(MemberId id, Output output);
  void complete_write(MemberId id);
  void store(Machine& machine, const Job& job);
  void connect(MemberId a, MemberId b);
  void send(MemberId from, const Message& message);
  void deliver(std::size_t which);
  void tick_those_due();
  void disturb();
  void partition();
  void ask(MemberId id);
  void compact(MemberId id);
  void wipe(MemberId id);
  void begin_without(MemberId id);
  void put_back(MemberId id);
  bool is_minority(MemberId id) const;
  bool is_known_to_lack(MemberId id, const std::vector<RunId>& runs) const;
  void look_whether_trusted();
  bool is_removed_copy(MemberId id) const;
  bool misleads_lone_voter(const PeerInfo& info, MemberId to) const;
  PeerInfo info_of(MemberId id, MemberId to) const;
  void change_membership();
  Membership some_target(const Membership& current);
  void send_checkpoint(MemberId from, MemberId to);
  void send_checkpoints();
  void take_checkpoint(MemberId id, const SnapshotChunk& chunk);
  bool agreed() const;

  void check_promise(const Machine& machine, const Message& message);
  void check_committed(Machine& machine, const Entry& entry);
  void check_leader(MemberId id, const Core& core);
  void check_read(Machine& machine, const Confirmed& answer);
  // world_rules.cc
  void check_help(const Machine& machine, const Message& vote);
  void check_elected(MemberId id, const Core& core);
  void check_counted(MemberId id, const Status& before, Index membership_before);
  void check_acknowledged(const Message& message, Index match_before);
  Index match_of(MemberId leader, MemberId follower) const;
  bool decided(const Membership& membership, const std::function<bool(MemberId)>& agrees) const;
  void fail(const std::string& what) {
    if (broken_.empty()) broken_ = what;
  }

  Random random_;
  Membership founders_;
  Instant now_ = Instant(milliseconds(0));
  std::map<MemberId, Machine> machines_;
  std::vector<Message> network_;
  std::vector<Message> late_;               ///< on a slow way: comes when nobody expects it any more
  std::map<MemberId, std::uint64_t> side_;  ///< of a partition; what is sent across it is lost
  bool hostile_ = true;

  std::map<Term, MemberId> leaders_;
  std::map<std::pair<std::string, Term>, MemberId> votes_;  // by data id: another disk is another voter
  /// What each request for a vote said of the voter's data id, and where the candidate's log ended.
  std::map<std::tuple<MemberId, MemberId, Term>, std::pair<std::string, Index>> requests_;
  std::vector<Entry> committed_;  // by anybody; committed_[i] has index i + 1
  std::size_t answered_reads_ = 0;
  std::size_t changes_ = 0;
  std::size_t installs_ = 0;
  std::size_t wiped_ = 0;
  std::size_t older_copies_ = 0;
  std::size_t lone_copies_ = 0;
  std::string broken_;
};

}  // namespace holdfast::raft::bench
