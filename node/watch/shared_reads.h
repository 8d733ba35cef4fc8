#pragma once

#include <cstddef>
#include <deque>
#include <memory>

#include "node/watch/watch_queue.h"

namespace holdfast::node {

/// The large results of checkpoint reads that watchers have not taken yet. The store can read faster than the
/// loop sends, so equal results must share their keys and values. Thread: the store's.
class SharedReads {
 public:
  /// Replaces `found` with a copy of an equal result, if there is one. Later calls can share the memory of
  /// `found` for as long as the caller keeps the returned pointer, which any thread may release.
  std::shared_ptr<const void> share(WatchQueue& found) {
    std::erase_if(results_, [](const auto& result) { return result.expired(); });
    for (const auto& weak : results_) {
      if (auto result = weak.lock(); result && *result == found) {
        found = *result;
        return result;
      }
    }
    if (results_.size() == kMaxResults) results_.pop_front();
    auto result = std::make_shared<const WatchQueue>(found);
    results_.push_back(result);
    return result;
  }

 private:
  static constexpr std::size_t kMaxResults = 64;

  std::deque<std::weak_ptr<const WatchQueue>> results_;  // oldest first
};

}  // namespace holdfast::node
