#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "cli/keys/key_changes.h"
#include "holdfast/client.h"

/// Divides the changes of an import or a rollback into transactions.
namespace holdfast::cli {

using ChangeOrder = std::vector<std::reference_wrapper<const KeyChange>>;
using Changes = std::span<const ChangeOrder::value_type>;

enum class Ordering : std::uint8_t {
  kByKey,
  /// Spreads the changes that free memory among the others. Parts that do not grow pass even above a quota.
  kBalanced,
  /// Needs the least room, but a renamed key is missing until a later part is written.
  kFreeingFirst,
};
/// Requires: the changes are in order of key.
ChangeOrder ordered(const std::vector<KeyChange>& changes, Ordering ordering);

/// Acquiring a key and attaching it to a lease both change its revision, so the comparisons also protect a
/// key that became held after it was read. There is no else branch: with a read for each key, 10,000 changes
/// could exceed the size of a message.
client::Transaction guarded(Changes changes);

/// Calls `send` with consecutive parts until it fails. After kLimitExceeded, it continues with smaller parts.
client::Result<void> for_each_part(Changes changes, const std::function<client::Result<void>(Changes)>& send);

}  // namespace holdfast::cli
