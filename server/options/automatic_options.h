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
std::optional<node::MemberPattern> member_pattern(const Options& options);
/// Errors: kInvalidArgument, naming the file and what it must contain.
Result<std::size_t> read_member_count(const std::filesystem::path& file);

}  // namespace holdfast::server
