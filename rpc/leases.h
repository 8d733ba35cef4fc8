#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "rpc/call_options.h"
#include "rpc/page.h"

namespace holdfast::rpc {

struct ServiceContext;
class Pending;

struct KeptAlive {
  std::vector<milliseconds> ttls;        ///< of each lease asked for, in that order; zero: it has ended
  std::vector<LeaseId> ended;            ///< these, and those that never were
  std::vector<std::uint32_t> instances;  ///< registered under each; empty below level::kThirdRelease
};
struct KeepAlive {
  std::vector<LeaseId> leases;

  Result<void> validate() const;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

struct LeaseDetails {
  LeaseId lease;
  milliseconds ttl{0};
  milliseconds remaining{0};
  std::vector<std::string> attached;  ///< the first of them, as many as an answer takes
  bool more = false;                  ///< there are further ones
  PageEnd page = {};
};
struct ShowLease {
  LeaseId lease;
  std::optional<Page> page = {};

  Result<LeaseDetails> look(ServiceContext& context) const;
};

struct LeaseList {
  std::vector<LeaseDetails> leases;  ///< without what is attached
  Revision revision;
  PageEnd page = {};
};
struct ListLeases {
  std::optional<Page> page = {};

  std::size_t cost() const { return kCostOfPage; }
  Result<LeaseList> look(ServiceContext& context) const;
  static void filter(ServiceContext& context, UserId user, LeaseList& list);
};

/// The keys that are attached to a lease, however many, as the member that is asked has them.
struct AttachedKeys {
  std::vector<std::string> keys;
};
struct ListAttachedKeys {
  static constexpr bool serializable = false;
  LeaseId lease;

  Result<AttachedKeys> look(ServiceContext& context) const;
};

/// All leases, however many. The first to end comes first, as far as the member that is asked knows: only the
/// leader counts.
struct LeaseIds {
  std::vector<LeaseId> leases;
};
struct ListLeaseIds {
  static constexpr bool serializable = false;

  Result<LeaseIds> look(ServiceContext& context) const;
  static void filter(ServiceContext& context, UserId user, LeaseIds& ids);
};

}  // namespace holdfast::rpc
