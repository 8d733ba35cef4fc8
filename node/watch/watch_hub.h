#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "config/config_table.h"
#include "lock/claim_groups.h"
#include "node/bounds.h"
#include "node/ports/checkpoint_store.h"
#include "node/ports/loop.h"
#include "registry/registry_table.h"
#include "state/history.h"
#include "state/machine.h"

/// Brings changes to watchers. A watcher pulls: the hub tells it that there is something (ready()), the
/// watcher takes a batch when it can send one. What it does not take waits in a bounded queue; over the bound
/// the hub forgets the queue and reads history from the watcher's place later. So a slow watcher costs no
/// memory and slows nobody.
namespace holdfast::node {

using WatchId = std::uint64_t;

/// The size at which a watch's batch or checkpoint read ends. A batch of keys always contains complete
/// revisions.
constexpr std::size_t kWatchBatchBytes = 128 << 10;

/// Watches of one place are told next to each other: those of a connection, so that what they are told can
/// leave while others are still being told.
using WatchPlace = std::uint32_t;

/// Told, on a later turn of the loop, that take() has something; not told again until take() was called.
class WatchSink {
 public:
  virtual ~WatchSink() = default;
  virtual void ready() = 0;
};

struct WatchGroup;

/// What a watcher of the configuration is to be told.
struct ConfigWatchOptions {
  config::KeyRange range;
  /// Only changes with this revision or a later one; it may be in the future. Zero is as one: all.
  Revision from = {};
  bool previous = false;  ///< changes come with what they replaced
  bool no_puts = false;
  bool no_deletes = false;
  /// After so long without a change it is told how far it has come: ConfigBatch::progress. Zero: never.
  Duration progress{0};
  std::shared_ptr<WatchGroup> group =
      {};  ///< null: the watch has its own limits. Owners: the group's watches
  /// The client continues an earlier watch or read. See ConfigWatchers::kResumeGrace.
  bool resumes = false;
  /// Requires: if there are any, these ranges and `range` are prefixes that do not overlap.
  std::vector<config::KeyRange> further_ranges = {};
  /// Reports the progress when a compaction that no client requested passes the last reported revision. The
  /// client may resume at that revision or after it.
  bool stays_resumable = false;

  void for_each_range(const auto& visit) const {
    visit(range);
    for (const config::KeyRange& further : further_ranges) visit(further);
  }
  /// Whatever its revision.
  bool wants(const config::Change& change) const {
    const auto has_key = [&change](const config::KeyRange& keys) { return keys.contains(change.key()); };
    return (change.is_put() ? !no_puts : !no_deletes) &&
           (has_key(range) || std::ranges::any_of(further_ranges, has_key));
  }
};

struct ConfigBatch {
  std::vector<config::Change> changes;  ///< in order; a revision is never split over two batches
  Revision next;                        ///< where to resume: everything below was delivered or does not match
  bool progress = false;                ///< there was no change for as long as the options say: `next` counts
  std::optional<Error> ended;           ///< the watch is over: kCompacted, kCorrupt
};

struct InstanceChange {
  registry::InstanceKey key;
  Revision revision;
  const registry::Instance* instance = nullptr;  ///< null: removed; valid until the next command is applied
  bool unroutable = false;                       ///< removed from a routable watch, but still listed
  friend bool operator==(const InstanceChange&, const InstanceChange&) = default;
};

struct RegistryBatch {
  std::vector<InstanceChange> changes;  ///< the newest state of each instance that changed, sorted by key
  Revision revision;
  bool complete = false;                ///< with this batch, every instance was told at least once
  std::optional<Error> ended = {};      ///< the watch is over: its client may not read on
  std::vector<std::string> lost = {};   ///< RegistryTable::lost() of the one service that is watched
  std::optional<Routing> routing = {};  ///< of that service
};

/// The state of a claim on one lock.
struct ClaimReport {
  std::string lock;
  LeaseId lease;
  std::uint64_t attempt = 0;
  Result<Token> token;  ///< zero: the claim waits. An error: it has left the queue without a grant
  Revision revision;    ///< at which the claim had this state
  UserId user = {};     ///< who made the request; zero for a holder in a snapshot

  /// An estimate, in memory and in an event.
  std::size_t bytes() const {
    return sizeof(*this) + lock.size() + (token ? 0 : token.error().message.size());
  }
};

struct ClaimsBatch {
  std::vector<ClaimReport> claims;        ///< in revision order
  std::optional<Revision> snapshot = {};  ///< if set, these are all claims of the group at that revision
};

class PastIndex;

class WatchHub {
 public:
  /// With `index`, a watch skips the part of the history in which none of its keys has changed.
  WatchHub(const state::Machine& machine, CheckpointStore& checkpoint_store, Loop& loop,
           const Bounds& bounds = {}, const PastIndex* index = nullptr);
  ~WatchHub();

  /// Another one than all before; none is zero.
  WatchPlace new_place();

  /// Every change that is wanted exactly once, in order. `sink` must outlive close(). A start that was
  /// compacted shows as `ended` in the first batch; so does, where it comes, a change of which is not known
  /// what it replaced, if that is wanted.
  WatchId open_config(ConfigWatchOptions options, WatchSink& sink, WatchPlace place = 0);
  /// At most about `most_bytes`, but a whole revision; may be empty, with `next` further on than before or
  /// not: work is done in bounded steps.
  ConfigBatch take_config(WatchId watch, std::size_t most_bytes);
  /// Where the watch would resume: everything below was taken, or is not wanted. The revision after the
  /// machine's once everything was taken; a later one only if the watch begins in the future.
  Revision position(WatchId watch) const;

  /// The instances of a service (empty: of all) as they are, then as they change.
  /// `routable`: only those that receive traffic. It requires a service name.
  WatchId open_registry(std::string service, WatchSink& sink, bool routable = false);
  /// Ends with the change that reaches `most_bytes`. May be empty: work is done in bounded steps.
  RegistryBatch take_registry(WatchId watch, std::size_t most_bytes);

  /// A snapshot of the group's claims, then each claim that leaves a queue. A new snapshot replaces reports
  /// that exceed the bound, or that this member has skipped.
  WatchId open_claims(lock::ClaimGroup group, WatchSink& sink);
  /// May be empty.
  ClaimsBatch take_claims(WatchId watch);

  void close(WatchId watch);
  /// Tells every sink, whether or not there is something to take: rights have changed.
  void wake_all();
  void count(Held& held) const;

  // --- From the node ---
  /// After a command was applied: its events, all at one revision.
  void on_events(const state::Events& events);
  /// The machine is about to become `next`, which is further on: between the two lie changes that on_events()
  /// will not bring. Then replaced() must follow, with the revision that the machine had.
  void replacing(const state::Machine& next);
  void replaced(Revision before);
  /// When run() has something to do; kNever: not before another watch is opened.
  Instant due() const;
  void run();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::node
