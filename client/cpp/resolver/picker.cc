#include "client/cpp/resolver/picker.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/instance_choice.h"

namespace holdfast::sdk {

namespace {

/// One that has registered again, or moved, is not to blame for the calls that failed before.
bool is_same_process(const client::Instance& one, const client::Instance& other) {
  return one.id == other.id && one.address == other.address && one.port == other.port &&
         one.lease == other.lease;
}

}  // namespace

Picker::Picker(const client::ResolverOptions& options, Random random)
    : is_weighted_(options.balance == client::ResolverOptions::Balance::kWeighted),
      leave_out_(std::clamp<milliseconds>(options.leave_out, milliseconds(0), std::chrono::hours(24 * 365))),
      near_(options.filter.near),
      random_(random) {}

void Picker::set(std::vector<SharedInstance> instances) {
  const auto has_no_weight = [](const SharedInstance& instance) { return instance->weight == 0; };
  if (is_weighted_ && !std::ranges::all_of(instances, has_no_weight)) std::erase_if(instances, has_no_weight);
  instances_ = std::move(instances);
  auto before = std::exchange(failures_, {});
  for (const SharedInstance& instance : instances_) {
    auto failure = before.extract(instance->id);
    if (failure && is_same_process(*failure.mapped().instance, *instance))
      failures_.insert(std::move(failure));
  }
  chosen_until_ = Instant::min();
}

SharedInstance Picker::pick(Instant now) {
  if (instances_.empty()) return nullptr;
  if (now >= chosen_until_) {
    if (auto chosen = choose(now); chosen != chosen_) {
      chosen_ = std::move(chosen);
      turns_.clear();
      for (const SharedInstance& instance : chosen_) {
        const double phase = static_cast<double>(random_.next()) / 0x1p64;
        turns_.push_back({phase * stride_of(*instance), instance});
      }
      std::ranges::make_heap(turns_, std::greater(), &Turn::due);
    }
  }
  std::ranges::pop_heap(turns_, std::greater(), &Turn::due);
  SharedInstance picked = turns_.back().instance;
  turns_.back().due += stride_of(*picked);
  std::ranges::push_heap(turns_, std::greater(), &Turn::due);
  return picked;
}

void Picker::failed(const SharedInstance& instance, Instant now) {
  const auto is_it = [&instance](const SharedInstance& one) { return is_same_process(*one, *instance); };
  if (std::ranges::none_of(instances_, is_it)) return;
  const auto [found, is_first] = failures_.try_emplace(instance->id);
  Failure& failure = found->second;
  if (!is_first && now < failure.until) return;
  const bool is_repeated = !is_first && now - failure.until <= kDoublingWindow;
  const int doublings = is_repeated ? std::min(failure.doublings + 1, kMostDoublings) : 0;
  failure = {instance, now + leave_out_ * (1 << doublings), doublings};
  chosen_until_ = Instant::min();
}

/// Returns: the nearest instances that are not excluded, or the nearest instances if all are excluded.
std::vector<SharedInstance> Picker::choose(Instant now) {
  chosen_until_ = kNever;
  std::vector<SharedInstance> chosen;
  for (const SharedInstance& instance : instances_) {
    if (!chosen.empty() && zone_nearness(near_, instance->zone) < zone_nearness(near_, chosen[0]->zone))
      break;
    const auto failure = failures_.find(instance->id);
    if (failure != failures_.end() && now < failure->second.until) {
      chosen_until_ = std::min(chosen_until_, failure->second.until);
    } else {
      chosen.push_back(instance);
    }
  }
  if (!chosen.empty()) return chosen;
  const std::size_t nearest = zone_nearness(near_, instances_[0]->zone);
  for (const SharedInstance& instance : instances_) {
    if (zone_nearness(near_, instance->zone) == nearest) chosen.push_back(instance);
  }
  return chosen;
}

double Picker::stride_of(const client::Instance& instance) const {
  return is_weighted_ && instance.weight > 0 ? 1.0 / instance.weight : 1.0;
}

}  // namespace holdfast::sdk
