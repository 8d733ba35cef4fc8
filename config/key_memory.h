#pragma once

#include <cstddef>

#include "config/rows.h"

/// Estimates of the memory that keys use, in bytes. See state/memory_use.h.
namespace holdfast::config {

/// A live key, without its history.
std::size_t memory_bytes(std::size_t key_bytes, std::size_t value_bytes, bool has_lease);
/// A live key, or the row that a deleted key keeps until its history is compacted.
std::size_t memory_bytes(const KeyValue& key);
std::size_t memory_bytes(const KeyHistory& history);

/// What each change adds to the history of its key.
constexpr std::size_t kHistoryStepBytes = 12;

}  // namespace holdfast::config
