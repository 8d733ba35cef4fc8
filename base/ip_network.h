#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace holdfast {

/// An IPv4 or IPv6 address. An IPv4 address and its IPv4-mapped IPv6 form are the same value.
struct IpAddress {
  /// In network order. An IPv4 address is stored as ::ffff:a.b.c.d.
  std::array<std::uint8_t, 16> bytes = {};

  /// Accepts "10.0.0.1", "fd00::1" and "[fd00::1]". A zone, as in "fe80::1%eth0", is dropped.
  static std::optional<IpAddress> parse(std::string_view text);
  /// Requires: 4 or 16 bytes, in network order.
  static IpAddress from_bytes(std::span<const std::uint8_t> bytes);

  /// Without brackets.
  std::string to_string() const;
  bool is_v4() const;
  /// Exactly 127.0.0.1 or ::1.
  bool is_localhost() const;
  /// In 127.0.0.0/8, or ::1.
  bool is_loopback() const;
  friend auto operator<=>(const IpAddress&, const IpAddress&) = default;
};

/// A range of addresses in CIDR notation.
struct IpNetwork {
  IpAddress address;
  unsigned prefix_bits = 128;  ///< of IpAddress::bytes, so 104 for an IPv4 /8

  /// Accepts "10.0.0.0/8", "fd00::/8", and a single address.
  static std::optional<IpNetwork> parse(std::string_view text);

  /// An IPv6 network contains no IPv4 address, even if it is ::/0.
  bool contains(const IpAddress& other) const;
  friend bool operator==(const IpNetwork&, const IpNetwork&) = default;
};

/// Parses a comma-separated list of networks. Errors: kInvalidArgument, naming the invalid element.
Result<std::vector<IpNetwork>> parse_networks(std::string_view text);
bool contains(std::span<const IpNetwork> networks, const IpAddress& address);

}  // namespace holdfast
