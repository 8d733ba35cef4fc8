#include "base/ip_network.h"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>

#include "base/check.h"
#include "base/text.h"

namespace holdfast {

namespace {

constexpr std::array<std::uint8_t, 12> kMappedPrefix = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
constexpr IpAddress kLocalhostV4{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 0, 0, 1}};
constexpr IpAddress kLocalhostV6{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};

}  // namespace

std::optional<IpAddress> IpAddress::parse(std::string_view text) {
  if (text.find('\0') != std::string_view::npos) return std::nullopt;
  if (text.find(':') == std::string_view::npos) {
    std::array<std::uint8_t, 4> v4 = {};
    if (::inet_pton(AF_INET, std::string(text).c_str(), v4.data()) != 1) return std::nullopt;
    return from_bytes(v4);
  }
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  const std::string without_zone(text.substr(0, text.find('%')));
  IpAddress address;
  if (::inet_pton(AF_INET6, without_zone.c_str(), address.bytes.data()) != 1) return std::nullopt;
  return address;
}

IpAddress IpAddress::from_bytes(std::span<const std::uint8_t> bytes) {
  INVARIANT(bytes.size() == 4 || bytes.size() == 16, "an IP address has 4 or 16 bytes");
  IpAddress address = kLocalhostV4;  // for its prefix
  std::copy_backward(bytes.begin(), bytes.end(), address.bytes.end());
  return address;
}

std::string IpAddress::to_string() const {
  std::array<char, INET6_ADDRSTRLEN> text = {};
  if (is_v4()) return ::inet_ntop(AF_INET, &bytes[kMappedPrefix.size()], text.data(), text.size());
  return ::inet_ntop(AF_INET6, bytes.data(), text.data(), text.size());
}

bool IpAddress::is_v4() const {
  return std::equal(kMappedPrefix.begin(), kMappedPrefix.end(), bytes.begin());
}

bool IpAddress::is_localhost() const { return *this == kLocalhostV4 || *this == kLocalhostV6; }

bool IpAddress::is_loopback() const {
  return is_v4() ? bytes[kMappedPrefix.size()] == 127 : *this == kLocalhostV6;
}

std::optional<IpNetwork> IpNetwork::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  const std::string_view host = text.substr(0, slash);
  const auto address = IpAddress::parse(host);
  if (!address) return std::nullopt;
  if (slash == std::string_view::npos) return IpNetwork{*address};

  const std::string_view digits = text.substr(slash + 1);
  const unsigned max_bits = host.find(':') == std::string_view::npos ? 32 : 128;
  unsigned bits = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), bits);
  if (error != std::errc() || end != digits.data() + digits.size() || bits > max_bits) return std::nullopt;
  return IpNetwork{*address, bits + (128 - max_bits)};
}

bool IpNetwork::contains(const IpAddress& other) const {
  if (address.is_v4() != other.is_v4()) return false;
  const unsigned whole_bytes = prefix_bits / 8;
  if (!std::equal(address.bytes.begin(), address.bytes.begin() + whole_bytes, other.bytes.begin()))
    return false;
  const unsigned rest_bits = prefix_bits % 8;
  return rest_bits == 0 || ((address.bytes[whole_bytes] ^ other.bytes[whole_bytes]) >> (8 - rest_bits)) == 0;
}

Result<std::vector<IpNetwork>> parse_networks(std::string_view text) {
  std::vector<IpNetwork> networks;
  for (const std::string& part : split_list(text)) {
    const auto network = IpNetwork::parse(part);
    if (!network) {
      return fail(Errc::kInvalidArgument,
                  "\"" + abbreviated(part) + "\" is not a network such as 10.0.0.0/8 or fd00::/8");
    }
    networks.push_back(*network);
  }
  return networks;
}

bool contains(std::span<const IpNetwork> networks, const IpAddress& address) {
  return std::any_of(networks.begin(), networks.end(),
                     [&](const IpNetwork& network) { return network.contains(address); });
}

}  // namespace holdfast
