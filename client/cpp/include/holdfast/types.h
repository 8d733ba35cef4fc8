#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/cluster_types.h"
#include "holdfast/lease_id.h"
#include "holdfast/lock_types.h"

namespace holdfast::client {

using std::chrono::milliseconds;

// --- Configuration

struct KeyValue {
  std::string key;
  std::string value;
  std::uint64_t create_revision = 0;
  std::uint64_t mod_revision = 0;
  std::uint64_t version = 0;
  LeaseId lease;
  std::chrono::sys_time<milliseconds> changed = {};  ///< by the cluster's clock; the epoch: not known
  std::string changed_by = {};  ///< the user who made the put or deletion; empty: not known
  std::uint64_t flags = 0;      ///< the number that Consul's API stores with the value
  LeaseId session = {};         ///< the lease of the Consul session that holds the key, if any
};

struct PutOptions {
  LeaseId lease = {};
  std::optional<std::uint64_t> if_revision = {};  ///< the key's mod_revision must be this; 0: must not exist
  /// The key expires after this time, even if the client is closed earlier. At least 100 ms. Not with
  /// `lease`.
  std::optional<milliseconds> ttl = {};
};
enum class SortBy { kKey, kVersion, kCreateRevision, kModRevision, kValue };
struct GetOptions {
  bool prefix = false;
  std::uint64_t limit = 0;  ///< 0: none
  bool keys_only = false;
  bool count_only = false;
  bool serializable = false;  ///< from the state of whichever member answers; may lag, works without a quorum
  /// As the keys were at this revision, back to where the history begins (kCompacted); 0: the newest.
  std::uint64_t revision = 0;
  SortBy sort_by = SortBy::kKey;  ///< all keys are sorted first, then the limit counts
  bool descending = false;
  /// Only keys with such revisions, both ends included; 0: no bound. GetResult::count does not go by them.
  std::uint64_t min_mod_revision = 0;
  std::uint64_t max_mod_revision = 0;
  std::uint64_t min_create_revision = 0;
  std::uint64_t max_create_revision = 0;
};
struct GetResult {
  std::uint64_t revision = 0;
  std::uint64_t count = 0;  ///< keys in the range, whatever the limit
  bool more = false;        ///< the limit cut the list
  std::vector<KeyValue> entries;
  std::uint64_t epoch = 0;  ///< identifies the history of `revision`; zero if it is unknown
};
struct DeleteOptions {
  bool prefix = false;
  /// All keys of the prefix at one revision, or, if they are more than one command may delete (a million),
  /// kLimitExceeded. Otherwise so many keys go in several steps, each at a revision of its own.
  bool atomic = false;
  std::optional<std::uint64_t> if_revision = {};
};
struct DeleteResult {
  std::uint64_t revision = 0;  ///< after the last key
  std::uint64_t deleted = 0;
};
struct WatchOptions {
  bool prefix = false;
  std::uint64_t from_revision = 0;  ///< inclusive; 0: from now on
  bool previous = false;            ///< with what each change replaced
  bool puts = true;
  bool deletes = true;
  /// While nothing that is watched changes, Watch::next_revision() says so often how far the watch has come;
  /// zero: never. At least 100 ms.
  milliseconds progress{0};
};
struct WatchEvent {
  enum class Type { kPut, kDelete } type = Type::kPut;
  KeyValue entry;  ///< of a delete: the key, and the deletion's revision as mod_revision
  std::optional<KeyValue> previous = {};  ///< if asked for; none if the change created the key
};
struct HistoryOptions {
  bool prefix = false;
  std::uint64_t limit = 0;                                        ///< 0: none
  std::uint64_t before = 0;                                       ///< only changes of lower revisions; 0: all
  std::optional<std::chrono::sys_time<milliseconds>> since = {};  ///< only changes at or after this time
  /// Only changes by this user. The library filters the pages, and the call timeout then applies to each
  /// page.
  std::string by = {};
};

// --- Leases

struct LeaseInfo {
  LeaseId lease;
  milliseconds ttl{0};
  milliseconds remaining{0};
  std::vector<std::string> attached;
  std::string owner = {};    ///< the user who granted the lease, or "(removed users)"; empty: no user did
  bool is_empty = false;     ///< it has no keys, instances or lock claims, and is not a write session
  bool is_unlocked = false;  ///< an operator has stopped its renewals
  bool is_spare = false;     ///< it is empty, and an SDK keeps it for its next lock
};

// --- Registry

enum class Health { kPassing, kWarning, kCritical };

/// How an instance's health is found: docs/guides/services.md. A zero is the default.
struct HealthCheck {
  enum class Kind {
    kNone,
    kTcp,   ///< its address accepts a connection
    kHttp,  ///< a GET of `path` is answered with 2xx
    kExec,  ///< by a command or function, which the registry does not know
    kTtl,   ///< it marks itself, at least every `interval`
  };
  Kind kind = Kind::kNone;
  std::string path = {};
  std::string port = {};         ///< one of the named ports; empty: the instance's own
  milliseconds interval{0};      ///< 5 s
  milliseconds timeout{0};       ///< 2 s
  std::uint32_t failures = 0;    ///< in a row, that make it critical: 3
  std::uint32_t successes = 0;   ///< in a row, that make it pass: 2
  milliseconds remove_after{0};  ///< it is not listed while it is critical for longer; zero: it always is
  friend bool operator==(const HealthCheck&, const HealthCheck&) = default;
};

/// One cause of an instance's maintenance.
struct Maintenance {
  enum class Source : std::uint8_t { kOperator = 0, kRegistration = 1, kConsulService = 2, kConsulNode = 3 };

  Source source = Source::kOperator;
  std::string reason = {};

  friend bool operator==(const Maintenance&, const Maintenance&) = default;
};

struct Instance {
  std::string id = {};
  std::string address = {};
  std::uint16_t port = 0;
  std::vector<std::string> tags = {};
  std::map<std::string, std::string> metadata = {};
  std::uint32_t weight = 1;
  Health health = Health::kPassing;
  bool maintenance = false;                         ///< its owner's flag, or an operator's
  LeaseId lease = {};                               ///< set by the service, as the next
  std::chrono::sys_time<milliseconds> since = {};   ///< registered under that lease; the epoch: not known
  std::map<std::string, std::uint16_t> ports = {};  ///< beside `port`: "http", "metrics"
  std::string zone = {};
  std::string version = {};
  std::string note = {};  ///< why its health is what it is
  HealthCheck check = {};
  std::chrono::sys_time<milliseconds> health_since = {};  ///< set by the service, as the next
  bool removed = false;                                   ///< critical for longer than its check allows
  bool strict_health = false;  ///< it receives no traffic while it is critical, even if all instances are
  bool has_passed = true;      ///< set by the service: false until the instance first passes or warns
  bool unchecked = false;      ///< set by resolve(): it has no lease, and no `holdfast check` is running
  std::uint32_t workers =
      0;  ///< set by the service: the number of workers of a shared instance, otherwise zero
  std::vector<Maintenance> maintenances = {};  ///< set by resolve(): why `maintenance` is true
  friend bool operator==(const Instance&, const Instance&) = default;
};
struct ResolveOptions {
  std::vector<std::string> tags = {};
  std::map<std::string, std::string> metadata = {};
  bool healthy_only = false;
  bool serializable = false;  ///< from the state of whichever member answers; may lag, works without a quorum
  std::vector<Health> health = {};  ///< one of them; empty: any
  std::string zone = {};            ///< empty: any
  std::string version = {};         ///< the same
  std::string near = {};            ///< a zone: the nearest come first
  bool with_removed = false;        ///< of resolve(); a watch has only those that are listed
  std::string id = {};              ///< looks up one instance without reading the others; empty: any
};
struct ServiceInfo {
  std::string name;
  std::uint64_t instances = 0;
};

}  // namespace holdfast::client
