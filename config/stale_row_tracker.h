#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "config/key_value.h"
#include "config/rows.h"

namespace holdfast::config {

/// What the rows of a checkpoint still have to be told of the table. They may lag behind: the history, which
/// a checkpoint has whole, holds the changes that they lack, and who loads the checkpoint makes these once
/// more (redo). So a put keeps no account here, and rows are brought up when it pays: a few keys by name, or
/// in one walk over the whole table, in the order of its keys, once so many changes came that a page of the
/// checkpoint takes several of them.
///
///     level --changed()--> lagging --begin_few(), begin_all()--> walking --take() to the end--> level, or
///     lagging by what was changed meanwhile
///
/// A walk takes rows as they are when it comes by, and may go on over several checkpoints: what is changed
/// behind its back is newer than its beginning, up to which the rows stand when it has ended (a fuzzy
/// checkpoint). Ref: Mohan et al., ARIES (TODS 1992) §5.4; docs/internals/design.md#lagging-rows
class StaleRowTracker {
 public:
  /// nullopt: there is no such row any more.
  using Taken = std::pair<std::string, std::optional<KeyValue>>;

  /// The table was changed: a row was put, of so many bytes, or is about to be erased.
  void changed(std::size_t bytes) { changed_ += {1, bytes}; }
  void erased(const KeyValue& row);
  /// The checkpoint gets this row.
  void written(const KeyValue& row) { newest_taken_ = std::max(newest_taken_, row.mod_revision()); }

  /// Changes that the rows may lack, and the bytes of their keys and values.
  std::size_t lag() const { return changed_.count + lag_at_begin_.count; }
  std::size_t lag_bytes() const { return changed_.bytes + lag_at_begin_.bytes; }
  /// The rows lack nothing up to this revision.
  Revision through() const { return through_; }
  bool walking() const { return walking_; }

  /// Both begin a walk: `now` is the last revision that is in the table. Requires: not walking.
  /// `keys`: of all changes behind through().
  void begin_few(std::vector<std::string> keys, Revision now);
  void begin_all(Revision now);
  /// The next rows that the checkpoint is to hold, at most `most` of them and about kTakenBytes, which may be
  /// none before the walk has ended: it looks at no more than kLooks rows at a time. A row that is removed
  /// may not be in the image.
  std::vector<Taken> take(const Rows& rows, std::size_t most);
  /// The rows of these keys were taken for one checkpoint, in this order, but were not written. Their walk
  /// continues, and first removes the rows of all deleted keys.
  void put_back(std::vector<std::string> keys);

  /// The table is loaded from a checkpoint at `checkpoint`, whose rows lack nothing up to `through`.
  void loaded(Revision through, Revision checkpoint);
  /// All `changes` behind that were made once more; those that a row lacked were changed() besides. If there
  /// was none, the rows stand at the checkpoint: a walk takes them with changes from behind its beginning.
  void redone(std::size_t changes);

  static constexpr std::size_t kLooks = 1024;
  static constexpr std::size_t kTakenBytes = 1 << 20;

 private:
  struct Changes {
    std::size_t count = 0;
    std::size_t bytes = 0;
    Changes& operator+=(const Changes& more) {
      count += more.count;
      bytes += more.bytes;
      return *this;
    }
  };
  void begin(Revision now);
  void end();

  Changes changed_;       // since the last walk began
  Changes lag_at_begin_;  // of the walk that goes on
  Revision through_;
  Revision newest_taken_;            // no row of a later revision is in the checkpoint
  std::vector<std::string> erased_;  // that may be in the checkpoint, since the last walk began

  // As they were before the last walk ended, for put_back().
  Revision previous_through_;
  Changes previous_lag_;

  bool walking_ = false;
  Revision began_at_;
  std::vector<std::string> keys_;    // to be taken first, from the last on
  std::optional<std::string> next_;  // the walk goes on at this key, or behind it; none: not over the table
};

}  // namespace holdfast::config
