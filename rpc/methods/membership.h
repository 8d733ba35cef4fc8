#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "raft/types.h"

/// What a membership is to become, going by the one in force; pure. Whether it may become that now is for
/// the core to say: raft/inputs.h, ChangeMembership.
namespace holdfast::rpc {

/// The part that a member has or is to have.
enum class Standing { kNone, kLearner, kVoter };

Standing standing_of(const raft::Membership& membership, const std::string& name);
/// Errors: kMemberNotFound, naming those there are.
Result<raft::Member> member_named(const raft::Membership& membership, const std::string& name);
/// Errors: as member_named; kInvalidArgument if it is a learner, which cannot lead.
Result<raft::Member> voter_named(const raft::Membership& membership, const std::string& name);

/// A member can be added by its address alone, as etcd's clients do. Until the member starts, it has
/// the name from name_for_address().
bool is_named_for_address(const raft::Member& member);
/// Was it added by its address, to be a voter as soon as it has caught up? Known as long as it has that
/// address.
bool is_to_vote(ClusterId cluster, const raft::Member& member);

/// One that was added by this address alone gets the name, and keeps its id.
/// Errors: kInvalidArgument (the name or address is none), kMemberExists (the name or the address is taken).
Result<raft::Membership> with_learner(const raft::Membership& now, ClusterId cluster, const std::string& name,
                                      const std::string& peer_address);
/// Errors: kMemberNotFound, kInvalidArgument (a voter already, unless it was added to be a voter).
Result<raft::Membership> with_promoted(const raft::Membership& now, const std::string& name);
/// Errors: kMemberNotFound, kWouldLoseQuorum (the last voter).
Result<raft::Membership> without(const raft::Membership& now, const std::string& name);
/// `replacement`, a learner, takes over the part of `name`, which leaves.
/// Errors: kMemberNotFound, kMemberExists (the replacement is a voter).
Result<raft::Membership> with_replacement(const raft::Membership& now, const std::string& name,
                                          const std::string& replacement);
/// Errors: kInvalidArgument (the size is out of range), kNotEnabled (the membership is not automatic).
Result<raft::Membership> with_size(raft::Membership now, std::uint32_t size);

}  // namespace holdfast::rpc
