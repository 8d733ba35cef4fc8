#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"
#include "registry/instance.h"

namespace holdfast::node {

/// The instances that changed, in the order of their latest change. All watchers of a service share one log,
/// so recording a change costs the same for any number of watchers.
///
/// A reader receives a removal only if it knows the instance. A removed instance is dropped once no reader
/// knows it, so the log has at most one entry for each instance that exists or that a reader knows.
class InstanceLog {
 public:
  class Reader {
    friend class InstanceLog;
    std::uint64_t sequence_ = 0;  // of the last entry that it read
    std::vector<bool> knows_;     // by Entry::slot
  };
  struct Change {
    registry::InstanceKey key;
    Revision revision;
  };

  /// Returns false if no reader needs to read the change.
  bool record(const registry::InstanceKey& key, Revision revision, bool removed);

  /// The reader starts at the end of the log and knows no instance.
  Reader open() const;
  void close(Reader& reader);
  bool has_unread(const Reader& reader) const;
  /// Requires: has_unread().
  Change read(Reader& reader) const;

  /// Notes that the reader has received the instance.
  void learn(Reader& reader, const registry::InstanceKey& key);
  /// Notes that the reader has read the instance's removal. Returns false if it did not know the instance.
  bool forget(Reader& reader, const registry::InstanceKey& key);

  std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    std::size_t slot = 0;
    std::size_t known_by = 0;    // readers
    std::uint64_t sequence = 0;  // zero: unchanged since the log was created
    Revision revision = {};
    bool removed = false;
  };
  using Entries = std::map<registry::InstanceKey, Entry>;

  Entries::iterator find_or_add(const registry::InstanceKey& key);
  bool forget_slot(Reader& reader, std::size_t slot);
  void drop_if_unneeded(Entries::iterator entry);

  Entries entries_;
  std::map<std::uint64_t, Entries::iterator> by_sequence_;
  std::vector<Entries::iterator> by_slot_;
  std::vector<std::size_t> free_slots_;
  std::uint64_t last_sequence_ = 0;
};

}  // namespace holdfast::node
