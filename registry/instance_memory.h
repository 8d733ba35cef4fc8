#pragma once

#include <cstddef>
#include <string_view>

#include "registry/instance.h"

/// Estimates of the memory that the registry's rows use, in bytes. See state/memory_use.h.
namespace holdfast::registry {

std::size_t memory_bytes(std::string_view service, const Instance& instance);
/// A maintenance flag or a departure.
std::size_t mark_memory_bytes(const InstanceKey& instance);

}  // namespace holdfast::registry
