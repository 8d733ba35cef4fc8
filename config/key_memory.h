#pragma once

#include <algorithm>
#include <cstddef>

#include "config/rows.h"

/// Estimates of the memory that keys use, in bytes. See state/memory_use.h.
namespace holdfast::config {

/// The part of a large value's memory that the estimate of its key leaves out. An estimate includes half of a
/// second copy, but neither a delete nor the installation of a snapshot needs a second copy of such a value.
/// The rest is two thirds of the value, but never less than a smaller value counts.
constexpr std::size_t uncounted_bytes(std::size_t large_value_bytes) {
  constexpr std::size_t kMinCountedBytes = 768 + 768 / 8;
  const std::size_t bytes = large_value_bytes + large_value_bytes / 8;
  return bytes - std::min(bytes, std::max(kMinCountedBytes, large_value_bytes * 2 / 3));
}
inline std::size_t uncounted_bytes(const KeyValue& key) {
  return key.value_id() != 0 ? uncounted_bytes(key.value().size()) : 0;
}
/// A live key, without its history, and including uncounted_bytes().
std::size_t memory_bytes(std::size_t key_bytes, std::size_t value_bytes, bool has_lease);
/// A live key, or the row that a deleted key keeps until its history is compacted.
std::size_t memory_bytes(const KeyValue& key);
std::size_t deleted_key_bytes(std::size_t key_bytes);
std::size_t memory_bytes(const KeyHistory& history);
/// The most that one more change adds to this history.
std::size_t next_change_bytes(const KeyHistory& history);

/// What each change adds to the history of its key.
constexpr std::size_t kHistoryStepBytes = 12;

}  // namespace holdfast::config
