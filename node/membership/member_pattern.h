#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::node {

/// The names and peer addresses of automatic membership. A member's *ordinal* is the number that ends its
/// name.
struct MemberPattern {
  static constexpr std::string_view kPlaceholder = "{n}";

  std::string name_prefix;
  std::string address;  ///< contains kPlaceholder

  std::string name_of(std::size_t ordinal) const { return name_prefix + std::to_string(ordinal); }
  std::string address_of(std::size_t ordinal) const;
  /// The addresses of the ordinals below `count`.
  std::vector<std::string> addresses(std::size_t count) const;
  /// Returns: nothing if the name is not that of an ordinal below raft::kMaxVoters.
  std::optional<std::size_t> ordinal_of(const std::string& name) const;
};

}  // namespace holdfast::node
