#pragma once

#include <vector>

#include "base/endpoint.h"
#include "base/logging.h"
#include "base/result.h"
#include "net/encryption.h"
#include "net/event_loop.h"
#include "server/start/identity.h"

/// How a new member comes into a running cluster: it asks any of its members who takes part, finds itself
/// among them, and begins with an empty log, which the leader fills. Ref: docs/internals/design.md#membership
namespace holdfast::server {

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

}  // namespace holdfast::server
