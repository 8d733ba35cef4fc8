#pragma once

#include <array>
#include <string>
#include <string_view>

#include "registry/catalog/records.h"
#include "rpc/protocols/consul/uuid.h"

/// The values that are derived from a record. Responses and filters must agree on them.
namespace holdfast::rpc::consul {

inline std::string shown_node_id(const catalog::Node& node) {
  const bool has_own_id = !node.id.empty() || (node.is_permanent && !node.has_agent);
  return has_own_id ? node.id : node_uuid(node.name);
}

/// Whether the node's TaggedAddresses are "lan" and "wan", both with the node's address.
inline bool has_default_addresses(const catalog::Node& node) {
  return node.has_agent && node.tagged_addresses.empty();
}

inline std::string_view shown_status(catalog::Health status) {
  constexpr std::array<std::string_view, 3> kNames = {"passing", "warning", "critical"};
  return kNames.at(static_cast<std::size_t>(status));
}

inline std::string_view shown_check_type(catalog::Check::Kind kind) {
  constexpr std::array<std::string_view, 6> kNames = {"", "ttl", "http", "tcp", "grpc", "maintenance"};
  return kNames.at(static_cast<std::size_t>(kind));
}

}  // namespace holdfast::rpc::consul
