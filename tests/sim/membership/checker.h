#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <vector>

#include "node/ports/member_report.h"
#include "tests/sim/membership/volume.h"

namespace holdfast::sim::automatic {

class Pod;
struct Site;

/// Checks the safety invariants. It shares no decision logic with node/membership.
class Checker {
 public:
  explicit Checker(Site& site) : site_(site) {}

  /// The cluster that has committed an entry. Zero before the first commit.
  ClusterId cluster() const { return cluster_; }
  /// The newest membership that a member has known to be committed, and that is not joint.
  const raft::Membership& committed() const { return committed_; }
  /// Whether committed() has this volume on record.
  bool is_recorded(const Volume& volume) const;
  std::size_t acknowledged_writes() const { return acknowledged_.size(); }

  void after_step(Volume& volume);
  /// A waiting process sends the inquiries whose responses can allow a bootstrap.
  void round_started(std::size_t ordinal) {
    has_asked_after_commit_.at(ordinal) = static_cast<bool>(cluster_);
  }
  void inquiry_sent(std::size_t ordinal, const node::MemberReport& inquiry);
  /// The process of `pod` is about to become this member.
  void admitted(const Pod& pod, const storage::Identity& member);
  void setting_aside(const Volume& volume);
  void write_acknowledged(const std::string& key) { acknowledged_.push_back(key); }
  /// `volume` serves a read that started after `writes` writes had been acknowledged.
  void read_served(const Volume& volume, std::size_t writes);

 private:
  void check_cluster(const Volume& volume);
  void check_change(const raft::Membership& next);
  void check_removal(const raft::Member& removed);
  void check_growth(const raft::Membership& next);
  std::size_t ordinal_of(const raft::Member& member) const;

  Site& site_;
  ClusterId cluster_;
  raft::Membership committed_;
  Index committed_index_;
  std::array<bool, raft::kMaxVoters> has_asked_after_commit_{};  // in the last round of each ordinal
  std::vector<std::string> acknowledged_;                        // the keys, in order
};

/// For example "n0=d10.1 n1=d11.1, learners n2=, size 3 (3 confirmed)".
std::string describe_members(const raft::Membership& membership);

}  // namespace holdfast::sim::automatic
