#pragma once

#include <cstdint>
#include <string>
#include <vector>

/// The rules with which the server rejects bad values and deletes. See docs/guides/keys.md#validation-rules.
namespace holdfast::client {

/// A restriction on the writes of the keys from `begin` to `end`.
struct Rule {
  enum class Type : std::uint8_t { kAny, kInt, kNumber, kBool, kDuration, kEnum, kJson };

  std::string begin = {};
  std::string end = {};  ///< exclusive; empty: to the last key
  Type type = Type::kAny;
  std::string min = {};  ///< for kInt, kNumber and kDuration, written like a value; empty: no bound
  std::string max = {};
  std::vector<std::string> allowed = {};  ///< for kEnum
  bool no_delete = false;                 ///< also rejects attaching a lease
};

}  // namespace holdfast::client
