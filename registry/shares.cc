#include "registry/shares.h"

#include <algorithm>
#include <utility>

namespace holdfast::registry {

namespace {

void summarize_shares(Instance& instance) {
  instance.lease = instance.shares.front().lease;
  instance.workers = static_cast<std::uint32_t>(instance.shares.size());
}

}  // namespace

std::vector<LeaseId> leases_of(const Instance& instance) {
  std::vector<LeaseId> leases;
  for (const Share& share : instance.shares) leases.push_back(share.lease);
  if (leases.empty() && instance.lease) leases.push_back(instance.lease);
  return leases;
}

bool has_share(const Instance& instance, LeaseId lease) {
  return std::ranges::find(instance.shares, lease, &Share::lease) != instance.shares.end();
}

void put_share(Instance& instance, Share share) {
  const auto present = std::ranges::find(instance.shares, share.lease, &Share::lease);
  if (present == instance.shares.end()) {
    instance.shares.push_back(std::move(share));
  } else {
    share.has_passed = share.has_passed || present->has_passed;
    *present = std::move(share);
  }
  summarize_shares(instance);
}

void remove_share(Instance& instance, LeaseId lease) {
  std::erase_if(instance.shares, [lease](const Share& share) { return share.lease == lease; });
  summarize_shares(instance);
}

const Share& deciding_share(const Instance& instance) {
  return *std::ranges::max_element(
      instance.shares, {}, [](const Share& share) { return std::pair(share.has_passed, share.health); });
}

}  // namespace holdfast::registry
