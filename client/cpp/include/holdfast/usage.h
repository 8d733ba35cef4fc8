#pragma once

#include <cstdint>
#include <string>
#include <vector>

/// What uses the memory of a member.
namespace holdfast::client {

struct UsageOptions {
  std::string prefix = {};   ///< only keys, services and locks whose names start with this
  std::uint32_t limit = 10;  ///< the length of each list, at most 1,000
};

struct UsageGroup {
  std::string name;
  bool is_prefix = false;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;  ///< estimated memory
};

struct UsageList {
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  std::vector<UsageGroup> largest = {};  ///< largest first; a prefix includes the longer prefixes below it
};

struct Usage {
  UsageList keys;
  UsageList services;   ///< counts instances
  UsageList locks;      ///< counts holders and waiters
  UsageList leases;     ///< by the user who granted them; the name is empty if no user did
  UsageList runs = {};  ///< the records of runs, by lock
};

}  // namespace holdfast::client
