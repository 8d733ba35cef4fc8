#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "server/options/options.h"

namespace holdfast::server {

/// The DNS name whose SRV records list the initial members.
std::string srv_name(const DiscoveryOptions& options);

/// Queries DNS once. Blocks for a few seconds if a DNS server does not respond.
/// Returns: the members in name order, or no members if the name does not exist. A member's name is the first
/// label of its target, or the complete target if that is an IPv4 address.
/// Errors: kUnavailable if the query fails; kInvalidArgument if the records are not a valid member list.
Result<std::vector<ClusterMember>> look_up_srv_members(const DiscoveryOptions& options);

}  // namespace holdfast::server
