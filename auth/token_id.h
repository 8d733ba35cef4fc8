#pragma once

#include <optional>
#include <string>
#include <string_view>

/// A token's ID is the start of the token's hash, in hexadecimal. The token cannot be derived from the ID.
namespace holdfast::auth {

std::string token_id(std::string_view hash);
/// The inverse. Accepts both letter cases. None: the text is not an ID.
std::optional<std::string> hash_prefix_of(std::string_view id);

}  // namespace holdfast::auth
