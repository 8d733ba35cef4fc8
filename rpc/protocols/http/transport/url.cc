#include "rpc/protocols/http/transport/url.h"

#include <kj/encoding.h>

#include <algorithm>
#include <cctype>
#include <charconv>

namespace holdfast::rpc::http {
namespace {

/// Returns: the character if `text` starts with the escape of an unreserved character, and otherwise 0.
char needlessly_escaped(std::string_view text) {
  if (text.size() < 3 || text.front() != '%') return 0;
  unsigned char escaped = 0;
  const char* const end = text.data() + 3;
  if (std::from_chars(text.data() + 1, end, escaped, 16).ptr != end) return 0;
  const char c = static_cast<char>(escaped);
  return std::isalnum(escaped) || std::string_view("-._~").find(c) != std::string_view::npos ? c : '\0';
}

}  // namespace

std::string normal_address(std::string_view address) {
  if (address.starts_with('/') && address.find('%') == std::string_view::npos) return std::string(address);
  if (!address.starts_with('/')) {
    const std::size_t scheme = address.find("://");
    if (scheme != std::string_view::npos) {
      address.remove_prefix(std::min(address.size(), address.find_first_of("/?", scheme + 3)));
    }
  }
  std::string normal(address.empty() || address.front() == '?' ? "/" : "");
  while (!address.empty()) {
    const char unescaped = needlessly_escaped(address);
    normal += unescaped ? unescaped : address.front();
    address.remove_prefix(unescaped ? 3 : 1);
  }
  return normal;
}

std::string_view path_of(std::string_view address) { return address.substr(0, address.find('?')); }

std::string_view query_of(std::string_view address) {
  return address.substr(std::min(address.size(), path_of(address).size() + 1));
}

std::vector<QueryParameter> parse_query(std::string_view query) {
  const auto decode = [](std::string_view text) {
    return kj::decodeWwwForm(kj::arrayPtr(text.data(), text.size()));
  };
  std::vector<QueryParameter> parameters;
  while (!query.empty()) {
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(query.size(), pair.size() + 1));
    const std::size_t equals = std::min(pair.size(), pair.find('='));
    const auto name = decode(pair.substr(0, equals));
    const auto value = decode(pair.substr(std::min(pair.size(), equals + 1)));
    parameters.push_back({std::string(name.cStr(), name.size()), std::string(value.cStr(), value.size()),
                          name.hadErrors || value.hadErrors});
  }
  return parameters;
}

}  // namespace holdfast::rpc::http
