#pragma once

#include <cstddef>
#include <string>

#include "base/limits.h"
#include "config/key_value.h"
#include "lock/lock_table.h"
#include "registry/registry_table.h"

/// About what an answer takes in a message, in bytes: for keeping answers below a frame, whatever the
/// protocol.
namespace holdfast::rpc {

/// What is not paged is at most so large: it fits a frame, with what wire_bytes() leaves out.
constexpr std::size_t kMaxAnswerBytes = 3 * limits::kMiB;
static_assert(kMaxAnswerBytes < limits::kMaxClientFrameBytes);

std::size_t wire_bytes(const config::KeyValue& key, bool keys_only);
/// With what it replaced.
std::size_t wire_bytes(const config::Change& change);
std::size_t wire_bytes(const registry::Instance& instance);
std::size_t wire_bytes(const std::string& text);
std::size_t wire_bytes(const lock::Holder& holder);
std::size_t wire_bytes(const lock::Waiter& waiter);
/// Without its holders and waiters.
std::size_t wire_bytes_of_lock(const std::string& name);

}  // namespace holdfast::rpc
