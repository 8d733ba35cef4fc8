#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/lifetime.h"
#include "node/ports/checkpoint_store.h"
#include "node/watch/range_index.h"
#include "node/watch/shared_reads.h"
#include "node/watch/watch_hub.h"
#include "node/watch/watch_queue.h"
#include "state/machine.h"

namespace holdfast::node {

/// Watchers of the configuration.
///
///                  caught up with the machine                    its queue grew over the bound: dropped
///     catching up ----------------------------> following       following ---------------------> catching up
///
/// One that follows is fed as commands are applied; one that catches up reads the history from its own place:
/// what is still in memory when it takes, what is older from the checkpoint, on the store's thread; a bounded
/// piece at a time.
class ConfigWatchers {
 public:
  /// Tells the hub that this watch has something to take.
  using Notify = std::function<void(WatchId)>;
  /// Unwanted changes that one take() skips, so that a watcher of one key in a long history stalls nobody.
  static constexpr std::size_t kScanSlice = 2048;
  /// For this long after a compaction, a watch that resumes still receives the compacted changes that are in
  /// memory. Otherwise a compaction would end every watch that happens to be reconnecting.
  static constexpr Duration kResumeGrace = std::chrono::seconds(10);
  /// Reads of the checkpoint that the store is given at a time. The store works in order of arrival, so more
  /// reads would delay the checkpoints, for which writes can wait.
  static constexpr std::size_t kMaxStoreReads = 8;

  ConfigWatchers(const state::Machine& machine, CheckpointStore& checkpoint_store, const PastIndex* index,
                 const Bounds& bounds, Notify notify);

  void open(WatchId id, ConfigWatchOptions options, Instant now);
  bool close(WatchId id);
  /// Requires: `id` is open.
  ConfigBatch take(WatchId id, std::size_t most_bytes, Instant now);
  Revision position(WatchId id) const { return position(watchers_.at(id)); }
  /// All of one revision, in order.
  void on_events(const state::Events& events);
  /// As WatchHub::replaced: nobody follows any more; each catches up from its own place, or ends if that was
  /// compacted.
  void replaced(Revision before);
  /// What waits for those that follow. What one reads that catches up is a bounded piece at a time.
  void count(Held& held) const;

  /// Tells those that had no change for as long as they said, or whose place was compacted. One alarm serves
  /// them all: due(). A change costs them nothing but a note of when it was.
  void run(Instant now);
  Instant due() const;

 private:
  struct Watcher {
    ConfigWatchOptions wanted;
    /// Everything below was queued or is not wanted.
    Revision next = {};
    /// Of the changes at `next`: a large revision is read in several steps, and taken when it is whole.
    std::size_t looked_at = 0;
    Revision matched_at = {};  // the latest revision for which on_events() examined it
    bool following = false;
    bool reads_compacted = false;  // but only from memory
    bool reading_checkpoint = false;
    bool holds_read = false;   // it counts in WatchGroup::reads
    bool awaits_read = false;  // it is in WatchGroup::waiting
    WatchQueue queue = {};
    std::shared_ptr<const void> shared_read = {};  // the result of SharedReads::share() for the queue
    std::optional<Error> ended = {};
    // Of those that want to hear of their progress.
    Instant told = {};         // when it took something last
    Revision resumes_at = {};  // by what it was told
    Instant turn = {};         // when run() looks at it; its place in turns_
    bool overdue = false;      // it has no turn before it takes
  };
  struct Reading;

  void catch_up(WatchId id, Watcher& watcher);
  void catch_up_on_demand(WatchId id, Watcher& watcher);
  bool is_over(Watcher& watcher) const;
  bool pass_over_compacted(Watcher& watcher) const;
  void end_without_previous(Watcher& watcher, Revision at) const;
  void scan_memory(Watcher& watcher, std::size_t most_bytes);
  /// Returns false if the watcher has to wait for other watchers of its group.
  static bool acquire_read(WatchId id, Watcher& watcher);
  void release_read(Watcher& watcher);
  bool skip_unchanged(Watcher& watcher) const;
  void read_checkpoint(WatchId id, Watcher& watcher);
  void start_reads();
  void checkpoint_read(WatchId id, Reading& reading);
  void follow(WatchId id, Watcher& watcher);
  void stop_following(WatchId id, Watcher& watcher);
  void fall_behind(WatchId id, Watcher& watcher, Revision current);
  bool must_fall_behind(const Watcher& watcher, const config::Change& last) const;
  Revision position(const Watcher& watcher) const;
  static Revision whole_below(const Watcher& watcher);
  static bool has_whole_revision(const Watcher& watcher);
  void set_turn(WatchId id, Watcher& watcher);
  bool must_report_progress() const;
  void report_progress(Instant now);
  Revision first_resumable(Instant now) const;

  const state::Machine& machine_;
  CheckpointStore& checkpoint_store_;
  const PastIndex* const index_;  // may be null
  const Bounds bounds_;
  Notify notify_;
  std::unordered_map<WatchId, Watcher> watchers_;
  RangeIndex following_;
  // Owners: this object, and the reads in progress.
  const std::shared_ptr<SharedReads> shared_reads_ = std::make_shared<SharedReads>();
  std::deque<std::pair<WatchId, std::shared_ptr<Reading>>> waiting_reads_;  // some watches may be closed
  std::size_t store_reads_ = 0;
  std::set<std::pair<Instant, WatchId>> turns_;  // of those that run() is to look at
  std::uint64_t replacements_ = 0;  // of the machine: what was asked of the history before is not to be used
  Revision compacted_;              // where the history began when run() looked last
  bool is_history_empty_;           // as of that time
  Revision compacted_before_;       // the previous value of compacted_
  Instant grace_ends_;
  Lifetime lifetime_;
};

}  // namespace holdfast::node
