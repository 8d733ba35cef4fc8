#pragma once

#include <vector>

#include "base/result.h"
#include "node/ports/member_report.h"
#include "raft/types.h"

/// What the responses of its former peers mean for a forced recovery. Pure.
namespace holdfast::server {

/// The members that `self` asks, in the order of the reports below.
std::vector<raft::Member> former_peers(const raft::Membership& membership, MemberId self);

/// Errors: kMemberExists if forcing a new cluster could leave two clusters running.
Result<void> check_former_peers(const node::MemberReport& self, const raft::Membership& membership,
                                const node::MemberReports& reports);

}  // namespace holdfast::server
