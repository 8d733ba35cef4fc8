#include "rpc/events/event_cache.h"

#include "base/limits.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

namespace {

constexpr std::size_t kMaxCachedBatches = 64;
// Enough for the largest default value with the value that it replaced. Each encoding adds about as much.
constexpr std::size_t kMaxCachedBytes = 4 * limits::kMiB;

}  // namespace

std::size_t KeyEvents::bytes() const {
  std::size_t bytes = 0;
  for (const config::Change& change : changes) bytes += wire_bytes(change);
  return bytes;
}

std::size_t InstanceEvents::bytes() const {
  static const std::size_t kRemovalBytes = wire_bytes(registry::Instance());
  std::size_t bytes = 0;
  for (const auto& [key, revision, instance, unroutable] : changes) {
    bytes += wire_bytes(key.first) + (instance ? wire_bytes(*instance) : kRemovalBytes + key.second.size());
  }
  for (const std::string& id : lost) bytes += wire_bytes(id);
  return bytes;
}

template <typename Events>
std::shared_ptr<Events> EventCache<Events>::share(Events events) {
  for (const Entry& entry : entries_) {
    if (entry.kept && *entry.kept == events) return entry.kept;
    if (entry.kept) continue;
    if (auto in_use = entry.events.lock(); in_use && *in_use == events) return in_use;
  }
  auto shared = std::make_shared<Events>(std::move(events));
  if (entries_.size() == kMaxCachedBatches) entries_.pop_back();
  entries_.push_front({shared, shared, shared->bytes()});
  std::size_t bytes = 0;
  for (Entry& entry : entries_) {
    bytes += entry.bytes;
    if (bytes > kMaxCachedBytes) entry.kept.reset();
  }
  return shared;
}

template class EventCache<KeyEvents>;
template class EventCache<InstanceEvents>;

}  // namespace holdfast::rpc
