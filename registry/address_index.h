#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <tuple>

#include "base/time.h"
#include "registry/instance.h"

namespace holdfast::registry {

/// Identifies an instance's host and port, in any letter case. Zero if the instance has no port.
/// Stored: DO NOT CHANGE.
std::uint64_t address_hash(const Instance& instance);

/// The services that are registered at each address. Not stored.
class AddressIndex {
 public:
  /// Instances that register within this time of each other were started together.
  static constexpr milliseconds kStartedTogether{1000};
  /// A search examines this many services. An address with more services belongs to a proxy.
  static constexpr int kMaxServices = 16;

  void add(const std::string& service, const Instance& instance);
  /// Requires: the instance is as it was added.
  void remove(const std::string& service, const Instance& instance);

  bool contains(std::uint64_t address, const std::string& service) const;
  /// Whether another service first registered the instance's address after `last_seen`, and did not start
  /// together with the instance.
  bool is_taken(const std::string& service, const Instance& instance, WallTime last_seen) const;

 private:
  std::multiset<std::tuple<std::uint64_t, std::string, WallTime>> registrations_;
};

}  // namespace holdfast::registry
