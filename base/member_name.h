#pragma once

#include <string>

#include "base/ids.h"
#include "base/result.h"

/// What a member is called, and the number that follows from it.
namespace holdfast {

/// Errors: kInvalidArgument, saying what a member's name may be.
Result<void> check_member_name(const std::string& name);

/// A digest, so that all members of a cluster work it out alike without asking anybody.
MemberId member_id(ClusterId cluster, const std::string& name);

/// The temporary name of a member that an etcd client has added by its address.
std::string name_for_address(const std::string& peer_address, bool is_to_vote);
bool is_name_for_address(const std::string& name, const std::string& peer_address);

}  // namespace holdfast
