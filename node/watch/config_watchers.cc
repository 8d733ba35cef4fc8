#include "node/watch/config_watchers.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/seeded_bug.h"
#include "node/earliest.h"
#include "node/history/change_finder.h"
#include "node/history/past_index.h"
#include "node/watch/watch_group.h"
#include "state/history.h"

namespace holdfast::node {

namespace {

constexpr Revision kNoRevision(UINT64_MAX);

// How often on_events() may examine watchers again for the same command. Further watchers fall behind and
// read the history in their own turns, so applying a command never costs changes times watchers.
constexpr std::size_t kMatchesPerCommand = 32'768;
constexpr std::size_t kMatchesPerChange = 4;
// Examining this many keys takes about as long as one read of the history.
constexpr std::size_t kMaxKeysToSkip = 2048;

/// It replaced something that is not known: older versions did not keep it, or it was too much.
bool lacks_previous(const ConfigWatchOptions& wanted, const config::Change& change) {
  return wanted.previous && !change.before && (!change.is_put() || change.version() > 1);
}

/// A cluster that was founded with a backup goes on so far above it, in an epoch of its own. What was seen in
/// between was another cluster's. Ref: docs/internals/design.md#restore
bool may_be_another_clusters(Revision seen, const state::Machine& machine) {
  constexpr std::uint64_t kFarAbove = std::uint64_t{1} << 32;
  const state::Epochs& epochs = machine.epochs();
  const auto behind = epochs.all().upper_bound(seen);
  if (behind == epochs.all().begin()) return true;  // that epoch was forgotten
  // A restored cluster starts its first epoch only with its first write.
  const Revision end = behind == epochs.all().end() ? machine.revision().next() : behind->first;
  return end.value() - std::prev(behind)->first.value() >= kFarAbove;
}

}  // namespace

/// What a watcher reads in the checkpoint. Owners: the store's thread, then the loop.
struct ConfigWatchers::Reading {
  const ConfigWatchOptions wanted;
  const std::uint64_t replacements;
  /// What memory lacked at the beginning is in the checkpoint; what comes into the checkpoint later may be
  /// missed.
  const Revision covered;
  const Revision from;
  const std::size_t most_bytes;
  Revision next = from;
  WatchQueue found = {};
  std::shared_ptr<const void> shared = {};  ///< see SharedReads
  std::size_t bytes = 0;
  bool to_the_end = true;
  Revision lacking = {};  ///< that change lacks what it replaced
  std::optional<Error> corrupt = {};

  /// Returns: where to read on; zero: not now.
  Revision look_at(const HistoryRow& row) {
    to_the_end = false;
    if (row.is_damaged()) {
      corrupt = damaged_history(row.first);
      return {};
    }
    Result<std::vector<config::Change>> changes =
        state::decode_history(row.changes, wanted.further_ranges.empty() ? wanted.range : config::KeyRange());
    if (!changes) {
      corrupt = changes.error();
      return {};
    }
    for (config::Change& change : *changes) {
      if (change.revision() < next || !wanted.wants(change)) continue;
      // Further revisions would stay in the queue for as long as the client does not read.
      if (found.bytes() >= kWatchBatchBytes && change.revision() != found.last()) {
        next = change.revision();
        return {};
      }
      if (lacks_previous(wanted, change)) {
        lacking = change.revision();
        return {};
      }
      if (Result<void> loaded = load_values(change, {.replaced = wanted.previous}, row); !loaded) {
        next = change.revision();
        found.drop_from(next);
        corrupt = std::move(loaded).error();
        return {};
      }
      found.add(change, wanted.previous && !HOLDFAST_SEEDED_BUG(past_changes_lack_what_they_replaced));
    }
    next = std::max(next, row.last.next());
    bytes += row.changes.size();
    to_the_end = std::max(bytes, found.bytes()) < most_bytes;
    return to_the_end ? next : Revision();
  }
};

ConfigWatchers::ConfigWatchers(const state::Machine& machine, CheckpointStore& checkpoint_store,
                               const PastIndex* index, const Bounds& bounds, Notify notify)
    : machine_(machine),
      checkpoint_store_(checkpoint_store),
      index_(index),
      bounds_(bounds),
      notify_(std::move(notify)),
      compacted_(machine.first_watchable()),
      is_history_empty_(machine.revision() && compacted_ > machine.revision()) {}

void ConfigWatchers::open(WatchId id, ConfigWatchOptions options, Instant now) {
  Watcher& watcher = watchers_[id];
  watcher.wanted = std::move(options);
  if (watcher.wanted.group) ++watcher.wanted.group->watches;
  const Revision from = watcher.wanted.from;
  watcher.next = watcher.resumes_at = std::max(from, Revision(1));
  if (watcher.wanted.stays_resumable) watcher.resumes_at = std::min(watcher.next, machine_.revision());
  if (HOLDFAST_SEEDED_BUG(watch_resumes_one_too_late) && from > Revision(1)) watcher.next = from.next();
  watcher.told = now;
  watcher.reads_compacted = watcher.wanted.resumes && watcher.next >= first_resumable(now) &&
                            !may_be_another_clusters(watcher.next, machine_);
  set_turn(id, watcher);
  catch_up(id, watcher);
}

Revision ConfigWatchers::first_resumable(Instant now) const {
  return now < grace_ends_ ? compacted_before_ : compacted_;
}

bool ConfigWatchers::close(WatchId id) {
  const auto found = watchers_.find(id);
  if (found == watchers_.end()) return false;
  if (found->second.following) stop_following(id, found->second);
  turns_.erase({found->second.turn, id});
  Watcher closed = std::move(found->second);
  watchers_.erase(found);
  if (closed.wanted.group) --closed.wanted.group->watches;
  release_read(closed);
  return true;
}

ConfigBatch ConfigWatchers::take(WatchId id, std::size_t most_bytes, Instant now) {
  Watcher& watcher = watchers_.at(id);
  if (!watcher.following && !has_whole_revision(watcher) && !is_over(watcher)) {
    scan_memory(watcher, most_bytes);
  }

  ConfigBatch batch;
  batch.changes = watcher.queue.take(whole_below(watcher), most_bytes);
  if (watcher.following) watcher.next = std::max(watcher.next, machine_.revision().next());
  batch.next = position(watcher);
  if (HOLDFAST_SEEDED_BUG(watch_progress_overtakes_changes)) batch.next = machine_.revision().next();
  if (!batch.changes.empty() || watcher.overdue) watcher.told = now;
  if (std::exchange(watcher.overdue, false)) {
    // One whose start is still to come has not come anywhere.
    batch.progress = batch.changes.empty() && batch.next <= machine_.revision().next();
    set_turn(id, watcher);
  }
  if (!batch.changes.empty()) watcher.resumes_at = batch.changes.back().revision().next();
  if (batch.progress)
    watcher.resumes_at = watcher.wanted.stays_resumable ? batch.next.previous() : batch.next;

  if (has_whole_revision(watcher)) {
    notify_(id);
    return batch;
  }
  batch.ended = watcher.ended;
  if (!watcher.reading_checkpoint) release_read(watcher);
  if (watcher.following || watcher.ended) return batch;
  if (batch.changes.empty()) {
    catch_up(id, watcher);
  } else {
    catch_up_on_demand(id, watcher);
  }
  return batch;
}

void ConfigWatchers::on_events(const state::Events& events) {
  std::vector<WatchId> overfull;
  std::size_t matches_left = kMatchesPerCommand;
  for (const config::Change& change : events.keys) {
    matches_left += kMatchesPerChange;
    following_.for_each(change.key(), [&](WatchId id) {
      Watcher& watcher = watchers_.at(id);
      if (std::exchange(watcher.matched_at, change.revision()) == change.revision()) {
        if (matches_left == 0) return overfull.push_back(id);
        --matches_left;
      }
      if (change.revision() < watcher.next || !watcher.wanted.wants(change)) return;
      if (watcher.queue.empty()) notify_(id);
      watcher.queue.add(change, watcher.wanted.previous);
      if (must_fall_behind(watcher, change)) overfull.push_back(id);
    });
    // At once: a command may change a million keys, and thousands may watch them all.
    for (const WatchId id : std::exchange(overfull, {})) fall_behind(id, watchers_.at(id), change.revision());
  }
}

void ConfigWatchers::replaced(Revision before) {
  ++replacements_;
  for (auto& [id, watcher] : watchers_) {
    if (!watcher.following) continue;  // it looks again when it takes, or when its history comes
    stop_following(id, watcher);
    // What is queued was told of and is right; after it, and after all that was seen, history goes on.
    watcher.next = std::max(watcher.next, before.next());
    if (watcher.queue.empty()) catch_up_on_demand(id, watcher);
  }
}

void ConfigWatchers::fall_behind(WatchId id, Watcher& watcher, Revision current) {
  notify_(id);  // when it takes, it reads from its place
  watcher.next = watcher.queue.empty() ? std::max(watcher.next, current) : watcher.queue.first();
  if (HOLDFAST_SEEDED_BUG(slow_watcher_loses_its_queue)) watcher.next = machine_.revision();
  watcher.queue = {};
  stop_following(id, watcher);
}

bool ConfigWatchers::must_fall_behind(const Watcher& watcher, const config::Change& last) const {
  if (lacks_previous(watcher.wanted, last)) return true;  // reading on, it finds that out
  if (HOLDFAST_SEEDED_BUG(slow_watcher_keeps_its_queue)) return false;
  const std::size_t watches = watcher.wanted.group ? watcher.wanted.group->watches : 1;
  const std::size_t share = bounds_.watch_queue_bytes * WatchGroup::kMaxFullQueues / watches;
  return watcher.queue.bytes() > std::min(bounds_.watch_queue_bytes, share);
}

void ConfigWatchers::count(Held& held) const {
  held.watches += watchers_.size();
  for (const auto& [id, watcher] : watchers_) {
    if (!watcher.following) continue;
    held.largest_watch_queue_bytes = std::max(held.largest_watch_queue_bytes, watcher.queue.bytes());
  }
}

void ConfigWatchers::catch_up(WatchId id, Watcher& watcher) {
  if (is_over(watcher) || has_whole_revision(watcher)) {
    notify_(id);
  } else if (watcher.next > machine_.revision()) {
    follow(id, watcher);
  } else if (watcher.next < machine_.history().first_in_memory()) {
    read_checkpoint(id, watcher);
  } else {
    notify_(id);  // it is read when it is taken
  }
}

/// Like catch_up(), but defers a read of the checkpoint to the next take(). The client may have stopped
/// reading, and queued changes count against no budget.
void ConfigWatchers::catch_up_on_demand(WatchId id, Watcher& watcher) {
  if (watcher.next < machine_.history().first_in_memory()) return notify_(id);
  catch_up(id, watcher);
}

/// Of a watcher that catches up. Compacted history can still be in the checkpoint, but may be incomplete.
bool ConfigWatchers::is_over(Watcher& watcher) const {
  const Revision first = machine_.first_watchable();
  if (HOLDFAST_SEEDED_BUG(watch_passes_over_what_was_compacted)) watcher.next = std::max(watcher.next, first);
  const bool is_spared = watcher.reads_compacted && watcher.next >= machine_.history().first_in_memory();
  if (!watcher.ended && watcher.next < first && !is_spared && !pass_over_compacted(watcher)) {
    watcher.queue.drop_from(watcher.next);
    watcher.ended =
        Error{Errc::kCompacted,
              "revision " + std::to_string(watcher.next.value()) +
                  " has been compacted; read the keys again, then watch from the revision after that read",
              first};
  }
  return watcher.ended.has_value();
}

/// A watch of one key needs no history to know that it has missed nothing: the key is as it was at the
/// watch's place, or the first change since is left and says that it replaced that. A deleted key leaves no
/// trace.
bool ConfigWatchers::pass_over_compacted(Watcher& watcher) const {
  const config::KeyRange& range = watcher.wanted.range;
  if (!range.is_one_key() || may_be_another_clusters(watcher.next, machine_)) return false;
  std::vector<config::PastKey> found;
  machine_.config().find_at(range, watcher.next, 1, 1, found);
  if (found.empty()) return false;
  config::Change then = std::move(found.front().value);
  Revision next = machine_.revision().next();
  if (const Revision replaced_at = found.front().replaced_at) {
    const Revision known = std::max(machine_.first_watchable(), machine_.history().first_in_memory());
    const auto* change = replaced_at < known ? nullptr : machine_.history().find(replaced_at, range.begin);
    if (!change || !change->before) return false;
    then = change->before;
    next = replaced_at;
  }
  const bool has_missed = then.revision() > watcher.next;
  if (has_missed && !HOLDFAST_SEEDED_BUG(watch_of_one_key_passes_over_its_changes)) return false;

  const bool is_next = then.revision() == watcher.next && watcher.wanted.wants(then);
  if (is_next && lacks_previous(watcher.wanted, then)) return false;
  watcher.queue.drop_from(watcher.next);
  if (is_next) watcher.queue.add(then, watcher.wanted.previous);
  watcher.next = next;
  watcher.looked_at = 0;
  return true;
}

void ConfigWatchers::end_without_previous(Watcher& watcher, Revision at) const {
  watcher.queue.drop_from(at);
  watcher.next = at;
  watcher.ended =
      Error{Errc::kCompacted,
            "the previous values at revision " + std::to_string(at.value()) +
                " were not kept; read the keys again, then watch from the revision after that read",
            std::max(at, machine_.first_readable()).next()};
}

void ConfigWatchers::follow(WatchId id, Watcher& watcher) {
  watcher.following = true;
  watcher.wanted.for_each_range([&](const config::KeyRange& range) { following_.add(range, id); });
}

void ConfigWatchers::stop_following(WatchId id, Watcher& watcher) {
  watcher.following = false;
  watcher.wanted.for_each_range([&](const config::KeyRange& range) { following_.remove(range, id); });
}

void ConfigWatchers::scan_memory(Watcher& watcher, std::size_t most_bytes) {
  // While the watcher was away, memory may have let go of its place.
  if (watcher.next > machine_.revision() || watcher.next < machine_.history().first_in_memory()) return;
  auto [i, end] = machine_.history().since(watcher.next);
  i += static_cast<std::ptrdiff_t>(watcher.looked_at);
  for (std::size_t looks = kScanSlice; i != end; ++i, ++watcher.looked_at) {
    if (i->revision() != watcher.next) {
      watcher.next = i->revision();
      watcher.looked_at = 0;
      if (watcher.queue.bytes() >= most_bytes) return;
    }
    // Wanted changes do not count, or all watchers would hold their parts of a large revision at once.
    if (!watcher.wanted.wants(*i)) {
      if (looks-- == 0) return;
      continue;
    }
    if (lacks_previous(watcher.wanted, *i)) return end_without_previous(watcher, watcher.next);
    watcher.queue.add(*i, watcher.wanted.previous);
  }
  watcher.next = machine_.revision().next();
  watcher.looked_at = 0;
}

bool ConfigWatchers::acquire_read(WatchId id, Watcher& watcher) {
  WatchGroup* const group = watcher.wanted.group.get();
  if (!group || watcher.holds_read) return true;
  if (group->reads == WatchGroup::kMaxReads) {
    if (!std::exchange(watcher.awaits_read, true)) group->waiting.push_back(id);
    return false;
  }
  ++group->reads;
  watcher.holds_read = true;
  return true;
}

void ConfigWatchers::release_read(Watcher& watcher) {
  watcher.shared_read.reset();
  if (!std::exchange(watcher.holds_read, false)) return;
  WatchGroup& group = *watcher.wanted.group;
  --group.reads;
  while (group.reads < WatchGroup::kMaxReads && !group.waiting.empty()) {
    const auto next = watchers_.find(group.waiting.front());
    group.waiting.pop_front();
    if (next == watchers_.end()) continue;
    next->second.awaits_read = false;
    if (!next->second.following) catch_up(next->first, next->second);
  }
}

/// Moves the watcher to the next change of its keys, if the key index can find that change quickly.
bool ConfigWatchers::skip_unchanged(Watcher& watcher) const {
  bool is_known = index_ != nullptr && (index_->is_complete_from(watcher.next) ||
                                        HOLDFAST_SEEDED_BUG(watch_trusts_an_incomplete_index));
  Revision next = machine_.revision().next();
  watcher.wanted.for_each_range([&](const config::KeyRange& range) {
    is_known = is_known && !machine_.config().find_next_change(range, watcher.next, kMaxKeysToSkip, next);
  });
  return is_known && std::exchange(watcher.next, next) != next;
}

void ConfigWatchers::read_checkpoint(WatchId id, Watcher& watcher) {
  if (watcher.reading_checkpoint) return;
  // Memory has let go of the revision that it was in.
  watcher.queue.drop_from(watcher.next);
  watcher.looked_at = 0;
  const bool has_skipped = skip_unchanged(watcher);
  if (watcher.next >= machine_.history().first_in_memory()) return notify_(id);  // it continues in take()
  if (!acquire_read(id, watcher)) return;
  watcher.reading_checkpoint = true;
  // After a skip, the next change is probably not in the following packs either.
  auto reading =
      std::make_shared<Reading>(Reading{watcher.wanted, replacements_, machine_.history().first_in_memory(),
                                        watcher.next, has_skipped ? 1 : kWatchBatchBytes});
  waiting_reads_.emplace_back(id, std::move(reading));
  start_reads();
}

void ConfigWatchers::start_reads() {
  while (store_reads_ < kMaxStoreReads && !waiting_reads_.empty()) {
    const WatchId id = waiting_reads_.front().first;
    const std::shared_ptr<Reading> reading = std::move(waiting_reads_.front().second);
    waiting_reads_.pop_front();
    if (!watchers_.contains(id)) continue;
    ++store_reads_;
    checkpoint_store_.visit_history(
        reading->from,
        [reading, shared_reads = shared_reads_](const HistoryRow& row) {
          const Revision wanted = reading->look_at(row);
          if (reading->found.bytes() >= kWatchBatchBytes)
            reading->shared = shared_reads->share(reading->found);
          return wanted;
        },
        lifetime_.guard([this, id, reading] {
          --store_reads_;
          start_reads();
          checkpoint_read(id, *reading);
        }));
  }
}

void ConfigWatchers::checkpoint_read(WatchId id, Reading& reading) {
  const auto found = watchers_.find(id);
  if (found == watchers_.end()) return;
  Watcher& watcher = found->second;
  watcher.reading_checkpoint = false;
  if (watcher.following) return release_read(watcher);  // it needed no history
  // It may be another checkpoint's, or lack what was compacted meanwhile.
  const bool is_outdated = reading.replacements != replacements_ || reading.from != watcher.next;
  if (is_outdated || watcher.next < machine_.first_watchable()) {
    release_read(watcher);
    return catch_up(id, watcher);
  }
  INVARIANT(watcher.queue.empty(), "changes would come out of order");
  watcher.queue = std::move(reading.found);
  watcher.shared_read = std::move(reading.shared);
  watcher.next = reading.to_the_end ? std::max(reading.next, reading.covered) : reading.next;
  watcher.ended = std::move(reading.corrupt);
  // This code makes clients resume on another member.
  if (watcher.ended && machine_.members().size() > 1) watcher.ended->code = Errc::kUnavailable;
  if (reading.lacking) end_without_previous(watcher, reading.lacking);
  if (!watcher.queue.empty() || watcher.ended) {
    notify_(id);
  } else {
    release_read(watcher);
    catch_up(id, watcher);
    if (watcher.following) notify_(id);  // it is to hear how far it has come
  }
}

/// All that is queued below this is there whole.
Revision ConfigWatchers::whole_below(const Watcher& watcher) {
  return watcher.following ? kNoRevision : watcher.next;
}

bool ConfigWatchers::has_whole_revision(const Watcher& watcher) {
  return !watcher.queue.empty() && watcher.queue.first() < whole_below(watcher);
}

Revision ConfigWatchers::position(const Watcher& watcher) const {
  if (has_whole_revision(watcher)) return watcher.queue.first();
  return watcher.following ? std::max(watcher.next, machine_.revision().next()) : watcher.next;
}

void ConfigWatchers::set_turn(WatchId id, Watcher& watcher) {
  if (watcher.wanted.progress <= Duration(0)) return;
  watcher.turn = watcher.told + watcher.wanted.progress;
  if (watcher.wanted.progress >= 20 * kIdleTick)
    watcher.turn = next_tick(watcher.turn + Earliest::kSlack, kIdleTick) - Earliest::kSlack;
  turns_.emplace(watcher.turn, id);
}

void ConfigWatchers::run(Instant now) {
  if (must_report_progress()) report_progress(now);
  while (!turns_.empty() && turns_.begin()->first <= now) {
    const WatchId id = turns_.extract(turns_.begin()).value().second;
    Watcher& watcher = watchers_.at(id);
    if (watcher.told + watcher.wanted.progress > now) {
      set_turn(id, watcher);
    } else {
      watcher.overdue = true;
      notify_(id);
    }
  }
}

/// While the history is empty, no reported revision is within it, so the next write needs another report.
bool ConfigWatchers::must_report_progress() const {
  return machine_.first_watchable() > compacted_ || (is_history_empty_ && machine_.revision() >= compacted_);
}

/// Notifies the watches that would resume before the history, because their member can stop at any time.
void ConfigWatchers::report_progress(Instant now) {
  const bool is_compaction = machine_.first_watchable() > compacted_;
  if (is_compaction) {
    compacted_before_ = std::exchange(compacted_, machine_.first_watchable());
    grace_ends_ = now + kResumeGrace;
  }
  is_history_empty_ = compacted_ > machine_.revision();
  const bool is_automatic = compacted_ > machine_.tables().requested_first;
  for (auto& [id, watcher] : watchers_) {
    const bool has_interval = watcher.wanted.progress > Duration(0);
    const bool wants_progress =
        watcher.wanted.stays_resumable ? is_automatic || has_interval : is_compaction && has_interval;
    if (!wants_progress || !watcher.following || watcher.resumes_at >= compacted_) continue;
    turns_.erase({watcher.turn, id});
    watcher.overdue = true;
    notify_(id);
  }
}

Instant ConfigWatchers::due() const {
  if (must_report_progress()) return Instant();
  return turns_.empty() ? kNever : turns_.begin()->first + Earliest::kSlack;
}

}  // namespace holdfast::node
