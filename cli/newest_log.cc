#include "cli/newest_log.h"

#include <algorithm>
#include <utility>

namespace holdfast::cli {

const client::EndpointHealth* newest_log(const std::vector<client::EndpointHealth>& endpoints) {
  const auto position = [](const client::EndpointHealth& one) {
    return std::pair(one.last_term, one.last_index);
  };
  const client::EndpointHealth* newest = nullptr;
  for (const client::EndpointHealth& endpoint : endpoints) {
    // A member without a log reports the reason, and an endpoint without a member is unreachable.
    const auto is_no_leader = [](const client::Condition& one) { return one.name == "no_leader"; };
    if (endpoint.last_index == 0 && std::ranges::all_of(endpoint.conditions, is_no_leader)) return nullptr;
    if (endpoint.last_index == 0) continue;
    if (std::ranges::count(endpoint.conditions, "no_leader", &client::Condition::name) == 0) return nullptr;
    if (!newest || position(endpoint) > position(*newest)) newest = &endpoint;
  }
  return newest;
}

}  // namespace holdfast::cli
