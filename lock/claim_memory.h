#pragma once

#include <cstddef>
#include <string_view>

#include "lock/change.h"
#include "lock/claim.h"
#include "lock/past_holders.h"
#include "lock/runs.h"

/// Estimates of the memory that locks use, in bytes. See state/memory_use.h.
namespace holdfast::lock {

/// A lock without its claims.
constexpr std::size_t kLockMemoryBytes = 450;

std::size_t memory_bytes(std::string_view lock, const Holder& holder);
std::size_t memory_bytes(std::string_view lock, const Waiter& waiter);
/// All claims on the lock.
std::size_t memory_bytes(std::string_view name, const Lock& lock);
std::size_t memory_bytes(const RunKey& key, const Run& run);
std::size_t memory_bytes(const PastHolder& holder);
/// What a new claim adds if none of its locks exists.
std::size_t memory_bytes(const Acquire& acquire);

}  // namespace holdfast::lock
