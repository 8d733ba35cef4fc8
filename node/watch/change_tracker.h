#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "config/config_table.h"
#include "node/watch/range_index.h"
#include "state/machine.h"

namespace holdfast::node {

/// The part of the state on which the result of a read depends.
struct Subject {
  enum class Kind : std::uint8_t { kKeys, kServices, kLocks, kLockHolders, kCatalog };

  Kind kind = Kind::kKeys;
  const config::KeyRange* keys = nullptr;  ///< for kKeys
  std::string_view name =
      {};  ///< for the other kinds; empty: all services or all locks. For kCatalog, a topic_key()
};

/// Supports blocking reads: reports when a subject last changed, and notifies subscribers of its next change.
///
/// The revisions are kept in a hash table of fixed size that stores no names, so recording a change never
/// allocates. Names that collide share a revision, and changes before this member started are dated to the
/// start. A reported revision can therefore be too high, which causes one needless read. It is never too low,
/// which would hide a change. Subscriptions compare complete names. Thread: the loop's.
class ChangeTracker {
 public:
  using Id = std::uint64_t;

  explicit ChangeTracker(const state::Machine& machine);

  /// The revision of the subject's last change, or a later revision up to the machine's. The catalog
  /// stores its own indexes, so this does not support kCatalog.
  Revision last_change(const Subject& subject) const;

  /// The latest revision at which a key of the range can have been deleted without leaving a row in the key
  /// table.
  Revision last_forgotten_deletion(const config::KeyRange& range) const;
  /// Runs `changed` once, at the subject's first change above revision `after`. The callback runs while a
  /// command is being applied, so it should only schedule work.
  Id subscribe(const Subject& subject, Revision after, Callback<void()> changed);
  /// Does nothing if the callback has already run.
  void unsubscribe(Id id);

  // --- From the node ---
  /// Records the events of the command that was just applied.
  void on_events(const state::Events& events);
  /// The state changed without events, by a snapshot or a restore. Notifies all subscribers.
  void reset();

 private:
  /// Separates the kinds of names in the hash table.
  enum class Space : std::uint8_t { kFolder, kDeletedInFolder, kDeletedKey, kService, kLock, kLockHolders };
  struct Subscription {
    Subject::Kind kind;
    config::KeyRange keys;
    std::string name;
    Revision after;
    Callback<void()> changed;
  };

  static Space space_of(Subject::Kind kind);
  static std::size_t slot(Space space, std::uint64_t hash);
  Revision recorded(Space space, std::string_view name) const;
  Revision last_change(const config::KeyRange& range) const;
  void record(const config::Change& change, Revision revision);
  void record(Subject::Kind kind, std::string_view name, Revision revision);
  void wake(Subject::Kind kind, std::string_view name, Revision revision);
  /// Wakes the queries of the catalog that may show this instance. They compare their indexes themselves.
  void wake_catalog(const registry::Change& change, Revision revision);
  /// Ends the subscription, and moves its callback to due_.
  void make_due(Id id);
  void notify_due();

  const state::Machine& machine_;
  Revision start_;  // earlier changes are not recorded
  std::vector<Revision> slots_;

  std::map<Id, Subscription> subscriptions_;
  RangeIndex by_key_;
  std::set<std::tuple<Subject::Kind, std::string_view, Id>> by_name_;  // the names are in subscriptions_
  std::vector<Callback<void()>> due_;
  std::size_t catalog_subscriptions_ = 0;
  Id last_id_ = 0;
};

}  // namespace holdfast::node
