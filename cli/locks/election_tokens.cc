#include "cli/locks/election_tokens.h"

#include <charconv>
#include <cstdlib>
#include <string_view>

#include "base/text.h"

namespace holdfast::cli {

namespace {

constexpr const char* kElectionsVariable = "HOLDFAST_ELECTIONS";

std::string variable_or_empty(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

std::string entry_prefix(const std::string& election) {
  std::string prefix;
  write_base64(election, prefix);
  return prefix + ":";
}

/// Returns: 0 if the text is not a number.
std::uint64_t token_in(std::string_view text) {
  std::uint64_t token = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, token).ptr == end ? token : 0;
}

}  // namespace

std::pair<std::string, std::string> elections_variable(const std::string& election, std::uint64_t token) {
  const std::string outer = variable_or_empty(kElectionsVariable);
  return {kElectionsVariable,
          entry_prefix(election) + std::to_string(token) + (outer.empty() ? "" : "," + outer)};
}

std::uint64_t inherited_token(const std::string& election) {
  const std::string prefix = entry_prefix(election);
  for (const std::string& entry : split_list(variable_or_empty(kElectionsVariable))) {
    if (entry.starts_with(prefix)) return token_in(entry.substr(prefix.size()));
  }
  return token_in(variable_or_empty("HOLDFAST_TOKEN"));
}

}  // namespace holdfast::cli
