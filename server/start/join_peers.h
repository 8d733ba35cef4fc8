#pragma once

#include "base/result.h"
#include "node/node.h"
#include "server/options/options.h"
#include "server/start/join.h"
#include "server/start/lobby.h"

/// Joining with --join-peers. etcd's --initial-cluster lists only peer addresses, so the new member reads the
/// membership through inquiries at the peer port.
namespace holdfast::server {

/// Like ask_cluster(). Errors: kUnavailable if no leader responds in time; kInvalidArgument if the options
/// list no other member, or give this member no address.
Result<ClusterView> ask_peers(const Options& options, Duration within, Lobby& lobby);

/// On the leader, gives the inquirer's name to the member that was added at its address without a name. The
/// inquirer repeats its inquiry until the name is committed.
void name_awaited_member(node::Node& node, ClusterId cluster, const node::MemberReport& inquiry);

}  // namespace holdfast::server
