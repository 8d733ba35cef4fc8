#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::auth {

/// The explicit revocations of one user's tokens. A watch outlasts a token that has merely ended, so only
/// this record shows that the watch must end. Each revision is that of the AuthTable after the revocation.
struct Revocations {
  static constexpr std::size_t kMaxTokens = 64;

  struct Token {
    std::string id;  ///< token_id()
    std::uint64_t revision = 0;

    friend bool operator==(const Token&, const Token&) = default;
  };

  std::uint64_t all_before = 0;    ///< covers every token that was last valid at a lower revision
  std::vector<Token> tokens = {};  ///< later revocations of single tokens, the oldest first

  /// The oldest entry of a full list becomes a revocation of all ended tokens. That may end further watches,
  /// but never spares a watch that must end.
  void add(Token token) {
    tokens.push_back(std::move(token));
    if (tokens.size() <= kMaxTokens) return;
    all_before = tokens.front().revision;
    tokens.erase(tokens.begin());
  }

  /// Requires: the token has ended. `valid_at`: a revision at which the token was valid.
  bool covers(std::string_view id, std::uint64_t valid_at) const {
    return valid_at < all_before || std::ranges::find(tokens, id, &Token::id) != tokens.end();
  }

  friend bool operator==(const Revocations&, const Revocations&) = default;
};

}  // namespace holdfast::auth
