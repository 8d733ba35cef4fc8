#include "config/key_memory.h"

namespace holdfast::config {

namespace {

// A small key occupies about half of this. Deleting it briefly takes several times as much, for its change,
// its event and its checkpoint record, and a single command can delete a million keys.
constexpr std::size_t kKeyBytes = 440;
constexpr std::size_t kAttachmentBytes = 128;
constexpr std::size_t kDeletedKeyBytes = 176;
constexpr std::size_t kHistoryBytes = 48;

}  // namespace

std::size_t memory_bytes(std::size_t key_bytes, std::size_t value_bytes, bool has_lease) {
  // The allocator rounds sizes up, by an eighth on average.
  return kKeyBytes + 3 * key_bytes + value_bytes + value_bytes / 8 +
         (has_lease ? kAttachmentBytes + key_bytes : 0);
}

std::size_t deleted_key_bytes(std::size_t key_bytes) { return kDeletedKeyBytes + 2 * key_bytes; }

std::size_t memory_bytes(const KeyValue& key) {
  const std::size_t key_bytes = key.key().size();
  if (!key.is_put()) return deleted_key_bytes(key_bytes);
  return memory_bytes(key_bytes, key.text_bytes() - key_bytes, bool(key.lease())) - uncounted_bytes(key);
}

std::size_t memory_bytes(const KeyHistory& history) {
  return history.empty() ? 0 : kHistoryBytes + kHistoryStepBytes * history.size();
}

std::size_t next_change_bytes(const KeyHistory& history) {
  return history.empty() ? kHistoryBytes + 2 * kHistoryStepBytes : kHistoryStepBytes;
}

}  // namespace holdfast::config
