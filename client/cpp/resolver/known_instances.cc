#include "client/cpp/resolver/known_instances.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/instance_choice.h"

namespace holdfast::sdk {

KnownInstances::KnownInstances(const ServiceRecord& record, Instant now)
    : cluster_(record.cluster), revision_(record.revision), lost_(record.lost) {
  for (const SharedInstance& instance : record.gone) remember(instance, now);
  for (const SharedInstance& instance : record.listed) listed_[instance->id] = instance;
}

void KnownInstances::apply(const RegistryUpdate& update, Instant now) {
  // Another cluster's ids name other instances.
  if (update.cluster != cluster_) *this = KnownInstances();
  cluster_ = update.cluster;
  revision_ = update.revision;
  if (update.is_whole) {
    for (const auto& [id, instance] : std::exchange(listed_, {})) remember(instance, now);
  }
  for (const auto& [service, changes] : update.services) {
    for (const auto& [id, instance] : changes) {
      if (instance) {
        listed_[id] = instance;
        forget(id);
      } else if (const auto went = listed_.extract(id)) {
        remember(went.mapped(), now);
      }
    }
  }
  lost_ = update.lost;
  std::ranges::sort(lost_);
  // While none is listed, any of them may be in use, for however long.
  while (!gone_.empty() &&
         (gone_.size() > kMostRemembered || (!listed_.empty() && now - gone_.front().time > kRemembered))) {
    forget(gone_.front().instance->id);
  }
}

bool KnownInstances::prefers_stale(const RegistryUpdate& list, const client::ResolveOptions& filter) const {
  if (in_use(filter).instances.empty()) return true;
  if (list.cluster != cluster_ || revision_ == Revision() || list.revision <= revision_) return false;
  KnownInstances listed;
  listed.apply(list, {});
  return !listed.in_use(filter).instances.empty();
}

InstancesInUse KnownInstances::in_use(const client::ResolveOptions& filter) const {
  using Basis = client::Resolution::Basis;
  InstancesInUse used;
  for (const auto& [id, instance] : listed_) used.instances.push_back(instance);
  if (listed_.empty()) {
    for (const std::string& id : lost_) {
      const auto found = gone_by_id_.find(id);
      // A strict instance may be a primary that has been replaced since its lease expired.
      if (found == gone_by_id_.end() || found->second->instance->strict_health) continue;
      used.instances.push_back(found->second->instance);
    }
  }
  HealthCount count;
  for (const SharedInstance& instance : used.instances) count.add(*instance);
  if (count.ignores_health()) used.basis = Basis::kHealthIgnored;
  if (listed_.empty() && count.all() > 0) used.basis = Basis::kLeasesLost;
  std::erase_if(used.instances, [&](const SharedInstance& instance) {
    return !count.is_in_use(*instance) || !is_wanted(filter, *instance);
  });
  if (!filter.near.empty()) {
    std::ranges::stable_sort(used.instances, std::greater(), [&filter](const SharedInstance& instance) {
      return zone_nearness(filter.near, instance->zone);
    });
  }
  return used;
}

ServiceRecord KnownInstances::record() const {
  ServiceRecord record{.cluster = cluster_, .lost = lost_, .revision = revision_};
  for (const auto& [id, instance] : listed_) record.listed.push_back(instance);
  for (const Departure& departure : gone_) record.gone.push_back(departure.instance);
  return record;
}

void KnownInstances::remember(const SharedInstance& instance, Instant now) {
  forget(instance->id);
  gone_by_id_[instance->id] = gone_.insert(gone_.end(), {instance, now});
}

void KnownInstances::forget(const std::string& id) {
  if (const auto found = gone_by_id_.extract(id)) gone_.erase(found.mapped());
}

}  // namespace holdfast::sdk
