#pragma once

#include <cstddef>
#include <string_view>

#include "auth/auth_table.h"

/// Estimates of the memory that users, roles and tokens use, in bytes. See state/memory_use.h.
namespace holdfast::auth {

constexpr std::size_t kTokenMemoryBytes = 400;

std::size_t memory_bytes(const User& user);
std::size_t memory_bytes(std::string_view role, const Rights& rights);
/// What the change adds at most. Zero for changes that only remove or replace something.
std::size_t memory_bytes(const Change& change);

}  // namespace holdfast::auth
