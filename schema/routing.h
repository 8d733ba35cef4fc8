#pragma once

#include <optional>

#include "base/instance_choice.h"
#include "schema/api.capnp.h"

namespace holdfast {

inline schema::Registry::Routing routing_to_wire(std::optional<Routing> routing) {
  using Wire = schema::Registry::Routing;
  if (!routing) return Wire::UNKNOWN;
  if (routing == Routing::kHealthy) return Wire::HEALTHY;
  return routing == Routing::kFailingOpen ? Wire::FAILING_OPEN : Wire::UNAVAILABLE;
}

inline std::optional<Routing> routing_from_wire(schema::Registry::Routing wire) {
  for (const Routing routing : {Routing::kHealthy, Routing::kFailingOpen, Routing::kUnavailable}) {
    if (routing_to_wire(routing) == wire) return routing;
  }
  return std::nullopt;
}

}  // namespace holdfast
