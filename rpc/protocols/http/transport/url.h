#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace holdfast::rpc::http {

/// Normalizes a request target so that paths can be compared. Removes the scheme and host that a request to a
/// proxy contains, and decodes the characters that need no percent-encoding.
/// Ref: RFC 3986, 6.2.2.2; RFC 9112, 3.2.2
std::string normal_address(std::string_view address);

/// The parts before and after the question mark.
std::string_view path_of(std::string_view address);
std::string_view query_of(std::string_view address);

struct QueryParameter {
  std::string name;
  std::string value;          ///< empty for "verbose" in "?verbose"
  bool is_malformed = false;  ///< contains a % without two hexadecimal digits
};

/// Splits and decodes "a=1&b=x%20y". The order and repeated names are preserved.
std::vector<QueryParameter> parse_query(std::string_view query);

}  // namespace holdfast::rpc::http
