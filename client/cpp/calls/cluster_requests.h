#pragma once

#include <kj/async.h>

#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/cpp/link/engine.h"
#include "holdfast/types.h"
#include "schema/api.capnp.h"

/// What a user asks of leases and the cluster. Thread: the I/O thread.
namespace holdfast::sdk {

kj::Promise<Result<std::vector<milliseconds>>> keep_alive(Engine& engine,
                                                          std::vector<client::LeaseId> leases);
kj::Promise<Result<client::LeaseInfo>> show_lease(Engine& engine, LeaseId lease);
kj::Promise<Result<std::vector<client::LeaseInfo>>> list_leases(Engine& engine);
/// Any member answers, also without a quorum.
kj::Promise<Result<client::ClusterStatus>> status(Engine& engine);
kj::Promise<Result<std::string>> who_am_i(Engine& engine);

/// Asks each endpoint over a connection of its own, all at once, for at most the call timeout.
kj::Promise<Result<std::vector<client::EndpointHealth>>> health(Engine& engine,
                                                                client::HealthOptions options);

std::vector<client::Condition> read_conditions(schema::Cluster::MemberStatus::Reader member);

}  // namespace holdfast::sdk
