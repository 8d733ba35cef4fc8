#include "lease/lease_table.h"

namespace holdfast::lease {

void LeaseTable::grant(LeaseId id, milliseconds ttl, bool chosen, UserId owner) {
  changes_.touch(id, nullptr);
  const bool inserted = leases_.emplace(id, Lease{id, ttl, false, chosen, owner}).second;
  INVARIANT(inserted, "two leases with one id would share their attachments");
  ++by_owner_[owner].like(ttl);
}

bool LeaseTable::is_live(LeaseId id) const {
  const auto found = leases_.find(id);
  return found != leases_.end() && !found->second.ending;
}

bool LeaseTable::end(LeaseId id) {
  const auto found = leases_.find(id);
  if (found == leases_.end()) return false;
  if (found->second.ending) return true;
  changes_.touch(id, &found->second);
  found->second.ending = true;
  ending_.insert(id);
  return true;
}

void LeaseTable::stop_renewals(LeaseId id) {
  const auto found = leases_.find(id);
  if (found == leases_.end()) return;
  changes_.touch(id, &found->second);
  found->second.is_unlocked = true;
}

Order LeaseTable::advance(LeaseId id, std::uint64_t sequence) {
  if (sequence == 0) return Order::kUnordered;
  const auto found = leases_.find(id);
  if (found == leases_.end() || found->second.ending) return Order::kUnordered;
  Lease& lease = found->second;
  if (sequence <= lease.sequence) return sequence == lease.sequence ? Order::kRepeated : Order::kOutdated;
  changes_.touch(id, &lease);
  lease.sequence = sequence;
  return Order::kNew;
}

void LeaseTable::remove(LeaseId id) {
  const auto found = leases_.find(id);
  INVARIANT(found != leases_.end() && found->second.ending,
            "a live lease would vanish under what is attached to it");
  changes_.touch_erased(id, found->second);
  const auto counts = by_owner_.find(found->second.owner);
  --counts->second.like(found->second.ttl);
  if (counts->second.total() == 0) by_owner_.erase(counts);
  leases_.erase(found);
  ending_.erase(id);
}

const Lease* LeaseTable::find(LeaseId id) const {
  const auto found = leases_.find(id);
  return found == leases_.end() ? nullptr : &found->second;
}

LeaseCounts LeaseTable::counts_of(UserId owner) const {
  const auto found = by_owner_.find(owner);
  return found == by_owner_.end() ? LeaseCounts() : found->second;
}

void LeaseTable::load(Lease lease) {
  if (lease.ending) ending_.insert(lease.id);
  if (leases_.emplace(lease.id, lease).second) ++by_owner_[lease.owner].like(lease.ttl);
}

}  // namespace holdfast::lease
