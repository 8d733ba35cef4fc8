#pragma once

#include <cstddef>
#include <vector>

#include "registry/instance.h"

/// The rules for an instance that several workers share.
namespace holdfast::registry {

constexpr std::size_t kMaxWorkers = 256;

/// Returns: the leases of all workers, or the lease of an instance that is not shared, if it has one.
std::vector<LeaseId> leases_of(const Instance& instance);
bool has_share(const Instance& instance, LeaseId lease);

/// Adds a worker, or replaces its health report.
void put_share(Instance& instance, Share share);
/// Requires: another share remains.
void remove_share(Instance& instance, LeaseId lease);

/// The worst report, because any worker can receive the next connection. A worker that is still starting is
/// ignored once another worker has passed. Requires: the instance is shared.
const Share& deciding_share(const Instance& instance);

}  // namespace holdfast::registry
