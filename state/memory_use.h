#pragma once

#include <cstddef>
#include <string>

#include "config/rows.h"
#include "lock/claim.h"
#include "registry/instance.h"

/// Estimates of the memory that the items of the state use, including their indexes.
namespace holdfast::state {

std::size_t memory_bytes(const std::string& key, const config::Row& row);
std::size_t memory_bytes(const registry::InstanceKey& key, const registry::Instance& instance);
std::size_t memory_bytes(const std::string& lock, const lock::Holder& holder);
std::size_t memory_bytes(const std::string& lock, const lock::Waiter& waiter);
constexpr std::size_t kLeaseMemoryBytes = 250;

}  // namespace holdfast::state
