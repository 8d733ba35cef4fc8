#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>

#include "base/limits.h"

namespace holdfast::rpc {

/// One stream's share of the memory of the event that it is sending, for the response budget. Watchers that
/// stall at the same event split its size. Watchers that stall at different events each keep one in memory,
/// and are charged in full.
class EventShare {
 public:
  EventShare() = default;
  /// The changes take `change_bytes`, and each of the `encodings` takes about as much again.
  EventShare(const std::shared_ptr<const void>& event, std::size_t change_bytes, std::size_t encodings = 1)
      : event_(event), event_bytes_(std::min((1 + encodings) * change_bytes, kMaxChargedBytes)) {}

  std::size_t bytes() const {
    const auto streams = std::max(event_.use_count() - 1, 1L);  // one owner may be the cache
    return event_bytes_ / static_cast<std::size_t>(streams);
  }

 private:
  // A revision can be larger than the whole budget, and a client that reads must still be able to receive it.
  static constexpr std::size_t kMaxChargedBytes = 4 * limits::kMiB;

  std::weak_ptr<const void> event_;
  std::size_t event_bytes_ = 0;
};

}  // namespace holdfast::rpc
