#include "node/watch/instance_log.h"

namespace holdfast::node {

bool InstanceLog::record(const registry::InstanceKey& key, Revision revision, bool removed) {
  const auto found = removed ? entries_.find(key) : find_or_add(key);
  if (found == entries_.end() || (removed && found->second.removed)) return false;
  Entry& entry = found->second;
  by_sequence_.erase(entry.sequence);
  entry.sequence = ++last_sequence_;
  entry.revision = revision;
  entry.removed = removed;
  by_sequence_.emplace_hint(by_sequence_.end(), entry.sequence, found);
  drop_if_unneeded(found);
  return true;
}

InstanceLog::Reader InstanceLog::open() const {
  Reader reader;
  reader.sequence_ = last_sequence_;
  return reader;
}

void InstanceLog::close(Reader& reader) {
  for (std::size_t slot = 0; slot < reader.knows_.size(); ++slot) forget_slot(reader, slot);
}

bool InstanceLog::has_unread(const Reader& reader) const {
  return !by_sequence_.empty() && by_sequence_.rbegin()->first > reader.sequence_;
}

InstanceLog::Change InstanceLog::read(Reader& reader) const {
  const auto& [sequence, entry] = *by_sequence_.upper_bound(reader.sequence_);
  reader.sequence_ = sequence;
  return {entry->first, entry->second.revision};
}

void InstanceLog::learn(Reader& reader, const registry::InstanceKey& key) {
  Entry& entry = find_or_add(key)->second;
  if (reader.knows_.size() <= entry.slot) reader.knows_.resize(by_slot_.size());
  if (!reader.knows_[entry.slot]) ++entry.known_by;
  reader.knows_[entry.slot] = true;
}

bool InstanceLog::forget(Reader& reader, const registry::InstanceKey& key) {
  return forget_slot(reader, entries_.at(key).slot);
}

InstanceLog::Entries::iterator InstanceLog::find_or_add(const registry::InstanceKey& key) {
  const auto [entry, is_new] = entries_.try_emplace(key);
  if (!is_new) return entry;
  if (free_slots_.empty()) {
    free_slots_.push_back(by_slot_.size());
    by_slot_.emplace_back();
  }
  entry->second.slot = free_slots_.back();
  free_slots_.pop_back();
  by_slot_[entry->second.slot] = entry;
  return entry;
}

bool InstanceLog::forget_slot(Reader& reader, std::size_t slot) {
  if (slot >= reader.knows_.size() || !reader.knows_[slot]) return false;
  reader.knows_[slot] = false;
  --by_slot_[slot]->second.known_by;
  drop_if_unneeded(by_slot_[slot]);
  return true;
}

/// The slot can be reused, because no reader has its bit set.
void InstanceLog::drop_if_unneeded(Entries::iterator entry) {
  if (!entry->second.removed || entry->second.known_by > 0) return;
  by_sequence_.erase(entry->second.sequence);
  free_slots_.push_back(entry->second.slot);
  entries_.erase(entry);
}

}  // namespace holdfast::node
