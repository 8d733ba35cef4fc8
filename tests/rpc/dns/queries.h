#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "rpc/protocols/dns/message.h"
#include "rpc/protocols/dns/zone.h"

/// Queries as bytes, written without ldns.
namespace holdfast::rpc::dns {

inline std::string two_bytes(std::size_t number) {
  return {static_cast<char>(number >> 8U), static_cast<char>(number & 0xffU)};
}

/// With the id 0x1234, asking for recursion. `udp_bytes` zero: without EDNS.
inline std::string query_bytes(std::string_view name, Type type, std::size_t udp_bytes = 0,
                               const std::string& options = "") {
  std::string bytes = two_bytes(0x1234) + two_bytes(0x0100) + two_bytes(1) + two_bytes(0) + two_bytes(0) +
                      two_bytes(udp_bytes == 0 ? 0 : 1);
  while (!name.empty()) {
    const std::string_view label = name.substr(0, name.find('.'));
    bytes.append(1, static_cast<char>(label.size())).append(label);
    name.remove_prefix(std::min(name.size(), label.size() + 1));
  }
  bytes += '\0' + two_bytes(static_cast<std::uint16_t>(type)) + two_bytes(1);
  if (udp_bytes == 0) return bytes;
  return bytes + '\0' + two_bytes(41) + two_bytes(udp_bytes) + std::string(4, '\0') +
         two_bytes(options.size()) + options;
}

/// Answers as the responder does, if every host name outside the domain resolves to `host_addresses`.
inline std::string answer_with_aliases(Zone& zone, Resolution resolution,
                                       const std::vector<Address>& host_addresses) {
  Zone::Next next = zone.follow_alias(resolution);
  while (next == Zone::Next::kListServices) next = zone.follow_alias(resolution);
  if (next == Zone::Next::kLookUpHost) resolution.subject.addresses = host_addresses;
  return zone.answer(resolution);
}

}  // namespace holdfast::rpc::dns
