#pragma once

#include <string>
#include <string_view>

/// The password hashes of users who were imported from etcd.
namespace holdfast::server {

/// etcd's default is 10, and each step doubles the time. A check at this cost takes about a second.
constexpr unsigned kMaxBcryptCost = 14;

/// Whether this is a well-formed bcrypt hash with a cost of at most kMaxBcryptCost.
bool is_supported_bcrypt(std::string_view hash);

/// As in etcd, only the first 72 bytes of the password count. Requires: is_supported_bcrypt(hash)
bool matches_bcrypt(const std::string& password, const std::string& hash);

}  // namespace holdfast::server
