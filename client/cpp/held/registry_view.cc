#include "client/cpp/held/registry_view.h"

#include <algorithm>

#include "base/instance_choice.h"

namespace holdfast::sdk {

void RegistryView::apply(const RegistryUpdate& update) {
  if (update.is_whole) {
    matching_.clear();
    touched_.clear();
    for (const auto& [service, instances] : taken_) touched_.insert(service);
  }
  for (const auto& [service, changes] : update.services) {
    InstancesById& instances = matching_[service];
    for (const auto& [id, instance] : changes) {
      if (instance && is_wanted(filter_, *instance)) {
        instances[id] = instance;
      } else if (instances.erase(id) == 0) {
        continue;
      }
      touched_.insert(service);
    }
    if (!instances.empty()) continue;
    matching_.erase(service);
    if (!taken_.contains(service)) touched_.erase(service);
  }
}

std::optional<RegistryView::Lists> RegistryView::take_changed() {
  Lists changed;
  for (const std::string& service : std::exchange(touched_, {})) {
    std::vector<SharedInstance> instances;
    if (const auto found = matching_.find(service); found != matching_.end()) {
      for (const auto& [id, instance] : found->second) instances.push_back(instance);
    }
    // After a reconnect the same instances come again.
    if (!are_equal(taken_[service], instances)) changed[service] = instances;
    if (instances.empty()) {
      taken_.erase(service);
    } else {
      taken_[service] = std::move(instances);
    }
  }
  if (std::exchange(was_taken_, true) && changed.empty()) return std::nullopt;
  return changed;
}

std::optional<std::vector<SharedInstance>> RegistryView::take_all() {
  if (!take_changed()) return std::nullopt;
  std::vector<SharedInstance> all;
  for (const auto& [service, instances] : taken_) all.insert(all.end(), instances.begin(), instances.end());
  if (taken_.size() > 1) std::ranges::stable_sort(all, {}, &client::Instance::id);
  return all;
}

}  // namespace holdfast::sdk
