#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "base/changed_rows.h"
#include "base/ids.h"

namespace holdfast::state {

/// Which history this is. Before a leader adds anything it begins an epoch, 64 random bits; all revisions up
/// to the next one are made in it. A copy of the data that was put back, or a cluster that was set up again,
/// goes on in epochs of its own, so a revision together with its epoch means the same changes wherever it is
/// found.
///
///     epochs_:   1 -> 8c01..   40 -> 51f3..   97 -> e2aa..        at(60) = 51f3..
///
/// docs/internals/design.md#epochs
class Epochs {
 public:
  using Table = std::map<Revision, std::uint64_t, std::less<>>;

  /// After so many leaders that added something, the oldest is forgotten: revisions of then have no epoch.
  static constexpr std::size_t kMost = 10'000;

  /// The next revision will be `first`. An epoch in which none was made leaves no trace.
  void begin(Revision first, std::uint64_t epoch);
  /// Returns: the epoch in which `revision` was made; 0 if that is not known.
  std::uint64_t at(Revision revision) const;
  /// A lease's id: the index of its grant, under some bits of the epoch. A client whose lease is only in a
  /// history that was given up must not meet another client's under the same number.
  /// `attempt`: after so many ids that are taken, because clients have chosen them. No other index leads to
  /// any of these ids, so none is given twice.
  LeaseId lease_granted_at(Index index, std::uint64_t attempt = 0) const;

  const Table& all() const { return epochs_; }
  // The checkpoint: see base/changed_rows.h.
  void load(Revision first, std::uint64_t epoch) { epochs_.insert_or_assign(first, epoch); }
  ChangedRows<Revision, std::uint64_t>& changes() { return changes_; }
  std::size_t pending() const { return changes_.pending(); }

 private:
  Table epochs_;  // by the first revision
  ChangedRows<Revision, std::uint64_t> changes_;
};

}  // namespace holdfast::state
