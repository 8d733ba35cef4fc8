#include "registry/address_index.h"

#include "base/digest.h"
#include "base/letter_case.h"

namespace holdfast::registry {

std::uint64_t address_hash(const Instance& instance) {
  return instance.port == 0 ? 0 : Digest().add(lower_case(instance.address)).add(instance.port).value();
}

void AddressIndex::add(const std::string& service, const Instance& instance) {
  if (const std::uint64_t address = address_hash(instance))
    registrations_.emplace(address, service, instance.since);
}

void AddressIndex::remove(const std::string& service, const Instance& instance) {
  const auto found = registrations_.find({address_hash(instance), service, instance.since});
  if (found != registrations_.end()) registrations_.erase(found);
}

bool AddressIndex::contains(std::uint64_t address, const std::string& service) const {
  const auto found = registrations_.lower_bound({address, service, WallTime::min()});
  return found != registrations_.end() && std::get<0>(*found) == address && std::get<1>(*found) == service;
}

bool AddressIndex::is_taken(const std::string& service, const Instance& instance, WallTime last_seen) const {
  const std::uint64_t address = address_hash(instance);
  auto next = registrations_.lower_bound({address, "", WallTime::min()});
  for (int count = 0; count < kMaxServices && next != registrations_.end(); ++count) {
    const auto& [other_address, other, since] = *next;
    if (other_address != address) break;
    if (other != service && since > last_seen && since - kStartedTogether > instance.since) return true;
    next = registrations_.upper_bound({address, other, WallTime::max()});
  }
  return false;
}

}  // namespace holdfast::registry
