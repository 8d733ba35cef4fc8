#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/ip_network.h"
#include "registry/catalog/records.h"

/// The node of a client at 10.0.0.7 is stored as "10-0-0-7". Responses show the address instead, because
/// programs use a node's name as a host name.
namespace holdfast::rpc::consul {

inline bool is_ipv4_text(const std::string& text) {
  return text.find_first_not_of("0123456789.") == std::string::npos && IpAddress::parse(text).has_value();
}

/// Returns any other name unchanged.
inline std::string with_dots(const std::string& name) {
  std::string address = name;
  std::ranges::replace(address, '-', '.');
  return is_ipv4_text(address) ? address : name;
}

/// Returns any other name unchanged.
inline std::string with_dashes(std::string name) {
  if (is_ipv4_text(name)) std::ranges::replace(name, '.', '-');
  return name;
}

/// A name that a client chose in catalog/register is shown unchanged.
inline std::string shown_node_name(const catalog::Node& node) {
  return node.is_permanent && !node.has_agent ? node.name : with_dots(node.name);
}

}  // namespace holdfast::rpc::consul
