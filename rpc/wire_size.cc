#include "rpc/wire_size.h"

#include "schema/instance.h"

namespace holdfast::rpc {

namespace {

// A struct's own words and the rounding of its texts, generously.
constexpr std::size_t kStructBytes = 96;
constexpr std::size_t kTextBytes = 16;

}  // namespace

std::size_t wire_bytes(const config::KeyValue& key, bool keys_only) {
  return kStructBytes + kTextBytes + key.key().size() + key.user().size() +
         (keys_only ? 0 : key.value().size());
}

std::size_t wire_bytes(const config::Change& change) {
  return wire_bytes(change, false) + (change.before ? wire_bytes(change.before, false) : 0);
}

std::size_t wire_bytes(const registry::Instance& instance) {
  const std::size_t texts = instance.tags.size() + 2 * instance.metadata.size() + 2 * instance.ports.size();
  return (has_details(instance) ? 4 : 2) * kStructBytes + kTextBytes * texts + instance_text_bytes(instance);
}

std::size_t wire_bytes(const std::string& text) { return kTextBytes + text.size(); }

std::size_t wire_bytes(const lock::Holder& holder) {
  return kStructBytes + holder.owner.size() + holder.terms.value.size() + holder.successor.size() +
         holder.eviction.by.size() + holder.eviction.why.size();
}

std::size_t wire_bytes(const lock::Waiter& waiter) {
  return kStructBytes + waiter.owner.size() + waiter.terms.value.size();
}

std::size_t wire_bytes_of_lock(const std::string& name) { return kStructBytes + name.size(); }

}  // namespace holdfast::rpc
