#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.h"

namespace holdfast::session {

/// Where a watch stands, so that it can go on at another member without a gap and without a repetition, and
/// only in the history that it comes from.
///
/// A batch says which revision comes next; but the changes of one large revision may be cut in two batches,
/// and then a new member begins that revision anew: those of its changes that were delivered are skipped. All
/// members send the changes of a revision in the same order.
class WatchPosition {
 public:
  /// What a member compares with its own history before it goes on.
  struct Seen {
    ClusterId cluster;        ///< none: any
    Revision revision;        ///< the newest of which anything was delivered or passed over
    std::uint64_t epoch = 0;  ///< in which it was made; 0: not known, and not compared
    friend bool operator==(const Seen&, const Seen&) = default;
  };

  /// The watch covers `first` and later.
  explicit WatchPosition(Revision first) : next_(first) {}

  /// What to ask a member for.
  Revision next() const { return next_; }
  /// Nothing before the first member has begun to serve it.
  Seen seen() const;

  /// A member was asked to begin at next().
  void resumed() { to_skip_ = delivered_of_next_; }
  /// It does. `before`: what lies before next() there; counts only as long as nothing is known.
  void served(const Seen& before);

  /// Takes a batch with the revisions of its changes in order, and the epoch of the newest revision that is
  /// seen with it.
  /// Returns: how many changes at its beginning were delivered before and must be dropped.
  std::size_t take(const std::vector<Revision>& revisions, Revision next_revision, std::uint64_t epoch = 0);

 private:
  Revision next_;
  std::size_t delivered_of_next_ = 0;  ///< changes at revision next_ that were delivered
  std::size_t to_skip_ = 0;
  ClusterId cluster_;
  std::uint64_t epoch_ = 0;  ///< of seen().revision
};

}  // namespace holdfast::session
