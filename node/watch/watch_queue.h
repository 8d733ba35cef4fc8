#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "base/ids.h"
#include "config/key_value.h"

namespace holdfast::node {

/// Changes that a watcher of the configuration has still to take, in order. The newest revision may be there
/// in part.
class WatchQueue {
 public:
  /// `previous`: with what it replaced. Without, nothing holds that in memory for the watcher's sake, and it
  /// is not counted.
  void add(const config::Change& change, bool previous);
  bool empty() const { return changes_.empty(); }
  /// The revisions of the first and the last change. Requires: the queue is not empty.
  Revision first() const { return changes_.front().revision(); }
  Revision last() const { return changes_.back().revision(); }
  std::size_t bytes() const { return bytes_; }
  /// Takes out revisions below `end`, each whole, until they have about `most_bytes`; at least one, if any.
  std::vector<config::Change> take(Revision end, std::size_t most_bytes);
  /// Forgets what has this revision or a later one.
  void drop_from(Revision revision);

  friend bool operator==(const WatchQueue&, const WatchQueue&) = default;

 private:
  std::deque<config::Change> changes_;
  std::size_t bytes_ = 0;
};

}  // namespace holdfast::node
