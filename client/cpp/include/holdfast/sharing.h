#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "holdfast/types.h"
#include "holdfast/users.h"

/// Which clients use a cluster, the memory quotas, and the cleanup of leases and runs.
namespace holdfast::client {

struct ClientsOptions {
  static constexpr std::uint32_t kMaxLimit = 500;

  std::string user = {};     ///< empty: all clients that the caller may see
  std::uint32_t limit = 20;  ///< the length of each list
};

/// The resources that a user or an address uses on all members. Rates cover the last 5 to 10 seconds.
struct ClientUse {
  std::string user;        ///< empty for clients without a user
  std::string address;     ///< empty for a user's account
  std::uint32_t load = 0;  ///< the largest share of any one resource of a member, in millionths
  std::string resource;    ///< the resource with that share, such as "time" or "watches"
  std::uint64_t requests_per_minute = 0;
  std::uint64_t rejected_per_minute = 0;  ///< by a quota or an overload
  std::uint64_t failed_logins_per_minute = 0;
  std::uint64_t received_bytes_per_second = 0;  ///< from the client
  std::uint64_t sent_bytes_per_second = 0;      ///< to the client
  std::uint64_t loop_micros_per_second = 0;     ///< the time of the members' event loops
  std::uint64_t connections = 0;
  std::uint64_t watches = 0;
  std::uint64_t leases = 0;
  std::uint64_t logins = 0;
};

/// The requests of one account for one prefix, estimated from samples.
struct PrefixUse {
  Right::Kind kind = Right::Kind::kKeys;
  std::string prefix;
  std::string user;
  std::string address;  ///< of an account without a user
  std::uint64_t requests_per_minute = 0;
};

/// The use of a token from one address, since the members started.
struct TokenUse {
  std::string id;
  std::string user;
  std::string address;
  std::chrono::sys_time<milliseconds> last_used = {};
  std::chrono::sys_time<milliseconds> expires = {};  ///< zero for a login and an ended token
  bool has_ended = false;  ///< the client still has watches or leases, and loses them when it reconnects
  bool is_expiring = false;
};

struct ClientReport {
  std::vector<ClientUse> accounts;   ///< each user, and each address without a user; highest load first
  std::vector<ClientUse> addresses;  ///< each pair of user and address; highest load first
  std::vector<PrefixUse> prefixes;   ///< busiest first
  std::vector<TokenUse> tokens;      ///< ended tokens first, and then in order of expiry
  std::vector<std::string> missing;  ///< the members that did not respond
};

struct RevokeOptions {
  /// Stops the renewals of the leases that are in use, so that they expire. Only for cluster administrators.
  bool force = false;
};

struct Quota {
  std::string name;
  std::vector<Right> scopes;  ///< the names that are charged to the quota; `access` is ignored
  std::uint64_t bytes = 0;
  bool warns_only = false;
  std::uint64_t used_bytes = 0;  ///< an estimate; Client::set_quota() ignores it
};

/// The record that a request with LockOptions::once was granted.
struct RunInfo {
  std::string lock;
  std::string once;
  std::string owner;  ///< the label of the holder
  milliseconds age{0};
  milliseconds remaining{0};  ///< until the record expires
};

}  // namespace holdfast::client
