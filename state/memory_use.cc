#include "state/memory_use.h"

#include "schema/instance.h"

namespace holdfast::state {

std::size_t memory_bytes(const std::string& key, const config::Row& row) {
  return 250 + key.size() + row.now.text_bytes();
}
std::size_t memory_bytes(const registry::InstanceKey& key, const registry::Instance& instance) {
  return 700 + key.first.size() + instance_text_bytes(instance) + 100 * instance.metadata.size();
}
std::size_t memory_bytes(const std::string& lock, const lock::Holder& holder) {
  return 600 + lock.size() + holder.owner.size() + holder.terms.value.size();
}
std::size_t memory_bytes(const std::string& lock, const lock::Waiter& waiter) {
  return 500 + lock.size() + waiter.owner.size() + waiter.terms.value.size();
}

}  // namespace holdfast::state
