#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace holdfast::registry {

/// Stored and sent: DO NOT CHANGE THE NUMBERS.
enum class Health : std::uint8_t { kPassing = 0, kWarning = 1, kCritical = 2 };

/// How an instance's health is found. Members check nothing; they keep this for those who do, and count the
/// two times that end by the log. Zero: the checker's default.
struct Check {
  /// Stored and sent: DO NOT CHANGE THE NUMBERS.
  enum class Kind : std::uint8_t { kNone = 0, kTcp = 1, kHttp = 2, kExec = 3, kTtl = 4 };

  Kind kind = Kind::kNone;
  std::string path = {};     ///< of kHttp
  std::string port = {};     ///< one of the named ports; empty: the instance's own
  milliseconds interval{0};  ///< of kTtl: it is critical when it was not marked for so long
  milliseconds timeout{0};
  std::uint32_t failures = 0;
  std::uint32_t successes = 0;
  milliseconds remove_after{0};  ///< when it was critical for so long; zero: never

  friend bool operator==(const Check&, const Check&) = default;
};

/// One worker's part in a shared instance.
struct Share {
  LeaseId lease;
  Health health = Health::kPassing;
  std::string note = {};
  bool has_passed = true;  ///< false while the worker has been critical since it started

  friend bool operator==(const Share&, const Share&) = default;
};

/// One cause of an instance's maintenance.
struct Maintenance {
  /// Sent: DO NOT CHANGE THE NUMBERS.
  enum class Source : std::uint8_t { kOperator = 0, kRegistration = 1, kConsulService = 2, kConsulNode = 3 };

  Source source = Source::kOperator;
  std::string reason = {};

  friend bool operator==(const Maintenance&, const Maintenance&) = default;
};

/// A check of the catalog, as a response shows it.
struct NamedCheck {
  std::string id;
  std::string name;
  Health health = Health::kPassing;
  std::string output = {};
  bool is_of_node = false;

  friend bool operator==(const NamedCheck&, const NamedCheck&) = default;
};

struct Instance {
  std::string id;       ///< unique within its service
  std::string address;  ///< host name or IP address
  std::uint16_t port = 0;
  std::vector<std::string> tags;  ///< sorted, no duplicates
  std::map<std::string, std::string> metadata;
  std::uint32_t weight = 1;
  Health health = Health::kPassing;
  bool maintenance = false;  ///< its owner's flag or an operator's
  LeaseId lease;             ///< none: it stays until it is deregistered
  Revision mod_revision;
  WallTime since{0};  ///< when it was registered under its lease; zero: not known

  // Its details, from level::kHealth on.
  std::map<std::string, std::uint16_t> ports = {};
  std::string zone = {};
  std::string version = {};
  std::string note = {};  ///< why its health is what it is
  Check check = {};

  // What the table adds from that level on.
  WallTime health_since{0};
  ClusterTime health_changed{0};
  ClusterTime marked{0};  ///< of kTtl: the last time that it was marked or registered
  bool removed = false;   ///< critical for too long: not listed until its health is another

  // From level::kRouting on.
  bool strict_health = false;  ///< it receives no traffic while it is critical
  bool has_passed = true;      ///< false until its process is first reported as passing or warning
  bool unchecked = false;      ///< set only in responses: it needs a check daemon, and none is running

  // From level::kSharedInstances on.
  std::uint32_t workers = 0;  ///< the number of shares, or zero if the instance is not shared
  /// Oldest first, and `lease` is the lease of the first share. Changes for watchers omit this list.
  std::vector<Share> shares = {};

  // Set only in responses.
  std::vector<Maintenance> maintenances = {};
  std::vector<NamedCheck> checks = {};

  friend bool operator==(const Instance&, const Instance&) = default;
};

/// Whether only `holdfast check` can run the instance's check.
inline bool needs_check_daemon(const Instance& instance) {
  return !instance.lease && instance.check.kind != Check::Kind::kNone &&
         instance.check.kind != Check::Kind::kTtl;
}

/// (service, instance id): the registry's order.
using InstanceKey = std::pair<std::string, std::string>;

}  // namespace holdfast::registry
