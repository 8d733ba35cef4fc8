#pragma once

#include <kj/async.h>

#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/cpp/link/engine.h"
#include "holdfast/end_reason.h"
#include "holdfast/types.h"
#include "schema/api.capnp.h"

/// The registry's calls. `sequence` orders the requests of a lease: see session::Lease.
/// Thread: the I/O thread.
namespace holdfast::sdk {

/// Registering is repeated without harm: the same instance under the same lease. `registered_at`: of an
/// earlier registration that ended without its owner's doing; see schema/api.capnp. `lease` zero: without
/// one.
kj::Promise<Result<Revision>> register_instance(Engine& engine, std::string service,
                                                client::Instance instance, LeaseId lease,
                                                Revision registered_at, Instant deadline, bool shared = false,
                                                std::uint64_t sequence = 0);
/// `lease` zero: whoever registered it; then it is stamped, for a repetition could hit a successor. With a
/// lease, an instance that is gone when an earlier attempt may have removed it counts as removed.
kj::Promise<Result<void>> deregister(Engine& engine, std::string service, std::string id, LeaseId lease,
                                     Instant deadline, std::uint64_t sequence = 0,
                                     const client::EndReason& reason = {});
/// `lease` zero: under any lease; then it is stamped, for a repetition could undo another's mark.
kj::Promise<Result<void>> mark_instance(Engine& engine, std::string service, std::string id,
                                        client::CheckResult result, LeaseId lease, Instant deadline,
                                        std::uint64_t sequence = 0);
kj::Promise<Result<std::vector<client::ServiceInfo>>> services(Engine& engine);
kj::Promise<Result<std::vector<client::Instance>>> resolve(Engine& engine, std::string service,
                                                           client::ResolveOptions options);

client::Instance instance_of(schema::Registry::Instance::Reader in);

}  // namespace holdfast::sdk
