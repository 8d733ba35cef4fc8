#pragma once

#include <cstddef>
#include <string>

#include "rpc/methods/clients.h"

/// Builds the report of `holdfast top`. `user` selects one user, or all clients if it is empty.
namespace holdfast::rpc {

/// The clients of this member, in no particular order.
ClientReport report_own_clients(const MemberInfo& member, const std::string& user, Instant now);

/// Adds the rows of another member to the matching rows.
void merge_report(ClientReport& report, const ClientReport& other);

/// Adds the leases and logins of each account. All members have the same, so call this once, after the
/// merges.
void add_replicated_use(ClientReport& report, const node::Node& node, const std::string& user);

/// Sorts each list, and keeps its first `limit` rows.
void rank_report(ClientReport& report, std::size_t limit);

}  // namespace holdfast::rpc
