#pragma once

#include <cstdint>
#include <string>
#include <utility>

/// Passes a leader's token to `proclaim` through the environment. HOLDFAST_TOKEN is not enough, because every
/// nested `lock` or `elect` overwrites it. HOLDFAST_ELECTIONS lists the enclosing elections, innermost first,
/// as NAME:TOKEN separated by commas. NAME is in Base64, because it can contain any character.
namespace holdfast::cli {

/// Returns: the name and value of the variable for the COMMAND of this election's leader.
std::pair<std::string, std::string> elections_variable(const std::string& election, std::uint64_t token);

/// Returns: the token of the enclosing `elect` for this election, otherwise HOLDFAST_TOKEN, otherwise 0.
std::uint64_t inherited_token(const std::string& election);

}  // namespace holdfast::cli
