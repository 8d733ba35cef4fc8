#pragma once

#include <cstddef>
#include <filesystem>
#include <optional>
#include <vector>

#include "node/membership/member_pattern.h"
#include "server/options/option_values.h"

/// The options of automatic membership.
namespace holdfast::server {

std::vector<OptionValue> options_of_automatic_membership();
/// Checks the combination with the other options, and sets the peer address. Errors: kInvalidArgument.
Result<void> complete_automatic_membership(Options& options);

/// Returns: nothing without automatic membership.
inline std::optional<node::MemberPattern> member_pattern(const Options& options) {
  if (options.automatic.address.empty()) return std::nullopt;
  const std::string name = options.name.value_or("");
  return node::MemberPattern{name.substr(0, name.find_last_not_of("0123456789") + 1),
                             options.automatic.address};
}

/// Errors: kInvalidArgument, naming the file and what it must contain.
Result<std::size_t> read_member_count(const std::filesystem::path& file);

}  // namespace holdfast::server
