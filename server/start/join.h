#pragma once

#include <functional>
#include <vector>

#include "base/endpoint.h"
#include "base/logging.h"
#include "base/result.h"
#include "net/encryption.h"
#include "net/event_loop.h"
#include "server/options/options.h"
#include "storage/identity.h"

/// How a new member comes into a running cluster: it asks any of its members who takes part, finds itself
/// among them, and begins with an empty log, which the leader fills. Ref: docs/internals/design.md#membership
namespace holdfast::server {

/// A cluster as one of its members described it.
struct ClusterView {
  ClusterId cluster;
  raft::Membership membership;  ///< those who leave count as voters: this is to know whom to talk to
  std::vector<raft::Member>
      founders;  ///< names and peer addresses; empty: the one that answered has no record
};

/// Asks the endpoints, with `encryption`, in turn until one answers or `within` is over. Linearizable: who
/// was added before is in the answer. Errors: kUnavailable, with what the last one said.
///
/// `self`: name and peer address of the member that asks. One that was added at that address without a name,
/// as etcd's clients do, gets this one.
///
/// Logs the endpoints that it is waiting for.
Result<ClusterView> ask_cluster(net::EventLoop& loop, const std::vector<Endpoint>& endpoints, Duration within,
                                const net::Encryption& encryption, const raft::Member& self,
                                LogSink& logging);

/// Whether a member was added at the address of `self` without a name, and has not been named yet.
bool is_awaited(const raft::Membership& membership, const raft::Member& self);

/// For ask_cluster(). Without an address if the options give none that others can use.
raft::Member newcomer(const Options& options);

/// Asks the cluster that --join names; see ask_cluster().
using AskCluster = std::function<Result<ClusterView>(Duration within)>;

/// The member that the options describe, as the cluster knows it. Errors: kMemberNotFound: it was not added;
/// kMemberExists: under this name there is another data directory already; kInvalidArgument: the cluster has
/// another token than the options give, or it was added with another address.
Result<storage::Identity> joining_identity(const Options& options, const ClusterView& cluster);

}  // namespace holdfast::server
