#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/options/options.h"

namespace holdfast::server {

struct DiscoveryRegistration {
  ClusterMember member;
  /// Random, and stored in the member's data directory. It distinguishes a restart from a wiped disk.
  std::string id;

  friend bool operator==(const DiscoveryRegistration&, const DiscoveryRegistration&) = default;
};

/// The value that the discovery service stores for a token. Members change it only by compare-and-swap, and
/// never change a complete record, so all members that bootstrap with a token use the same list.
/// Format: docs/operating/deploying.md#bootstrap-by-discovery
struct DiscoveryRecord {
  std::string token;
  std::size_t size = 0;
  std::vector<DiscoveryRegistration> registrations;

  /// Errors: kCorrupt.
  static Result<DiscoveryRecord> parse(const std::string& token, const std::string& text);
  std::string to_text() const;

  bool contains(const DiscoveryRegistration& registration) const;
  std::vector<ClusterMember> members() const;

  /// Registers a member that expects `expected_size` initial members. Returns: false if the record already
  /// contains the registration.
  /// Errors: kMemberNotFound or kMemberExists if the record is complete without this registration;
  /// kInvalidArgument if the size differs, or if another member has the name or the address.
  Result<bool> add(const DiscoveryRegistration& self, std::size_t expected_size);
};

/// Formats members as --cluster does.
std::string member_list_text(const std::vector<ClusterMember>& members);

}  // namespace holdfast::server
