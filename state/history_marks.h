#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/changed_rows.h"
#include "base/ids.h"
#include "base/time.h"
#include "config/key_value.h"

namespace holdfast::state {

/// How old the history of the configuration is below a revision, and how large: what a leader goes by when it
/// compacts. Replicated, so every leader compacts by the same figures, whatever its clock or its disk.
///
///     revisions:    ... 40 | 41 ... 97 | 98 ... 130
///     marks:               41          98            end()
///
/// docs/internals/design.md#compaction
class HistoryMarks {
 public:
  struct Mark {
    ClusterTime time{0};      ///< of the last change below it
    std::uint64_t bytes = 0;  ///< of all changes below it, counted from when the marks began

    friend bool operator==(const Mark&, const Mark&) = default;
  };
  using Table = std::map<Revision, Mark, std::less<>>;

  // All members must come to the same marks: DO NOT CHANGE.
  /// What a change counts for, besides its key, its value and the one that it replaced: with the numbers that
  /// go with them, and its place in the index of versions.
  static constexpr std::uint64_t kChangeBytes = 128;
  static constexpr std::uint64_t kBytes = 1 << 20;  ///< between two marks, or kTime
  static constexpr ClusterTime kTime = std::chrono::minutes(10);
  /// Where a longer history is kept, marks are further apart: that part of it. So there are some thousands.
  static constexpr int kParts = 1024;

  /// Nothing is known of what is below `next`, the revision to come, but that it is older than `now`.
  void begin(Revision next, ClusterTime now);
  /// These are appended to the history, all at one revision.
  void append(const std::vector<config::Change>& changes, ClusterTime now);
  /// The history begins with `first`. `last`: of the last change.
  void compact(Revision first, Revision last);

  /// The first one covers the revision with which the history begins, or is the first there is.
  const Table& all() const { return marks_; }
  /// As of now: behind the last change.
  const Mark& end() const { return end_; }

  // The checkpoint: see base/changed_rows.h.
  void load(Revision first, const Mark& mark) { marks_.insert_or_assign(first, mark); }
  void load_end(const Mark& end) { end_ = end; }
  ChangedRows<Revision, Mark>& changes() { return changes_; }
  std::size_t pending() const { return changes_.pending(); }

 private:
  static Mark min_spacing();
  bool is_due(ClusterTime now) const;
  void add(Revision first);
  void remove_first();

  Table marks_;  // by the first revision that is not below
  Mark end_;
  ChangedRows<Revision, Mark> changes_;
};

}  // namespace holdfast::state
