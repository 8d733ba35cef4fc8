#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace holdfast {

/// What may be done to a range of names. The numbers are stored: DO NOT CHANGE THEM.
struct Right {
  enum class Kind : std::uint8_t { kKeys = 0, kServices = 1, kLocks = 2, kCluster = 3 };
  static constexpr unsigned kRead = 1;
  static constexpr unsigned kWrite = 2;
  /// Of names: to grant and revoke rights on them. Of the cluster: members, backups, users and roles.
  static constexpr unsigned kAdminister = 4;
  static constexpr unsigned kAll = kRead | kWrite | kAdminister;

  Kind kind = Kind::kKeys;
  unsigned access = 0;  ///< any of the three; none implies another
  std::string begin = {};
  std::string end = {};  ///< exclusive; empty: to the last name

  friend bool operator==(const Right&, const Right&) = default;
};

/// The first name after all that begin with `prefix`; empty: there is none.
std::string end_of_prefix(std::string_view prefix);

/// `access`: "read,write". `scope`: "keys:PREFIX", "key:NAME", "key-range:BEGIN..END", the same with service
/// and lock, or "cluster". Errors: kInvalidArgument.
Result<Right> parse_right(std::string_view access, std::string_view scope);
/// The scope of the names [begin, end), as parse_right() reads it.
std::string scope_text(Right::Kind kind, const std::string& begin, const std::string& end);
/// The two words, as parse_right() reads them.
std::string right_text(const Right& right);

}  // namespace holdfast
