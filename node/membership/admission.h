#pragma once

#include <optional>
#include <string>
#include <variant>

#include "node/membership/member_pattern.h"
#include "node/ports/member_report.h"

/// How a process enters and leaves a cluster with automatic membership. Pure. In every function, `reports`
/// has one element per ordinal, and the process's own element is ignored.
///
///     empty --all ordinals are unwritten--> unwritten --first election--> written
///      | ^                                      |                          |   ^
///      | `------- another cluster exists -------'        the leader does   |   | the leader admits it, and
///      |                                                 not list it       v   | it sets its data aside
///      `--the leader admits it--> written                                 removed
///
/// Ref: docs/internals/design.md#auto-membership
namespace holdfast::node {

struct KeepWaiting {
  std::string reason;
};
/// Become an initial member of a new cluster.
struct Bootstrap {
  /// The report of an initial member whose cluster is to be bootstrapped. Nothing: choose a new cluster ID,
  /// with all ordinals below the member count as initial members.
  std::optional<MemberReport> proposal;
};
/// Start with an empty log as the member of this name in `leader.committed`.
struct Join {
  MemberReport leader;
};
using Admission = std::variant<KeepWaiting, Bootstrap, Join>;

/// For a process that is empty, or whose data belongs to a removed member.
Admission decide_admission(const MemberPattern& pattern, const MemberReport& self,
                           const MemberReports& reports);

/// For a running member. Returns: true if it was removed, or if it is unwritten and its cluster cannot start.
bool must_leave(const MemberPattern& pattern, const MemberReport& self, const MemberReports& reports);

/// Whether the membership lists this member, and has recorded no other data directory for it.
bool is_listed(const raft::Membership& membership, const MemberReport& member);

/// Returns: null if no member has this name.
const raft::Member* find_named(const raft::Membership& membership, const std::string& name);

}  // namespace holdfast::node
