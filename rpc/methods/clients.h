#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "rpc/method.h"

namespace holdfast::rpc {

struct MemberInfo;
class Loop;
class OtherMembers;

/// schema/api.capnp describes the fields of the three kinds of rows.
struct ClientUse {
  std::string user;
  std::string address;
  std::uint32_t load = 0;
  std::string resource = {};
  std::uint64_t requests_per_minute = 0;
  std::uint64_t rejected_per_minute = 0;
  std::uint64_t failed_logins_per_minute = 0;
  std::uint64_t received_per_second = 0;
  std::uint64_t sent_per_second = 0;
  std::uint64_t loop_micros_per_second = 0;
  std::uint64_t connections = 0;
  std::uint64_t watches = 0;
  std::uint64_t leases = 0;
  std::uint64_t logins = 0;
};

struct PrefixUse {
  Right::Kind kind = Right::Kind::kKeys;
  std::string prefix;
  std::string user;
  std::string address;
  std::uint64_t requests_per_minute = 0;
};

struct TokenUse {
  std::string id;
  std::string user;
  std::string address;
  WallTime last_used{0};
  WallTime expires{0};
  bool has_ended = false;
  bool is_expiring = false;
};

struct ClientReport {
  std::vector<ClientUse> accounts;
  std::vector<ClientUse> addresses;
  std::vector<PrefixUse> prefixes;
  std::vector<TokenUse> tokens;
  std::vector<std::string> missing;
};

/// Collects the reports of all members, for at most two fifths of the call's time. A member that receives the
/// request from another member reports only its own clients.
struct ShowClients {
  static constexpr std::uint32_t kDefaultLimit = 20;
  static constexpr std::uint32_t kMaxLimit = 500;

  std::string user = {};    ///< empty: all clients that the caller may see
  std::uint32_t limit = 0;  ///< the length of each list; zero: the default

  using Declaration = Declare<"show_clients", ClientReport, Limits::kValidated, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { uses.login(); }  // start() limits the report to what the user may see
  Result<void> validate() const;
  void start(Loop& loop, const MemberInfo& member, OtherMembers& others, Duration within,
             Pending pending) const;
};

}  // namespace holdfast::rpc
