#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "node/lifetime.h"
#include "node/ports/checkpoint_store.h"
#include "node/ports/loop.h"
#include "state/machine.h"

namespace holdfast::node {

/// Which revisions this member can read, and what it takes to find them: the configuration's index of changes
/// (config/config_table.h, "The past") is loaded from the history after a start, in the background, and
/// shrinks with it.
///
///     started, exchanged --> loading --all packs looked at--> loaded
///                            reads of revisions that the history alone leads to wait
class PastIndex {
 public:
  /// What was read is kept for so long after the last read.
  static constexpr Duration kPinned = std::chrono::seconds(30);
  /// Reads extend that time by at most this much once the revision is compacted.
  static constexpr Duration kLongestPin = std::chrono::minutes(15);
  /// To forget takes a look at every key. Under load the history is compacted more often.
  static Duration trim_interval();

  PastIndex(state::Machine& machine, CheckpointStore& store, Loop& loop);

  /// The machine was loaded, or exchanged: begins to load what leads to its past.
  void start();
  /// Forgets what is not needed any more. Cheap if there is nothing to forget.
  void run();
  /// As run(), but does not wait for trim_interval() or for readers of compacted revisions.
  void trim_now();
  /// The index contains no compacted changes.
  bool is_trimmed() const { return !trimming_ && kept_from_ >= first_known(); }

  /// Errors: kCompacted, with the lowest revision that can be read; kFutureRevision; kCorrupt.
  Result<void> check(Revision at) const;
  /// Errors: kCorrupt if the index lacks changes from that revision on, because their pack is damaged.
  Result<void> check_intact(Revision from) const;
  /// The index contains every change at or after that revision.
  bool is_complete_from(Revision from) const {
    return exchanges_ > 0 && from >= kept_from_ && from > damaged_through_ &&
           (!loading_ || from > load_through_);
  }
  /// Runs `ready` once all changes after `at` are known, at once if they are.
  void when_loaded(Revision at, Callback<void()> ready);
  /// Somebody reads that revision, and is going to read on: it can be read for kPinned from here on.
  void pin(Revision at);
  /// The lowest revision whose change is needed.
  Revision needed() const;
  /// Rises when the machine is exchanged: what was found before may be another history's.
  std::uint64_t exchanges() const { return exchanges_; }

 private:
  struct Pin {
    Instant until;
    Instant limit;  ///< of `until`, counted from the last read before the compaction
  };

  /// By what all members have agreed on.
  Revision first_known() const { return machine_.first_known_change(); }
  void load(Revision from);
  void add(std::vector<config::PastChange> changes, std::size_t next, Revision from);
  void trim();

  state::Machine& machine_;
  CheckpointStore& store_;
  Loop& loop_;
  Revision load_through_;  // changes up to here are in the history only
  Revision damaged_through_;
  bool loading_ = false;
  std::uint64_t exchanges_ = 0;
  std::vector<Callback<void()>> waiting_;
  std::map<Revision, Pin> pinned_;
  Revision kept_from_;  // what the machine was told
  bool trimming_ = false;
  Instant trim_from_ = Instant::min();  // not before
  Lifetime lifetime_;
};

}  // namespace holdfast::node
