#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "node/membership/member_pattern.h"
#include "raft/types.h"

/// The membership changes that a leader makes without a request from an operator. Pure.
namespace holdfast::node {

struct PlannedChange {
  const char* action;  ///< for the log: promote, adopt, remove, confirm, admit or replace
  std::string member;  ///< empty if only a size changes
  raft::Membership target;
};

/// What the leader of a cluster with automatic membership knows besides the membership.
struct ClusterObservations {
  /// The number in each member's file, by name. Includes the leader's own number.
  std::map<std::string, std::size_t> member_counts;
  std::size_t own_count = 0;
  /// The ordinals of the processes that are asking for admission.
  std::set<std::size_t> applicants;
  /// The members that have not responded to the leader for a while.
  std::set<MemberId> silent;
  MemberId unused_id;
};

/// Both functions return the changes in order of preference. The core may reject a change, for example
/// because a learner lags, and the leader then tries the next change. Requires: `now` is committed and not
/// joint.
std::vector<PlannedChange> promotions(const raft::Membership& now);
std::vector<PlannedChange> automatic_changes(const MemberPattern& pattern, const raft::Membership& now,
                                             const ClusterObservations& observed);

/// One more than the highest ordinal in the membership, or zero.
std::size_t ordinals_in_use(const MemberPattern& pattern, const raft::Membership& membership);

}  // namespace holdfast::node
