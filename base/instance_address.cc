#include "base/instance_address.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <string>

#include "base/text.h"

namespace holdfast {

namespace {

bool starts_with_space_or_control(std::string_view text) {
  // In UTF-8: C1 controls and the no-break space, the spaces and separators from U+2000, U+3000 and the BOM.
  constexpr std::array<std::array<std::string_view, 2>, 6> kRanges = {{{"\xc2\x80", "\xc2\xa0"},
                                                                       {"\xe2\x80\x80", "\xe2\x80\x8f"},
                                                                       {"\xe2\x80\xa8", "\xe2\x80\xaf"},
                                                                       {"\xe2\x81\x9f", "\xe2\x81\xaf"},
                                                                       {"\xe3\x80\x80", "\xe3\x80\x80"},
                                                                       {"\xef\xbb\xbf", "\xef\xbb\xbf"}}};
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x80) return first <= ' ' || first == 0x7f;
  return std::ranges::any_of(kRanges, [text](const auto& range) {
    const std::string_view character = text.substr(0, range[0].size());
    return range[0] <= character && character <= range[1];
  });
}

/// With an optional zone, as in fe80::1%eth0.
bool is_ipv6_literal(std::string_view address) {
  const std::size_t zone = std::min(address.find('%'), address.size());
  in6_addr parsed{};
  return address.find(':', zone) == std::string_view::npos &&
         inet_pton(AF_INET6, std::string(address.substr(0, zone)).c_str(), &parsed) == 1;
}

}  // namespace

Result<void> check_instance_address(std::string_view address) {
  for (std::size_t at = 0; at < address.size(); ++at) {
    if (!starts_with_space_or_control(address.substr(at))) continue;
    return fail(Errc::kInvalidArgument, "the address contains whitespace or a control character at byte " +
                                            std::to_string(at + 1) + "; use a host name or an IP address");
  }
  if (address.find_first_of(":[]/,") == std::string_view::npos || is_ipv6_literal(address)) return {};
  return fail(Errc::kInvalidArgument, "the address \"" + abbreviated(address, 80) +
                                          "\" is not a host name or an IP address; put the port in its own "
                                          "field, and write an IPv6 address without brackets");
}

}  // namespace holdfast
